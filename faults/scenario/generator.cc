#include "faults/scenario/generator.h"

#include <algorithm>
#include <array>
#include <optional>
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
/// So few clients complete little while faults are frequent, so most such runs get one more workload.
constexpr uint32_t kFewClients = 3;
constexpr double kReinforcedShare = 0.8;

/// Time for one action of the past to complete.
constexpr Duration kPastStep = milliseconds(300);
/// How often a step of the past is the operator's; the others are failures.
constexpr double kPastOperatorShare = 0.65;
/// A failure of the past may last through the later steps, and for so long beyond them.
constexpr Duration kPastOverhang = seconds(2);

struct Churn {
  FaultKind kind;
  double share;  ///< Of the runs.
  Duration every;
};
constexpr std::array kChurn = {
    Churn{FaultKind::kSplitRegion, 0.7, milliseconds(600)},   Churn{FaultKind::kHalveRegion, 0.7, milliseconds(600)},
    Churn{FaultKind::kMergeRegion, 0.7, milliseconds(600)},   Churn{FaultKind::kTransferRegion, 0.7, milliseconds(600)},
    Churn{FaultKind::kCompactRegion, 0.5, milliseconds(600)}, Churn{FaultKind::kCompactEngine, 0.15, seconds(1)},
    Churn{FaultKind::kMoveReplica, 0.2, seconds(1)},          Churn{FaultKind::kReaddReplica, 0.2, seconds(1)}};
/// The operator of a run acts so many times as often.
constexpr std::array kChurnTempos = {1, 1, 2, 4};

/// Faults that leave every quorum intact. They starve no run, so more runs can have them than the others.
constexpr std::array kNuisances = {
    Churn{FaultKind::kDropRegion, 0.3, milliseconds(1200)}, Churn{FaultKind::kDelayedDuplicates, 0.1, seconds(2)},
    Churn{FaultKind::kLowMemory, 0.1, seconds(2)},          Churn{FaultKind::kLateJob, 0.1, seconds(1)},
    Churn{FaultKind::kBitFlip, 0.06, milliseconds(1500)},   Churn{FaultKind::kRottenSectors, 0.06, milliseconds(1500)}};

/// In a volley, one fault strikes several times at nearly the same instant, as after a common cause.
constexpr double kVolleyShare = 0.15;
constexpr Duration kVolleyEvery = milliseconds(10);
constexpr std::pair<uint32_t, uint32_t> kVolleyTimes{2, 4};

/// How often the first fault of a run is aimed at a moment, and each further one. The pool has some more of its own.
constexpr double kFirstAimedShare = 0.7;
constexpr double kFurtherAimedShare = 0.15;
constexpr Duration kAimedEvery = seconds(1);
constexpr std::array<Duration, 4> kAimedDelaysMax = {Duration(0), milliseconds(2), milliseconds(20), milliseconds(200)};
/// Crashes and pauses leave the most work half done.
constexpr std::array kAimedFamilies = {FaultFamily::kProcess, FaultFamily::kProcess, FaultFamily::kNetwork,
                                       FaultFamily::kDisk, FaultFamily::kOperator};

constexpr Duration kDenseFaultEvery = seconds(2);
constexpr Duration kDenseFaultMax = milliseconds(1500);
/// At the usual pace, a fault that hits the whole cluster strikes again before the stores serve. Most runs slow it.
constexpr double kClusterRecoversShare = 0.75;

/// The share of the runs whose faults all wait for merges. They begin with a few splits instead of a past.
constexpr double kMergesFirstShare = 0.15;
constexpr uint32_t kOpeningSplits = 5;

constexpr double kLongFaultShare = 0.15;
constexpr Duration kLongFaultBeyondTimeout = seconds(3);

uint32_t CountIn(std::pair<uint32_t, uint32_t> range, Random random) {
  return static_cast<uint32_t>(random.Between(range.first, range.second));
}

