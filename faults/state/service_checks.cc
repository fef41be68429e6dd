// The budgets, pins and copies of a store's services: server/store/.

#include <algorithm>
#include <utility>

#include "faults/state/component_checks.h"
#include "faults/state/led_regions.h"
#include "raft/region/store/store.h"
#include "runtime/rpc/rpc_transport.h"
#include "server/node/store_services.h"
#include "txn/leaders.h"

namespace orrery::faults {
namespace {

void CheckReadBudget(const Inspection& at, const char* item, const ReadBudget& budget, size_t readers) {
  const bool is_locked = budget.turn_.locked() || budget.excess_.locked();
  at.rules.Held(item, budget.reserved_bytes() + (is_locked ? 1 : 0), readers);
}

void CheckRawWrites(const Inspection& at, size_t pausers) {
  for (const auto& [region, led] : at.layers.data.raw().led_) {
    at.rules.About(at.store, region);
    const LogEnd& end = led.log_end_;
    at.rules.Held("raw-latches", led.latches_.size(), at.layers.data.raw_reads_.count());
    at.rules.Held("log-end-index", end.rows_.size() + end.names_.size() + end.clocks_.size(), end.in_flight());
    at.rules.Held("write-pause", static_cast<uint64_t>(led.pause_.use_count()), pausers);
  }
  at.rules.About(at.store);
}

/// Whether any is in flight or waits.
bool HasRawWrites(StoreData& data) {
  const auto& all = data.raw().led_;
  const auto writes = [](const auto& led) { return led.second.log_end_.in_flight() + led.second.latches_.size() > 0; };
  // A repeat of an applied write waits among the reads.
  const auto repeats = [&data](const auto& led) { return data.store().Find(led.first)->reads_.any(); };
  return std::ranges::any_of(all, writes) || std::ranges::any_of(all, repeats);
}

/// Returns how many requests and pins may keep writes paused. How long a pin lasts is not judged here: the backup
/// workload compares what it reads through one with what was written.
size_t CheckBackups(const Inspection& at) {
  const BackupService& backups = at.layers.services.backups_;
  const RawPins& pins = backups.pins_;
  at.rules.Held("backup-pins", pins.held_.size(), pins.expiring_.running() ? 1 : 0);
  at.rules.Derived("backup-pin-index", pins.ids_.size(), pins.held_.size());
  const auto is_open = [](const auto& entry) { return !entry.second.confirmed; };
  return backups.region_requests_.count() + static_cast<size_t>(std::ranges::count_if(pins.held_, is_open));
}

void CheckFeeds(const Inspection& at) {
  const std::optional<FeedService>& feeds = at.layers.services.feeds_;
  if (!feeds) return;
  size_t indexes = 0;
  size_t bytes = 0;
  for (const auto& [region, led] : at.layers.data.transactional().led_) {
    indexes += led->changes.budget_ == nullptr ? 0 : 1;
    bytes += led->changes.bytes_;
  }
  at.rules.Held("change-indexes", indexes, feeds->sweeper_.running() ? 1 : 0);
  at.rules.HeldExactly("change-index-bytes", feeds->index_budget_->bytes, bytes);
}

/// Not even a restart forgets a revocation that the store has confirmed. The bound is what an earlier process had
/// stored.
void CheckPolicy(const Inspection& at) {
  const PolicyKeeper& policy = at.layers.data.policy();
  const uint64_t revision = policy.users() == nullptr ? 0 : policy.users()->snapshot().policy().revision();
  at.rules.Monotonic("policy-revision", revision, at.process.policy_revision);
  if (policy.users() == nullptr) return;  // It refuses all users, also if its file was damaged.
  uint64_t& durable = at.cluster.durable_policies[{at.store, at.layers.services.gate().incarnation()}];
  at.rules.ClaimedAtLeast("stored-policy", revision, durable);
  if (policy.durable_) durable = revision;
}

/// A pass begins with a flush, so it has a table to read. Only a process's first pass may resume behind the last one.
void CheckScrub(const Inspection& at) {
  const Scrubber::Progress& files = at.layers.services.scrubber_.files_;
  const uint64_t passes_before = std::exchange(at.process.scrub_passes, files.passes);
  const uint64_t seen_bytes = std::exchange(at.process.scrubbed_bytes, files.bytes);
  if (files.passes == passes_before) return;
  const uint64_t bytes_before = std::exchange(at.process.scrubbed_before_pass, seen_bytes);
  if (passes_before > 0) at.rules.ClaimedAtLeast("scrubbed-bytes", files.bytes, bytes_before + 1);
}

}  // namespace

std::vector<LedRegion> LedRegionsOf(const NodeLayers& layers) {
  std::vector<LedRegion> all;
  for (const auto& [region, led] : layers.data.transactional().led_) {
    const Peer& peer = *layers.data.store().Find(region);
    all.push_back({.region = &peer.region(),
                   .is_awake = !peer.asleep() && peer.context_.options.sleep_after_ticks != 0,
                   .has_change_index = led->changes.budget_ != nullptr});
  }
  return all;
}

bool WaitsIn(const Task& task, std::string_view wait) {
  return task.running() && task.fiber_->state() == Fiber::State::kWaiting && task.fiber_->waiting_in() == wait;
}

void CheckServices(const Inspection& at) {
  StoreData& data = at.layers.data;
  StoreServices& services = at.layers.services;
  at.rules.About(at.store);
  const RawReader& reader = services.raw().reader_;
  const size_t raw_requests = reader.fibers_.count();
  const size_t txn_requests = CountTransactionalWork(at);
  CheckReadBudget(at, "point-read-budget", reader.point_budget_, raw_requests);
  CheckReadBudget(at, "range-read-budget", reader.range_budget_, raw_requests);
  CheckReadBudget(at, "txn-read-budget", services.transactions().reads_.read_budget_, txn_requests);
  if (const std::optional<FeedService>& feeds = services.feeds_) {
    CheckReadBudget(at, "feed-read-budget", feeds->read_budget_, feeds->requests_.count());
  }
  const size_t backup_requests = services.backups_.requests_.count();
  if (data.admission().bytes() > 0 && raw_requests + txn_requests + backup_requests == 0) {
    at.rules.Held("admitted-bytes", data.admission().bytes(), HasRawWrites(data) ? 1 : 0);
  }
  const RpcBundles& bundles = services.server().transport_.bundles_;
  at.rules.Held("unsent-bundles", bundles.open_.size(), bundles.sender_.count());

  at.rules.Monotonic("known-time", data.time().ms(), at.process.known_time_ms);
  CheckTimeReached(at, "known-time", data.time().ms());
  CheckPolicy(at);
  CheckScrub(at);
  // Its directory must refuse a program that could not read what the cluster's version allows to be written.
  const VersionGate& gate = services.gate();
  if (gate.knows_version() && !at.cluster.logged.removed_stores.contains(at.store)) {
    at.rules.ClaimedAtLeast("prepared-version", gate.prepared_version(), at.cluster.logged.version);
  }
}

void CheckLedRegions(const Inspection& at) {
  at.rules.About(at.store);
  CheckFeeds(at);
  CheckRawWrites(at, CheckBackups(at));
}

}  // namespace orrery::faults
