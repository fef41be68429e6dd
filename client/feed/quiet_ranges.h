#pragma once

#include <map>
#include <vector>

#include "api/timestamp.h"
#include "runtime/base/ids.h"
#include "runtime/base/key_span.h"
#include "runtime/base/time.h"

namespace feedpb {
class ChangesRequest;
class ChangesResponse;
}  // namespace feedpb

namespace orrery {

class RpcClient;
struct Runtime;

/// The ranges of keys that a change feed does not ask about. Their leaders have called them quiet, and no store with a
/// replica has listed their regions as changed since. They move on together, by one request to each of these stores.
class QuietRanges {
 public:
  /// What a quiet answer depends on.
  struct Replicas {
    RegionId region;
    std::vector<StoreId> stores;
  };

  /// The references outlive it.
  QuietRanges(Runtime& runtime, RpcClient& rpc) : runtime_(runtime), rpc_(rpc) {}

  bool empty() const { return ranges_.empty(); }
  /// No commit to them up to this timestamp is left to fetch.
  Timestamp at() const { return at_; }

  /// Takes `keys`, which were called quiet at `resolved` since the last Renew. False: the feed has to go on asking.
  /// Does not suspend.
  bool Add(const KeySpan& keys, Timestamp resolved, const Replicas& replicas);
  /// Sends `request`, which has no questions, to the stores. Gives back the ranges that may have changed after at();
  /// the others are complete up to the request's `to`. Suspends briefly.
  std::vector<KeySpan> Renew(feedpb::ChangesRequest request, Deadline deadline);
  /// Moves at() to where the last Renew has brought them.
  void Confirm() { at_ = renewed_; }
  /// Gives back all ranges, which stand at at().
  std::vector<KeySpan> TakeAll();

  // For a feed that waits for the next write. These change nothing.
  std::vector<StoreId> stores() const;
  /// Makes `request` ask for the regions that have changed on `store` since the last Renew.
  void AskForChanged(StoreId store, feedpb::ChangesRequest& request) const;
  /// Whether Renew would give back a range for that answer.
  bool IsAffected(StoreId store, const feedpb::ChangesResponse& response) const;

 private:
  struct Range {
    KeySpan keys;
    std::vector<StoreId> stores;
  };
  using Ranges = std::multimap<RegionId, Range>;
  struct Source {
    uint64_t boot = 0;  ///< With `notes`, its mark from the last Renew. Zero: there is none.
    uint64_t notes = 0;
    size_t ranges = 0;                       ///< Those that have a replica there.
    bool is_wanted = false;                  ///< By Add, since the last Renew.
    Instant skipped_until = Instant::Min();  ///< It has given no mark.
  };

  Ranges::iterator Take(Ranges::iterator range, std::vector<KeySpan>& taken);
  void TakeAllOn(StoreId store, std::vector<KeySpan>& taken);

  Runtime& runtime_;
  RpcClient& rpc_;
  Ranges ranges_;
  std::map<StoreId, Source> sources_;
  Timestamp at_;
  Timestamp renewed_;
};

}  // namespace orrery