/// The pool in a drawn order. Each element is ranked by its own name, so an addition to the pool changes few runs.
template <class Plan, class NameOf>
std::vector<Plan> Shuffled(std::span<const Plan> pool, const Random& random, NameOf name_of) {
  std::multiset<std::string> seen;
  std::vector<std::pair<uint64_t, size_t>> ranks;
  for (size_t i = 0; i < pool.size(); ++i) {
    const std::string& name = *seen.emplace(name_of(pool[i]));
    ranks.emplace_back(random.Split(name).Split(seen.count(name)).NextU64(), i);
  }
  std::ranges::sort(ranks);
  std::vector<Plan> shuffled;
  for (const auto& [rank, index] : ranks) shuffled.push_back(pool[index]);
  return shuffled;
}

std::vector<FaultPlan> ChooseFaults(std::span<const FaultPlan> pool, uint32_t count, const Random& random) {
  std::vector<FaultPlan> chosen = Shuffled(pool, random, [](const FaultPlan& plan) { return FaultName(plan.kind); });
  chosen.resize(std::min<size_t>(chosen.size(), count));
  return chosen;
}

/// Any kind in the table of faults that `is_wanted` accepts, and that applies in every cluster with a placement
/// driver.
template <class IsWanted>
FaultKind AnyKind(Random random, IsWanted is_wanted) {
  std::vector<FaultKind> kinds;
  for (const FaultInfo& info : AllFaults()) {
    const bool is_static = info.kind == FaultKind::kReplaceStore || info.kind == FaultKind::kReaddStore;
    if (!is_static && info.kind != FaultKind::kZoneOutage && is_wanted(info.kind)) kinds.push_back(info.kind);
  }
  return kinds.at(random.Below(kinds.size()));
}

/// A name that the pool has several times is drawn so much more often, but at most once in a run.
void AddWorkloads(const Scenario& pool, uint32_t count, uint32_t count_max, const Random& random, Scenario& run) {
  const bool is_reinforced = count < count_max && random.Split("reinforced").Chance(kReinforcedShare);
  const uint32_t count_if_few_clients = is_reinforced ? count + 1 : count;
  const auto name_of = [](const WorkloadPlan& plan) { return plan.name; };
  uint32_t clients = 0;
  for (WorkloadPlan& plan : Shuffled<WorkloadPlan>(pool.workloads, random, name_of)) {
    if (run.workloads.size() >= (clients <= kFewClients ? count_if_few_clients : count)) break;
    if (std::ranges::count(run.workloads, plan.name, &WorkloadPlan::name) > 0) continue;
    // Such a workload has nothing to do without the protocol.
    if (plan.dimension == pool.tikv_dimension) run.tikv_dimension.clear();
    const Random own = random.Split("shape").Split(plan.name);
    plan.dimension.clear();
    plan.options.clients += CountIn({0, plan.options.clients < 3 ? 2 : 0}, own.Split("clients"));
    plan.options.keys = std::min(plan.options.keys, CountIn({2, kDenseKeysMax}, own.Split("keys")));
    plan.pause = {plan.pause.low / (kPauseDivisor * kPauseDivisor), plan.pause.high / kPauseDivisor};
    clients += plan.options.clients;
    run.workloads.push_back(std::move(plan));
  }
}

/// Returns when the last step is over.
Duration AddPast(uint32_t count, const Random& random, std::vector<FaultPlan>& faults) {
  const Duration end = kPastStep * count;
  for (uint32_t step = 0; step < count; ++step) {
    const Random own = random.Split(step);
    const bool by_operator = own.Split("operator").Chance(kPastOperatorShare);
    const auto is_wanted = [&](FaultKind kind) { return (FamilyOf(kind) == FaultFamily::kOperator) == by_operator; };
    const Duration start = kPastStep * step;
    faults.push_back({.kind = AnyKind(own.Split("kind"), is_wanted),
                      .every = kPastStep / 4,
                      .lasts = {kPastStep, end - start + kPastOverhang},
                      .start = start,
                      .times = 1});
  }
  return end;
}

