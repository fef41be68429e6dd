#include "faults/run/rest_check.h"

#include <fmt/core.h>

#include <algorithm>
#include <memory>

#include "api/cluster_version.h"
#include "client/feed/change_feed.h"
#include "client/feed/version_hold.h"
#include "client/transaction.h"
#include "client/txn/region_caller.h"
#include "faults/state/serving_layers.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "server/node/store_services.h"

namespace orrery::faults {
namespace {

/// Placement may go on for a while, and a leader waits up to 10 s before it sleeps.
constexpr Duration kSleepPatience = seconds(120);
/// An index goes at the second sweep, 20 s after its last question.
constexpr Duration kIndexPatience = seconds(40);
constexpr Duration kRestLookInterval = seconds(1);

std::vector<LedRegion> AllLedRegions(SimCluster& cluster) {
  std::vector<LedRegion> all;
  for (const StoreId store : cluster.stores()) {
    const std::optional<NodeLayers> layers = ServingLayers(cluster.world(), NodeIdOf(store));
    if (layers) std::ranges::copy(LedRegionsOf(*layers), std::back_inserter(all));
  }
  return all;
}

/// After a finalization that was not completed, only the prepared stores serve feeds. None can follow all keys then.
bool IsPartlyPrepared(SimCluster& cluster) {
  const auto refuses_feeds = [&cluster](StoreId store) {
    const std::optional<NodeLayers> layers = ServingLayers(cluster.world(), NodeIdOf(store));
    return layers && !Has(layers->services.gate().prepared_version(), Feature::kFeeds);
  };
  return cluster.shape().mixed_releases && std::ranges::any_of(cluster.stores(), refuses_feeds);
}

/// Stores with lists that redeliver read its receipts every second, so such a region is not idle.
bool IsPolled(const Region& region) {
  const KeySpan receipts{.begin = TxnRow("redis/.pops/r"), .end = TxnRow("redis/.pops/s")};
  return receipts.Overlaps(region.begin, region.end);
}

/// Shared with the operator's fiber, which may outlive the check.
struct Following {
  bool has_checkpoint = false;  ///< Since the last look.
  bool is_stopping = false;
  bool has_ended = false;
  Status status;
};

/// With a hold, as consumers have: each step of the safe point wakes all regions, and simulated retentions are seconds.
Status FollowAllKeys(ClientHost& host, Following& following) {
  const auto soon = [&host] { return host.DeadlineIn(seconds(5)); };
  ORRERY_ASSIGN_OR_RETURN(const Timestamp from, host.transactions().Now(soon()));
  const VersionHold hold{.pd = host.pd(), .name = "rest"};
  ORRERY_RETURN_IF_ERROR(hold.Set(from, kSleepPatience + kIndexPatience, soon()));
  ChangeFeed feed(host.transactions().regions(), host.rpc(), host.pd(),
                  {.scope = {.keyspace = std::nullopt}, .from = from, .idle_poll = milliseconds(500)});
  while (!following.is_stopping) {
    ORRERY_ASSIGN_OR_RETURN(const FeedBatch batch, feed.Next(soon()));
    following.has_checkpoint = batch.checkpoint != Timestamp();
  }
  return Status::Ok();
}

Failure NoRest(SimCluster& cluster, std::string symptom, const std::string& words) {
  return {sim::ExitCode::kLiveness, "no-rest", std::move(symptom), words + "\n" + cluster.world().Describe()};
}

}  // namespace

RestComplaint SleepRecord::AtCheckpoint(const std::map<RegionId, Region>& regions, std::span<const LedRegion> led) {
  for (const LedRegion& each : led) {
    if (each.has_change_index) indexed_.insert(each.region->id);
    if (!each.is_awake || (serves_redis_ && IsPolled(*each.region))) slept_.insert(each.region->id);
  }
  const KeySpan followed = FeedScope{.keyspace = std::nullopt}.Rows();
  for (const auto& [id, region] : regions) {
    if (!followed.Overlaps(region.begin, region.end)) continue;
    if (!slept_.contains(id)) return {.symptom = "awake", .words = ToString(region) + " never sleeps"};
    if (!indexed_.contains(id))
      return {.symptom = "no-index", .words = ToString(region) + " has no index of its changes"};
  }
  return {};
}

std::optional<Failure> CheckRest(SimCluster& cluster, const std::function<bool()>& is_broken) {
  if (IsPartlyPrepared(cluster)) return std::nullopt;
  sim::World& world = cluster.world();
  const auto following = std::make_shared<Following>();
  cluster.RunOnOperator("rest", [following](ClientHost& host) {
    for (; !following->is_stopping; host.runtime().scheduler.SleepFor(kRestLookInterval)) {
      following->status = FollowAllKeys(host, *following);
    }
    following->has_ended = true;
  });
  SleepRecord record(cluster.shape().redis);
  RestComplaint complaint{.symptom = "awake", .words = "it reaches no checkpoint"};
  const auto have_all_slept = [&] {
    if (!std::exchange(following->has_checkpoint, false)) return false;
    complaint = record.AtCheckpoint(cluster.oracle().region_laws().regions(), AllLedRegions(cluster));
    return complaint.symptom.empty();
  };
  world.RunUntil([&] { return is_broken() || have_all_slept(); }, kSleepPatience);
  following->is_stopping = true;
  if (is_broken()) return std::nullopt;
  if (!complaint.symptom.empty()) {
    return NoRest(cluster, complaint.symptom,
                  fmt::format("a feed has followed idle keys for {} s, but {} (its last error: {})",
                              kSleepPatience / seconds(1), complaint.words, following->status.ToString()));
  }

  world.RunUntil([&] { return is_broken() || following->has_ended; }, kSleepPatience);
  for (Duration waited{}; !is_broken(); waited += kRestLookInterval) {
    const std::vector<LedRegion> all = AllLedRegions(cluster);
    const auto indexed = std::ranges::find_if(all, &LedRegion::has_change_index);
    if (indexed == all.end()) break;
    if (waited >= kIndexPatience) {
      return NoRest(cluster, "memory",
                    fmt::format("{} s after the last feed, {} still has an index of its changes", waited / seconds(1),
                                ToString(*indexed->region)));
    }
    world.RunUntil(is_broken, kRestLookInterval);
  }
  return std::nullopt;
}

}  // namespace orrery::faults
