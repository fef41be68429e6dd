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

/// Confirms the leadership of many regions with one request to each store, without waking any region. If a majority of
/// a region's voters still has the leader's term and epoch, no other leader has served any of its keys so far, because
/// any election needs one of those voters, including the first election of a split's child. In a joint configuration,
/// all voters must confirm.
class QuietConfirmation {
 public:
  /// The arguments must outlive this object.
  QuietConfirmation(Runtime& runtime, Store& store, RpcClient& rpc) : runtime_(runtime), store_(store), rpc_(rpc) {}

  /// Returns, for each region, the stores that confirm that this store's leadership was current at some point during
  /// the call, including this store. An empty list means too few confirmations, which proves nothing. Suspends briefly.
  /// Requires: this store has a Leadership of each region.
  std::vector<std::vector<StoreId>> Confirm(const std::vector<RegionId>& regions, Deadline deadline);
  /// Serves StoreMethod::kConfirmTerms.
  void Answer(const CallContext& call, const feedpb::ConfirmTermsRequest& request,
              Reply<feedpb::ConfirmTermsResponse> reply);

 private:
  Runtime& runtime_;
  Store& store_;
  RpcClient& rpc_;
  std::map<StoreId, Instant> skipped_until_;  ///< Stores that did not answer in time, and when to try them again.
};

}  // namespace orrery