/// Any fault at any moment: half of them as the pool has them, the others paired by the seed.
FaultPlan DrawAimedFault(const Scenario& pool, const Random& random) {
  std::vector<FaultPlan> written = pool.faults;
  std::erase_if(written, [](const FaultPlan& plan) { return !plan.moment; });
  FaultPlan plan;
  if (!written.empty() && random.Split("written").Chance(0.5)) {
    plan = ChooseFaults(written, 1, random).front();
  } else {
    const FaultFamily family = kAimedFamilies.at(random.Split("family").Below(kAimedFamilies.size()));
    plan.kind = AnyKind(random.Split("kind"), [family](FaultKind kind) { return FamilyOf(kind) == family; });
    plan.moment = static_cast<Moment>(random.Split("moment").Below(kMomentCount));
    plan.delay.high = kAimedDelaysMax.at(random.Split("delay").Below(kAimedDelaysMax.size()));
    if (LimitsOf(plan.kind).aims && random.Split("there").Chance(0.75)) plan.aim = Aim::kThere;
  }
  plan.every = std::min(plan.every, kAimedEvery);
  return plan;
}

/// The operator's action that brings a moment about, where workloads and background work seldom do.
std::optional<FaultKind> CauseOf(Moment moment) {
  switch (moment) {
    case Moment::kElection: return FaultKind::kTransferRegion;
    case Moment::kSplit: return FaultKind::kSplitRegion;
    case Moment::kMerge: return FaultKind::kMergeRegion;
    case Moment::kChange:
    case Moment::kInstall:
    case Moment::kSend:
    case Moment::kReceive:
    case Moment::kPin:
    case Moment::kBetween:
    case Moment::kDestroy:
    case Moment::kIngest: return FaultKind::kReaddReplica;
    default: return std::nullopt;
  }
}

/// Whether the fault seldom finds anything to hit without that action of the operator.
bool DependsOn(const FaultPlan& plan, FaultKind action) {
  // A short run has no tables unless its engines are compacted.
  const bool damages_tables = plan.kind == FaultKind::kBitFlip || plan.kind == FaultKind::kRottenSectors;
  return (damages_tables && action == FaultKind::kCompactEngine) || (plan.moment && CauseOf(*plan.moment) == action);
}

std::vector<FaultPlan> DrawDenseFaults(const Scenario& pool, uint32_t count, const Random& random) {
  std::vector<FaultPlan> faults = ChooseFaults(pool.faults, count, random);
  for (size_t i = 0; i < faults.size(); ++i) {
    FaultPlan& plan = faults[i];
    const Random own = random.Split("aimed").Split(i);
    if (own.Split("is").Chance(i == 0 ? kFirstAimedShare : kFurtherAimedShare)) plan = DrawAimedFault(pool, own);
    plan.dimension.clear();
    plan.every = std::min(plan.every, kDenseFaultEvery);
    const bool hits_cluster = !LimitsOf(plan.kind).aims && FamilyOf(plan.kind) != FaultFamily::kOperator;
    if (hits_cluster && own.Split("recovers").Chance(kClusterRecoversShare)) plan.every = kDenseFaultEvery * 3 / 2;
    plan.lasts = {std::min(plan.lasts.low, kDenseFaultMax), std::min(plan.lasts.high, kDenseFaultMax)};
  }
  return faults;
}

/// The operator's frequent actions: some by draw, and those that `faults` wait for.
std::vector<FaultPlan> DrawChurn(const std::vector<FaultPlan>& faults, const Random& random) {
  const int tempo = kChurnTempos.at(random.Split("tempo").Below(kChurnTempos.size()));
  std::vector<FaultPlan> plans;
  for (const Churn& churn : kChurn) {
    const auto waits = [&](const FaultPlan& plan) { return DependsOn(plan, churn.kind); };
    if (random.Split(FaultName(churn.kind)).Chance(churn.share) || std::ranges::any_of(faults, waits)) {
      // A region that waits to be halved takes no other order.
      plans.push_back({.kind = churn.kind, .every = churn.every / (churn.kind == FaultKind::kHalveRegion ? 1 : tempo)});
    }
  }
  return plans;
}

void AddNuisances(const Random& random, std::vector<FaultPlan>& faults) {
  for (const Churn& nuisance : kNuisances) {
    if (!random.Split(FaultName(nuisance.kind)).Chance(nuisance.share)) continue;
    faults.push_back({.kind = nuisance.kind, .every = nuisance.every, .lasts = {kPastStep, kDenseFaultMax}});
  }
}

