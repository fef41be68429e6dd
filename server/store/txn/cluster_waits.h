#pragma once

#include "client/pd_client.h"
#include "runtime/fiber/task_group.h"
#include "txn/deadlocks.h"

namespace orrery {

/// Tells the placement driver which transactions wait here, and hears of circles over several stores. Owned by the
/// node; what it is given outlives it.
class ClusterWaits {
 public:
  ClusterWaits(Runtime& runtime, PdClient& pd);

  /// Valid as long as this lives.
  txn::Deadlocks::Cluster Functions();

 private:
  Result<std::vector<txn::Refusal::Wait>> Add(const txn::Refusal::Wait& wait, Duration remaining);
  void Remove(const txn::Refusal::Wait& wait);

  Runtime& runtime_;
  PdClient& pd_;
  TaskGroup farewells_;
};

}  // namespace orrery
