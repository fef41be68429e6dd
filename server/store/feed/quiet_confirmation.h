#pragma once

#include <map>
#include <vector>

#include "api/proto/feedpb.pb.h"
#include "api/service.h"
#include "runtime/base/ids.h"

namespace orrery {

class RpcClient;
class Store;
struct Runtime;

/// Confirms many leaderships with one request to each store, and wakes no region. If a majority of a region's voters
/// still has its leader's term and epoch, nobody else has led any of its keys until then: an election, and the first
/// one of a split's child, needs some of them. In a joint configuration, all voters must have them.
class QuietConfirmation {
 public:
  /// The references outlive it.
  QuietConfirmation(Runtime& runtime, Store& store, RpcClient& rpc) : runtime_(runtime), store_(store), rpc_(rpc) {}

  /// For each region, the stores that confirm that this store's present leadership was the latest at some moment of the
  /// call, this one included. Empty if they are too few, which says nothing. Suspends briefly. Requires: this store has
  /// a Leadership of each.
  std::vector<std::vector<StoreId>> Confirm(const std::vector<RegionId>& regions, Deadline deadline);
  /// Serves StoreMethod::kConfirmTerms.
  void Answer(const CallContext& call, const feedpb::ConfirmTermsRequest& request,
              Reply<feedpb::ConfirmTermsResponse> reply);

 private:
  Runtime& runtime_;
  Store& store_;
  RpcClient& rpc_;
  std::map<StoreId, Instant> skipped_until_;  ///< Stores that did not answer in time.
};

}  // namespace orrery
