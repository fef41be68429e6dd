#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "api/access/access_policy.h"
#include "api/keys/keys.h"
#include "faults/decisions/subjects.h"
#include "pd/access_decisions.h"
#include "pd/keyspaces.h"
#include "server/store/access/user_directory.h"

// Generated changes of users, roles and keyspaces go through the placement driver's decisions to a store's directory.
// What the store then allows is compared, key by key, with plain sets of what was granted and not taken back.

namespace orrery::faults::decisions {
namespace {

using accesspb::Change;

struct PlainGrant {
  accesspb::Permission permission = accesspb::READ;
  std::string keyspace = {};
  accesspb::Mode mode = accesspb::ALL_MODES;
  Bytes prefix = {};
  int database = -1;  ///< -1: all.

  bool operator==(const PlainGrant&) const = default;
};

class DrawnPolicy {
 public:
  explicit DrawnPolicy(Trial& trial) : trial_(trial), random_(trial.random) {
    Apply({.decided_on = state_.decided_at(), .records = {ClusterVersion{kClusterVersion}}});
    ToggleTenant();
  }

  /// The request is then repeated, at once or late, which must change nothing.
  void Step() {
    if (random_.Chance(0.05)) return ToggleTenant();
    accesspb::ChangeRequest& request = sent_.emplace_back();
    request.set_id(sent_.size());
    request.set_revision(state_.access().revision);
    const bool is_valid =
        random_.Chance(0.4) ? ChangeUser(*request.mutable_change()) : ChangeRole(*request.mutable_change());
    trial_.Note(request.change().ShortDebugString());
    accesspb::ChangeResponse response;
    const Result<PdCommand> command = DecideAccess(state_, request, response);
    ORRERY_ASSERT(command.ok() == is_valid);
    if (!is_valid) return sent_.pop_back();
    Apply(*command);
    trial_.Saw(Change::Kind_Name(request.change().kind()));
    ORRERY_ASSERT(DecideAccess(state_, sent_[random_.Below(sent_.size())], response).value().records.empty());
  }

  void Compare() {
    const UserDirectory directory(AccessSnapshotOf(state_).value());
    for (const char* const name : {"ann", "bob"}) {
      const accesspb::User* const user = directory.Find(name);
      ORRERY_ASSERT((user != nullptr) == users_.contains(name));
      for (int i = 0; user != nullptr && i < 6; ++i) CompareOnce(*directory.RightsOf(*user));
    }
  }

 private:
  /// Every key of up to two of these bytes, in order. Each prefix of a grant is among them, and so is its end.
  static std::vector<Bytes> Keys() {
    std::vector<Bytes> keys = {""};
    const Bytes letters = {'\0', '\1', 'a', 'b', 'c', '\xff'};
    for (const char first : letters) {
      keys.emplace_back(1, first);
      for (const char second : letters) keys.push_back({first, second});
    }
    return keys;
  }

  void Apply(const PdCommand& command) {
    state_.Apply(state_.decided_at().Next(), command, [](ByteView, std::optional<ByteView>) {});
  }
  void ToggleTenant() {
    trial_.Note(tenant_ == 0 ? "create the keyspace tenant" : "delete the keyspace tenant");
    const uint32_t unused = *UsedKeyspaceNumbers(state_).rbegin() + 1;
    Apply((tenant_ == 0 ? DecideKeyspace(state_, "tenant", unused) : DecideKeyspaceDeletion(state_, "tenant", tenant_))
              .value());
    tenant_ = tenant_ == 0 ? LiveKeyspaces(state_).at("tenant") : 0;
  }
  std::string DrawRole() { return random_.Chance(0.5) ? "red" : "blue"; }

  PlainGrant DrawGrant() {
    PlainGrant grant{.permission = static_cast<accesspb::Permission>(1 + random_.Below(3))};
    if (random_.Chance(0.6)) grant.mode = static_cast<accesspb::Mode>(1 + random_.Below(4));
    const std::array<std::string, 3> keyspaces = {kDefaultKeyspaceName, "*", "tenant"};
    grant.keyspace = keyspaces[grant.mode >= accesspb::REDIS ? 0 : random_.Below(tenant_ == 0 ? 2 : 3)];
    for (uint64_t size = random_.Below(3); size > 0; --size) grant.prefix += "\0ab\xff"[random_.Below(4)];
    if (grant.mode == accesspb::REDIS && random_.Chance(0.5)) grant.database = static_cast<int>(random_.Below(2));
    return grant;
  }

