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

/// The key ranges that a change feed need not poll one by one. Their leaders reported them as quiet, and no store with
/// a replica has listed their regions as changed since. They all advance with one request to each of those stores.
class QuietRanges {
 public:
  /// The region of a quiet range and the stores of its replicas, any of which may report a change.
  struct Replicas {
    RegionId region;
    std::vector<StoreId> stores;
  };

  /// The referenced objects must outlive it.
  QuietRanges(Runtime& runtime, RpcClient& rpc) : runtime_(runtime), rpc_(rpc) {}

  bool empty() const { return ranges_.empty(); }
  /// Returns the timestamp up to which the quiet ranges have no commits left to fetch.
  Timestamp at() const { return at_; }

  /// Adds `keys`, which their leader reported as quiet at `resolved` after the last Renew. Returns false if they cannot
  /// be added yet, so that the feed must keep polling them. Does not suspend.
  bool Add(const KeySpan& keys, Timestamp resolved, const Replicas& replicas);
  /// Sends `request`, which must have no questions, to the stores. Removes and returns the ranges that may have changed
  /// after at(); the others have no commits up to the request's `to`. Suspends briefly.
  std::vector<KeySpan> Renew(feedpb::ChangesRequest request, Deadline deadline);
  /// Advances at() to the `to` of the last Renew's request.
  void Confirm() { at_ = renewed_; }
  /// Removes and returns all ranges. Their commits have been fetched up to at().
  std::vector<KeySpan> TakeAll();

  /// Returns the stores that hold a replica of any quiet range.
  std::vector<StoreId> stores() const;
  /// Makes `request` ask for the regions that have changed on `store` since the last Renew.
  void AskForChanged(StoreId store, feedpb::ChangesRequest& request) const;
  /// Returns whether this response of `store` would make Renew remove a range.
  bool IsAffected(StoreId store, const feedpb::ChangesResponse& response) const;

 private:
  /// A quiet range, with the stores that hold its replicas.
  struct Range {
    KeySpan keys;
    std::vector<StoreId> stores;
  };
  using Ranges = std::multimap<RegionId, Range>;
  /// What is known about one store that reports its changed regions.
  struct Source {
    uint64_t boot = 0;  ///< With `notes`, the store's ChangedRegions::Mark from the last Renew. Zero if there is none.
    uint64_t notes = 0;
    size_t ranges = 0;                       ///< The number of quiet ranges with a replica on the store.
    bool is_wanted = false;                  ///< True if Add has named the store since the last Renew.
    Instant skipped_until = Instant::Min();  ///< Renew skips the store until then, because it returned no mark.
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
