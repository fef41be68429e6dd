#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

namespace orrery::faults {

/// Chooses among the seeds of a generated scenario those whose ingredients have reached rare probes for little CPU
/// time. It only skips seeds: what a seed runs does not depend on the campaign.
class SeedSelector {
 public:
  /// Of so many consecutive seeds, one is run.
  static constexpr uint64_t kWindow = 4;
  /// The names of what a seed's run is made of. Pure.
  using Ingredients = std::function<std::vector<std::string>(uint64_t seed)>;

  explicit SeedSelector(Ingredients ingredients) : ingredients_(std::move(ingredients)) {}

  /// One of the kWindow seeds from `first` on. Every second choice is `first` itself, so that no combination starves.
  uint64_t Choose(uint64_t first);
  /// A run has ended, and hit these probes.
  void Learn(uint64_t seed, const std::map<std::string, uint64_t>& probes, double cpu_seconds);

 private:
  struct Yield {
    std::map<std::string, uint64_t> runs_by_probe;
    double cpu_seconds = 0;
  };

  /// Rarity reached per CPU second: each run counts for its share of all runs that hit a probe.
  double ScoreOf(const Yield& yield) const;
  double ScoreOf(uint64_t seed, std::map<std::string, double>& known) const;

  Ingredients ingredients_;
  Yield all_;
  std::map<std::string, Yield> by_ingredient_;
  uint64_t choices_ = 0;
};

}  // namespace orrery::faults
