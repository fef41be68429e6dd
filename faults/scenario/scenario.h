#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "faults/scenario/fault_kind.h"
#include "runtime/base/status.h"
#include "runtime/base/time.h"
#include "workloads/workload.h"

namespace orrery::faults {

/// A closed range of spans; a value is drawn from it per use.
struct SpanRange {
  Duration low{};
  Duration high{};
};

/// One workload of a scenario.
struct WorkloadPlan {
  std::string name;
  WorkloadOptions options;
  /// Pause of a client between two operations. Default 5 to 50 ms.
  SpanRange pause{milliseconds(5), milliseconds(50)};
  /// As FaultPlan's. A run keeps at least one dimension that has workloads.
  std::string dimension = {};
};

/// One kind of fault, again and again.
struct FaultPlan {
  FaultKind kind = FaultKind::kKill;
  Duration every = seconds(10);                    ///< Mean gap between two beginnings. 10 ms to 1 h.
  SpanRange lasts{milliseconds(100), seconds(5)};  ///< Drawn per fault. 0 to 1 h.
  /// Once `every` has passed, begin only at the next such moment, and this much behind it.
  std::optional<Moment> moment;
  SpanRange delay;        ///< Drawn per fault. 0 to 1 h.
  Aim aim = Aim::kUsual;  ///< Whom to hit, where the kind hits one store.
  /// Faults of one dimension come together or not at all: half of the runs have them, drawn for each dimension. Empty:
  /// all runs do.
  std::string dimension;
  /// Nothing of this plan begins earlier, counted from the beginning of the safety phase. 0 to 1 day.
  Duration start{};
  uint32_t times = 0;  ///< How often it is tried; 0: until the safety phase ends.
  /// How many times slower a disk or link gets; drawn per fault. 2 to 1000, or both 0 for the kind's own range.
  std::pair<int64_t, int64_t> factor{0, 0};
};

/// Makes a scenario a pool from which each seed draws a small, dense run (generator.h).
struct Generation {
  /// The scenario, in the same folder, whose workloads and faults join the pool; empty: none.
  std::string from;
  std::pair<uint32_t, uint32_t> workloads{2, 2};  ///< How many a run has. 1 to 10.
  std::pair<uint32_t, uint32_t> faults{3, 3};     ///< Likewise, besides splits, merges and transfers. 0 to 20.
  std::pair<uint32_t, uint32_t> past{0, 4};       ///< Operator actions before the first fault. 0 to 20.
};

/// Founding stores of clusters that few people run: a sole voter, and quorums of an even number. Ascending.
constexpr std::array<uint32_t, 3> kOtherSizes = {1, 2, 4};

/// What one simulated run is made of: read from a TOML file, the same for every seed; what varies is drawn
/// from the seed by name.
struct Scenario {
  std::string name;  ///< Of the file, without its ending.
  std::string title;
  uint32_t stores_low = 3;    ///< 1 to 9.
  uint32_t stores_high = 3;   ///< Drawn per seed.
  bool other_sizes = false;   ///< Some runs have one of kOtherSizes instead.
  bool placement = false;     ///< The placement driver founds, splits and places regions (ClusterShape).
  bool tikv_clients = false;  ///< Clients speak TiKV's protocol. Needs `placement`.
  /// With `tikv_clients`: only the runs that have this dimension speak it. Empty: all do.
  std::string tikv_dimension;
  /// Some runs with `placement` have 1, 2, 4 or 5 replicas of each region instead of 3.
  bool other_replicas = false;
  uint32_t replicas = 3;  ///< Of each region, with `placement`. 1 to 9.
  /// The stores are dealt out to these in turn, the spares after the founders. Empty: none. Needs `placement`.
  std::vector<std::string> zones;
  /// A cluster.toml that gives the stores their options, relative to the scenario's file. Empty: they are drawn.
  std::string config_path;
  std::string config_text;                ///< Its content, which SetConfig has accepted.
  uint32_t spare_stores_low = 0;          ///< Spare stores are drawn per seed from this up to `spare_stores`.
  uint32_t spare_stores = 0;              ///< Started new, not yet members. 0 to kSparesMax.
  Duration safety = seconds(60);          ///< How long faults and workloads run. 0 to 1 day.
  Duration liveness_limit = seconds(60);  ///< After healing, everything must have succeeded by then.
  uint64_t events_max = 50'000'000;       ///< More is "no progress".
  /// The safety phase ends early once it has had so many events. 0: it does not.
  uint64_t safety_events = 0;
  double safety_only_share = 0;  ///< The share of the runs that have RunPlan::safety_only. 0 to 1.
  bool random_knobs = true;      ///< Ticks, batch and buffer sizes get extremes drawn per seed.
  bool cold = false;             ///< In every run most reads wait for the disk, not only in some.
  bool lying_fsync = false;      ///< Disks whose fsync does nothing: a canary, a run that must fail.
  bool loses_majority = false;   ///< The run ends with a RecoveryDrill. Needs `placement`.
  bool joins = false;            ///< The run ends with a JoiningDrill. Excludes `loses_majority`.
  std::vector<WorkloadPlan> workloads;
  std::vector<FaultPlan> faults;
  std::optional<Generation> generation;
};

/// kInvalidArgument "file:line: key: what is wrong" for syntax, unknown keys and kinds, wrong types, values
/// out of range. It reads no other file: a scenario with a `config_path` needs SetConfig before it runs.
Result<Scenario> ParseScenario(std::string_view text, std::string_view file);
/// Gives `scenario` the content of its cluster.toml. Errors as of ParseClusterConfig.
Status SetConfig(Scenario& scenario, std::string text, std::string_view file);

/// The file of a scenario: NAME.toml in `folder`; what ends in .toml is a path already.
std::string ScenarioPath(const std::string& name_or_path, const std::string& folder);
/// A scenario by name or by path, see ScenarioPath. kNotFound lists the names there are. Adds the pool
/// that Generation::from names, and the configuration.
Result<Scenario> LoadScenario(const std::string& name_or_path, const std::string& folder);
/// What a line to paste says about where scenarios are found by name: " --scenarios-dir FOLDER"; nothing if that is the
/// same place as `usual`, or if `scenario` is a path.
std::string FolderOption(const std::string& scenario, const std::string& folder, const std::string& usual);

}  // namespace orrery::faults
