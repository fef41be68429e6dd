#include "faults/inject/disk_crashes.h"

#include <fmt/core.h>

#include <array>
#include <string>
#include <utility>

#include "faults/scenario/run_features.h"
#include "runtime/base/probe.h"
#include "runtime/encryption/master_keys.h"
#include "server/node_layers.h"
#include "storage/damage_record.h"
#include "storage/journal/format.h"

namespace orrery::faults {
namespace {

/// Some of these starts end before their crash is due, which leaves about half.
constexpr double kArmedStartShare = 0.7;
/// The n-th operation of a pair weighs kStartWeight / n within a start, and kRarityWeight / n^2 within the run.
constexpr uint64_t kStartWeight = 1000;
constexpr uint64_t kRarityWeight = 6000;
/// A little more than a whole start weighs.
constexpr uint64_t kWeightMax = 100'000;
/// A store resumes unfinished work, and converts its format, just after it has begun to serve.
constexpr Duration kStartOutlastsServing = seconds(1);
/// The n-th operation of a pair in the run crashes its store with this probability, divided by n.
constexpr double kFirstOperationChance = 1.0 / 16;
constexpr uint64_t kDowntimeMillisMax = 1000;
/// A pair is routine if it makes up at least one of so many operations of the run.
constexpr uint64_t kRoutineOneIn = 16;
/// For how long clients and faults go on after a crash at a step. It includes the store's downtime.
constexpr Duration kStepAftermath = seconds(3);

/// Files that differ only in their numbers are of one kind.
uint64_t PairOf(sim::DiskOpKind kind, std::string_view path) {
  auto pair = static_cast<uint64_t>(kind);
  for (const char letter : path) {
    if (letter < '0' || letter > '9') pair = pair * 131 + static_cast<unsigned char>(letter);
  }
  return pair;
}

}  // namespace

DiskCrashes::DiskCrashes(sim::World& world)
    : world_(world),
      random_(world.choices().Of(sim::ChoiceStream::kDisk, "crashes")),
      interrupts_starts_(HasFeature(world.choices(), kCrashesInStart)),
      aims_at_rare_operations_(HasFeature(world.choices(), kCrashesAtRareOperations)) {
  if (!interrupts_starts_ && !aims_at_rare_operations_ && !procedure_.is_wanted()) return;
  world_.ChooseDiskCrashes(std::bind_front(&DiskCrashes::Choose, this));
}

DiskCrashes::~DiskCrashes() {
  world_.ChooseDiskCrashes(nullptr);
}

void DiskCrashes::Start(std::function<void(const FaultEntry&)> witness, std::function<void(StoreId)> restart) {
  ORRERY_ASSERT(!is_active_);
  is_active_ = true;
  procedure_.IgnoreEarlierHits();
  witness_ = std::move(witness);
  restart_ = std::move(restart);
  for (const NodeId node : world_.nodes()) processes_[node] = {.boot = world_.BootCount(node)};
}

void DiskCrashes::StartWithInstantRestarts() {
  Start(nullptr, nullptr);
}

void DiskCrashes::Stop() {
  is_active_ = false;
  ++stops_;
}

std::optional<sim::DiskCrash> DiskCrashes::Choose(NodeId node, sim::DiskOpKind kind, std::string_view path) {
  if (IsClientNode(node)) return std::nullopt;
  const uint64_t pair = PairOf(kind, path);
  const uint64_t seen = ++pairs_[pair];
  ++operations_;
  if (!is_active_) return std::nullopt;
  if (procedure_.IsPinnedStep(node, seen * kRoutineOneIn >= operations_)) return StrikeAtStep(node, kind, path);
  if (interrupts_starts_ && InterruptsStart(node, pair, seen)) return Strike(node, kind, path);
  const double chance = kFirstOperationChance / static_cast<double>(seen);
  if (!aims_at_rare_operations_ || !random_.Split(pair).Split(seen).Chance(chance)) return std::nullopt;
  ORRERY_PROBE(world_.probes(), "faults.crash.at_rare_operation");
  return Strike(node, kind, path);
}

bool DiskCrashes::InterruptsStart(NodeId node, uint64_t pair, uint64_t seen_in_run) {
  Process& process = processes_[node];
  if (const uint64_t boot = world_.BootCount(node); process.boot != boot) {
    process = {.boot = boot};
    ORRERY_PROBE(world_.probes(), "faults.crash.start_exposed");
    Random draw = random_.Split("start").Split(node.value()).Split(boot);
    if (draw.Chance(kArmedStartShare)) process.weight_left = draw.Skewed(kWeightMax);
  }
  if (!process.weight_left) return false;
  if (!process.serves_since && Serves(node)) process.serves_since = world_.Now();
  if (process.serves_since && world_.Now() - *process.serves_since > kStartOutlastsServing) {
    process.weight_left.reset();
    return false;
  }
  const uint64_t weight = kStartWeight / ++process.pairs[pair] + kRarityWeight / seen_in_run / seen_in_run;
  if (weight > *process.weight_left) return true;
  *process.weight_left -= weight;
  return false;
}

sim::DiskCrash DiskCrashes::StrikeAtStep(NodeId node, sim::DiskOpKind kind, std::string_view path) {
  // An event of its own, because a run and its replay differ in where other events fall.
  world_.Schedule(world_.Now() + kStepAftermath, "crash_at_step/end", [this] { has_finished_step_ = true; });
  return Strike(node, kind, path, true);
}

/// A step is crashed just before its operation, so that a sweep meets every gap between two operations once.
sim::DiskCrash DiskCrashes::Strike(NodeId node, sim::DiskOpKind kind, std::string_view path, bool is_step) {
  constexpr std::array kPointNames = {"before", "within", "after"};
  const uint64_t boot = world_.BootCount(node);
  Random draw = random_.Split("crash").Split(node.value()).Split(boot);
  if (is_step) draw = draw.Split(operations_);
  const uint64_t point = is_step ? static_cast<uint64_t>(sim::CrashPoint::kBefore) : draw.Below(kPointNames.size());
  const sim::CrashKind how = draw.Chance(0.5) ? sim::CrashKind::kPowerLoss : sim::CrashKind::kProcessKill;
  const Duration downtime = restart_ ? Duration(milliseconds(draw.Skewed(kDowntimeMillisMax))) : Duration(0);
  const FaultEntry fault{.id = fmt::format("crash_at_{}#{}.{}", is_step ? "step" : "operation", node.value(), boot),
                         .kind = how == sim::CrashKind::kPowerLoss ? FaultKind::kPowerLoss : FaultKind::kKill,
                         .lasts = downtime,
                         .targets = {node}};
  const std::string words = fmt::format("{} {}, {} {} {} of {}", fault.id, NodeText(node), sim::CrashKindName(how),
                                        kPointNames.at(point), sim::DiskOpKindName(kind), path);
  world_.RecordNote("nemesis", Hash64(words), words);
  CountPhase(node, path);
  if (witness_) world_.Schedule(world_.Now(), fault.id, [witness = witness_, fault] { witness(fault); });
  world_.Schedule(world_.Now() + downtime, fault.id + "/boot", [this, node, boot, stops = stops_] {
    if (stops != stops_ || world_.BootCount(node) != boot) return;
    restart_ ? restart_(StoreOf(node)) : world_.Boot(node);
  });
  return {.kind = how, .point = static_cast<sim::CrashPoint>(point)};
}

/// So that reports tell which kinds of work were interrupted.
void DiskCrashes::CountPhase(NodeId node, std::string_view path) {
  Probes& probes = world_.probes();
  const sim::SimDisk& disk = world_.DiskOf(node);
  const std::string engine = kEngineFolder;
  const std::string checkpoint = journal::CheckpointPath(engine);
  const bool has_engine = disk.Peek(engine + ".created").has_value();
  const bool has_journal = disk.Peek(checkpoint).has_value();
  if (path.starts_with(encryption::kKeyRecordName)) ORRERY_PROBE(probes, "faults.crash.in_key_rotation");
  if (path.starts_with(kStoreIdentFile) && has_engine) ORRERY_PROBE(probes, "faults.crash.in_identity_change");
  if (path.starts_with(checkpoint) && !has_journal) ORRERY_PROBE(probes, "faults.crash.in_log_conversion");
  if (path.starts_with(engine + ".import")) ORRERY_PROBE(probes, "faults.crash.in_import");
  if (disk.Peek(kOpenQuarantine)) ORRERY_PROBE(probes, "faults.crash.in_quarantine");
  if (Serves(node)) return ORRERY_PROBE(probes, "faults.crash.while_serving");
  ORRERY_PROBE(probes, "faults.crash.in_start");
  if (!has_engine) return ORRERY_PROBE(probes, "faults.crash.in_first_start");
  if (path.starts_with(checkpoint) || path.ends_with(".jnl")) {
    ORRERY_PROBE(probes, "faults.crash.in_journal_recovery");
  } else if (path.starts_with(engine + "/")) {
    ORRERY_PROBE(probes, "faults.crash.in_engine_recovery");
  }
}

bool DiskCrashes::Serves(NodeId node) {
  Node* const process = world_.NodeOf(node);
  return process != nullptr && LayersOf(*process).has_value();
}

}  // namespace orrery::faults
