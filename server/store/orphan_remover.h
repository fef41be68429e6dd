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

/// The regions with keys in [begin, end), as far as the placement driver knows. Errors of PdClient. Suspends.
Result<std::vector<Region>> RegionsKnownToDriver(PdClient& pd, const Bytes& begin, const Bytes& end, Deadline deadline);

/// A replica that was removed while its store was away learns of it from the members that it knows. If they have all
/// left since, or the region was merged away, only the placement driver can tell, and until then the replica keeps
/// other regions off its keys. Owned by the store's agent.
class OrphanRemover {
 public:
  /// The references outlive it.
  OrphanRemover(Runtime& runtime, Store& store, PdClient& pd) : runtime_(runtime), store_(store), pd_(pd) {}

  /// Asks about some of the replicas that have looked like orphans for a while. Suspends, for about a second at most.
  void Run();

 private:
  std::vector<RegionId> TakeDue();

  Runtime& runtime_;
  Store& store_;
  PdClient& pd_;
  std::map<RegionId, Instant> suspects_;  ///< And when to ask about them next.
};

}  // namespace orrery
