#pragma once

#include <google/protobuf/message.h>

#include "api/keys/keys.h"

/// Transactional clients of API V2 send every key with its mode and keyspace in front, and expect it so in answers. The
/// transactional service knows the keys without, and the keyspace by the request's context.
namespace orrery {

/// Takes the front off every key of a request, and says whose it was; `otherwise` if there is no key. kInvalidArgument
/// names a key that is none, or of another keyspace than the others.
Result<Keyspace> TakeV2Prefixes(google::protobuf::Message& request, Keyspace otherwise);
/// Puts it back before every key of an answer. Borders of regions are left alone.
void AddV2Prefixes(google::protobuf::Message& response, Keyspace keyspace);

}  // namespace orrery
