#include "server/health/machines.h"

#include <fmt/core.h>

#include <algorithm>

#include "api/pd/pd_reports.h"
#include "server/shards.h"

namespace orrery {
namespace {

/// Less idle time than half a core would not carry another event loop.
constexpr uint32_t kIdleCorePercentMin = 50;
/// The further shards start after the first, and need a moment to register.
constexpr uint64_t kShardsRegisterWithinMs = 15'000;

/// A survey has no labels of stores that are down, so the address is the only hint that one of them is a shard.
void ReportUnservedShards(const ClusterFindings& findings, const StoreFindings& first, std::vector<Problem>& problems) {
  const uint32_t shards = first.activity()->shards();
  for (const StoreFindings& other : findings.stores) {
    if (other.reached.ok() || shards == 0 || ShardNumberOf(other.overview.address, first.overview.address) != shards)
      continue;
    problems.push_back(
        {Severity::kNotice, "shard_not_served",
         fmt::format("the address of store {} would also fit shard {} of store {}, which runs no such shard",
                     other.overview.store.value(), shards, first.overview.store.value()),
         "if it is a store of its own, just start it; only if it was that shard, raise --shards again, or drain and "
         "remove it"});
  }
}

void ReportIdleCores(const StoreFindings& store, std::vector<Problem>& problems) {
  const clusterpb::Activity& activity = *store.activity();
  if (activity.loop_percent() < kFullLoopPercent || activity.idle_core_percent() < kIdleCorePercentMin ||
      activity.shards() >= activity.cores()) {
    return;
  }
  problems.push_back(
      {Severity::kNotice, "idle_cores",
       fmt::format("the event loop of store {} is {} % busy, while {:.1f} of its machine's {} cores are idle",
                   store.overview.store.value(), activity.loop_percent(), activity.idle_core_percent() / 100.0,
                   activity.cores()),
       "restart the stores with --shards auto to use more cores; if `ctl hot` shows one busy key, that cannot help"});
}

void ReportMissingShards(const ClusterFindings& findings, const StoreFindings& first, std::vector<Problem>& problems) {
  const uint32_t shards = first.activity()->shards();
  const size_t registered = WithItsShards(findings, first.overview.store).size();
  if (registered >= shards || first.process->uptime_ms() < kShardsRegisterWithinMs) return;
  problems.push_back({Severity::kWarning, "store_not_registered",
                      fmt::format("only {} of the {} shards of store {} are part of the cluster", registered, shards,
                                  first.overview.store.value()),
                      "read the log on its machine, which says why the others wait or stay down"});
}

}  // namespace

std::vector<StoreId> WithItsShards(const ClusterFindings& findings, StoreId store) {
  std::vector<StoreId> stores = {store};
  const StoreFindings* const first = findings.Find(store);
  if (first == nullptr || first->activity() == nullptr || first->activity()->shard() != 0) return stores;
  for (const StoreFindings& other : findings.stores) {
    const uint32_t shard = ShardNumberOf(other.overview.address, first->overview.address);
    if (shard > 0 && shard < first->activity()->shards()) stores.push_back(other.overview.store);
  }
  return stores;
}

std::vector<std::string> ObstaclesToStoppingAll(const ClusterFindings& findings, const std::vector<StoreId>& stores) {
  std::vector<std::string> obstacles;
  for (const StoreId each : stores) {
    for (const std::string& obstacle : ObstaclesToStopping(findings, each)) {
      obstacles.push_back(
          each == stores.front() ? obstacle : fmt::format("its host also runs store {}: {}", each.value(), obstacle));
    }
  }
  return obstacles;
}

std::vector<Problem> DiagnoseMachines(const ClusterFindings& findings) {
  std::vector<Problem> problems;
  // The shards that a cluster file lists are reported by their ids.
  const bool lists_shards = std::ranges::any_of(findings.listed, &ListedStore::is_further_shard);
  for (const StoreFindings& store : findings.stores) {
    if (store.activity() == nullptr) continue;
    ReportIdleCores(store, problems);
    if (store.activity()->shard() != 0) continue;
    ReportUnservedShards(findings, store, problems);
    if (!lists_shards && findings.pd_reached.ok()) ReportMissingShards(findings, store, problems);
  }
  return problems;
}

}  // namespace orrery
