#include "faults/scenario/generator.h"

#include <algorithm>
#include <array>
#include <set>
#include <span>
#include <utility>

#include "runtime/base/assert.h"
#include "runtime/base/random.h"

namespace orrery::faults {
namespace {

constexpr uint32_t kDenseKeysMax = 8;
/// A generated workload pauses for this part of what its pool says.
constexpr int kPauseDivisor = 4;

/// Time for one action of the past to complete.
constexpr Duration kPastStep = milliseconds(300);
constexpr std::array kPastKinds = {FaultKind::kSplitRegion,    FaultKind::kHalveRegion,   FaultKind::kMergeRegion,
                                   FaultKind::kTransferRegion, FaultKind::kMoveReplica,   FaultKind::kChangeReplicas,
                                   FaultKind::kReaddReplica,   FaultKind::kCompactRegion, FaultKind::kCompactEngine,
                                   FaultKind::kGracefulRestart};

constexpr std::array kChurnKinds = {FaultKind::kSplitRegion, FaultKind::kHalveRegion, FaultKind::kMergeRegion,
                                    FaultKind::kTransferRegion};
constexpr double kChurnShare = 0.7;
constexpr Duration kChurnEvery = milliseconds(600);

constexpr Duration kDenseFaultEvery = seconds(2);
constexpr Duration kDenseFaultMax = milliseconds(1500);

constexpr double kLongFaultShare = 0.15;
constexpr Duration kLongFaultBeyondTimeout = seconds(3);

uint32_t CountIn(std::pair<uint32_t, uint32_t> range, Random random) {
  return static_cast<uint32_t>(random.Between(range.first, range.second));
}

/// Up to `count` different elements. Each is ranked by its own name, so an addition to the pool changes few runs.
template <class Plan, class NameOf>
std::vector<Plan> Choose(std::span<const Plan> pool, uint32_t count, const Random& random, NameOf name_of) {
  std::multiset<std::string> seen;
  std::vector<std::pair<uint64_t, size_t>> ranks;
  for (size_t i = 0; i < pool.size(); ++i) {
    const std::string& name = *seen.emplace(name_of(pool[i]));
    ranks.emplace_back(random.Split(name).Split(seen.count(name)).NextU64(), i);
  }
  std::ranges::sort(ranks);
  std::vector<Plan> chosen;
  for (size_t i = 0; i < ranks.size() && i < count; ++i) chosen.push_back(pool[ranks[i].second]);
  return chosen;
}

std::vector<FaultPlan> ChooseFaults(std::span<const FaultPlan> pool, uint32_t count, const Random& random) {
  return Choose(pool, count, random, [](const FaultPlan& plan) { return FaultName(plan.kind); });
}

std::vector<WorkloadPlan> DrawWorkloads(const Scenario& pool, uint32_t count, const Random& random) {
  std::vector<WorkloadPlan> workloads =
      Choose<WorkloadPlan>(pool.workloads, count, random, [](const WorkloadPlan& plan) { return plan.name; });
  for (WorkloadPlan& plan : workloads) {
    const Random own = random.Split("shape").Split(plan.name);
    plan.dimension.clear();
    plan.options.clients += CountIn({0, plan.options.clients < 3 ? 2 : 0}, own.Split("clients"));
    plan.options.keys = std::min(plan.options.keys, CountIn({2, kDenseKeysMax}, own.Split("keys")));
    plan.pause = {plan.pause.low / (kPauseDivisor * kPauseDivisor), plan.pause.high / kPauseDivisor};
  }
  return workloads;
}

/// Returns when the past is over.
Duration AddPast(uint32_t count, Random random, std::vector<FaultPlan>& faults) {
  Duration start{0};
  for (uint32_t i = 0; i < count; ++i, start += kPastStep) {
    const FaultKind kind = kPastKinds.at(random.Below(kPastKinds.size()));
    faults.push_back({.kind = kind, .every = kPastStep / 4, .start = start, .times = 1});
  }
  return start;
}

void AddLongFault(const Scenario& pool, Duration start, const Random& random, Scenario& run) {
  std::vector<FaultPlan> lasting = pool.faults;
  std::erase_if(lasting, [](const FaultPlan& plan) { return !LimitsOf(plan.kind).lasts || plan.moment; });
  for (FaultPlan& plan : ChooseFaults(lasting, 1, random)) {
    for (const WorkloadPlan& workload : run.workloads) {
      run.safety = std::max(run.safety, start + workload.options.operation_timeout + kLongFaultBeyondTimeout);
    }
    run.faults.push_back({.kind = plan.kind,
                          .every = kPastStep,
                          .lasts = {run.safety, run.safety},
                          .aim = plan.aim,
                          .start = start,
                          .times = 1});
  }
}

}  // namespace

Scenario Generate(const Scenario& pool, uint64_t seed) {
  ORRERY_ASSERT(!pool.workloads.empty());
  if (!pool.generation) ORRERY_UNREACHABLE("the scenario is not generated");
  const Generation& generation = *pool.generation;
  const Random random = Random(seed).Split("generator").Split(pool.name);
  Scenario run = pool;
  run.generation.reset();
  run.workloads =
      DrawWorkloads(pool, CountIn(generation.workloads, random.Split("workload count")), random.Split("workloads"));
  run.faults.clear();
  const Duration start =
      AddPast(CountIn(generation.past, random.Split("past count")), random.Split("past"), run.faults);
  run.safety += start;
  for (const FaultKind kind : kChurnKinds) {
    if (!random.Split("churn").Split(FaultName(kind)).Chance(kChurnShare)) continue;
    run.faults.push_back({.kind = kind, .every = kChurnEvery, .start = start});
  }
  const uint32_t faults = CountIn(generation.faults, random.Split("fault count"));
  for (FaultPlan& plan : ChooseFaults(pool.faults, faults, random.Split("faults"))) {
    plan.dimension.clear();
    plan.every = std::min(plan.every, kDenseFaultEvery);
    plan.lasts = {std::min(plan.lasts.low, kDenseFaultMax), std::min(plan.lasts.high, kDenseFaultMax)};
    plan.start = start;
    run.faults.push_back(std::move(plan));
  }
  if (faults > 0 && random.Split("has long fault").Chance(kLongFaultShare)) {
    AddLongFault(pool, start, random.Split("long fault"), run);
  }
  return run;
}

std::vector<std::string> IngredientsOf(const Scenario& pool, uint64_t seed) {
  const Scenario run = Generate(pool, seed);
  std::set<std::string> names;
  for (const WorkloadPlan& workload : run.workloads) names.insert(workload.name);
  for (const FaultPlan& fault : run.faults) names.emplace(FaultName(fault.kind));
  return {names.begin(), names.end()};
}

}  // namespace orrery::faults
