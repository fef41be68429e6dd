#include "server/tikv/guarded_methods.h"

#include <google/protobuf/descriptor.h>

#include "api/access/access_denied.h"
#include "server/store/access/access_control.h"
#include "server/tikv/declared_methods.h"

namespace orrery {
namespace {

struct GuardedMethod {
  std::string path;
  const MethodRule* rule;  ///< May be null.
  const google::protobuf::MethodDescriptor* declared;
};

class GuardedHandler final : public GrpcHandler {
 public:
  /// `method` outlives it.
  GuardedHandler(AccessControl& access, const GuardedMethod& method, std::unique_ptr<GrpcHandler> inner)
      : access_(access), method_(method), inner_(std::move(inner)) {}

  void OnMessage(GrpcServerCall& call, ByteView message) override {
    if (Admit(call, message)) inner_->OnMessage(call, message);
  }
  bool MaySend(GrpcServerCall& call) override { return state_ == State::kNew ? Admit(call, {}) : Confirm(call); }
  void OnHalfClose(GrpcServerCall& call) override { inner_->OnHalfClose(call); }
  void OnGone() override { inner_->OnGone(); }
  void BeforeWrite(GrpcServerCall& call) override { inner_->BeforeWrite(call); }
  void OnSent(GrpcServerCall& call) override { inner_->OnSent(call); }
  bool idle() const override { return inner_->idle(); }
  bool counts_requests() const override { return inner_->counts_requests(); }

 private:
  enum class State : uint8_t { kNew, kAdmitted, kRefused };

  // These return false if they have ended the call.
  bool Admit(GrpcServerCall& call, ByteView message) {
    if (state_ == State::kRefused) return false;
    const Principal principal = PrincipalOf(call.caller());
    const auto describe = [this](ByteView request) {
      return DescribeMessage(*method_.declared->input_type(), request);
    };
    const Status allowed = access_.CheckCall(principal, method_.rule, method_.path, message, describe);
    if (!allowed.ok()) return Refuse(call, allowed);
    // The new permit must not cover answers that are owed to earlier messages.
    if (permit_ && !inner_->idle()) return Confirm(call);
    state_ = State::kAdmitted;
    permit_ = access_.PermitFor(principal, *method_.rule);
    return true;
  }

  bool Confirm(GrpcServerCall& call) {
    if (state_ == State::kRefused) return false;
    if (!permit_) return true;
    const Status allowed = access_.CheckAnswer(*permit_, *method_.rule, method_.path,
                                               [this](const Rights& now) { return inner_->CheckGrants(now); });
    if (allowed.ok()) return true;
    // To the client of a single request, a refusal would mean that the request had no effect.
    return Refuse(call, method_.declared->server_streaming() ? allowed : AnswerWithheld());
  }

  bool Refuse(GrpcServerCall& call, const Status& why) {
    state_ = State::kRefused;
    const GrpcCode denial = call.caller() == nullptr ? GrpcCode::kUnauthenticated : GrpcCode::kPermissionDenied;
    call.Finish(IsAccessDenied(why) ? denial : GrpcCode::kUnavailable, why.message());
    return false;
  }

  AccessControl& access_;
  const GuardedMethod& method_;
  std::unique_ptr<GrpcHandler> inner_;
  State state_ = State::kNew;
  std::optional<Permit> permit_;
};

}  // namespace

void GuardMethods(AccessControl& access, GrpcMethods& methods) {
  for (const std::string& path : methods.Paths()) {
    const GuardedMethod method{.path = path, .rule = RuleOfGrpc(path), .declared = &DeclarationOf(path)};
    methods.Add(path, [&access, method, make = *methods.Find(path)] {
      return std::make_unique<GuardedHandler>(access, method, make());
    });
  }
}

}  // namespace orrery
