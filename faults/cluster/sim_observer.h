#pragma once

#include "faults/cluster/sim_cluster.h"
#include "workloads/admin/cluster_observer.h"

namespace orrery::faults {

/// The ClusterObserver of a simulated cluster.
class SimObserver final : public ClusterObserver {
 public:
  /// `cluster` has this shape, and outlives the observer. `longest_calm` answers LongestCalm.
  SimObserver(SimCluster& cluster, const ClusterShape& shape, std::function<Duration(Duration)> longest_calm);

  const Configuration& configuration() const override { return configuration_; }
  const std::map<RegionId, Region>& regions() const override { return cluster_.oracle().region_laws().regions(); }
  const Region* LastBeforeMerge(RegionId region, uint64_t version) const override {
    return cluster_.oracle().region_laws().LastBeforeMerge(region, version);
  }
  bool WasMergedAt(ByteView border) const override { return cluster_.oracle().region_laws().WasMergedAt(border); }
  bool HadBorderIn(ByteView first, ByteView last) const override {
    return cluster_.oracle().region_laws().HadBorderIn(first, last);
  }
  bool WasMemoryShort() const override;
  uint64_t Injections(std::string_view site) const override;
  bool IsSpaceLow() const override { return cluster_.low_space().IsSpaceLow(); }
  bool WasSpaceLow() const override { return cluster_.low_space().WasSpaceLow(); }
  uint64_t Elections() const override { return cluster_.oracle().elections(); }
  uint64_t DiskLosses(StoreId store) const override;
  uint64_t Duplicates() const override;
  uint64_t Restarts() const override;
  Duration RenewedLockTtl(uint64_t start_timestamp) const override;
  bool WasLookedUp(uint64_t start_timestamp) const override;
  Duration LongestCalm(Duration span) const override { return longest_calm_(span); }

 private:
  SimCluster& cluster_;
  std::function<Duration(Duration)> longest_calm_;
  Configuration configuration_;
};

}  // namespace orrery::faults
