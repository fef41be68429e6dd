#pragma once

#include <vector>

#include "client/options.h"
#include "client/region_cache.h"
#include "client/router.h"
#include "runtime/base/time.h"

namespace orrery {

class RpcClient;
struct Runtime;

/// Asks stores which regions there are, and remembers what they said. One per client.
class RegionFinder {
 public:
  /// `stores`: whom to ask first; not empty. `patience`: how long a store is given to answer. The references outlive
  /// the finder. Until a store answers, the patience grows as ClientOptions::attempt_timeout_max describes.
  RegionFinder(Runtime& runtime, RpcClient& rpc, std::vector<StoreId> stores, Duration patience,
               Duration patience_max = {});

  /// Learns what one store knows of a range. The errors of an RPC. Suspends.
  Status Ask(StoreId store, const RegionsRequest& request, Deadline deadline);
  /// Asks one store for the region that holds a place; the next call asks another if that was nothing. kUnavailable: it
  /// knows none; the errors of an RPC. Suspends.
  Status Find(const KeyPlace& place, Deadline deadline);
  /// What the store told turned out to be old, and it may know no better now: the next call asks another.
  void AskAnother() { router_.Reject(router_.Target(), std::nullopt); }

  RegionCache& known() { return known_; }
  /// Over the stores to ask.
  Router& router() { return router_; }
  /// The newest time of the placement driver that a store told; 0: none did.
  uint64_t clock_ms() const { return clock_ms_; }

 private:
  Runtime& runtime_;
  RpcClient& rpc_;
  const ClientOptions attempts_;
  size_t timeouts_ = 0;   ///< Since the last answer.
  size_t fruitless_ = 0;  ///< Answers to Find in a row that left the place unknown.
  Router router_;
  RegionCache known_;
  uint64_t clock_ms_ = 0;
};

}  // namespace orrery
