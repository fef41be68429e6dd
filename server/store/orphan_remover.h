#pragma once

#include <map>
#include <vector>

#include "api/region.h"
#include "runtime/base/status.h"
#include "runtime/base/time.h"

namespace orrery {

class PdClient;
class Store;
struct Runtime;

/// Returns the regions that overlap [begin, end) according to PD, or an error of PdClient. Suspends.
Result<std::vector<Region>> RegionsKnownToDriver(PdClient& pd, const Bytes& begin, const Bytes& end, Deadline deadline);

/// Removes orphans: replicas that were removed from their region while their store was unreachable. A replica normally
/// learns of its removal from the members that it knows. If they have all left, or the region was merged away, only PD
/// knows, and the orphan keeps other regions off its keys. Owned by the store's agent.
class OrphanRemover {
 public:
  /// The arguments must outlive this object.
  OrphanRemover(Runtime& runtime, Store& store, PdClient& pd) : runtime_(runtime), store_(store), pd_(pd) {}

  /// Checks a batch of long-suspected replicas with PD, and removes the orphans. Suspends for about a second at most.
  void Run();

 private:
  std::vector<RegionId> TakeDue();

  Runtime& runtime_;
  Store& store_;
  PdClient& pd_;
  std::map<RegionId, Instant> suspects_;  ///< The suspected orphans, and when to check each with PD next.
};

}  // namespace orrery
