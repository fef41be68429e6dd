#include "workloads/admin/gc_client.h"

#include <algorithm>
#include <charconv>

#include "api/pd/pd_admin_api.h"
#include "api/proto/etcdserverpb.pb.h"
#include "api/proto/pdpb.pb.h"
#include "api/proto/tikvpb.pb.h"
#include "client/pd_client.h"
#include "client/region_error.h"
#include "runtime/base/probe.h"
#include "runtime/runtime.h"
#include "workloads/admin/admin_workload.h"
#include "workloads/admin/pd_gateway.h"
#include "workloads/boundaries.h"

namespace orrery {

template <class Response, class Request>
Result<Response> GcClient::Call(const std::string& path, const Request& request) {
  return CallPd<Response>(*client_.pd_gateway, path, request, deadline_);
}

Result<GcClient::State> GcClient::CallNative(RpcMethod method, const Bytes& request) {
  const Result<GcOverview> gc = client_.pd->Call<GcOverview>(method, request, deadline_);
  if (!gc.ok()) return ReadStatus(gc.status());
  std::map<std::string, ListedHold> holds;
  for (const ServiceOverview& service : gc->services) {
    const uint64_t expires_ms = std::min(service.expires_ms, ExpiryBounds::kNever);
    holds[service.service] = {.at = service.safe_point, .expiry = {.earliest_ms = expires_ms, .latest_ms = expires_ms}};
  }
  return State{.safe_point = gc->safe_point, .holds = std::move(holds)};
}

Result<Timestamp> GcClient::UpdateService(const std::string& service, Timestamp at, seconds ttl) {
  pdpb::UpdateServiceGCSafePointRequest request;
  request.set_service_id(service);
  request.set_safe_point(at.value());
  request.set_ttl(ttl.count());
  ORRERY_ASSIGN_OR_RETURN(const auto response,
                          Call<pdpb::UpdateServiceGCSafePointResponse>("/pdpb.PD/UpdateServiceGCSafePoint", request));
  return Timestamp(response.min_safe_point());
}

Result<bool> GcClient::Hold(const std::string& service, Timestamp at, seconds ttl, bool may_be_late) {
  const uint64_t method = DrawMethod(may_be_late ? 2 : 3);
  if (method == 0) {
    const auto ttl_s = static_cast<uint64_t>(ttl.count());
    const ServiceOrder order{
        .service = service, .safe_point = at, .lifetime_ms = ttl_s > UINT64_MAX / 1000 ? UINT64_MAX : ttl_s * 1000};
    const Status status = CallNative(PdAdminMethod::kServiceSafePoint, EncodePd(order)).status();
    if (!status.ok() && status.code() != StatusCode::kConflict) return status;
    return status.ok();
  }
  if (method == 1) {
    ORRERY_ASSIGN_OR_RETURN(const Timestamp least, UpdateService(service, at, ttl));
    return least <= at;
  }
  pdpb::SetGCBarrierRequest request;
  request.set_barrier_id(service);
  request.set_barrier_ts(at.value());
  request.set_ttl_seconds(ttl.count());
  const Status status = Call<pdpb::SetGCBarrierResponse>("/pdpb.PD/SetGCBarrier", request).status();
  if (!status.ok() && status.code() != StatusCode::kConflict) return status;
  return status.ok();
}

Status GcClient::Release(const std::string& service) {
  const uint64_t method = DrawMethod(3);
  Boundaries boundaries(draw_, &client_.runtime.probes);
  const Timestamp ignored(boundaries.NumberOr<uint64_t>(0));
  if (method == 0) {
    const ServiceOrder order{.service = service, .safe_point = ignored, .lifetime_ms = 0};
    return CallNative(PdAdminMethod::kServiceSafePoint, EncodePd(order)).status();
  }
  if (method == 1)
    return UpdateService(service, ignored, seconds(boundaries.NumberOr<int64_t>(0, INT64_MIN, 0))).status();
  pdpb::DeleteGCBarrierRequest request;
  request.set_barrier_id(service);
  return Call<pdpb::DeleteGCBarrierResponse>("/pdpb.PD/DeleteGCBarrier", request).status();
}

Result<GcClient::State> GcClient::Read() {
  const uint64_t method = DrawMethod(4);
  if (method == 0) return CallNative(PdAdminMethod::kGc, Bytes());
  if (method == 1) return ReadGcState();
  if (method == 2) return ReadEtcdKey();
  ORRERY_ASSIGN_OR_RETURN(const auto response,
                          Call<pdpb::GetGCSafePointResponse>("/pdpb.PD/GetGCSafePoint", pdpb::GetGCSafePointRequest()));
  return State{.safe_point = Timestamp(response.safe_point())};
}

Result<GcClient::State> GcClient::ReadGcState() {
  ORRERY_ASSIGN_OR_RETURN(const Timestamp before, client_.pd->GetTimestamp(deadline_));
  ORRERY_ASSIGN_OR_RETURN(const auto response,
                          Call<pdpb::GetGCStateResponse>("/pdpb.PD/GetGCState", pdpb::GetGCStateRequest()));
  ORRERY_ASSIGN_OR_RETURN(const Timestamp after, client_.pd->GetTimestamp(deadline_));
  constexpr uint64_t kRoundedUpMs = 999;
  std::map<std::string, ListedHold> holds;
  for (const pdpb::GCBarrierInfo& barrier : response.gc_state().gc_barriers()) {
    const auto left_s = static_cast<uint64_t>(barrier.ttl_seconds());
    holds[barrier.barrier_id()] = {
        .at = Timestamp(barrier.barrier_ts()),
        .expiry = {.earliest_ms = ExpiryBounds::EndOf(PhysicalMs(before) - kHoldClockErrorMs - kRoundedUpMs, left_s),
                   .latest_ms = ExpiryBounds::EndOf(PhysicalMs(after), left_s)}};
  }
  return State{.safe_point = Timestamp(response.gc_state().txn_safe_point()), .holds = std::move(holds)};
}

Result<GcClient::State> GcClient::ReadEtcdKey() {
  etcdserverpb::RangeRequest request;
  request.set_key("/tidb/store/gcworker/saved_safe_point");
  ORRERY_ASSIGN_OR_RETURN(const auto response, Call<etcdserverpb::RangeResponse>("/etcdserverpb.KV/Range", request));
  uint64_t safe_point = 0;
  for (const etcdserverpb::KeyValue& pair : response.kvs()) {
    const std::string& text = pair.value();
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), safe_point);
    ORRERY_RETURN_IF_ERROR(Require(error == std::errc() && end == text.data() + text.size(),
                                   "the saved safe point " + Printable(text) + " is not a number"));
  }
  return State{.safe_point = Timestamp(safe_point), .current = false};
}

