#pragma once

#include "client/pd_client.h"
#include "server/store_config.h"

namespace orrery {

class VersionGate;

/// Sends a store's registration and heartbeats in the newest form that the placement driver's leader understands. Both
/// functions suspend and have the errors of PdClient.
class StoreReporter {
 public:
  /// The references outlive it.
  StoreReporter(PdClient& pd, VersionGate& gate, const StoreConfig& config) : pd_(pd), gate_(gate), config_(config) {}

  /// `replicas`: of data regions. Prepares the cluster's version first if that is required.
  Status Register(const Registration& store, uint32_t replicas, Deadline deadline);
  Result<StoreOrders> Report(const StoreReport& report, Deadline deadline);

 private:
  Status RegisterWithVersion(const Registration& store, uint32_t replicas, Deadline deadline);

  PdClient& pd_;
  VersionGate& gate_;
  const StoreConfig& config_;
};

}  // namespace orrery
