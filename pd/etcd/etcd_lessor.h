#pragma once

#include <map>
#include <set>
#include <utility>

#include "api/proto/etcdcallpb.pb.h"
#include "pd/etcd/etcd_draft.h"
#include "runtime/base/random.h"
#include "runtime/base/time.h"

namespace orrery {

/// Grants, renews and ends etcd's leases during one PD leadership. Their deadlines use the leader's monotonic clock,
/// and are not in the log. Each draft that it has worked on must be followed by OnCommitted or TakeBack.
class EtcdLessor {
 public:
  /// Every lease of `state` restarts with its full TTL. `ids` generates lease ids, and must not repeat the values of an
  /// earlier lessor. Does not suspend.
  EtcdLessor(const EtcdState& state, Instant now, Random ids);

  /// The earliest deadline of any lease; Instant::Max() if there is no lease.
  Instant next_expiry() const { return by_deadline_.empty() ? Instant::Max() : by_deadline_.begin()->first; }

  /// Executes a call that is about leases; after an error nothing has changed. Suspends like YieldAfterWork.
  Status Execute(const etcdcallpb::Call& call, Instant now, EtcdDraft& draft, etcdcallpb::Reply& reply);
  /// Revokes the lease with the earliest deadline. Requires: there is a lease. Suspends like YieldAfterWork.
  void ExpireNext(EtcdDraft& draft);
  void OnCommitted() { revoked_.clear(); }
  /// The last draft has not taken effect. The leases of `state` keep their deadlines, also those that the draft has
  /// revoked, and all others are forgotten. Does not suspend.
  void TakeBack(const EtcdState& state, Instant now);

 private:
  Status Grant(const etcdserverpb::LeaseGrantRequest& request, Instant now, EtcdDraft& draft,
               etcdserverpb::LeaseGrantResponse& response);
  void Describe(const etcdserverpb::LeaseTimeToLiveRequest& request, Instant now, const EtcdDraft& draft,
                etcdserverpb::LeaseTimeToLiveResponse& response) const;
  void Renew(int64_t lease, int64_t ttl, Instant now);
  void Revoke(int64_t lease, EtcdDraft& draft);

  Random ids_;
  std::map<int64_t, Instant> deadlines_;
  std::set<std::pair<Instant, int64_t>> by_deadline_;
  std::map<int64_t, Instant> revoked_;  ///< The deadlines of the leases that the present draft has revoked.
};

}  // namespace orrery