/// It begins in the first half of `span`.
FaultPlan DrawVolley(Duration start, Duration span, const Random& random) {
  const FaultFamily family = kAimedFamilies.at(random.Split("family").Below(kAimedFamilies.size()));
  return {.kind = AnyKind(random.Split("kind"), [family](FaultKind kind) { return FamilyOf(kind) == family; }),
          .every = kVolleyEvery,
          .lasts = {kPastStep, kDenseFaultMax},
          .start = start + Duration(random.Split("start").Between(0, span.count() / 2)),
          .times = CountIn(kVolleyTimes, random.Split("times"))};
}

/// A merge begins only while both regions have all their replicas, which is seldom so amid frequent faults. Here the
/// cluster is left alone until a merge is under way, and then all of `faults` strike.
std::vector<FaultPlan> WaitForMerges(std::vector<FaultPlan> faults, const Random& random) {
  for (size_t i = 0; i < faults.size(); ++i) {
    FaultPlan& plan = faults[i];
    plan.moment = Moment::kMerge;
    plan.every = std::min(plan.every, kAimedEvery);
    plan.delay = {Duration(0), kAimedDelaysMax.at(random.Split(i).Below(kAimedDelaysMax.size()))};
    if (LimitsOf(plan.kind).aims) plan.aim = Aim::kThere;
  }
  faults.push_back({.kind = FaultKind::kSplitRegion, .every = kPastStep / 4, .times = kOpeningSplits});
  faults.push_back({.kind = FaultKind::kSplitRegion, .every = kAimedEvery});
  faults.push_back({.kind = FaultKind::kHalveRegion, .every = kAimedEvery});
  faults.push_back({.kind = FaultKind::kMergeRegion, .every = kPastStep / 2});
  faults.push_back({.kind = FaultKind::kCompactRegion, .every = kPastStep});
  return faults;
}

void AddLongFault(const Scenario& pool, Duration start, const Random& random, Scenario& run) {
  std::vector<FaultPlan> lasting = pool.faults;
  std::erase_if(lasting, [](const FaultPlan& plan) { return !LimitsOf(plan.kind).lasts || plan.moment; });
  for (FaultPlan& plan : ChooseFaults(lasting, 1, random)) {
    for (const WorkloadPlan& workload : run.workloads) {
      run.safety = std::max(run.safety, start + workload.options.operation_timeout + kLongFaultBeyondTimeout);
    }
    run.safety_events = 0;  // The fault must outlast the timeouts, however busy the run is.
    run.faults.push_back({.kind = plan.kind,
                          .every = kPastStep,
                          .lasts = {run.safety, run.safety},
                          .aim = plan.aim,
                          .start = start,
                          .times = 1,
                          .factor = plan.factor});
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
  run.workloads.clear();
  AddWorkloads(pool, CountIn(generation.workloads, random.Split("workload count")), generation.workloads.second,
               random.Split("workloads"), run);
  run.faults.clear();
  const uint32_t faults = CountIn(generation.faults, random.Split("fault count"));
  if (random.Split("merges first").Chance(kMergesFirstShare)) {
    run.faults = WaitForMerges(DrawDenseFaults(pool, faults, random.Split("faults")), random.Split("delays"));
    return run;
  }
  const Duration start =
      AddPast(CountIn(generation.past, random.Split("past count")), random.Split("past"), run.faults);
  run.safety += start;
  std::vector<FaultPlan> present = DrawDenseFaults(pool, faults, random.Split("faults"));
  if (faults > 0) AddNuisances(random.Split("nuisances"), present);
  const std::vector<FaultPlan> churn = DrawChurn(present, random.Split("churn"));
  present.insert(present.begin(), churn.begin(), churn.end());
  if (faults > 0 && random.Split("has volley").Chance(kVolleyShare)) {
    run.faults.push_back(DrawVolley(start, pool.safety, random.Split("volley")));
  }
  for (FaultPlan& plan : present) {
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
