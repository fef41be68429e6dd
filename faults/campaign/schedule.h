#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "faults/campaign/history/run_record.h"
#include "faults/campaign/seed_selector.h"
#include "faults/campaign/shard.h"
#include "runtime/base/status.h"

namespace orrery::faults {

/// One scenario of a campaign and its share of the CPU time.
struct ScenarioShare {
  std::string scenario;
  double weight = 1;
};

/// "a,b:2,c:0.5": names with an optional weight. kInvalidArgument for a weight that is no number above 0, a name given
/// twice, an empty name.
Result<std::vector<ScenarioShare>> ParseShares(std::string_view text);

/// The order in which a shard begins the scenarios: first those that the `earlier` runs, the oldest first, have left
/// out for longest. The shards deal them out, so that together they reach all of them soon. Pure.
std::vector<ScenarioShare> InOrderOfNeed(std::vector<ScenarioShare> shares, const std::vector<RunRecord>& earlier,
                                         ShardNumber shard);

/// Which seed of which scenario comes next, so that each scenario gets CPU time by its weight: always the one with the
/// least (time spent + time its seeds under way will probably take) per weight; the first of equals.
class Schedule {
 public:
  struct Next {
    std::string scenario;
    uint64_t seed;
  };

  /// Seeds first, first + 1, ... `seeds_max` of each scenario, 0: without end.
  Schedule(const std::vector<ScenarioShare>& shares, uint64_t first_seed, uint64_t seeds_max);

  /// Lets a SeedSelector skip seeds of a generated scenario. No effect if the number of seeds is limited: then each of
  /// them is run. Requires: nothing was given out or skipped.
  void Select(std::string_view scenario, SeedSelector::Ingredients ingredients);
  /// Tells the scenario's selector, if it has one, what a seed has reached.
  void Learn(std::string_view scenario, uint64_t seed, const std::map<std::string, uint64_t>& probes,
             double cpu_seconds);
  /// A seed that an earlier part of the same campaign has finished: never given out. Requires: nothing was given out.
  void SkipDone(std::string_view scenario, uint64_t seed, double cpu_seconds);
  /// A seed that an earlier part has cut off: no selector skips it. Requires: nothing was given out.
  void Repeat(std::string_view scenario, uint64_t seed);
  /// Nothing if every seed was given out.
  std::optional<Next> Take();
  /// A seed given out has ended. Requires: given out.
  void Done(std::string_view scenario, double cpu_seconds);

 private:
  struct Lane {
    std::string scenario;
    double weight = 1;
    uint64_t next_seed = 0;
    uint64_t seeds_left = 0;
    uint64_t done = 0;
    uint64_t under_way = 0;
    double spent_seconds = 0;
    std::vector<uint64_t> skipped;          ///< The first seeds of windows, sorted.
    std::map<uint64_t, uint64_t> repeated;  ///< By the first seed of its window.
    std::optional<SeedSelector> selector;

    /// Of so many consecutive seeds, one is run.
    uint64_t window() const { return selector ? SeedSelector::kWindow : 1; }
  };

  Lane* Find(std::string_view scenario);
  uint64_t WindowOf(const Lane& lane, uint64_t seed) const;
  static double Position(const Lane& lane);
  void SkipForward(Lane& lane);

  std::vector<Lane> lanes_;
  uint64_t first_seed_;
  uint64_t seeds_max_;
};

}  // namespace orrery::faults