Result<Timestamp> GcClient::Advance(Timestamp target) {
  const uint64_t method = DrawMethod(4);
  if (method == 0) {
    ORRERY_ASSIGN_OR_RETURN(const State state, CallNative(PdAdminMethod::kGcSafePoint, EncodePd(target.value())));
    return state.safe_point;
  }
  if (method == 1) return AdvanceInTwoSteps(target);
  if (method == 2) return AdvanceAtStore(target);
  pdpb::UpdateGCSafePointRequest request;
  request.set_safe_point(target.value());
  ORRERY_ASSIGN_OR_RETURN(const auto response,
                          Call<pdpb::UpdateGCSafePointResponse>("/pdpb.PD/UpdateGCSafePoint", request));
  return Timestamp(response.new_safe_point());
}

Result<Timestamp> GcClient::AdvanceAtStore(Timestamp target) {
  tikvpb::GCRequest request;
  request.set_safe_point(target.value());
  ORRERY_ASSIGN_OR_RETURN(const auto response, Call<tikvpb::KeyErrorResponse>("/tikvpb.Tikv/KvGC", request));
  if (response.has_region_error()) return Status(StatusCode::kTimeout, response.region_error().ShortDebugString());
  ORRERY_RETURN_IF_ERROR(Require(!response.has_error(), "KvGC was refused: " + response.error().abort()));
  ORRERY_ASSIGN_OR_RETURN(const State state, CallNative(PdAdminMethod::kGc, Bytes()));
  if (state.safe_point >= target) ORRERY_PROBE(client_.runtime.probes, "workload.safe_points.advanced_by_kv_gc");
  return state.safe_point;
}

Result<Timestamp> GcClient::AdvanceInTwoSteps(Timestamp target) {
  pdpb::AdvanceTxnSafePointRequest first;
  first.set_target(target.value());
  ORRERY_ASSIGN_OR_RETURN(const auto txn,
                          Call<pdpb::AdvanceTxnSafePointResponse>("/pdpb.PD/AdvanceTxnSafePoint", first));
  pdpb::AdvanceGCSafePointRequest second;
  second.set_target(txn.new_txn_safe_point());
  ORRERY_ASSIGN_OR_RETURN(const auto gc, Call<pdpb::AdvanceGCSafePointResponse>("/pdpb.PD/AdvanceGCSafePoint", second));
  ORRERY_RETURN_IF_ERROR(Require(
      txn.old_txn_safe_point() <= txn.new_txn_safe_point() && txn.new_txn_safe_point() <= gc.new_gc_safe_point(),
      "the safe point went back while it was advanced"));
  return Timestamp(gc.new_gc_safe_point());
}

}  // namespace orrery
