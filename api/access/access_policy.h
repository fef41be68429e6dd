#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "api/proto/accesspb.pb.h"
#include "runtime/base/status.h"

/// The limits and the text form of users, roles and grants (api/proto/accesspb.proto). Nothing here suspends.
namespace orrery {

/// The built-in user with all rights. It authenticates only by certificate.
inline constexpr std::string_view kRootUser = "root";
/// The built-in user of Redis clients that give the password in redis.password_file. It may use all Redis data.
inline constexpr std::string_view kDefaultRedisUser = "default";
/// Stands in a grant, in place of a keyspace's name, for all keyspaces.
inline constexpr std::string_view kAllKeyspaces = "*";

/// The largest size of a serialized policy, which holds all users and roles.
inline constexpr size_t kPolicyBytesMax = size_t{1} << 20;
/// The number of change ids that Policy::recent_changes keeps, by which retries are recognized.
inline constexpr int kRecentChangesMax = 32;
inline constexpr size_t kPasswordBytesMax = 1024;

// The Check functions fail with kInvalidArgument, whose message says what is wrong.
/// Checks the name of a user or role. `what` is "user" or "role", for the message.
Status CheckAccessName(std::string_view what, std::string_view name);
/// Checks the fields of a grant, but not that its keyspace exists.
Status CheckGrant(const accesspb::Grant& grant);
Status CheckPasswordHash(const accesspb::PasswordHash& password);

/// Returns "read", "write" or "admin".
std::string_view PermissionName(accesspb::Permission permission);
/// Returns "all", "raw", "txn", "redis" or "channel".
std::string_view ModeName(accesspb::Mode mode);
/// Describes a grant in printable ASCII, as in: read on raw keys with prefix "a/" in keyspace DEFAULT.
std::string GrantText(const accesspb::Grant& grant);
/// Describes a change in printable ASCII, for the audit log. It never includes a password hash.
std::string ChangeText(const accesspb::Change& change);

}  // namespace orrery
