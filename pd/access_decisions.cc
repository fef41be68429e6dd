#include "pd/access_decisions.h"

#include <algorithm>
#include <map>

#include "api/access/access_policy.h"
#include "api/keys/keys.h"
#include "pd/keyspaces.h"

namespace orrery {
namespace {

using accesspb::Change;

/// A request is checked against every grant of its user.
constexpr int kGrantsOfRoleMax = 256;
constexpr int kRolesOfUserMax = 32;

Status PolicyTooLarge() {
  return {StatusCode::kTooLarge, "users and roles would take more than " + std::to_string(kPolicyBytesMax) + " bytes"};
}

/// A policy while it is being changed.
class PolicyEditor {
 public:
  PolicyEditor(const PdState& state, const accesspb::Policy& policy) : state_(state) {
    for (const accesspb::User& user : policy.users()) users_[user.name()] = user;
    for (const accesspb::Role& role : policy.roles()) roles_[role.name()] = role;
  }

  Status Apply(const Change& change) {
    switch (change.kind()) {
      case Change::CREATE_USER: return CreateUser(change);
      case Change::DELETE_USER:
      case Change::SET_PASSWORD:
      case Change::GRANT_ROLES:
      case Change::REVOKE_ROLES: return ChangeUser(change);
      case Change::CREATE_ROLE: return CreateRole(change.name());
      case Change::DELETE_ROLE:
      case Change::ADD_GRANTS:
      case Change::REMOVE_GRANTS: return ChangeRole(change);
      case Change::IMPORT: return Import(change.imported());
      default: return {StatusCode::kInvalidArgument, "unknown kind of change " + std::to_string(change.kind())};
    }
  }

  void WriteTo(accesspb::Policy& policy) const {
    policy.clear_users();
    policy.clear_roles();
    for (const auto& [name, user] : users_) *policy.add_users() = user;
    for (const auto& [name, role] : roles_) *policy.add_roles() = role;
  }

 private:
  using Names = google::protobuf::RepeatedPtrField<std::string>;
  using Grants = google::protobuf::RepeatedPtrField<accesspb::Grant>;

  static Status Missing(const std::string& what, const std::string& name) {
    return {StatusCode::kNotFound, "there is no " + what + " \"" + Printable(name) + "\""};
  }

  static Status CheckNotBuiltIn(const std::string& user) {
    if (user != kRootUser && user != kDefaultRedisUser) return Status::Ok();
    return {StatusCode::kInvalidArgument, "user " + user + " is built in and cannot be created or changed"};
  }

  static Grants::const_iterator FindGrant(const accesspb::Role& role, const accesspb::Grant& wanted) {
    const Bytes bytes = wanted.SerializeAsString();
    return std::find_if(role.grants().begin(), role.grants().end(),
                        [&bytes](const accesspb::Grant& grant) { return grant.SerializeAsString() == bytes; });
  }

  static Status AddGrants(accesspb::Role& role, const Grants& grants) {
    for (const accesspb::Grant& grant : grants) {
      ORRERY_RETURN_IF_ERROR(CheckGrant(grant));
      if (FindGrant(role, grant) == role.grants().end()) *role.add_grants() = grant;
      if (role.grants_size() <= kGrantsOfRoleMax) continue;
      return {StatusCode::kTooLarge, "a role has at most " + std::to_string(kGrantsOfRoleMax) + " grants"};
    }
    return Status::Ok();
  }

  Status GrantRoles(accesspb::User& user, const Names& roles) const {
    for (const std::string& role : roles) {
      if (!roles_.contains(role)) return Missing("role", role);
      if (std::count(user.roles().begin(), user.roles().end(), role) == 0) user.add_roles(role);
      if (user.roles_size() <= kRolesOfUserMax) continue;
      return {StatusCode::kTooLarge, "a user has at most " + std::to_string(kRolesOfUserMax) + " roles"};
    }
    return Status::Ok();
  }

  /// False if the user does not have it.
  static bool RevokeRole(accesspb::User& user, const std::string& role) {
    const auto held = std::find(user.roles().begin(), user.roles().end(), role);
    if (held == user.roles().end()) return false;
    user.mutable_roles()->erase(held);
    return true;
  }

  /// From a Change or a User.
  template <class Source>
  static Status SetPassword(accesspb::User& user, const Source& source) {
    user.clear_password();
    if (!source.has_password()) return Status::Ok();
    *user.mutable_password() = source.password();
    return CheckPasswordHash(user.password());
  }

  template <class Source>
  Status PutUser(const Source& source) {
    ORRERY_RETURN_IF_ERROR(CheckAccessName("user", source.name()));
    ORRERY_RETURN_IF_ERROR(CheckNotBuiltIn(source.name()));
    accesspb::User& user = users_[source.name()] = accesspb::User();
    user.set_name(source.name());
    ORRERY_RETURN_IF_ERROR(SetPassword(user, source));
    return GrantRoles(user, source.roles());
  }

  Status CreateUser(const Change& change) {
    if (users_.contains(change.name())) return {StatusCode::kAlreadyExists, "user " + change.name() + " exists"};
    return PutUser(change);
  }

