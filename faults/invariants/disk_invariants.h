#pragma once

#include "faults/cluster/sim_cluster.h"
#include "faults/invariants/ciphertext_invariant.h"
#include "faults/invariants/durability_oracle.h"
#include "faults/invariants/failed_write_law.h"
#include "faults/invariants/invariant.h"
#include "faults/readback/read_back.h"

namespace orrery::faults {

/// Checks what the stores do with their disks, through DurabilityOracle, FailedWriteLaw, CiphertextInvariant and
/// ReadBack.
class DiskInvariants final : public Invariant {
 public:
  /// `cluster` outlives it.
  explicit DiskInvariants(SimCluster& cluster);

  /// For a cluster that follows that of `earlier` in one world, and may inherit its directories.
  void ContinueFrom(const DiskInvariants& earlier) { read_back_.ContinueFrom(earlier.read_back_); }

  void OnStoreAdded(StoreId store) override;
  void OnBoot(StoreId store, Runtime& runtime, StoreConfig& config) override;
  void AfterEvent() override;

 private:
  SimCluster& cluster_;
  sim::World& world_;
  DurabilityOracle durability_;
  FailedWriteLaw failed_writes_;
  CiphertextInvariant ciphertext_;
  ReadBack read_back_;
};

}  // namespace orrery::faults
