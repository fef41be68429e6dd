#pragma once

#include <string>
#include <vector>

#include "api/proto/accesspb.pb.h"
#include "workloads/redis/reference.h"

/// A model of access control for generated Redis commands. It follows the documented rules, and shares no checks with
/// the server.
namespace orrery {

/// One of the users under which a KeyspaceClient sends its commands. Nothing suspends.
struct RedisUser {
  Bytes name;
  Bytes prefix;  ///< Of the client's keys.
  std::vector<accesspb::Grant> grants;

  Bytes password() const { return "password of " + name; }
  bool May(accesspb::Permission permission, uint32_t database, ByteView key) const;
};

/// Users whose names begin with `name`, for the keys of a KeyspaceClient with this prefix and database. The first may
/// send all of its commands. The others have every combination of reading and writing, on all keys or on some.
std::vector<RedisUser> KeyspaceUsers(const Bytes& name, const Bytes& prefix, uint32_t database);

/// Whether the reply is NOPERM.
bool IsRedisDenial(const RedisAnswer& reply);

/// RedisReference::Check for a request that may have a user. A command that its grants cover must not be denied, and a
/// denied one has no effect. Any other must change no key that the user may not write, and its reply must not depend on
/// a key that the user may not read. May yield.
std::string CheckAsUser(RedisReference& reference, const RedisRequest& request, const std::vector<RedisAnswer>& replies,
                        uint64_t now_ms);
/// The request was denied as a whole. Describes why it must not have been; empty if it may. Does not suspend.
std::string CheckDenial(const RedisReference& reference, const RedisRequest& request);

}  // namespace orrery
