#pragma once

#include "api/keys/keys.h"

namespace google::protobuf {
class Message;
}

/// What transactional clients of API V2 make of their keys. What is a key they tell by their own list, not by that of
/// the doors, which is put to the test.
namespace orrery {

/// Puts mode and keyspace before every key of a request, says so in its context, and names the borders of ranges that
/// have none.
void ToApiV2(google::protobuf::Message& request, Keyspace keyspace);

/// Takes them off every key of an answer. Asserts that they are there.
void FromApiV2(google::protobuf::Message& response, Keyspace keyspace);

}  // namespace orrery
