#include "server/etcd/etcd_service.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "api/pd/pd_admin_api.h"
#include "client/pd_client.h"
#include "pd/gc.h"
#include "pd/state/pd_machine.h"
#include "raft/region/peer.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"
#include "server/store/access/access_control.h"

namespace orrery {
namespace {

constexpr size_t kEtcdCallsMax = 2048;
constexpr Duration kEtcdCallTimeout = seconds(7);
/// Where TiKV's clients look for the safe point of garbage collection. They may put a prefix of their own before it.
constexpr ByteView kSavedSafePointKey = "/tidb/store/gcworker/saved_safe_point";
/// Each TiDB server registers below it when it starts.
constexpr ByteView kTidbServerPrefix = "/tidb/server/info/";

bool ReadsSafePoint(const etcdcallpb::Call& call) {
  const etcdserverpb::RangeRequest& range = call.range();
  return range.key().ends_with(kSavedSafePointKey) && range.range_end().empty() && range.revision() <= 0;
}

}  // namespace

EtcdService::EtcdService(const EtcdMember::Parts& parts, const AccessControl* access)
    : member_(parts),
      access_(access),
      watches_(member_),
      pages_(member_),
      fibers_{.group = {parts.runtime.domain, "etcd", kEtcdCallsMax}, .refusal = "etcdserver: too many requests"} {}

template <class Request, class Response>
void EtcdService::Add(GrpcMethods& methods, const char* path, Request* (etcdcallpb::Call::*request_of)(),
                      Response* (etcdcallpb::Reply::*response_of)()) {
  AddInOrder<Request>(methods, path, fibers_, [=, this](GrpcServerCall& client, std::vector<Request>& requests) {
    for (Request& request : requests) {
      etcdcallpb::Call call;
      (call.*request_of)()->Swap(&request);
      Result<etcdcallpb::Reply> reply = Execute(client, call);
      if (!reply.ok()) {
        FinishEtcdCall(client, reply.status());
        return false;
      }
      Response& response = *((*reply).*response_of)();
      response.mutable_header()->set_revision(reply->revision());
      member_.Sign(*response.mutable_header());
      IsLargeResponse(response) ? client.SendLarge(std::make_unique<Response>(std::move(response)))
                                : client.Send(response);
    }
    return true;
  });
}

void EtcdService::AddMethods(GrpcMethods& methods) {
  using etcdcallpb::Call;
  using etcdcallpb::Reply;
  Add(methods, "/etcdserverpb.KV/Range", &Call::mutable_range, &Reply::mutable_range);
  Add(methods, "/etcdserverpb.KV/Put", &Call::mutable_put, &Reply::mutable_put);
  Add(methods, "/etcdserverpb.KV/DeleteRange", &Call::mutable_delete_range, &Reply::mutable_delete_range);
  Add(methods, "/etcdserverpb.KV/Txn", &Call::mutable_txn, &Reply::mutable_txn);
  Add(methods, "/etcdserverpb.KV/Compact", &Call::mutable_compact, &Reply::mutable_compact);
  Add(methods, "/etcdserverpb.Lease/LeaseGrant", &Call::mutable_grant, &Reply::mutable_grant);
  Add(methods, "/etcdserverpb.Lease/LeaseRevoke", &Call::mutable_revoke, &Reply::mutable_revoke);
  Add(methods, "/etcdserverpb.Lease/LeaseTimeToLive", &Call::mutable_time_to_live, &Reply::mutable_time_to_live);
  Add(methods, "/etcdserverpb.Lease/LeaseLeases", &Call::mutable_leases, &Reply::mutable_leases);
  AddInOrder<etcdserverpb::LeaseKeepAliveRequest>(
      methods, "/etcdserverpb.Lease/LeaseKeepAlive", fibers_,
      [this](GrpcServerCall& client, const auto& requests) { return Renew(client, requests); });
  AddInOrder<etcdserverpb::StatusRequest>(methods, "/etcdserverpb.Maintenance/Status", fibers_,
                                          [this](GrpcServerCall& client, const auto& /*requests*/) {
                                            client.Send(Describe());
                                            return true;
                                          });
  AddInOrder<etcdserverpb::AlarmRequest>(
      methods, "/etcdserverpb.Maintenance/Alarm", fibers_,
      [this](GrpcServerCall& client, const auto& requests) { return AnswerAlarm(client, requests.front()); });
  watches_.AddMethods(methods);
}

void EtcdService::Stop() {
  member_.Stop();
  watches_.Stop();
}

/// In etcd, an alarm makes the cluster refuse writes until somebody disarms it. There is no such state here: a limit
/// refuses only the write that exceeds it, and the placement driver may use its disk's reserve.
bool EtcdService::AnswerAlarm(GrpcServerCall& client, const etcdserverpb::AlarmRequest& request) const {
  using Request = etcdserverpb::AlarmRequest;
  if (request.action() != Request::GET && request.action() != Request::DEACTIVATE) {
    client.Finish(GrpcCode::kUnimplemented, "alarms can be listed and disarmed, but not raised");
    return false;
  }
  etcdserverpb::AlarmResponse response;
  *response.mutable_header() = Describe().header();
  client.Send(response);
  return true;
}

Result<etcdcallpb::Reply> EtcdService::Execute(const GrpcServerCall& client, etcdcallpb::Call& call) {
  if (client.requires_leader() || !call.range().serializable())
    ORRERY_RETURN_IF_ERROR(member_.AwaitFirstLeader(client));
  if (client.requires_leader() && !member_.KnowsLeader()) return EtcdNoLeader();
  // Any user may call Range, because every client of TiKV reads the safe point. Only administrators see other keys.
  const bool is_limited = access_ != nullptr && access_->LimitsOf(client.caller()) != nullptr;
  if (is_limited && call.has_range() && !ReadsSafePoint(call)) return ReadEtcdLocally(call, EtcdState());
  const Deadline deadline =
      client.deadline().Earlier(Deadline::After(member_.parts().runtime.clock.Now(), kEtcdCallTimeout));
  ORRERY_ASSIGN_OR_RETURN(etcdcallpb::Reply reply, member_.Execute(call, deadline));
  if (call.put().key().starts_with(kTidbServerPrefix)) ORRERY_RETURN_IF_ERROR(LeaveCollectionToTidb(deadline));
  if (ReadsSafePoint(call)) AddSafePoint(call.range(), *reply.mutable_range());
  return reply;
}

/// Both the cluster and a client may advance the safe point, so the larger of the two counts.
void EtcdService::AddSafePoint(const etcdserverpb::RangeRequest& request, etcdserverpb::RangeResponse& response) const {
  const PdMachine* machine = member_.machine();
  if (machine == nullptr || machine->state().gc_safe_point() == Timestamp()) return;
  if (response.count() == 0) {
    response.set_count(1);
    etcdserverpb::KeyValue& pair = *response.add_kvs();
    pair.set_key(request.key());
    pair.set_create_revision(1);
    pair.set_mod_revision(1);
    pair.set_version(1);
  }
  for (etcdserverpb::KeyValue& pair : *response.mutable_kvs()) {
    uint64_t saved = 0;
    std::from_chars(pair.value().data(), pair.value().data() + pair.value().size(), saved);
    pair.set_value(ToString(std::max(Timestamp(saved), machine->state().gc_safe_point())));
  }
}

/// TiDB first sets the safe point when its retention, perhaps a day, has passed. Until then the cluster must not.
Status EtcdService::LeaveCollectionToTidb(Deadline deadline) const {
  PdClient& pd = member_.parts().pd;
  Result<GcOverview> gc = pd.Call<GcOverview>(PdAdminMethod::kGc, Bytes(), deadline);
  if (gc.ok() && std::ranges::count(gc->services, kGcWorker, &ServiceOverview::service) == 0) {
    const ServiceOrder hold{
        .service = kGcWorker, .safe_point = gc->safe_point, .lifetime_ms = ServiceSafePoint::kNever};
    gc = pd.Call<GcOverview>(PdAdminMethod::kServiceSafePoint, EncodePd(hold), deadline);
  }
  return gc.ok() ? Status::Ok() : Status(StatusCode::kUnavailable, gc.status().ToString());
}

/// A client renews all its leases on one stream, so those that wait travel together.
bool EtcdService::Renew(GrpcServerCall& client, const std::vector<etcdserverpb::LeaseKeepAliveRequest>& requests) {
  constexpr size_t kRenewalsMax = 4096;
  for (size_t first = 0; first < requests.size(); first += kRenewalsMax) {
    etcdcallpb::Call call;
    const size_t end = std::min(requests.size(), first + kRenewalsMax);
    for (size_t i = first; i < end; ++i) call.mutable_renew()->add_leases(requests[i].id());
    const Result<etcdcallpb::Reply> reply = Execute(client, call);
    if (!reply.ok() || reply->renew().ttls_size() != call.renew().leases_size()) {
      FinishEtcdCall(client, reply.ok() ? EtcdNoLeader() : reply.status());
      return false;
    }
    etcdserverpb::LeaseKeepAliveResponse response;
    response.mutable_header()->set_revision(reply->revision());
    member_.Sign(*response.mutable_header());
    for (int i = 0; i < reply->renew().ttls_size(); ++i) {
      response.set_id(call.renew().leases(i));
      response.set_ttl(reply->renew().ttls(i));
      client.Send(response);
      YieldAfterWork();
    }
  }
  return true;
}

etcdserverpb::StatusResponse EtcdService::Describe() const {
  etcdserverpb::StatusResponse response;
  member_.Sign(*response.mutable_header());
  response.set_version(kLikeEtcd);
  if (!member_.KnowsLeader()) response.add_errors(std::string(EtcdNoLeader().message()));
  const Peer* peer = member_.peer();
  if (peer == nullptr) return response;
  const EtcdState& state = member_.machine()->etcd();
  response.mutable_header()->set_revision(state.head().revision);
  response.set_dbsize(static_cast<int64_t>(state.history().cost()));
  response.set_dbsizeinuse(static_cast<int64_t>(state.usage().bytes));
  response.set_leader(peer->Leader().store.value());
  response.set_raftterm(peer->term().value());
  response.set_raftindex(peer->applied().value());
  response.set_raftappliedindex(peer->applied().value());
  return response;
}

}  // namespace orrery
