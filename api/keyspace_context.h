#pragma once

#include "api/keys/keys.h"
#include "api/proto/kvrpcpb.pb.h"

namespace orrery {

/// Addresses a transactional request of the native protocol to `keyspace`. Its keys carry no prefix.
inline void SetKeyspace(Keyspace keyspace, kvrpcpb::Context& context) {
  if (keyspace == Keyspace()) return;
  context.set_api_version(kvrpcpb::APIVersion::V2);
  context.set_keyspace_id(keyspace.id);
}

}  // namespace orrery
