#pragma once

#include <memory>
#include <optional>
#include <type_traits>

#include "api/authority.h"
#include "api/permit.h"
#include "runtime/base/function_ref.h"
#include "server/store/access/audit_log.h"
#include "server/store/access/method_rules.h"
#include "server/store/access/password_checker.h"
#include "server/store/access/policy_keeper.h"
#include "server/store/access/request_keys.h"

namespace orrery {

class RpcAnswerCheck;

/// `identity` may be null.
Principal PrincipalOf(const PeerIdentity* identity);
/// kUnknownOutcome: what the sender of a single request is told in place of an answer that it may no longer see.
Status AnswerWithheld();

/// Decides every request and every answer of a store that runs with auth.required, and audits it. Owned by the node.
/// Only LogIn suspends. The Check functions return the errors of RightsOf, and AccessDenied for what the caller may not
/// do.
class AccessControl final : public Authority {
 public:
  /// Returns the arguments of a request for the audit log, without secrets.
  using Describe = FunctionRef<std::string(ByteView request)>;
  /// As GrpcHandler::CheckGrants.
  using GrantCheck = FunctionRef<std::optional<Status>(const Rights& now)>;

  /// The references outlive it.
  AccessControl(Runtime& runtime, const AuthConfig& config, const PolicyKeeper& policy);

  Result<std::shared_ptr<const Rights>> RightsOf(const Principal& principal) const override;
  uint64_t Revision() const override;
  Result<Principal> LogIn(ByteView user, ByteView password, std::string_view from) override;
  void AuditRefusal(std::string_view action, const Status& why) override;
  void AuditChange(const Principal& principal, std::string_view action) override;

  /// For RpcServerOptions::authorize.
  Status CheckRpc(const RpcContext& context, ByteView request);
  /// For RpcServerOptions::make_answer_check.
  std::unique_ptr<RpcAnswerCheck> MakeAnswerCheck(const RpcContext& context);
  /// A gRPC method or an HTTP page. `rule` may be null. With Needs::kGrants, CheckRequest has to follow.
  Status CheckCall(const Principal& principal, const MethodRule* rule, std::string_view name, ByteView request,
                   Describe describe);
  /// The keys of a data request that came by gRPC.
  template <class Request>
  Status CheckRequest(const PeerIdentity* caller, const Request& request) {
    constexpr bool kAudited = std::is_same_v<Request, kvrpcpb::DeleteRangeRequest> ||
                              std::is_same_v<Request, kvrpcpb::UnsafeDestroyRangeRequest>;
    const Principal principal = PrincipalOf(caller);
    const std::string& name = Request::descriptor()->full_name();
    Status status = Check(principal, Needs::kGrants, name, [&](const Rights& own) { return CheckKeys(own, request); });
    if (kAudited && status.ok() && !principal.is_store)
      audit_.Allowed(principal.user, name, DescribeMessage(*Request::descriptor(), request.SerializeAsString()));
    return status;
  }

  /// For a call that has just been admitted. Nothing: its answers need no check.
  std::optional<Permit> PermitFor(const Principal& principal, const MethodRule& rule) const;
  /// Whether an answer to that call may leave now. Also returns the error of Permit::CheckNoGrantLost.
  Status CheckAnswer(Permit& permit, const MethodRule& rule, std::string_view name);
  Status CheckAnswer(Permit& permit, const MethodRule& rule, std::string_view name, GrantCheck check_grants);

  /// For services that restrict what an admitted request does. Null: the caller may do everything.
  std::shared_ptr<const Rights> LimitsOf(const PeerIdentity* caller) const;
  uint64_t refusals() const { return audit_.refusals(); }

 private:
  using KeyCheck = FunctionRef<Status(const Rights&)>;

  /// Audits a refusal.
  Status Check(const Principal& principal, Needs needs, std::string_view name, KeyCheck check_keys);
  /// Audits as the rule says.
  Status Admit(const Principal& principal, const MethodRule& rule, std::string_view name, ByteView request,
               Describe describe, KeyCheck check_keys);
  Status Decide(const Principal& principal, Needs needs, KeyCheck check_keys) const;
  Status RefuseUnlisted(std::string_view name);

  Runtime& runtime_;
  const PolicyKeeper& policy_;
  AuditLog audit_;
  PasswordChecker passwords_;
  std::shared_ptr<const Rights> all_rights_;
  std::shared_ptr<const Rights> all_redis_rights_;
};

}  // namespace orrery
