#include "faults/campaign/schedule.h"

#include <algorithm>
#include <charconv>
#include <cmath>

#include "runtime/base/assert.h"
#include "runtime/base/user_text.h"

namespace orrery::faults {
namespace {

/// What a seed is thought to cost before any of its scenario has ended.
constexpr double kFirstGuessSeconds = 1;

Result<ScenarioShare> ParseShare(std::string_view word) {
  const size_t colon = word.rfind(':');
  ScenarioShare share{.scenario = std::string(Trimmed(word.substr(0, colon)))};
  if (share.scenario.empty()) return Status(StatusCode::kInvalidArgument, "a scenario without a name");
  if (colon == std::string_view::npos) return share;
  const std::string_view weight = Trimmed(word.substr(colon + 1));
  const auto [end, error] = std::from_chars(weight.data(), weight.data() + weight.size(), share.weight);
  if (error != std::errc() || end != weight.data() + weight.size() || !std::isfinite(share.weight) ||
      share.weight <= 0) {
    return Status(StatusCode::kInvalidArgument,
                  "the weight of " + share.scenario + " is \"" + std::string(weight) + "\", must be a number above 0");
  }
  return share;
}

}  // namespace

Result<std::vector<ScenarioShare>> ParseShares(std::string_view text) {
  std::vector<ScenarioShare> shares;
  for (size_t begin = 0; begin <= text.size();) {
    const size_t end = std::min(text.find(',', begin), text.size());
    ORRERY_ASSIGN_OR_RETURN(ScenarioShare share, ParseShare(text.substr(begin, end - begin)));
    const bool twice =
        std::any_of(shares.begin(), shares.end(), [&](const auto& other) { return other.scenario == share.scenario; });
    if (twice) return Status(StatusCode::kInvalidArgument, "scenario " + share.scenario + " is given twice");
    shares.push_back(std::move(share));
    begin = end + 1;
  }
  return shares;
}

std::vector<ScenarioShare> InOrderOfNeed(std::vector<ScenarioShare> shares, const std::vector<RunRecord>& earlier,
                                         ShardNumber shard) {
  std::ranges::stable_sort(shares, {}, [&earlier](const ScenarioShare& share) {
    size_t runs = earlier.size();
    while (runs > 0 && earlier[runs - 1].SeedsOf(share.scenario) == 0) --runs;
    return runs;
  });
  const size_t hands = std::min<size_t>(shard.count, shares.size());
  std::vector<ScenarioShare> dealt;
  for (size_t hand = 0; hand < hands; ++hand) {
    for (size_t i = (shard.index + hand) % hands; i < shares.size(); i += hands) dealt.push_back(shares[i]);
  }
  return dealt;
}

Schedule::Schedule(const std::vector<ScenarioShare>& shares, uint64_t first_seed, uint64_t seeds_max)
    : first_seed_(first_seed), seeds_max_(seeds_max) {
  for (const ScenarioShare& share : shares) {
    ORRERY_ASSERT(share.weight > 0);
    lanes_.push_back({.scenario = share.scenario,
                      .weight = share.weight,
                      .next_seed = first_seed,
                      .seeds_left = seeds_max == 0 ? UINT64_MAX : seeds_max});
  }
}

Schedule::Lane* Schedule::Find(std::string_view scenario) {
  const auto found =
      std::find_if(lanes_.begin(), lanes_.end(), [&](const Lane& lane) { return lane.scenario == scenario; });
  return found == lanes_.end() ? nullptr : &*found;
}

void Schedule::Select(std::string_view scenario, SeedSelector::Ingredients ingredients) {
  Lane* const lane = Find(scenario);
  if (lane != nullptr && seeds_max_ == 0) lane->selector.emplace(std::move(ingredients));
}

void Schedule::Learn(std::string_view scenario, uint64_t seed, const std::map<std::string, uint64_t>& probes,
                     double cpu_seconds) {
  Lane* const lane = Find(scenario);
  if (lane != nullptr && lane->selector) lane->selector->Learn(seed, probes, cpu_seconds);
}

void Schedule::SkipDone(std::string_view scenario, uint64_t seed, double cpu_seconds) {
  Lane* const lane = Find(scenario);
  const bool ours = lane != nullptr && seed >= first_seed_ && (seeds_max_ == 0 || seed - first_seed_ < seeds_max_);
  if (!ours) return;
  ++lane->done;
  lane->spent_seconds += cpu_seconds;
  const uint64_t window = WindowOf(*lane, seed);
  lane->skipped.insert(std::lower_bound(lane->skipped.begin(), lane->skipped.end(), window), window);
}

void Schedule::Repeat(std::string_view scenario, uint64_t seed) {
  Lane* const lane = Find(scenario);
  if (lane != nullptr && seed >= first_seed_) lane->repeated[WindowOf(*lane, seed)] = seed;
}

uint64_t Schedule::WindowOf(const Lane& lane, uint64_t seed) const {
  return seed - (seed - first_seed_) % lane.window();
}

double Schedule::Position(const Lane& lane) {
  const double mean = lane.done == 0 ? kFirstGuessSeconds : lane.spent_seconds / static_cast<double>(lane.done);
  return (lane.spent_seconds + mean * static_cast<double>(lane.under_way)) / lane.weight;
}

void Schedule::SkipForward(Lane& lane) {
  while (lane.seeds_left > 0 && std::binary_search(lane.skipped.begin(), lane.skipped.end(), lane.next_seed)) {
    lane.next_seed += lane.window();
    --lane.seeds_left;
  }
}

std::optional<Schedule::Next> Schedule::Take() {
  Lane* best = nullptr;
  for (Lane& lane : lanes_) {
    SkipForward(lane);
    if (lane.seeds_left == 0) continue;
    if (best == nullptr || Position(lane) < Position(*best)) best = &lane;
  }
  if (best == nullptr) return std::nullopt;
  ++best->under_way;
  --best->seeds_left;
  uint64_t seed = best->next_seed;
  if (const auto repeated = best->repeated.find(seed); repeated != best->repeated.end()) {
    seed = repeated->second;
  } else if (best->selector) {
    seed = best->selector->Choose(seed);
  }
  best->next_seed += best->window();
  return Next{best->scenario, seed};
}

void Schedule::Done(std::string_view scenario, double cpu_seconds) {
  Lane* const lane = Find(scenario);
  ORRERY_ASSERT(lane != nullptr);
  ORRERY_ASSERT(lane->under_way > 0);
  --lane->under_way;
  ++lane->done;
  lane->spent_seconds += cpu_seconds;
}

}  // namespace orrery::faults
