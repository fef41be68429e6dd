#include "server/tikv/guarded_methods.h"

#include "api/access_denied.h"
#include "server/store/access/access_control.h"

namespace orrery {
namespace {

class GuardedHandler final : public GrpcHandler {
 public:
  /// `path` outlives it.
  GuardedHandler(AccessControl& access, const MethodRule* rule, const std::string& path,
                 std::unique_ptr<GrpcHandler> inner)
      : access_(access), rule_(rule), path_(path), inner_(std::move(inner)) {}

  void OnMessage(GrpcServerCall& call, ByteView message) override {
    if (refused_) return;
    const Status allowed = access_.CheckCall(PrincipalOf(call.caller()), rule_, path_);
    if (allowed.ok()) return inner_->OnMessage(call, message);
    refused_ = true;
    const GrpcCode denial = call.caller() == nullptr ? GrpcCode::kUnauthenticated : GrpcCode::kPermissionDenied;
    call.Finish(IsAccessDenied(allowed) ? denial : GrpcCode::kUnavailable, allowed.message());
  }
  void OnHalfClose(GrpcServerCall& call) override { inner_->OnHalfClose(call); }
  void OnGone() override { inner_->OnGone(); }
  void BeforeWrite(GrpcServerCall& call) override { inner_->BeforeWrite(call); }
  void OnSent(GrpcServerCall& call) override { inner_->OnSent(call); }
  bool idle() const override { return inner_->idle(); }
  bool counts_requests() const override { return inner_->counts_requests(); }

 private:
  AccessControl& access_;
  const MethodRule* rule_;
  const std::string& path_;
  std::unique_ptr<GrpcHandler> inner_;
  bool refused_ = false;
};

}  // namespace

void GuardMethods(AccessControl& access, GrpcMethods& methods) {
  for (const std::string& path : methods.Paths()) {
    methods.Add(path, [&access, path, rule = RuleOfGrpc(path), make = *methods.Find(path)] {
      return std::make_unique<GuardedHandler>(access, rule, path, make());
    });
  }
}

}  // namespace orrery
