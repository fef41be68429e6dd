#include "server/store/access/access_control.h"

#include <fmt/core.h>

#include "api/access/access_denied.h"
#include "api/access/access_policy.h"
#include "api/methods.h"
#include "runtime/base/probe.h"
#include "runtime/rpc/rpc_server.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

std::shared_ptr<const Rights> MakeRootRights() {
  auto rights = std::make_shared<Rights>(std::string(kRootUser));
  rights->MakeClusterAdmin();
  return rights;
}

std::shared_ptr<const Rights> MakeDefaultRedisRights() {
  auto rights = std::make_shared<Rights>(std::string(kDefaultRedisUser));
  for (const DataKind kind : {DataKind::kRedis, DataKind::kChannel}) {
    rights->Add(kind, std::nullopt, "", kMayRead | kMayWrite | kMayAdminister);
  }
  return rights;
}

Status UsersNotReceived() {
  return {StatusCode::kUnavailable, "this store has not received the users and roles from the placement driver yet"};
}

/// No password matches it, and finding that out takes as long as for a user that exists.
accesspb::PasswordHash DecoyPasswordHash(const accesspb::Policy& policy) {
  accesspb::PasswordHash decoy;
  decoy.set_iterations(1);
  for (const accesspb::User& user : policy.users()) {
    decoy.set_iterations(std::max(decoy.iterations(), user.password().iterations()));
  }
  decoy.set_salt("no such user");
  return decoy;
}

std::string_view RpcNameOf(RpcMethod method) {
  const MethodInfo* info = FindMethod(method.number());
  return info == nullptr ? "Echo" : info->name;
}

class PermittedAnswer final : public RpcAnswerCheck {
 public:
  /// The references outlive it.
  PermittedAnswer(AccessControl& access, Permit permit, const MethodRule& rule, std::string_view name)
      : access_(access), permit_(std::move(permit)), rule_(rule), name_(name) {}

  Status Check() override { return access_.CheckAnswer(permit_, rule_, name_).ok() ? Status::Ok() : AnswerWithheld(); }

 private:
  AccessControl& access_;
  Permit permit_;
  const MethodRule& rule_;
  std::string_view name_;
};

}  // namespace

Status AnswerWithheld() {
  return {StatusCode::kUnknownOutcome,
          "the outcome is unknown: the user lost rights while the request was in progress"};
}

Principal PrincipalOf(const PeerIdentity* identity) {
  if (identity == nullptr) return {};
  return {.user = identity->user, .is_store = identity->store.valid()};
}

AccessControl::AccessControl(Runtime& runtime, const AuthConfig& config, const PolicyKeeper& policy)
    : runtime_(runtime),
      policy_(policy),
      audit_(runtime),
      passwords_(runtime, config.derive_key),
      all_rights_(MakeRootRights()),
      all_redis_rights_(MakeDefaultRedisRights()) {}

Result<std::shared_ptr<const Rights>> AccessControl::RightsOf(const Principal& principal) const {
  if (principal.is_store || principal.user == kRootUser) return all_rights_;
  if (principal.gave_redis_password) return all_redis_rights_;
  if (principal.user == kDefaultRedisUser) return AccessDenied("only the Redis password proves the user default");
  if (principal.user.empty()) return AccessDenied("the caller has no certificate that names a user");
  const UserDirectory* users = policy_.users();
  if (users == nullptr) {
    ORRERY_PROBE(runtime_.probes, "server.access.no_policy_yet");
    return UsersNotReceived();
  }
  const accesspb::User* user = users->Find(principal.user);
  if (user == nullptr) return AccessDenied("there is no user " + principal.user);
  if (!principal.password_salt.empty() && principal.password_salt != user->password().salt()) {
    return AccessDenied("the password of user " + principal.user + " has changed: authenticate again");
  }
  return users->RightsOf(*user);
}

uint64_t AccessControl::Revision() const {
  return policy_.users() == nullptr ? 1 : policy_.users()->snapshot().policy().revision() + 2;
}

Result<Principal> AccessControl::LogIn(ByteView user, ByteView password, std::string_view from) {
  const UserDirectory* users = policy_.users();
  if (users == nullptr) return UsersNotReceived();
  const accesspb::User* known = users->Find(user);
  const bool has_password = known != nullptr && known->has_password();
  const accesspb::PasswordHash hash = has_password ? known->password() : DecoyPasswordHash(users->snapshot().policy());
  // An unknown name is not logged: it may be a password in the wrong field.
  const std::string cause = has_password       ? "wrong password for user " + known->name()
                            : known != nullptr ? "user " + known->name() + " has no password"
                                               : "unknown user";
  ORRERY_ASSIGN_OR_RETURN(const bool matches, passwords_.Matches(password, hash));
  if (matches) return Principal{.user = std::string(user), .password_salt = hash.salt()};
  AuditRefusal(fmt::format("login from {}", from), AccessDenied(cause));
  return AccessDenied("unknown user or wrong password");
}

void AccessControl::AuditRefusal(std::string_view action, const Status& why) {
  ORRERY_PROBE(runtime_.probes, "server.access.refused");
  audit_.Refused(action, why);
}

