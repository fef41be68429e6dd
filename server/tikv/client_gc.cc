#include "server/tikv/client_gc.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "client/pd_client.h"
#include "pd/gc.h"
#include "runtime/clock.h"
#include "runtime/fiber/change_scope.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr size_t kGcCallsMax = 128;
constexpr Duration kClientGcTimeout = seconds(10);

tikvpb::KeyErrorResponse GcResponseOf(const Status& status) {
  tikvpb::KeyErrorResponse response;
  const std::string why = Printable(status.message(), SIZE_MAX);
  if (status.code() == StatusCode::kInvalidArgument) {
    response.mutable_error()->set_abort(why);
  } else if (!status.ok()) {
    response.mutable_region_error()->mutable_server_is_busy()->set_reason(why);
  }
  return response;
}

}  // namespace

Result<GcOverview> AdvanceForClient(Timestamp target, FunctionRef<Result<GcOverview>(Timestamp)> raise,
                                    FunctionRef<Result<GcOverview>(const ServiceOrder&)> order) {
  ORRERY_RETURN_IF_ERROR(raise(target).status());  // Refuses a future target before it is recorded.
  const ServiceOrder hold{.service = kGcWorker, .safe_point = target, .lifetime_ms = ServiceSafePoint::kNever};
  ORRERY_RETURN_IF_ERROR(order(hold).status());
  return raise(target);  // Now past the client's previous hold.
}

ClientGc::ClientGc(Runtime& runtime, PdClient* pd)
    : runtime_(runtime), pd_(pd), calls_(runtime.domain, "clients' garbage collection", kGcCallsMax) {}

void ClientGc::Collect(const CallContext& call, const tikvpb::GCRequest& request,
                       Reply<tikvpb::KeyErrorResponse> reply) {
  const Timestamp target(request.safe_point());
  if (target <= reached_) return reply(GcResponseOf(Status::Ok()));
  if (calls_.full()) return reply(GcResponseOf({StatusCode::kBusy, "too many concurrent calls of KvGC"}));
  const Deadline deadline = call.deadline.Earlier(Deadline::After(runtime_.clock.Now(), kClientGcTimeout));
  // False only if the node is ending: then nobody is answered.
  std::ignore = calls_.TrySpawn({"gc", ++begun_}, [this, target, deadline, reply = std::move(reply)]() mutable {
    reply(GcResponseOf(Advance(target, deadline)));
  });
}

Status ClientGc::Advance(Timestamp target, Deadline deadline) {
  if (pd_ == nullptr) return {StatusCode::kInvalidArgument, "garbage collection needs a placement driver"};
  const auto raise = [&](Timestamp to) {
    return pd_->Call<GcOverview>(PdAdminMethod::kGcSafePoint, EncodePd(to.value()), deadline);
  };
  const auto order = [&](const ServiceOrder& hold) {
    return pd_->Call<GcOverview>(PdAdminMethod::kServiceSafePoint, EncodePd(hold), deadline);
  };
  ORRERY_ASSIGN_OR_RETURN(const GcOverview gc, AsOneChange([&] { return AdvanceForClient(target, raise, order); }));
  if (gc.safe_point >= target) reached_ = std::max(reached_, target);
  return Status::Ok();
}

}  // namespace orrery
