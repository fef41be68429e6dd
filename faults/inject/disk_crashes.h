#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string_view>

#include "faults/capsule/fault_entry.h"
#include "runtime/base/random.h"
#include "sim/world.h"

namespace orrery::faults {

/// Crashes stores and offline commands at operations of their disks, and prefers the pairs of operation and kind of
/// file that the run has seldom seen (docs/simulate/faults.md). It does nothing in a run without one of its features
/// (run_features.h). Between events only.
class DiskCrashes {
 public:
  /// Counts operations from now on, and crashes nobody yet. `world` outlives it.
  explicit DiskCrashes(sim::World& world);
  ~DiskCrashes();
  DiskCrashes(const DiskCrashes&) = delete;
  DiskCrashes& operator=(const DiskCrashes&) = delete;

  /// Crashes fall from now on. `witness` is told of each, and `restart` is called within a second of it.
  void Start(std::function<void(const FaultEntry&)> witness, std::function<void(StoreId)> restart);
  /// The same, but each process is started again at the time of its crash, unless somebody else does that first.
  void StartWithInstantRestarts();
  /// No more crashes fall, and restarts that are due are left to the caller.
  void Stop();

 private:
  /// How often each pair of operation and kind of file has occurred.
  using PairCounts = std::map<uint64_t, uint64_t>;

  struct Process {
    uint64_t boot = 0;
    /// It crashes when its operations have weighed so much. Nothing if its start is not to be interrupted.
    std::optional<uint64_t> weight_left;
    std::optional<Duration> serves_since;
    PairCounts pairs;
  };

  std::optional<sim::DiskCrash> Choose(NodeId node, sim::DiskOpKind kind, std::string_view path);
  bool InterruptsStart(NodeId node, uint64_t pair, uint64_t seen_in_run);
  sim::DiskCrash Strike(NodeId node, sim::DiskOpKind kind, std::string_view path);
  void CountPhase(NodeId node, std::string_view path);
  bool Serves(NodeId node);

  sim::World& world_;
  const Random random_;
  const bool interrupts_starts_;
  const bool aims_at_rare_operations_;
  bool is_active_ = false;
  uint64_t stops_ = 0;
  std::function<void(const FaultEntry&)> witness_;
  std::function<void(StoreId)> restart_;  ///< Empty with instant restarts.
  PairCounts pairs_;
  std::map<NodeId, Process> processes_;
};

}  // namespace orrery::faults
