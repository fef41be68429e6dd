#include "faults/campaign/seed_selector.h"

#include <algorithm>

namespace orrery::faults {
namespace {

/// The least that a run is taken to cost, so that a run without a measured time does not win for good.
constexpr double kCheapestRunSeconds = 0.05;
/// An ingredient that no run has had yet is taken to be so many times better than the average.
constexpr double kUntriedBonus = 2;

}  // namespace

void SeedSelector::Learn(uint64_t seed, const std::map<std::string, uint64_t>& probes, double cpu_seconds) {
  const auto add = [&](Yield& yield) {
    yield.cpu_seconds += std::max(cpu_seconds, kCheapestRunSeconds);
    for (const auto& [probe, hits] : probes) ++yield.runs_by_probe[probe];
  };
  add(all_);
  for (const std::string& name : ingredients_(seed)) add(by_ingredient_[name]);
}

double SeedSelector::ScoreOf(const Yield& yield) const {
  double rarity = 0;
  for (const auto& [probe, runs] : yield.runs_by_probe) {
    rarity += static_cast<double>(runs) / static_cast<double>(all_.runs_by_probe.at(probe));
  }
  return rarity / std::max(yield.cpu_seconds, kCheapestRunSeconds);
}

double SeedSelector::ScoreOf(uint64_t seed, std::map<std::string, double>& known) const {
  const std::vector<std::string> names = ingredients_(seed);
  double sum = 0;
  for (const std::string& name : names) {
    const auto [score, is_new] = known.try_emplace(name);
    if (is_new) {
      const auto yield = by_ingredient_.find(name);
      score->second = yield == by_ingredient_.end() ? kUntriedBonus * ScoreOf(all_) : ScoreOf(yield->second);
    }
    sum += score->second;
  }
  return names.empty() ? 0 : sum / static_cast<double>(names.size());
}

uint64_t SeedSelector::Choose(uint64_t first) {
  if (choices_++ % 2 == 0) return first;
  std::map<std::string, double> known;
  uint64_t best = first;
  double best_score = ScoreOf(first, known);
  for (uint64_t i = 1; i < kWindow; ++i) {
    const double score = ScoreOf(first + i, known);
    if (score <= best_score) continue;
    best = first + i;
    best_score = score;
  }
  return best;
}

}  // namespace orrery::faults
