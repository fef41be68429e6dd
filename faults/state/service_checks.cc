// The budgets, pins and copies of a store's services: server/store/.

#include <algorithm>

#include "faults/state/component_checks.h"
#include "faults/state/led_regions.h"
#include "raft/region/store.h"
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

/// Those that are in flight or wait.
size_t CountRawWrites(StoreData& data) {
  size_t writes = 0;
  for (const auto& [region, led] : data.raw().led_) {
    // A repeat of an applied write waits among the reads.
    writes += led.log_end_.in_flight() + led.latches_.size() + data.store().Find(region)->reads_.count_;
  }
  return writes;
}

/// Returns how many requests and pins may keep writes paused.
size_t CheckBackups(const Inspection& at) {
  const std::optional<BackupService>& backups = at.layers.services.backups_;
  if (!backups) return 0;
  const RawPins& pins = backups->pins_;
  at.rules.Held("backup-pins", pins.held_.size(), pins.expiring_.running() ? 1 : 0);
  at.rules.Derived("backup-pin-index", pins.ids_.size(), pins.held_.size());
  const auto is_open = [](const auto& entry) { return !entry.second.confirmed; };
  return backups->region_requests_.count() + static_cast<size_t>(std::ranges::count_if(pins.held_, is_open));
}

/// `turns`: how many may still hold a leadership that has ended.
void CheckFeeds(const Inspection& at, size_t turns) {
  const std::optional<FeedService>& feeds = at.layers.services.feeds_;
  if (!feeds) return;
  CheckReadBudget(at, "feed-read-budget", feeds->read_budget_, feeds->requests_.count());
  size_t indexes = 0;
  size_t bytes = 0;
  for (const auto& [region, led] : at.layers.data.transactional().led_) {
    indexes += led->changes.budget_ == nullptr ? 0 : 1;
    bytes += led->changes.bytes_;
  }
  at.rules.Held("change-indexes", indexes, feeds->sweeper_.running() ? 1 : 0);
  at.rules.Held("change-index-bytes", feeds->index_budget_->bytes - bytes, turns + feeds->requests_.count());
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
  CheckReadBudget(at, "txn-read-budget", services.transactions().read_budget_, txn_requests);
  const std::optional<GarbageCollector>& collector = services.transactions_.garbage_;
  CheckFeeds(at, txn_requests + (collector && !WaitsIn(collector->loop_, "next round") ? 1 : 0));
  CheckRawWrites(at, CheckBackups(at));
  const size_t backup_requests = services.backups_ ? services.backups_->requests_.count() : 0;
  if (data.admission().bytes() > 0 && raw_requests + txn_requests + backup_requests == 0) {
    at.rules.Held("admitted-bytes", data.admission().bytes(), CountRawWrites(data));
  }

  at.rules.Monotonic("known-time", data.time().ms(), at.process.known_time_ms);
  if (at.cluster.logged.is_complete) {
    at.rules.ClaimedAtMost("known-time", data.time().ms(), at.cluster.logged.timestamps_below_ms);
  }
  const UserDirectory* const users = data.policy().users();
  at.rules.Monotonic("policy-revision", users == nullptr ? 0 : users->snapshot().policy().revision(),
                     at.process.policy_revision);
}

}  // namespace orrery::faults