  // Both return whether the change is valid.
  bool ChangeUser(Change& change) {
    const std::string name = random_.Chance(0.5) ? "ann" : "bob";
    change.set_name(name);
    if (!users_.contains(name) || random_.Chance(0.1)) {
      change.set_kind(users_.contains(name) ? Change::DELETE_USER : Change::CREATE_USER);
      if (users_.erase(name) == 0) users_[name];
      return true;
    }
    const std::string role = DrawRole();
    change.add_roles(role);
    change.set_kind(random_.Chance(0.7) ? Change::GRANT_ROLES : Change::REVOKE_ROLES);
    if (change.kind() == Change::REVOKE_ROLES) return users_[name].erase(role) == 1;
    if (roles_.contains(role)) users_[name].insert(role);
    return roles_.contains(role);
  }
  bool ChangeRole(Change& change) {
    const std::string name = DrawRole();
    change.set_name(name);
    if (!roles_.contains(name) || random_.Chance(0.05)) {
      change.set_kind(roles_.contains(name) ? Change::DELETE_ROLE : Change::CREATE_ROLE);
      if (roles_.erase(name) == 0) roles_[name];
      for (auto& [user, roles] : users_) roles.erase(name);
      return true;
    }
    std::vector<PlainGrant>& grants = roles_[name];
    const bool removes = !grants.empty() && random_.Chance(0.25);
    const PlainGrant grant = removes ? grants[random_.Below(grants.size())] : DrawGrant();
    change.set_kind(removes ? Change::REMOVE_GRANTS : Change::ADD_GRANTS);
    accesspb::Grant& sent = *change.add_grants();
    sent.set_permission(grant.permission);
    sent.set_keyspace(grant.keyspace);
    sent.set_mode(grant.mode);
    sent.set_prefix(grant.prefix);
    if (grant.database >= 0) sent.set_database(static_cast<uint32_t>(grant.database));
    std::erase(grants, grant);
    if (!removes) grants.push_back(grant);
    return true;
  }

  /// The rules of docs/operate/security.md, for one grant and one key.
  bool Gives(const PlainGrant& grant, accesspb::Mode mode, uint32_t id, const Bytes& key,
             accesspb::Permission wanted) const {
    const uint32_t keyspace = mode >= accesspb::REDIS ? 0 : id;
    const bool is_named =
        keyspace == 0 ? grant.keyspace == kDefaultKeyspaceName : grant.keyspace == "tenant" && keyspace == tenant_;
    return (is_named || grant.keyspace == "*") && (grant.mode == mode || grant.mode == accesspb::ALL_MODES) &&
           (grant.database < 0 || static_cast<uint32_t>(grant.database) == id) && key.starts_with(grant.prefix) &&
           (grant.permission == wanted || grant.permission == accesspb::ADMIN);
  }

  void CompareOnce(const Rights& rights) {
    std::vector<PlainGrant> grants;
    for (const std::string& role : users_.at(rights.user()))
      grants.insert(grants.end(), roles_[role].begin(), roles_[role].end());
    ORRERY_ASSERT(rights.cluster_admin() == (std::ranges::count(grants, PlainGrant{accesspb::ADMIN, "*"}) > 0));
    const uint64_t kind = random_.Below(4);
    const auto mode = static_cast<accesspb::Mode>(1 + kind);
    const DataScope scope{static_cast<DataKind>(kind),
                          mode == accesspb::CHANNEL ? 0 : static_cast<uint32_t>(random_.Below(3))};
    const uint64_t bit = random_.Below(3);
    const Permissions wanted = std::array{kMayRead, kMayWrite, kMayAdminister}[bit];
    trial_.Note(fmt::format("  what {} may do: permission {}, mode {}, keyspace or database {}", rights.user(), 1 + bit,
                            1 + kind, scope.id));
    std::vector<bool> allowed;
    for (const Bytes& key : keys_) {
      allowed.push_back(std::ranges::any_of(grants, [&](const PlainGrant& grant) {
        return Gives(grant, mode, scope.id, key, static_cast<accesspb::Permission>(1 + bit));
      }));
      ORRERY_ASSERT_THAT(rights.AllowsKey(scope, key, wanted) == allowed.back(), "the key " + Printable(key));
    }
    for (int i = 0; i < 10; ++i) {
      const size_t begin = random_.Below(keys_.size());
      const size_t end = begin + 1 + random_.Skewed(keys_.size() - begin);
      const auto count = static_cast<size_t>(std::count(allowed.begin() + static_cast<ptrdiff_t>(begin),
                                                        allowed.begin() + static_cast<ptrdiff_t>(end), true));
      ORRERY_ASSERT(rights.CheckRange(scope, keys_[begin], end == keys_.size() ? "" : keys_[end], wanted).ok() ==
                    (count == end - begin));
      trial_.Saw(count == 0 ? "forbidden range" : (count == end - begin ? "allowed range" : "partly allowed range"));
    }
  }

  Trial& trial_;
  Random& random_;
  const std::vector<Bytes> keys_ = Keys();
  PdState state_;
  std::vector<accesspb::ChangeRequest> sent_;  ///< Those that took effect.
  uint32_t tenant_ = 0;                        ///< The number of that keyspace; 0 while it is deleted.
  std::map<std::string, std::set<std::string>> users_;
  std::map<std::string, std::vector<PlainGrant>> roles_;
};

void TryAccess(Trial& trial) {
  DrawnPolicy policy(trial);
  for (int step = 0; step < 60; ++step) {
    policy.Step();
    if (step % 5 == 4) policy.Compare();
  }
}

}  // namespace

Subject AccessSubject() {
  return {.name = "access",
          .law = "a user may use exactly the keys that its present grants name",
          .run = TryAccess,
          .states = 2,
          .least = 10,
          .cases = {"DELETE_USER", "REVOKE_ROLES", "DELETE_ROLE", "REMOVE_GRANTS", "forbidden range", "allowed range",
                    "partly allowed range"}};
}

}  // namespace orrery::faults::decisions