  Status ChangeUser(const Change& change) {
    ORRERY_RETURN_IF_ERROR(CheckNotBuiltIn(change.name()));
    const auto found = users_.find(change.name());
    if (found == users_.end()) return Missing("user", change.name());
    accesspb::User& user = found->second;
    if (change.kind() == Change::SET_PASSWORD) return SetPassword(user, change);
    if (change.kind() == Change::GRANT_ROLES) return GrantRoles(user, change.roles());
    if (change.kind() == Change::DELETE_USER) {
      users_.erase(found);
      return Status::Ok();
    }
    for (const std::string& role : change.roles()) {
      if (RevokeRole(user, role)) continue;
      return {StatusCode::kNotFound, "user " + user.name() + " does not have the role \"" + Printable(role) + "\""};
    }
    return Status::Ok();
  }

  Status CreateRole(const std::string& name) {
    ORRERY_RETURN_IF_ERROR(CheckAccessName("role", name));
    if (roles_.contains(name)) return {StatusCode::kAlreadyExists, "role " + name + " exists"};
    roles_[name].set_name(name);
    return Status::Ok();
  }

  Status ChangeRole(const Change& change) {
    const auto found = roles_.find(change.name());
    if (found == roles_.end()) return Missing("role", change.name());
    accesspb::Role& role = found->second;
    if (change.kind() == Change::DELETE_ROLE) {
      for (auto& [name, user] : users_) RevokeRole(user, change.name());
      roles_.erase(found);
      return Status::Ok();
    }
    if (change.kind() == Change::ADD_GRANTS) {
      ORRERY_RETURN_IF_ERROR(AddGrants(role, change.grants()));
      return CheckKeyspaces(change.grants());
    }
    for (const accesspb::Grant& grant : change.grants()) {
      const auto held = FindGrant(role, grant);
      if (held == role.grants().end()) {
        return {StatusCode::kNotFound, "role " + role.name() + " does not have the grant " + GrantText(grant)};
      }
      role.mutable_grants()->erase(held);
    }
    return Status::Ok();
  }

  Status CheckKeyspaces(const Grants& grants) const {
    for (const accesspb::Grant& grant : grants) {
      const std::string& name = grant.keyspace();
      if (name == kAllKeyspaces || name == kDefaultKeyspaceName || LiveKeyspaces(state_).contains(name)) continue;
      return Missing("keyspace", name);
    }
    return Status::Ok();
  }

  /// Its keyspaces may be created later.
  Status Import(const accesspb::Policy& imported) {
    if (imported.ByteSizeLong() > kPolicyBytesMax) return PolicyTooLarge();
    for (const accesspb::Role& role : imported.roles()) {
      roles_.erase(role.name());
      ORRERY_RETURN_IF_ERROR(CreateRole(role.name()));
      ORRERY_RETURN_IF_ERROR(AddGrants(roles_[role.name()], role.grants()));
    }
    for (const accesspb::User& user : imported.users()) ORRERY_RETURN_IF_ERROR(PutUser(user));
    return Status::Ok();
  }

  const PdState& state_;
  std::map<std::string, accesspb::User> users_;
  std::map<std::string, accesspb::Role> roles_;
};

}  // namespace

Result<accesspb::Policy> PolicyOf(const PdState& state) {
  accesspb::Policy policy;
  if (policy.ParseFromString(state.access().policy)) return policy;
  return Status(StatusCode::kCorruption, "the placement driver's record of users and roles is malformed");
}

Result<accesspb::Snapshot> AccessSnapshotOf(const PdState& state) {
  accesspb::Snapshot snapshot;
  ORRERY_ASSIGN_OR_RETURN(*snapshot.mutable_policy(), PolicyOf(state));
  const std::map<std::string, uint32_t> live = LiveKeyspaces(state);
  for (const auto& [name, id] : state.keyspaces()) {
    accesspb::KeyspaceName& keyspace = *snapshot.add_keyspaces();
    keyspace.set_name(live.contains(name) ? name : "#" + name);  // Stores count them.
    keyspace.set_id(id);
  }
  return snapshot;
}

Result<PdCommand> DecideAccess(const PdState& state, const accesspb::ChangeRequest& request,
                               accesspb::ChangeResponse& response) {
  if (!Has(state.version(), Feature::kUsers)) {
    return Status(StatusCode::kVersionMismatch,
                  "users and roles need cluster version 2: run `orrery ctl upgrade finalize` first");
  }
  ORRERY_ASSIGN_OR_RETURN(accesspb::Policy policy, PolicyOf(state));
  PdCommand command{.decided_on = state.decided_at(), .records = {}};
  auto& recent = *policy.mutable_recent_changes();
  const bool is_retry = std::count(recent.begin(), recent.end(), request.id()) > 0;
  response.set_revision(policy.revision());
  response.set_outdated(!is_retry && request.revision() != policy.revision());
  if (is_retry || response.outdated()) return command;

  const size_t bytes_before = state.access().policy.size();
  PolicyEditor editor(state, policy);
  ORRERY_RETURN_IF_ERROR(editor.Apply(request.change()));
  editor.WriteTo(policy);
  if (policy.ByteSizeLong() > std::max(kPolicyBytesMax, bytes_before)) return PolicyTooLarge();
  policy.set_revision(policy.revision() + 1);
  if (recent.size() >= kRecentChangesMax) recent.erase(recent.begin());
  recent.Add(request.id());
  response.set_revision(policy.revision());
  command.records.emplace_back(AccessRecord{.revision = policy.revision(), .policy = policy.SerializeAsString()});
  return command;
}

}  // namespace orrery
