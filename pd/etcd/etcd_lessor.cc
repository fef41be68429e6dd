#include "pd/etcd/etcd_lessor.h"

#include <algorithm>

#include "pd/etcd/etcd_limits.h"
#include "runtime/base/assert.h"
#include "runtime/fiber/long_work.h"

namespace orrery {

EtcdLessor::EtcdLessor(const EtcdState& state, Instant now, Random ids) : ids_(ids) {
  for (const auto& [lease, ttl] : state.leases()) Renew(lease, ttl, now);
}

void EtcdLessor::TakeBack(const EtcdState& state, Instant now) {
  std::map<int64_t, Instant> known = std::exchange(revoked_, {});
  known.merge(std::exchange(deadlines_, {}));
  by_deadline_.clear();
  for (const auto& [lease, ttl] : state.leases()) {
    if (const auto kept = known.find(lease); kept == known.end()) {
      Renew(lease, ttl, now);
    } else {
      deadlines_.insert(*kept);
      by_deadline_.emplace(kept->second, lease);
    }
  }
}

void EtcdLessor::Renew(int64_t lease, int64_t ttl, Instant now) {
  Instant& deadline = deadlines_[lease];
  by_deadline_.erase({deadline, lease});
  deadline = now + seconds(std::min(ttl, kEtcdTtlSecondsMax));
  by_deadline_.emplace(deadline, lease);
}

void EtcdLessor::Revoke(int64_t lease, EtcdDraft& draft) {
  revoked_.try_emplace(lease, deadlines_.at(lease));
  by_deadline_.erase({deadlines_.at(lease), lease});
  deadlines_.erase(lease);
  draft.Revoke(lease);
}

void EtcdLessor::ExpireNext(EtcdDraft& draft) {
  ORRERY_ASSERT(!by_deadline_.empty());
  Revoke(by_deadline_.begin()->second, draft);
}

Status EtcdLessor::Grant(const etcdserverpb::LeaseGrantRequest& request, Instant now, EtcdDraft& draft,
                         etcdserverpb::LeaseGrantResponse& response) {
  int64_t lease = request.id();
  if (draft.TtlOf(lease) > 0) return EtcdError(StatusCode::kAlreadyExists, "lease already exists");
  while (lease == 0 || draft.TtlOf(lease) > 0) lease = static_cast<int64_t>(ids_.NextU64() >> 1);
  const int64_t ttl = std::max(request.ttl(), kEtcdTtlSecondsMin);
  ORRERY_RETURN_IF_ERROR(draft.Grant(lease, ttl));
  Renew(lease, ttl, now);
  response.set_id(lease);
  response.set_ttl(ttl);
  return Status::Ok();
}

void EtcdLessor::Describe(const etcdserverpb::LeaseTimeToLiveRequest& request, Instant now, const EtcdDraft& draft,
                          etcdserverpb::LeaseTimeToLiveResponse& response) const {
  response.set_id(request.id());
  const auto deadline = deadlines_.find(request.id());
  if (deadline == deadlines_.end()) return response.set_ttl(-1);
  response.set_ttl(std::max<int64_t>((deadline->second - now) / seconds(1), 0));
  response.set_grantedttl(draft.TtlOf(request.id()));
  if (!request.keys()) return;
  for (const EtcdDraft::Entry* live : draft.KeysOf(request.id())) response.add_keys(live->second.key);
}

Status EtcdLessor::Execute(const etcdcallpb::Call& call, Instant now, EtcdDraft& draft, etcdcallpb::Reply& reply) {
  if (call.has_grant()) return Grant(call.grant(), now, draft, *reply.mutable_grant());
  if (call.has_revoke()) {
    if (draft.TtlOf(call.revoke().id()) == 0) return EtcdLeaseNotFound();
    Revoke(call.revoke().id(), draft);
    reply.mutable_revoke();
  } else if (call.has_time_to_live()) {
    Describe(call.time_to_live(), now, draft, *reply.mutable_time_to_live());
  } else if (call.has_leases()) {
    etcdserverpb::LeaseLeasesResponse& response = *reply.mutable_leases();
    for (const int64_t lease : draft.Leases()) response.add_leases()->set_id(lease);
    YieldAfterWork(deadlines_.size() / 4);
  }
  for (const int64_t lease : call.renew().leases()) {
    const int64_t ttl = draft.TtlOf(lease);
    if (ttl > 0) Renew(lease, ttl, now);
    reply.mutable_renew()->add_ttls(ttl);
    YieldAfterWork();
  }
  return Status::Ok();
}

}  // namespace orrery
