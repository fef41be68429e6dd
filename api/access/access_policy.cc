#include "api/access/access_policy.h"

#include <algorithm>

#include "api/keys/keys.h"

namespace orrery {
namespace {

constexpr size_t kAccessNameBytesMax = 48;  // As in a certificate.
constexpr size_t kGrantPrefixBytesMax = 1024;
constexpr size_t kGrantKeyspaceBytesMax = 64;
constexpr uint32_t kGrantDatabases = 16;
constexpr uint32_t kHashIterationsMax = 10'000'000;
constexpr size_t kHashFieldBytesMin = 8;
constexpr size_t kHashFieldBytesMax = 64;
/// Of the roles or grants of one change, in the audit log.
constexpr int kListedItemsMax = 16;

Status InvalidGrant(const std::string& why) {
  return {StatusCode::kInvalidArgument, "invalid grant: " + why};
}

template <class Items, class Text>
std::string ListText(const Items& items, Text text) {
  std::string list;
  for (int i = 0; i < std::min(items.size(), kListedItemsMax); ++i) list += (i == 0 ? "" : ", ") + text(items.Get(i));
  if (items.size() > kListedItemsMax) list += " and " + std::to_string(items.size() - kListedItemsMax) + " more";
  return list;
}

}  // namespace

Status CheckAccessName(std::string_view what, std::string_view name) {
  const auto is_plain = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
  };
  const auto is_allowed = [&](char c) { return is_plain(c) || c == '-' || c == '_' || c == '.'; };
  if (!name.empty() && name.size() <= kAccessNameBytesMax && is_plain(name.front()) &&
      std::all_of(name.begin(), name.end(), is_allowed)) {
    return Status::Ok();
  }
  return {StatusCode::kInvalidArgument, "\"" + Printable(name) + "\" is not a valid " + std::string(what) +
                                            " name: 1 to " + std::to_string(kAccessNameBytesMax) +
                                            " letters, digits and - _ . that begin with a letter or digit"};
}

Status CheckGrant(const accesspb::Grant& grant) {
  if (grant.permission() == accesspb::NO_PERMISSION || !accesspb::Permission_IsValid(grant.permission())) {
    return InvalidGrant("the permission must be read, write or admin");
  }
  if (!accesspb::Mode_IsValid(grant.mode())) return InvalidGrant("unknown mode " + std::to_string(grant.mode()));
  if (grant.keyspace().empty() || grant.keyspace().size() > kGrantKeyspaceBytesMax) {
    return InvalidGrant("\"" + Printable(grant.keyspace()) + "\" is not a keyspace name or \"*\"");
  }
  if (grant.prefix().size() > kGrantPrefixBytesMax) {
    return InvalidGrant("the prefix is longer than " + std::to_string(kGrantPrefixBytesMax) + " bytes");
  }
  const bool of_redis = grant.mode() == accesspb::REDIS || grant.mode() == accesspb::CHANNEL;
  if (of_redis && grant.keyspace() != kDefaultKeyspaceName) {
    return InvalidGrant("Redis keys and channels belong to keyspace DEFAULT, not " + Printable(grant.keyspace()));
  }
  if (!grant.has_database()) return Status::Ok();
  if (grant.mode() != accesspb::REDIS) return InvalidGrant("a database needs the mode redis");
  if (grant.database() < kGrantDatabases) return Status::Ok();
  return InvalidGrant("database " + std::to_string(grant.database()) + " is not between 0 and 15");
}

Status CheckPasswordHash(const accesspb::PasswordHash& password) {
  const auto fits = [](const std::string& field) {
    return field.size() >= kHashFieldBytesMin && field.size() <= kHashFieldBytesMax;
  };
  if (fits(password.salt()) && fits(password.key()) && password.iterations() >= 1 &&
      password.iterations() <= kHashIterationsMax) {
    return Status::Ok();
  }
  return {StatusCode::kInvalidArgument,
          "invalid password hash: it needs a salt and a key of 8 to 64 bytes, and 1 to 10000000 iterations"};
}

std::string_view PermissionName(accesspb::Permission permission) {
  switch (permission) {
    case accesspb::READ: return "read";
    case accesspb::WRITE: return "write";
    case accesspb::ADMIN: return "admin";
    default: return "unknown";
  }
}

std::string_view ModeName(accesspb::Mode mode) {
  switch (mode) {
    case accesspb::ALL_MODES: return "all";
    case accesspb::RAW: return "raw";
    case accesspb::TXN: return "txn";
    case accesspb::REDIS: return "redis";
    case accesspb::CHANNEL: return "channel";
    default: return "unknown";
  }
}

std::string GrantText(const accesspb::Grant& grant) {
  std::string text = std::string(PermissionName(grant.permission())) + " on ";
  text += grant.mode() == accesspb::CHANNEL ? "channels" : std::string(ModeName(grant.mode())) + " keys";
  if (!grant.prefix().empty()) text += " with prefix \"" + Printable(grant.prefix(), kGrantPrefixBytesMax) + "\"";
  if (grant.has_database()) return text + " in database " + std::to_string(grant.database());
  return text + " in keyspace " + Printable(grant.keyspace());
}

std::string ChangeText(const accesspb::Change& change) {
  const std::string name = Printable(change.name());
  const std::string roles = ListText(change.roles(), [](const std::string& role) { return Printable(role); });
  const std::string grants = ListText(change.grants(), GrantText);
  switch (change.kind()) {
    case accesspb::Change::CREATE_USER:
      return "create user " + name + (change.has_password() ? " with a password" : "") +
             (roles.empty() ? "" : ", roles " + roles);
    case accesspb::Change::DELETE_USER: return "delete user " + name;
    case accesspb::Change::SET_PASSWORD:
      return (change.has_password() ? "set the password of user " : "remove the password of user ") + name;
    case accesspb::Change::GRANT_ROLES: return "grant user " + name + " the roles " + roles;
    case accesspb::Change::REVOKE_ROLES: return "revoke from user " + name + " the roles " + roles;
    case accesspb::Change::CREATE_ROLE: return "create role " + name;
    case accesspb::Change::DELETE_ROLE: return "delete role " + name;
    case accesspb::Change::ADD_GRANTS: return "grant role " + name + " " + grants;
    case accesspb::Change::REMOVE_GRANTS: return "revoke from role " + name + " " + grants;
    case accesspb::Change::IMPORT:
      return "import " + std::to_string(change.imported().users_size()) + " users and " +
             std::to_string(change.imported().roles_size()) + " roles";
    default: return "an unknown change";
  }
}

}  // namespace orrery
