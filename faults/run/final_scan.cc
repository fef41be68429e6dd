#include "faults/run/final_scan.h"

#include <fmt/core.h>

#include <algorithm>

#include "faults/invariants/store_inspection.h"
#include "faults/readback/due_rows.h"
#include "faults/scenario/run_features.h"
#include "faults/state/serving_layers.h"
#include "faults/trace/promise_ledger.h"
#include "pd/state/pd_machine.h"
#include "raft/region/store/store.h"
#include "runtime/base/probe.h"
#include "server/node/store_data.h"
#include "sim/disk/sim_disk.h"

namespace orrery::faults {
namespace {

/// The members of a collection that spans regions take up to five minutes.
constexpr Duration kDueWorkPatience = seconds(400);
constexpr Duration kScanIntervalMin = seconds(2);
/// The scan waits for no hold or retention that lasts longer.
constexpr Duration kKeptVersionsMax = seconds(20);
/// A region may go to sleep with so many entries, because cutting them would cost another.
constexpr uint64_t kEntriesOfSleeperMax = 16;

uint64_t MsOf(Duration span) {
  return static_cast<uint64_t>(span / milliseconds(1));
}

/// Null unless the store leads the placement driver.
const PdState* LedDriverOf(const NodeLayers& layers) {
  const Peer* const driver = layers.data.store().Find(kPdRegion);
  return driver != nullptr && driver->is_leader() ? &driver->machine_as<PdMachine>().state() : nullptr;
}

/// A store that was removed may go on running, but belongs to the cluster no more.
std::map<StoreId, NodeLayers> WorkingStores(SimCluster& cluster) {
  std::map<StoreId, NodeLayers> all;
  const PdState* driver = nullptr;
  for (const StoreId store : cluster.Holders()) {
    const std::optional<NodeLayers> layers = ServingLayers(cluster.world(), NodeIdOf(store));
    if (!layers) continue;
    all.emplace(store, *layers);
    if (const PdState* const led = LedDriverOf(*layers)) driver = led;
  }
  if (driver == nullptr) return all;
  for (const auto& [id, store] : driver->stores()) {
    if (store.state == StoreState::kTombstone) all.erase(id);
  }
  return all;
}

/// The time is the stores', which "known-time" checks. The retention is the scenario's, and the workload `safe_points`
/// compares the placement driver's holds with the requests for them.
DueBy DueNow(SimCluster& cluster) {
  DueBy due;
  const PromiseLedger& ledger = cluster.invariants().Get<StoreInspection>().tracer().ledger();
  due.may_be_half_deleted = [&ledger](ByteView key) { return ledger.IsExempt(key); };
  uint64_t held_until_ms = 0;
  for (const auto& [store, layers] : WorkingStores(cluster)) {
    due.expiry_ms = std::max(due.expiry_ms, layers.data.time().ms());
    const Peer* const driver = layers.data.store().Find(kPdRegion);
    if (driver == nullptr || !driver->initialised() || driver->installing()) continue;
    for (const auto& [name, hold] : driver->machine_as<PdMachine>().state().services()) {
      held_until_ms = std::max(held_until_ms, hold.expires_ms);
    }
  }
  const ClusterShape& shape = cluster.shape();
  if (shape.placement && shape.driver.versions_kept <= kKeptVersionsMax &&
      held_until_ms <= due.expiry_ms + MsOf(kKeptVersionsMax)) {
    ORRERY_PROBE(cluster.world().probes(), "faults.scan.versions_due");
    due.safe_point = MakeTimestamp(due.expiry_ms, 0);
  }
  return due;
}

/// Nothing if its disk is damaged. The reads take no simulated time.
std::optional<ScannedRows> ReadAllRows(sim::SimDisk& disk, StoreId id, Store& store) {
  ScannedRows rows{.store = id};
  for (const auto& [region, peer] : store.peers()) {
    if (region == kPdRegion || !peer->initialised() || peer->installing() || peer->fences() == nullptr) continue;
    for (const Fence& job : peer->fences()->jobs()) std::ranges::copy(job.ranges, std::back_inserter(rows.closed));
  }
  const auto read = [&store](ColumnFamily family, ScannedRows::Table& table) {
    const auto keep = [&table](ByteView key, ByteView value) {
      return table.emplace_hint(table.end(), key, value), true;
    };
    return store.parts().engine.ScanNow({family, {}, {}}, keep).ok();
  };
  disk.SetReadsFree(true);
  const bool is_whole = read(ColumnFamily::kData, rows.data) && read(ColumnFamily::kLock, rows.locks) &&
                        read(ColumnFamily::kWrite, rows.versions);
  disk.SetReadsFree(false);
  return is_whole ? std::optional(std::move(rows)) : std::nullopt;
}

/// A log that all members have keeps `log_entries_min` entries, and is cut in steps of half as many, or two.
std::optional<Leftover> FindUncutLog(StoreId id, StoreData& data) {
  const uint64_t kept = data.config().options.region.log_entries_min;
  for (const auto& [region, peer] : data.store().peers()) {
    if (region == kPdRegion || !peer->is_leader()) continue;
    const raft::Raft& raft = peer->raft();
    const LogIndex last = raft.log().last_index();
    const auto has_all = [&](const raft::Progress& member) { return member.peer == raft.id() || member.match == last; };
    const uint64_t entries = last.value() + 1 - raft.log().first_index().value();
    if (entries <= std::max(kept + kept / 2 + 2, kEntriesOfSleeperMax) ||
        !std::ranges::all_of(raft.progress(), has_all))
      continue;
    return Leftover{"log", fmt::format("store {} leads region {} with a log of {} entries, although it is to keep {}",
                                       id.value(), region.value(), entries, kept)};
  }
  return std::nullopt;
}

std::optional<Leftover> FindUnfinishedDrop(StoreId id, Engine& engine) {
  for (const EngineFigure& figure : engine.Figures()) {
    if (std::string_view(figure.name) != "unfinished_drops" || figure.value == 0) continue;
    return Leftover{"drop", fmt::format("store {} has not finished {} drops of ranges", id.value(), figure.value)};
  }
  return std::nullopt;
}

std::optional<Leftover> FindDueWork(SimCluster& cluster, const DueBy& due) {
  std::vector<ScannedRows> all;
  for (const auto& [store, layers] : WorkingStores(cluster)) {
    if (std::optional<Leftover> log = FindUncutLog(store, layers.data)) return log;
    if (std::optional<Leftover> drop = FindUnfinishedDrop(store, layers.data.store().parts().engine)) return drop;
    std::optional<ScannedRows> rows = ReadAllRows(cluster.world().DiskOf(NodeIdOf(store)), store, layers.data.store());
    if (rows) all.push_back(*std::move(rows));
  }
  return FindDueRow(all, due);
}

}  // namespace

std::optional<Failure> ScanForDueWork(SimCluster& cluster, const std::function<bool()>& is_broken) {
  sim::World& world = cluster.world();
  if (!HasFeature(world.choices(), kScansAtEnd)) return std::nullopt;
  ORRERY_PROBE(world.probes(), "faults.scan.begun");
  const DueBy due = DueNow(cluster);
  const Duration began = world.Now();
  while (const std::optional<Leftover> left = FindDueWork(cluster, due)) {
    const Duration waited = world.Now() - began;
    if (waited == Duration()) ORRERY_PROBE(world.probes(), "faults.scan.work_pending");
    const bool is_overdue =
        waited >= kDueWorkPatience ||
        world.RunUntil(is_broken, std::max(kScanIntervalMin, waited / 8)) != sim::RunOutcome::kTimeLimit;
    if (is_broken()) break;
    if (!is_overdue) continue;
    return Failure{sim::ExitCode::kLiveness, "work-left", left->kind,
                   fmt::format("{} s after it was due, {}\n{}", waited / seconds(1), left->words, world.Describe())};
  }
  return std::nullopt;
}

}  // namespace orrery::faults
