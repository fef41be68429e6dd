#pragma once

#include <span>
#include <vector>

#include "client/pd_client.h"
#include "server/store_config.h"

namespace orrery {

class VersionGate;

/// Sends a store's registration and reports in the newest form that the placement driver's leader understands.
/// Register and Report suspend, have the errors of PdClient, and may be called by several fibers at once.
class StoreReporter {
 public:
  /// The placement driver's answer to reports of regions.
  struct RegionOrders {
    Term heard_by;  ///< The term of the leader that heard them, or an earlier one.
    std::vector<Instruction> instructions = {};
    std::vector<RegionId> refused = {};  ///< Something newer is known of them.
  };

  /// The references outlive it.
  StoreReporter(PdClient& pd, VersionGate& gate, const StoreConfig& config) : pd_(pd), gate_(gate), config_(config) {}

  /// What the placement driver must know of a data directory to accept it.
  struct Directory {
    uint32_t replicas = 0;    ///< Of data regions.
    bool is_founder = false;  ///< `ctl init` has adopted it, so its store has had no earlier one.
  };
  /// Prepares the cluster's version first if that is required.
  Status Register(const Registration& store, const Directory& directory, Deadline deadline);
  Result<StoreOrders> Report(const StoreReport& report, Deadline deadline);
  /// After an error any of them may have been heard. Requires: at most kRegionReportsMax.
  Result<RegionOrders> Report(std::span<const RegionReport> reports, Deadline deadline);

  /// Whether several reports of regions take only one request. Does not suspend.
  bool batches() const;
  /// Of the leader that last answered a report of the store. Does not suspend.
  Term pd_term() const { return pd_term_; }

 private:
  Result<StoreOrders> ReportStore(const StoreReport& report, Deadline deadline);
  Result<RegionOrders> ReportTogether(std::span<const RegionReport> reports, Deadline deadline);
  Result<RegionOrders> ReportSingly(std::span<const RegionReport> reports, Deadline deadline);
  Status RegisterWithVersion(const Registration& store, const Directory& directory, Deadline deadline);

  PdClient& pd_;
  VersionGate& gate_;
  const StoreConfig& config_;
  Term pd_term_;
  StoreId pd_leader_;  ///< Who led in that term.
};

}  // namespace orrery
