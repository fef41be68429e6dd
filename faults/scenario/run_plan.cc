#include "faults/scenario/run_plan.h"

#include <algorithm>
#include <iterator>

#include "faults/inject/frozen_faults.h"
#include "faults/run/simulation.h"
#include "faults/scenario/generator.h"
#include "faults/scenario/knobs.h"
#include "faults/scenario/run_features.h"
#include "server/machine_limits.h"
#include "sim/sim_probes.h"
#include "workloads/access/access_workload.h"
#include "workloads/admin/metadata_workload.h"
#include "workloads/admin/shards_workload.h"
#include "workloads/admin/upgrade_workload.h"
#include "workloads/redis/redis_workload.h"
#include "workloads/txn/bulk_workload.h"

namespace orrery::faults {
namespace {

/// How often the clients of a workload share one process.
constexpr double kTogetherShare = 0.2;
/// How often a new cluster gets the current version; the others are as upgraded ones before their finalization.
constexpr double kFinalizedShare = 0.8;
/// How often a cluster with a placement driver is founded by joining instead of from a cluster file.
constexpr double kJoiningShare = 0.5;
constexpr double kLastingShare = 1.0 / 6;
constexpr size_t kLastingKinds = 2;

/// How often a scenario that has other sizes takes one.
constexpr double kOtherSizeShare = 0.25;
/// How often a state is larger than what its stores keep in memory.
constexpr double kColdShare = 0.2;

/// Next to no memory for data that is not being written, and values of which a few fill it: most reads, and the
/// compare-and-swaps of every replica, wait for the disk. A set is left as it is: it grows by itself, and is scanned.
void MakeCold(Random random, RunPlan& plan) {
  plan.shape.options.engine.block_cache_bytes = 0;
  plan.shape.options.engine.write_buffer_bytes = uint64_t{16} << 10;
  for (WorkloadPlan& workload : plan.workloads) {
    const auto bytes = static_cast<uint32_t>(random.Between(1000, 4000));
    if (workload.name != "set") workload.options.value_bytes = std::max(workload.options.value_bytes, bytes);
  }
}

/// Gaps between faults are meant for this many stores. One of fewer is hit no more often than one of these: else a sole
/// voter would hardly ever serve.
constexpr uint32_t kUsualStores = 3;

/// Faults begin when the cluster is founded; before, a disk may be slow, so that some founders elect a leader while
/// another still writes that it is one.
void DrawFounding(Random random, ClusterShape& shape) {
  constexpr uint32_t kFactors[] = {300, 1000, 3000};
  if (!random.Chance(0.3)) return;
  shape.founding.slow_founder = StoreId(1 + random.Below(shape.stores));
  shape.founding.slow_founder_factor = kFactors[random.Below(std::size(kFactors))];
  // With fewer than three founders, every step waits for the slow disk.
  if (shape.placement && shape.stores < kUsualStores) {
    shape.founding.slow_founder_factor = std::min(shape.founding.slow_founder_factor, kNeededFounderFactorMax);
  }
}

/// In some runs few faults come, and they stay: what a cluster does with those that it tolerates takes time to see.
void DrawLastingFaults(Random random, RunPlan& run) {
  if (!random.Chance(kLastingShare)) return;
  run.has_thinned_faults = true;
  std::vector<FaultPlan>& faults = run.faults;
  std::erase_if(faults, [](const FaultPlan& plan) { return !FaultFieldsOf(plan.kind).lasts; });
  while (faults.size() > kLastingKinds) {
    faults.erase(faults.begin() + static_cast<std::ptrdiff_t>(random.Below(faults.size())));
  }
  for (FaultPlan& plan : faults) {
    plan.every = seconds(12);
    plan.lasts = {seconds(5), seconds(20)};
  }
}

bool HasWorkload(const RunPlan& plan, std::string_view name) {
  return std::any_of(plan.workloads.begin(), plan.workloads.end(),
                     [name](const WorkloadPlan& workload) { return workload.name == name; });
}

void FitShapeToWorkloads(RunPlan& plan) {
  plan.shape.redis = HasWorkload(plan, RedisWorkload::kName);
  plan.shape.labels = HasWorkload(plan, MetadataWorkload::kName);
  plan.shape.shards = HasWorkload(plan, ShardsWorkload::kName);
  plan.shape.mixed_releases = HasWorkload(plan, UpgradeWorkload::kName);
  plan.shape.finalized &= !plan.shape.mixed_releases;
  plan.shape.large_requests = HasWorkload(plan, BulkWorkload::kName);
}

/// Shards double the stores, so only small clusters get them.
void DrawShards(RunPlan& plan) {
  if (plan.shape.stores > kUsualStores && plan.workloads.size() > 1) {
    std::erase_if(plan.workloads, [](const WorkloadPlan& each) { return each.name == ShardsWorkload::kName; });
  }
  if (!HasWorkload(plan, ShardsWorkload::kName)) return;
  plan.shape.spares = plan.shape.stores = std::min(plan.shape.stores, kUsualStores);
}

/// Users need cluster version 2, and each has a process of its own for its certificate. Called last.
void FitShapeToAccess(RunPlan& plan) {
  uint32_t first = 0;
  for (const WorkloadPlan& workload : plan.workloads) {
    if (workload.name == AccessWorkload::kName) {
      plan.shape.access_clients = workload.options.clients;
      plan.shape.first_access_client = first;
      plan.shape.redis = plan.shape.finalized = true;
      plan.shape.clients_together = false;
    }
    first += workload.options.clients;
  }
}

/// `ctl init` makes at most three founders, so the other stores of a cluster that is founded by joining are spares.
void DrawJoining(Random random, const Scenario& scenario, ClusterShape& shape) {
  // A run without workloads serves an outside program, which has been given the cluster's id.
  if (!scenario.placement || !scenario.random_knobs || scenario.workloads.empty()) return;
  // The number of founders limits that of the replicas, and a deployment's must be kept.
  if (scenario.replicas > kJoinedFoundersMax || !random.Chance(kJoiningShare)) return;
  shape.founding.by_joining = true;
  const uint32_t others = shape.stores - std::min(shape.stores, kJoinedFoundersMax);
  shape.stores -= others;
  shape.spares = std::min(shape.spares + others, kSparesMax);
}

/// A cluster that is not finalized was founded by any earlier release.
void DrawFirstVersion(Random random, ClusterShape& shape) {
  if (shape.finalized) return;
  shape.founding.version = static_cast<uint32_t>(random.Between(kFirstClusterVersion, kClusterVersion - 1));
}

/// Every subset of the dimensions comes as often as any other.
bool HasDimension(const Random& random, const std::string& dimension) {
  return dimension.empty() || !random.Split(dimension).Chance(0.5);
}

void DrawDimensions(const Random& random, RunPlan& plan) {
  std::erase_if(plan.faults, [&](const FaultPlan& fault) { return !HasDimension(random, fault.dimension); });
  if (plan.workloads.empty()) return;
  const auto drawn = [&](const WorkloadPlan& workload) { return HasDimension(random, workload.dimension); };
  std::string kept;
  if (std::none_of(plan.workloads.begin(), plan.workloads.end(), drawn)) {
    kept = plan.workloads[random.Split("only workloads").Below(plan.workloads.size())].dimension;
  }
  std::erase_if(plan.workloads, [&](const WorkloadPlan& each) { return !drawn(each) && each.dimension != kept; });
  // Release 00001bd has no access control.
  if (!HasWorkload(plan, UpgradeWorkload::kName)) return;
  std::erase_if(plan.workloads, [](const WorkloadPlan& each) { return each.name == AccessWorkload::kName; });
}

template <class Value>
Value OneOf(Random random, std::initializer_list<Value> values) {
  return *(values.begin() + random.Below(values.size()));
}

/// Some runs have the options that users get by default, or other options on each store, fibers that yield early, or
/// encrypted disks.
void DrawVariations(const Random& random, const std::vector<FaultPlan>& faults, ClusterShape& shape) {
  constexpr double kDefaultOptionsShare = 0.05;
  constexpr double kOwnOptionsShare = 0.15;
  constexpr double kShortSlicesShare = 0.2;
  constexpr double kEncryptedShare = 0.25;
  shape.encrypted = random.Split("encrypted").Chance(kEncryptedShare);
  if (random.Split("default options").Chance(kDefaultOptionsShare)) {
    shape.options = ProductionOptions(faults);
  } else if (Random own = random.Split("own options"); own.Chance(kOwnOptionsShare)) {
    shape.options_seed = 1 + static_cast<uint32_t>(own.Below(INT32_MAX));
  }
  if (random.Split("short slices").Chance(kShortSlicesShare)) {
    shape.slice_units = OneOf<uint32_t>(random.Split("slice units"), {1, 3, 10, 30});
  }
}

/// In `runs` of all runs, activates a drawn share of the buggify sites whose names start with `family`. True if it did.
bool DrawFamilyOfSites(const Random& random, std::string_view family, double runs, std::initializer_list<double> shares,
                       sim::ChoiceOptions& choices) {
  const Random own = random.Split(family);
  if (!own.Split("any").Chance(runs)) return false;
  const double share = OneOf(own.Split("share"), shares);
  for (const std::string_view site : sim::AllBuggifySites()) {
    if (site.starts_with(family) && own.Split(site).Chance(share)) choices.buggify_sites.emplace(site, true);
  }
  return true;
}

/// Some runs have short timeouts, failing calls, or most sizes small. The sites are named in the plan's choices, so a
/// capsule records them and the shrinker can remove each.
void DrawSites(const Random& random, sim::ChoiceOptions& choices) {
  constexpr double kShortTimeoutsShare = 0.35;
  constexpr double kFailingCallsShare = 0.25;
  constexpr double kManySmallSizesShare = 0.2;
  if (choices.calm[static_cast<size_t>(sim::ChoiceStream::kBuggify)] || choices.buggify_active == 0) return;
  DrawFamilyOfSites(random, "timeout.", kShortTimeoutsShare, {0.15, 0.4, 0.8}, choices);
  DrawFamilyOfSites(random, "error.", kFailingCallsShare, {0.3, 0.6, 1.0}, choices);
  if (DrawFamilyOfSites(random, "size.", kManySmallSizesShare, {0.5, 0.9}, choices)) {
    choices.buggify_sites.emplace("size.any", true);
  }
}

/// A scenario that is written without crashes gets none, because it is about other faults.
void DrawFeatures(const Random& random, bool is_generated, RunPlan& plan) {
  if (plan.choices.calm[static_cast<size_t>(sim::ChoiceStream::kBuggify)] || plan.choices.buggify_active == 0) return;
  constexpr double kRareOperationsShare = 1.0 / 3;
  constexpr double kReadBackShare = 1.0 / 3;
  constexpr double kPatientClientsShare = 0.5;
  constexpr double kCancelledOperationsShare = 0.25;
  constexpr double kColdWorkloadsShare = 0.15;
  constexpr double kStalledJobsShare = 0.2;
  constexpr double kFinalScanShare = 0.05;
  constexpr FaultKind kCrashKinds[] = {FaultKind::kKill,      FaultKind::kPowerLoss,    FaultKind::kPowerLossAll,
                                       FaultKind::kCrashLoop, FaultKind::kCrashInWrite, FaultKind::kCrashInSync,
                                       FaultKind::kZoneOutage};
  const auto is_crash = [&](const FaultPlan& fault) { return std::ranges::count(kCrashKinds, fault.kind) > 0; };
  const bool may_crash = is_generated || std::ranges::any_of(plan.faults, is_crash);
  const auto draw = [&](std::string_view feature, double share) {
    if (random.Split(feature).Chance(share)) plan.choices.buggify_sites.emplace(feature, true);
  };
  draw(kCrashesInStart, 1);
  draw(kCrashesAtRareOperations, may_crash ? kRareOperationsShare : 0);
  draw(kReadsBack, kReadBackShare);
  if (plan.loses_majority) return;  // Such a cluster is never healed.
  draw(kPatientClients, kPatientClientsShare);
  draw(kCancelsOperations, kCancelledOperationsShare);
  DrawFrozenKind(random, plan.faults, may_crash, plan.choices);
  draw(kRetiresWorkloads, kColdWorkloadsShare);
  draw(kStallsJobs, kStalledJobsShare);
  draw(kScansAtEnd, plan.choices.buggify_sites.contains(kRetiresWorkloads) ? 1 : kFinalScanShare);
}

/// Times so short that old versions go, and stores are given up, while faults last.
PlacementShape DrawPlacement(const Random& random, const Scenario& scenario) {
  PlacementShape shape;
  if (!scenario.placement) return shape;
  shape.replicas = scenario.replicas;
  shape.zones = scenario.zones;
  if (scenario.other_replicas)
    shape.replicas = OneOf<uint32_t>(random.Split("replicas"), {1, 2, 3, 3, 3, 3, 3, 4, 5, 5});
  if (!scenario.random_knobs) return shape;
  shape.versions_kept = seconds(OneOf(random.Split("retention"), {2, 3, 5, 12}));
  shape.silent_after = seconds(OneOf(random.Split("silent"), {5, 5, 8, 20}));
  const Duration later = seconds(OneOf(random.Split("down"), {0, 2, 10, 1800}));
  shape.down_after = shape.silent_after + later;
  return shape;
}

/// The default reserve is derived from the disk, with the sizes that it must cover. Without a size, none is kept.
Machine MachineFor(const std::vector<FaultPlan>& faults) {
  const bool runs_low = std::ranges::count(faults, FaultKind::kLowSpace, &FaultPlan::kind) > 0;
  return {.disk = runs_low ? 4 * kSimulatedReserveBytes : 0};
}

/// Gives all stores the options of the scenario's cluster.toml, instead of whatever was drawn.
void Configure(const Scenario& scenario, RunPlan& plan) {
  ClusterConfig config = ParseClusterConfig(scenario.config_text, scenario.config_path).value();  // See SetConfig.
  FitToMachine(MachineFor(plan.faults), config.stated_knobs, config.options);
  plan.shape.options = config.options;
  plan.shape.options_seed = 0;
}

}  // namespace

StoreOptions ProductionOptions(const std::vector<FaultPlan>& faults) {
  StoreOptions options;
  if (const Machine machine = MachineFor(faults); machine.disk != 0) FitToMachine(machine, {}, options);
  return options;
}

RunPlan DrawPlan(const Scenario& written, const sim::ChoiceOptions& choices) {
  const Scenario scenario = written.generation ? Generate(written, choices.seed) : written;
  const Random random = Random(choices.seed).Split("simulation");
  Random draw = random.Split("shape");
  RunPlan plan{.scenario = scenario.name,
               .repro = ReproLine(scenario.name, choices.seed),
               .choices = choices,
               .safety = scenario.safety,
               .liveness_limit = scenario.liveness_limit,
               .events_max = scenario.events_max,
               .safety_events = scenario.safety_events,
               .loses_majority = scenario.loses_majority,
               .joins = scenario.joins,
               .workloads = scenario.workloads,
               .faults = scenario.faults};
  // Of its own for each scenario, so that one seed of seven scenarios is seven clusters, not one seven times.
  const uint64_t own = Hash64(scenario.name);
  plan.safety_only = random.Split(own).Split("safety only").Chance(scenario.safety_only_share);
  auto& buggify_salt = plan.choices.salts[static_cast<size_t>(sim::ChoiceStream::kBuggify)];
  buggify_salt = HashCombine(buggify_salt, own);
  plan.shape.stores = static_cast<uint32_t>(draw.Between(scenario.stores_low, scenario.stores_high));
  if (Random size = random.Split(own).Split("other size"); scenario.other_sizes && size.Chance(kOtherSizeShare)) {
    plan.shape.stores = kOtherSizes[size.Below(kOtherSizes.size())];
    const uint32_t fewer = std::min(plan.shape.stores, kUsualStores);
    for (FaultPlan& fault : plan.faults) fault.every = fault.every * kUsualStores / fewer;
  }
  plan.shape.spares = static_cast<uint32_t>(
      random.Split(own).Split("spares").Between(scenario.spare_stores_low, scenario.spare_stores));
  const Random dimensions = random.Split(own).Split("dimensions");
  DrawDimensions(dimensions, plan);
  plan.has_listed_faults = !scenario.faults.empty();
  plan.has_thinned_faults = plan.faults.empty();
  DrawShards(plan);
  plan.shape.driver = DrawPlacement(random.Split(own).Split("placement"), scenario);
  plan.shape.placement = scenario.placement;
  DrawJoining(random.Split(own).Split("joining"), scenario, plan.shape);
  plan.shape.tikv_clients = scenario.tikv_clients && HasDimension(dimensions, scenario.tikv_dimension);
  plan.shape.finalized = scenario.random_knobs && random.Split(own).Split("finalized").Chance(kFinalizedShare);
  FitShapeToWorkloads(plan);
  plan.shape.clients_together =
      scenario.random_knobs && random.Split(own).Split("clients together").Chance(kTogetherShare);
  plan.shape.lying_fsync = scenario.lying_fsync;
  for (const WorkloadPlan& workload : plan.workloads) plan.shape.clients += workload.options.clients;
  plan.shape.options = DrawStoreOptions(random.Split(own), scenario.random_knobs);
  // No setting turns it off: only stores of release 00001bd start without it.
  if (!plan.shape.mixed_releases) plan.shape.options.eager_start = true;
  if (scenario.random_knobs && !scenario.cold && !scenario.lying_fsync) {
    DrawVariations(random.Split(own).Split("variations"), plan.faults, plan.shape);
  }
  Random cold = random.Split(own).Split("cold");
  const bool draws_cold = scenario.random_knobs && cold.Chance(kColdShare);
  if (!scenario.config_path.empty()) {
    Configure(scenario, plan);
  } else if (scenario.cold || draws_cold) {
    MakeCold(cold, plan);
  }
  // A canary must die of its faults, and a generated run draws its own lasting one.
  if (scenario.random_knobs && !scenario.lying_fsync && !written.generation)
    DrawLastingFaults(random.Split(own).Split("lasting faults"), plan);
  if (scenario.random_knobs) DrawFounding(random.Split(own).Split("founding"), plan.shape);
  // A run without workloads serves an outside program, whose expectations are not known.
  if (scenario.random_knobs && !scenario.lying_fsync && !plan.workloads.empty()) {
    DrawSites(random.Split(own).Split("sites"), plan.choices);
    DrawFeatures(random.Split(own).Split("features"), written.generation.has_value(), plan);
  }
  FitShapeToAccess(plan);
  if (scenario.random_knobs) DrawFirstVersion(random.Split(own).Split("first version"), plan.shape);
  plan.safety_only |= plan.joins;
  return plan;
}

RunPlan PlanOf(const Capsule& capsule, const sim::ChoiceOptions& choices, std::string repro) {
  RunPlan plan{.scenario = capsule.scenario,
               .repro = std::move(repro),
               .choices = choices,
               .safety = capsule.safety,
               .liveness_limit = capsule.liveness_limit,
               .events_max = capsule.events_max,
               .safety_only = capsule.safety_only,
               .loses_majority = capsule.cluster.loses_majority,
               .joins = capsule.cluster.joins,
               .capsule = &capsule};
  for (const CapsuleWorkload& workload : capsule.workloads) {
    plan.workloads.push_back(WorkloadPlan{.name = workload.name, .options = workload.options});
  }
  plan.shape.stores = capsule.cluster.stores;
  plan.shape.spares = capsule.cluster.spares;
  plan.shape.clients = capsule.client_count();
  plan.shape.placement = capsule.cluster.placement;
  plan.shape.tikv_clients = capsule.cluster.tikv_clients;
  plan.shape.driver = capsule.cluster.driver;
  plan.shape.finalized = capsule.cluster.finalized;
  FitShapeToWorkloads(plan);
  plan.shape.clients_together = capsule.cluster.clients_together;
  plan.shape.lying_fsync = capsule.cluster.lying_fsync;
  plan.shape.founding.slow_founder = capsule.cluster.slow_founder;
  plan.shape.founding.slow_founder_factor = capsule.cluster.slow_founder_factor;
  plan.shape.founding.by_joining = capsule.cluster.founded_by_joining;
  plan.shape.founding.version = capsule.cluster.first_version;
  plan.shape.options_seed = capsule.cluster.options_seed;
  plan.shape.slice_units = capsule.cluster.slice_units;
  plan.shape.encrypted = capsule.cluster.encrypted;
  Result<StoreOptions> options = OptionsOfKnobs(capsule.cluster.knobs);
  ORRERY_ASSERT_THAT(options.ok(), options.status().ToString());  // The capsule was validated.
  plan.shape.options = *std::move(options);
  FitShapeToAccess(plan);
  plan.safety_only |= plan.joins;
  return plan;
}

}  // namespace orrery::faults
