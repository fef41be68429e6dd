#pragma once

#include <span>
#include <vector>

#include "client/pd_client.h"
#include "server/store_config.h"

namespace orrery {

class VersionGate;

/// Sends a store's registration and reports to PD, in the newest format that PD's leader understands. Register and
/// Report suspend, return the errors of PdClient, and may be called by several fibers at once.
class StoreReporter {
 public:
  /// PD's response to a batch of region reports.
  struct RegionOrders {
    Term heard_by;  ///< The term of the PD leader that received the reports, or an earlier term.
    std::vector<Instruction> instructions = {};
    std::vector<RegionId> refused = {};  ///< The regions whose reports PD rejected as outdated or invalid.
  };

  /// The arguments must outlive this object.
  StoreReporter(PdClient& pd, VersionGate& gate, const StoreConfig& config) : pd_(pd), gate_(gate), config_(config) {}

  /// What PD must know about a data directory to accept it.
  struct Directory {
    uint32_t replicas = 0;    ///< The number of replicas of data regions that it holds.
    bool is_founder = false;  ///< True if `ctl init` initialised this directory, which is then the store's first.
  };
  /// Registers the store with PD. If PD requires it, this first prepares the store for the cluster's version.
  Status Register(const Registration& store, const Directory& directory, Deadline deadline);
  Result<StoreOrders> Report(const StoreReport& report, Deadline deadline);
  /// Reports regions to PD. After an error, PD may have received any of them. Requires: at most kRegionReportsMax
  /// reports.
  Result<RegionOrders> Report(std::span<const RegionReport> reports, Deadline deadline);

  /// Returns true if several region reports are sent in one request. Does not suspend.
  bool batches() const;
  /// The term of the PD leader that last answered a store report. Does not suspend.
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
  StoreId pd_leader_;  ///< The store that led PD in `pd_term_`.
};

}  // namespace orrery
