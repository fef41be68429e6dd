// How clients take part in garbage collection. Keyspaces share one safe point here.

#include <algorithm>
#include <boost/locale/encoding_utf.hpp>

#include "pd/gc.h"
#include "server/tikv/client_gc.h"
#include "server/tikv/tikv_pd_add.h"

namespace orrery {
namespace {

const ServiceOverview* LeastOf(const GcOverview& gc) {
  const auto least =
      std::min_element(gc.services.begin(), gc.services.end(),
                       [](const ServiceOverview& a, const ServiceOverview& b) { return a.safe_point < b.safe_point; });
  return least == gc.services.end() ? nullptr : &*least;
}

int64_t SecondsLeft(const GcOverview& gc, const ServiceOverview& service) {
  constexpr uint64_t kForEver = INT64_MAX;
  if (service.expires_ms == ServiceSafePoint::kNever) return kForEver;
  return static_cast<int64_t>((service.expires_ms - std::min(service.expires_ms, gc.now_ms) + 999) / 1000);
}

uint64_t LifetimeMs(int64_t ttl_seconds) {
  constexpr int64_t kLongest = INT64_MAX / 1000;
  if (ttl_seconds <= 0) return 0;
  return ttl_seconds >= kLongest ? ServiceSafePoint::kNever : static_cast<uint64_t>(ttl_seconds) * 1000;
}

/// For fields that clients decode as UTF-8.
std::string ServiceNameAsText(const std::string& name) {
  return boost::locale::conv::utf_to_utf<char>(name) == name ? name : Printable(name, name.size());
}

/// Suspends.
Result<GcOverview> AdvanceAtLeader(PdLeader& leader, Timestamp target) {
  if (target == Timestamp()) return leader.ShowGc();  // Tools read the safe point this way.
  return AdvanceForClient(
      target, [&leader](Timestamp to) { return leader.RaiseGcSafePoint(to); },
      [&leader](const ServiceOrder& hold) { return leader.OrderService(hold); });
}

}  // namespace

void TikvPd::AddGarbageMethods(GrpcMethods& methods) {
  Add(methods, "/pdpb.PD/GetGCSafePoint", &TikvPd::GetGcSafePoint);
  Add(methods, "/pdpb.PD/UpdateGCSafePoint", &TikvPd::UpdateGcSafePoint);
  Add(methods, "/pdpb.PD/UpdateServiceGCSafePoint", &TikvPd::UpdateServiceGcSafePoint);
  Add(methods, "/pdpb.PD/GetGCState", &TikvPd::GetGcState);
  Add(methods, "/pdpb.PD/AdvanceTxnSafePoint", &TikvPd::AdvanceTxnSafePoint);
  Add(methods, "/pdpb.PD/AdvanceGCSafePoint", &TikvPd::AdvanceGcSafePoint);
  Add(methods, "/pdpb.PD/SetGCBarrier", &TikvPd::SetGcBarrier);
  Add(methods, "/pdpb.PD/DeleteGCBarrier", &TikvPd::DeleteGcBarrier);
}

Status TikvPd::GetGcSafePoint(const pdpb::GetGCSafePointRequest&, pdpb::GetGCSafePointResponse& response) {
  ORRERY_ASSIGN_OR_RETURN(const GcOverview gc, parts_.leader.ShowGc());
  response.set_safe_point(gc.safe_point.value());
  return Status::Ok();
}

Status TikvPd::UpdateGcSafePoint(const pdpb::UpdateGCSafePointRequest& request,
                                 pdpb::UpdateGCSafePointResponse& response) {
  ORRERY_ASSIGN_OR_RETURN(const GcOverview gc, AdvanceAtLeader(parts_.leader, Timestamp(request.safe_point())));
  response.set_new_safe_point(gc.safe_point.value());
  return Status::Ok();
}

/// A service that comes too late is told the least safe point there is: larger than what it asked for.
Status TikvPd::UpdateServiceGcSafePoint(const pdpb::UpdateServiceGCSafePointRequest& request,
                                        pdpb::UpdateServiceGCSafePointResponse& response) {
  Result<GcOverview> gc = parts_.leader.OrderService({.service = request.service_id(),
                                                      .safe_point = Timestamp(request.safe_point()),
                                                      .lifetime_ms = LifetimeMs(request.ttl())});
  if (gc.code() == StatusCode::kConflict) gc = parts_.leader.ShowGc();
  if (!gc.ok()) return gc.status();
  response.set_service_id(request.service_id());
  response.set_min_safe_point(gc->safe_point.value());
  if (const ServiceOverview* least = LeastOf(*gc)) {
    response.set_service_id(least->service);
    response.set_ttl(SecondsLeft(*gc, *least));
    response.set_min_safe_point(least->safe_point.value());
  }
  return Status::Ok();
}

Status TikvPd::GetGcState(const pdpb::GetGCStateRequest& request, pdpb::GetGCStateResponse& response) {
  ORRERY_ASSIGN_OR_RETURN(const GcOverview gc, parts_.leader.ShowGc());
  pdpb::GCState& state = *response.mutable_gc_state();
  state.set_txn_safe_point(gc.safe_point.value());
  state.set_gc_safe_point(gc.safe_point.value());
  for (const ServiceOverview& service : gc.services) {
    if (request.exclude_gc_barriers()) break;
    if (service.service == kGcWorker) continue;  // It is the collector, not a barrier to it.
    pdpb::GCBarrierInfo& barrier = *state.add_gc_barriers();
    barrier.set_barrier_id(ServiceNameAsText(service.service));
    barrier.set_barrier_ts(service.safe_point.value());
    barrier.set_ttl_seconds(SecondsLeft(gc, service));
  }
  return Status::Ok();
}

/// Stores resolve old locks themselves before they remove versions, so the step that follows has nothing left to do.
Status TikvPd::AdvanceTxnSafePoint(const pdpb::AdvanceTxnSafePointRequest& request,
                                   pdpb::AdvanceTxnSafePointResponse& response) {
  ORRERY_ASSIGN_OR_RETURN(const GcOverview before, parts_.leader.ShowGc());
  const Timestamp target(request.target());
  ORRERY_ASSIGN_OR_RETURN(const GcOverview gc, AdvanceAtLeader(parts_.leader, target));
  response.set_old_txn_safe_point(before.safe_point.value());
  response.set_new_txn_safe_point(gc.safe_point.value());
  const ServiceOverview* least = LeastOf(gc);
  if (gc.safe_point < target && least != nullptr) response.set_blocker_description(ServiceNameAsText(least->service));
  return Status::Ok();
}

Status TikvPd::AdvanceGcSafePoint(const pdpb::AdvanceGCSafePointRequest& request,
                                  pdpb::AdvanceGCSafePointResponse& response) {
  ORRERY_ASSIGN_OR_RETURN(const GcOverview gc, parts_.leader.ShowGc());
  if (Timestamp(request.target()) > gc.safe_point) {
    return Status(StatusCode::kInvalidArgument, "the GC safe point cannot pass the transaction safe point");
  }
  response.set_old_gc_safe_point(gc.safe_point.value());
  response.set_new_gc_safe_point(gc.safe_point.value());
  return Status::Ok();
}

Status TikvPd::SetGcBarrier(const pdpb::SetGCBarrierRequest& request, pdpb::SetGCBarrierResponse& response) {
  if (request.ttl_seconds() <= 0) return Status(StatusCode::kInvalidArgument, "a barrier needs a TTL");
  ORRERY_RETURN_IF_ERROR(parts_.leader
                             .OrderService({.service = request.barrier_id(),
                                            .safe_point = Timestamp(request.barrier_ts()),
                                            .lifetime_ms = LifetimeMs(request.ttl_seconds())})
                             .status());
  response.mutable_new_barrier_info()->set_barrier_id(request.barrier_id());
  response.mutable_new_barrier_info()->set_barrier_ts(request.barrier_ts());
  response.mutable_new_barrier_info()->set_ttl_seconds(request.ttl_seconds());
  return Status::Ok();
}

Status TikvPd::DeleteGcBarrier(const pdpb::DeleteGCBarrierRequest& request, pdpb::DeleteGCBarrierResponse& response) {
  ORRERY_ASSIGN_OR_RETURN(const GcOverview gc, parts_.leader.ShowGc());
  for (const ServiceOverview& service : gc.services) {
    if (service.service != request.barrier_id()) continue;
    response.mutable_deleted_barrier_info()->set_barrier_id(service.service);
    response.mutable_deleted_barrier_info()->set_barrier_ts(service.safe_point.value());
    response.mutable_deleted_barrier_info()->set_ttl_seconds(SecondsLeft(gc, service));
  }
  return parts_.leader.OrderService({.service = request.barrier_id(), .safe_point = {}, .lifetime_ms = 0}).status();
}

}  // namespace orrery
