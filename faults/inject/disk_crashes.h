#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "faults/capsule/fault_entry.h"
#include "faults/inject/procedure_watch.h"
#include "runtime/base/random.h"
#include "sim/world.h"

namespace orrery::faults {

/// Crashes stores and offline commands at operations of their disks, and prefers the pairs of operation and kind of
/// file that the run has seldom seen (docs/simulate/faults.md). It also crashes the step of a procedure that a sweep
/// has pinned. It does nothing in a run without one of its features (run_features.h). Between events only.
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

  /// As ProcedureWatch::steps().
  const std::vector<std::string>& procedure_steps() const { return procedure_.steps(); }
  /// Whether the store that crashed at the pinned step has had time to recover, so that the faults may end early.
  bool has_finished_step() const { return has_finished_step_; }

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
  sim::DiskCrash StrikeAtStep(NodeId node, sim::DiskOpKind kind, std::string_view path);
  sim::DiskCrash Strike(NodeId node, sim::DiskOpKind kind, std::string_view path, bool is_step = false);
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
  uint64_t operations_ = 0;
  ProcedureWatch procedure_{world_};
  bool has_finished_step_ = false;
  std::map<NodeId, Process> processes_;
};

}  // namespace orrery::faults
