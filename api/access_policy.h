#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "api/proto/accesspb.pb.h"
#include "runtime/base/status.h"

/// The limits and the text form of users, roles and grants (api/proto/accesspb.proto). Nothing here suspends.
namespace orrery {

/// Built in, with all rights. It authenticates by certificate only.
inline constexpr std::string_view kRootUser = "root";
/// Built in: whoever gives the password of redis.password_file. It may use all Redis data.
inline constexpr std::string_view kDefaultRedisUser = "default";
/// In a grant, instead of a keyspace's name.
inline constexpr std::string_view kAllKeyspaces = "*";

/// Of a serialized policy.
inline constexpr size_t kPolicyBytesMax = size_t{1} << 20;
/// Of Policy::recent_changes.
inline constexpr int kRecentChangesMax = 32;
inline constexpr size_t kPasswordBytesMax = 1024;

// kInvalidArgument names what is wrong.
/// `what` is "user" or "role".
Status CheckAccessName(std::string_view what, std::string_view name);
/// Does not check that its keyspace exists.
Status CheckGrant(const accesspb::Grant& grant);
Status CheckPasswordHash(const accesspb::PasswordHash& password);

/// "read", "write" or "admin".
std::string_view PermissionName(accesspb::Permission permission);
/// "all", "raw", "txn", "redis" or "channel".
std::string_view ModeName(accesspb::Mode mode);
/// Printable ASCII, as in: read on raw keys with prefix "a/" in keyspace DEFAULT.
std::string GrantText(const accesspb::Grant& grant);
/// Printable ASCII for the audit log. Never includes a password hash.
std::string ChangeText(const accesspb::Change& change);

}  // namespace orrery
