#pragma once

#include <map>
#include <set>
#include <utility>

#include "api/proto/etcdcallpb.pb.h"
#include "pd/etcd/etcd_draft.h"
#include "runtime/base/random.h"
#include "runtime/base/time.h"

namespace orrery {

/// Grants, renews and ends leases for one leadership. Their deadlines are on the leader's monotonic clock, and not in
/// the log. It assumes that every draft that it was given takes effect: after one that has not, make a new one.
class EtcdLessor {
 public:
  /// Every lease of `state` gets its full TTL. `ids` must not repeat the draws of an earlier lessor. Does not suspend.
  EtcdLessor(const EtcdState& state, Instant now, Random ids);

  /// Instant::Max() if there is no lease.
  Instant next_expiry() const { return by_deadline_.empty() ? Instant::Max() : by_deadline_.begin()->first; }

  /// Executes a call that is about leases; after an error nothing has changed. Suspends like YieldAfterWork.
  Status Execute(const etcdcallpb::Call& call, Instant now, EtcdDraft& draft, etcdcallpb::Reply& reply);
  /// Revokes the lease of next_expiry(). Requires: there is one. Suspends like YieldAfterWork.
  void ExpireNext(EtcdDraft& draft);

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
};

}  // namespace orrery
