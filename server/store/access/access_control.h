#pragma once

#include <memory>
#include <optional>
#include <type_traits>

#include "api/access/authority.h"
#include "api/access/permit.h"
#include "runtime/base/function_ref.h"
#include "server/store/access/audit_log.h"
#include "server/store/access/method_rules.h"
#include "server/store/access/password_checker.h"
#include "server/store/access/policy_keeper.h"
#include "server/store/access/request_keys.h"

namespace orrery {

class RpcAnswerCheck;

/// Returns the principal that a peer's certificate proves. A null `identity` gives the anonymous principal.
Principal PrincipalOf(const PeerIdentity* identity);
/// Returns the kUnknownOutcome error that replaces an answer which the caller has lost the right to see.
Status AnswerWithheld();

/// Authorises and audits every request and every answer of a store that runs with auth.required. Owned by the node.
/// Only LogIn suspends. The Check functions return the errors of RightsOf, and AccessDenied for what the caller may not
/// do.
class AccessControl final : public Authority {
 public:
  /// Returns the arguments of a request for the audit log, without secrets.
  using Describe = FunctionRef<std::string(ByteView request)>;
  /// Checks a call's keys against the caller's current rights, with the contract of GrpcHandler::CheckGrants.
  using GrantCheck = FunctionRef<std::optional<Status>(const Rights& now)>;

  /// The arguments must outlive this object.
  AccessControl(Runtime& runtime, const AuthConfig& config, const PolicyKeeper& policy);

  Result<std::shared_ptr<const Rights>> RightsOf(const Principal& principal) const override;
  uint64_t Revision() const override;
  Result<Principal> LogIn(ByteView user, ByteView password, std::string_view from) override;
  void AuditRefusal(std::string_view action, const Status& why) override;
  void AuditChange(const Principal& principal, std::string_view action) override;

  /// Authorises a native RPC. It implements RpcServerOptions::authorize.
  Status CheckRpc(const RpcContext& context, ByteView request);
  /// Implements RpcServerOptions::make_answer_check for an authorised RPC. Returns null if its answer needs no check.
  std::unique_ptr<RpcAnswerCheck> MakeAnswerCheck(const RpcContext& context);
  /// Authorises a call of a gRPC method or an HTTP page. A null `rule` refuses the call. If the rule has
  /// Needs::kGrants, the caller must also call CheckRequest.
  Status CheckCall(const Principal& principal, const MethodRule* rule, std::string_view name, ByteView request,
                   Describe describe);
  /// Checks that the caller has grants for the keys of a data request that arrived over gRPC.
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

  /// Records the rights under which a call was just admitted. Returns nullopt if its answers need no check.
  std::optional<Permit> PermitFor(const Principal& principal, const MethodRule& rule) const;
  /// Checks that the caller who holds `permit` may still receive an answer. It can also return the error of
  /// Permit::CheckNoGrantLost.
  Status CheckAnswer(Permit& permit, const MethodRule& rule, std::string_view name);
  Status CheckAnswer(Permit& permit, const MethodRule& rule, std::string_view name, GrantCheck check_grants);

  /// Returns the caller's rights, for services that restrict an admitted request. Null means that it may do everything.
  std::shared_ptr<const Rights> LimitsOf(const PeerIdentity* caller) const;
  uint64_t refusals() const { return audit_.refusals(); }

 private:
  using KeyCheck = FunctionRef<Status(const Rights&)>;

  /// Decides whether the principal has what `needs` requires, and audits a refusal.
  Status Check(const Principal& principal, Needs needs, std::string_view name, KeyCheck check_keys);
  /// Works like Check, but also audits an allowed call and its arguments if the rule is audited.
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