void AccessControl::AuditChange(const Principal& principal, std::string_view action) {
  audit_.Allowed(principal.is_store ? "(a store)" : principal.user, action, "");
}

Status AccessControl::Decide(const Principal& principal, Needs needs, KeyCheck check_keys) const {
  if (needs == Needs::kNothing || principal.is_store) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(const std::shared_ptr<const Rights> rights, RightsOf(principal));
  if (needs == Needs::kStore) return AccessDenied("user " + principal.user + " is not a store");
  if (needs == Needs::kUser || rights->cluster_admin()) return Status::Ok();
  return needs == Needs::kGrants ? check_keys(*rights) : rights->CheckClusterAdmin();
}

Status AccessControl::Check(const Principal& principal, Needs needs, std::string_view name, KeyCheck check_keys) {
  Status status = Decide(principal, needs, check_keys);
  if (IsAccessDenied(status)) AuditRefusal(name, status);
  return status;
}

Status AccessControl::RefuseUnlisted(std::string_view name) {
  Status refusal = AccessDenied("no rule permits this");
  AuditRefusal(Printable(name), refusal);
  return refusal;
}

Status AccessControl::CheckRpc(const RpcContext& context, ByteView request) {
  const Principal principal = PrincipalOf(context.caller ? &*context.caller : nullptr);
  const MethodRule* rule = RuleOfRpc(context.method);
  if (rule == nullptr) return RefuseUnlisted("method " + std::to_string(context.method.number()));
  if (principal.is_store) return Status::Ok();
  return Admit(
      principal, *rule, RpcNameOf(context.method), request, [rule](ByteView bytes) { return rule->describe(bytes); },
      [&](const Rights& rights) { return rule->check_keys(rights, request); });
}

Status AccessControl::CheckCall(const Principal& principal, const MethodRule* rule, std::string_view name,
                                ByteView request, Describe describe) {
  if (rule == nullptr) return RefuseUnlisted(name);
  return Admit(principal, *rule, name, request, describe, [](const Rights&) { return Status::Ok(); });
}

Status AccessControl::Admit(const Principal& principal, const MethodRule& rule, std::string_view name, ByteView request,
                            Describe describe, KeyCheck check_keys) {
  // Anybody can send a refused request, so describing it must be cheap.
  constexpr size_t kRefusedBytesMax = 4096;
  if (!rule.is_audited || principal.is_store) return Check(principal, rule.needs, name, check_keys);
  Status status = Decide(principal, rule.needs, check_keys);
  if (status.ok()) audit_.Allowed(principal.user, name, describe(request));
  if (IsAccessDenied(status)) {
    audit_.Refused(name, status,
                   request.size() <= kRefusedBytesMax ? describe(request) : fmt::format("({} bytes)", request.size()));
  }
  return status;
}

std::optional<Permit> AccessControl::PermitFor(const Principal& principal, const MethodRule& rule) const {
  const bool keeps_rights = principal.is_store || principal.user == kRootUser;
  if (keeps_rights || rule.needs == Needs::kNothing || rule.only_acknowledges) return std::nullopt;
  return Permit(*this, principal, RightsOf(principal).value());
}

std::unique_ptr<RpcAnswerCheck> AccessControl::MakeAnswerCheck(const RpcContext& context) {
  const MethodRule& rule = *RuleOfRpc(context.method);
  std::optional<Permit> permit = PermitFor(PrincipalOf(context.caller ? &*context.caller : nullptr), rule);
  if (!permit) return nullptr;
  return std::make_unique<PermittedAnswer>(*this, *std::move(permit), rule, RpcNameOf(context.method));
}

Status AccessControl::CheckAnswer(Permit& permit, const MethodRule& rule, std::string_view name) {
  return CheckAnswer(permit, rule, name, [](const Rights&) { return std::optional<Status>(); });
}

Status AccessControl::CheckAnswer(Permit& permit, const MethodRule& rule, std::string_view name,
                                  GrantCheck check_grants) {
  Status status = permit.Confirm([&](const Rights& before, const Rights& now) {
    if (rule.needs == Needs::kAdmin) return now.CheckClusterAdmin();
    // A method that every user may call can still show more to administrators.
    if (rule.needs == Needs::kUser && !before.cluster_admin()) return Status::Ok();
    const std::optional<Status> exact = check_grants(now);
    return exact ? *exact : Permit::CheckNoGrantLost(before, now);
  });
  if (status.ok()) return status;
  ORRERY_PROBE(runtime_.probes, "server.access.answer_withheld");
  AuditRefusal(fmt::format("the answer to {}", name), status);
  return status;
}

std::shared_ptr<const Rights> AccessControl::LimitsOf(const PeerIdentity* caller) const {
  const Principal principal = PrincipalOf(caller);
  Result<std::shared_ptr<const Rights>> rights = RightsOf(principal);
  if (!rights.ok()) return std::make_shared<Rights>(principal.user);
  return (*rights)->cluster_admin() ? nullptr : std::move(rights).value();
}

}  // namespace orrery
