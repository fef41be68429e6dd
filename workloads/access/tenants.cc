#include "workloads/access/tenants.h"

#include "api/keys/keys.h"
#include "runtime/base/assert.h"
#include "runtime/base/random.h"
#include "workloads/redis/operations/restricted_operations.h"
#include "workloads/requests/granted_areas.h"

namespace orrery {
namespace {

void GrantPrefix(accesspb::Role& role, accesspb::Permission permission, const Bytes& prefix) {
  accesspb::Grant& grant = *role.add_grants();
  grant.set_permission(permission);
  grant.set_keyspace(kDefaultKeyspaceName);
  grant.set_prefix(prefix);
}

accesspb::User& AddUser(accesspb::Policy& policy, const std::string& name, const std::string& password) {
  accesspb::User& user = *policy.add_users();
  user.set_name(name);
  accesspb::PasswordHash& hash = *user.mutable_password();
  hash.set_salt("salt of " + name);
  hash.set_iterations(2);
  hash.set_key(SimulatedPasswordKey(password, hash.salt(), hash.iterations()));
  return user;
}

}  // namespace

Bytes TenantPrefix(TenantArea area, uint32_t tenant) {
  const Bytes root = kTenantKeysBegin;
  switch (area) {
    case TenantArea::kOwn: return root + "own/" + std::to_string(tenant) + "/";
    case TenantArea::kNeighbor: return root + "own/" + std::to_string(tenant + 1) + "/";
    case TenantArea::kShared: return root + "shared/";
    case TenantArea::kDrop: return root + "drop/";
    case TenantArea::kSecret: return root + "secret/";
    case TenantArea::kLeased: return root + "leased/" + std::to_string(tenant) + "/";
  }
  ORRERY_UNREACHABLE("area");
}

Bytes TenantEpisodePrefix(uint32_t tenant) {
  return kGeneratedKeyPrefix + TenantUser(tenant) + "/";
}

bool TenantMayRead(TenantArea area) {
  return area == TenantArea::kOwn || area == TenantArea::kShared;
}

bool TenantMayWrite(TenantArea area) {
  return area == TenantArea::kOwn || area == TenantArea::kDrop;
}

std::string TenantUser(uint32_t tenant) {
  return "tenant" + std::to_string(tenant);
}

std::string TenantPassword(uint32_t tenant) {
  return "password of " + TenantUser(tenant);
}

std::string LeaseRole(uint32_t tenant) {
  return "lease" + std::to_string(tenant);
}

Bytes SimulatedPasswordKey(ByteView password, ByteView salt, uint32_t iterations) {
  Bytes key;
  Encoder(key).Fixed64(Hash64(password, Hash64(salt, iterations)));
  return key;
}

accesspb::Change CreateTenants(uint32_t tenants) {
  accesspb::Change change;
  change.set_kind(accesspb::Change::IMPORT);
  accesspb::Policy& policy = *change.mutable_imported();
  for (uint32_t tenant = 1; tenant <= tenants; ++tenant) {
    accesspb::Role& own = *policy.add_roles();
    own.set_name(TenantUser(tenant));
    GrantPrefix(own, accesspb::READ, TenantPrefix(TenantArea::kOwn, tenant));
    GrantPrefix(own, accesspb::WRITE, TenantPrefix(TenantArea::kOwn, tenant));
    GrantPrefix(own, accesspb::READ, TenantPrefix(TenantArea::kShared, tenant));
    GrantPrefix(own, accesspb::WRITE, TenantPrefix(TenantArea::kDrop, tenant));
    for (const accesspb::Grant& grant : AreaGrants(TenantEpisodePrefix(tenant))) *own.add_grants() = grant;
    for (const accesspb::Permission permission : {accesspb::READ, accesspb::WRITE}) {
      accesspb::Grant& grant = *own.add_grants();
      grant.set_permission(permission);
      grant.set_keyspace(kTenantsOtherKeyspace);
    }
    accesspb::Role& lease = *policy.add_roles();
    lease.set_name(LeaseRole(tenant));
    GrantPrefix(lease, accesspb::ADMIN, TenantPrefix(TenantArea::kLeased, tenant));
    for (const RedisUser& user : RestrictedRedisOperations::UsersOf(tenant)) {
      accesspb::Role& role = *policy.add_roles();
      role.set_name(user.name);
      for (const accesspb::Grant& grant : user.grants) *role.add_grants() = grant;
      AddUser(policy, user.name, user.password()).add_roles(user.name);
    }
    accesspb::User& user = AddUser(policy, TenantUser(tenant), TenantPassword(tenant));
    user.add_roles(own.name());
    user.add_roles(lease.name());
  }
  return change;
}

}  // namespace orrery
