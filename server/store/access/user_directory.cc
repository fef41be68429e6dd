#include "server/store/access/user_directory.h"

#include "api/access/access_policy.h"
#include "api/keys/keys.h"

namespace orrery {
namespace {

Permissions PermissionsOf(accesspb::Permission permission) {
  switch (permission) {
    case accesspb::READ: return kMayRead;
    case accesspb::WRITE: return kMayWrite;
    case accesspb::ADMIN: return kMayRead | kMayWrite | kMayAdminister;
    default: return 0;
  }
}

}  // namespace

UserDirectory::UserDirectory(accesspb::Snapshot snapshot) : snapshot_(std::move(snapshot)) {
  const accesspb::Policy& policy = snapshot_.policy();
  for (int i = 0; i < policy.users_size(); ++i) users_[policy.users(i).name()] = i;
  for (int i = 0; i < policy.roles_size(); ++i) roles_[policy.roles(i).name()] = i;
  keyspaces_[kDefaultKeyspaceName] = Keyspace().id;
  for (const accesspb::KeyspaceName& keyspace : snapshot_.keyspaces()) keyspaces_[keyspace.name()] = keyspace.id();
}

const accesspb::User* UserDirectory::Find(std::string_view name) const {
  const auto found = users_.find(name);
  return found == users_.end() ? nullptr : &snapshot_.policy().users(found->second);
}

std::shared_ptr<const Rights> UserDirectory::RightsOf(const accesspb::User& user) const {
  if (const auto known = rights_.find(user.name()); known != rights_.end()) return known->second;
  auto rights = std::make_shared<Rights>(user.name());
  for (const std::string& name : user.roles()) {
    const auto role = roles_.find(name);
    if (role == roles_.end()) continue;
    for (const accesspb::Grant& grant : snapshot_.policy().roles(role->second).grants()) AddGrant(grant, *rights);
  }
  return rights_[user.name()] = std::move(rights);
}

void UserDirectory::AddGrant(const accesspb::Grant& grant, Rights& rights) const {
  std::optional<uint32_t> keyspace;
  if (grant.keyspace() != kAllKeyspaces) {
    const auto found = keyspaces_.find(grant.keyspace());
    if (found == keyspaces_.end()) return;
    keyspace = found->second;
  }
  const bool all_modes = grant.mode() == accesspb::ALL_MODES;
  if (grant.permission() == accesspb::ADMIN && !keyspace && all_modes && grant.prefix().empty()) {
    return rights.MakeClusterAdmin();
  }
  const auto add = [&](accesspb::Mode mode, DataKind kind, std::optional<uint32_t> id) {
    if (all_modes || grant.mode() == mode) rights.Add(kind, id, grant.prefix(), PermissionsOf(grant.permission()));
  };
  add(accesspb::RAW, DataKind::kRaw, keyspace);
  add(accesspb::TXN, DataKind::kTransactional, keyspace);
  if (keyspace && *keyspace != Keyspace().id) return;
  add(accesspb::REDIS, DataKind::kRedis, grant.has_database() ? std::optional(grant.database()) : std::nullopt);
  add(accesspb::CHANNEL, DataKind::kChannel, std::nullopt);
}

}  // namespace orrery
