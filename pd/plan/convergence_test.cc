// The planner, its operators and a random small cluster together: whatever has happened, it settles, and then stays
// still.

#include <doctest/doctest.h>

#include <algorithm>
#include <functional>
#include <set>

#include "pd/testing/model_cluster.h"

using namespace orrery;
using testing::ModelCluster;

namespace {

/// Stores that hold replicas and may hold more.
std::vector<StoreId> UsableStores(const ModelCluster& cluster) {
  std::vector<StoreId> usable;
  for (const auto& [id, store] : cluster.state().stores()) {
    if (store.state == StoreState::kUp && cluster.IsAlive(store.life)) usable.push_back(id);
  }
  return usable;
}

/// Finds a place for everybody: seats[i] are those that suit i, each of which takes `room` at most. (Kuhn's algorithm.)
bool AllSeated(const std::vector<std::vector<size_t>>& seats, size_t seat_count, size_t room) {
  std::vector<std::vector<size_t>> seated(seat_count);
  for (size_t i = 0; i < seats.size(); ++i) {
    std::vector<bool> tried(seat_count);
    const std::function<bool(size_t)> sit = [&](size_t who) {
      for (const size_t seat : seats[who]) {
        if (tried[seat]) continue;
        tried[seat] = true;
        if (seated[seat].size() < room) {
          seated[seat].push_back(who);
          return true;
        }
        for (size_t& other : seated[seat]) {
          if (!sit(other)) continue;
          other = who;
          return true;
        }
      }
      return false;
    };
    if (!sit(i)) return false;
  }
  return true;
}

/// Whether leaders could be within one of each other where the replicas stand now. If all regions find a leader with no
/// store above the average, rounded up, and each store finds as many regions as the average, rounded down, then both
/// are possible at once (Mendelsohn and Dulmage).
bool LeadersCouldBeEven(const ModelCluster& cluster, const std::vector<StoreId>& stores) {
  std::vector<std::vector<size_t>> of_region;
  std::vector<std::vector<size_t>> of_store;
  const size_t least = cluster.regions().size() / stores.size();
  for (const auto& [id, region] : cluster.regions()) {
    of_region.emplace_back();
    for (size_t i = 0; i < stores.size(); ++i) {
      if (region.region.MemberOn(stores[i]) != nullptr) of_region.back().push_back(i);
    }
  }
  for (size_t i = 0; i < stores.size() * least; ++i) {
    of_store.emplace_back();
    for (size_t region = 0; region < of_region.size(); ++region) {
      const auto& places = of_region[region];
      if (std::count(places.begin(), places.end(), i / least) > 0) of_store.back().push_back(region);
    }
  }
  const size_t most = (cluster.regions().size() + stores.size() - 1) / stores.size();
  return AllSeated(of_region, stores.size(), most) && AllSeated(of_store, of_region.size(), 1);
}

/// Its members, and what the planner says of it.
std::string Describe(const ModelCluster& cluster, const RegionReport& region) {
  std::string text = ToString(region.region) + ":";
  for (const RegionMember& member : region.region.members) {
    text += " store " + ToString(member.life.store) + (member.learner ? " (learner)" : "") +
            (cluster.IsAlive(member.life) ? "" : " (dead)") + (member.peer == region.leader ? " (leader)" : "");
  }
  const Coordinator& coordinator = cluster.coordinator();
  for (const std::string& sentence : Why(coordinator.view(), coordinator.operators().under_way(), region.region.id)) {
    text += "\n  " + sentence;
  }
  return text;
}

void CheckReplicas(const ModelCluster& cluster, size_t hosts) {
  for (const auto& [id, region] : cluster.regions()) {
    INFO(Describe(cluster, region));
    std::set<std::string> on;
    CHECK(region.region.members.size() == cluster.state().cluster().replicas);
    for (const RegionMember& member : region.region.members) {
      CHECK(!member.learner);
      CHECK(cluster.IsAlive(member.life));
      CHECK(cluster.state().stores().at(member.life.store).state == StoreState::kUp);
      on.insert(cluster.HostOf(member.life.store));
    }
    CHECK(on.size() == std::min<size_t>(hosts, region.region.members.size()));
    REQUIRE(cluster.state().regions().Find(id) != nullptr);
    CHECK(*cluster.state().regions().Find(id) == region.region);
  }
}

/// True if leaders are within one of each other.
bool LeadersAreEven(const ModelCluster& cluster, const std::vector<StoreId>& stores) {
  std::vector<int> leaders(stores.size());
  for (const auto& [id, region] : cluster.regions()) {
    const auto place = std::find(stores.begin(), stores.end(), region.Leader()->life.store);
    REQUIRE(place != stores.end());
    ++leaders[static_cast<size_t>(place - stores.begin())];
  }
  const auto [least, most] = std::minmax_element(leaders.begin(), leaders.end());
  return *most - *least <= 1;
}

size_t HostsOf(const ModelCluster& cluster, const std::vector<StoreId>& stores) {
  std::set<std::string> hosts;
  for (const StoreId store : stores) hosts.insert(cluster.HostOf(store));
  return hosts.size();
}

/// One cluster's story. True if its leaders ended within one of each other; false if the places of replicas did not
/// allow it.
bool CheckSettles(uint64_t seed) {
  CAPTURE(seed);
  Random random(Random(seed).Split("shape"));
  ModelCluster::Options options;
  options.stores = 4 + random.Below(5);
  options.hosts = std::max<uint64_t>(3, options.stores - random.Below(3));
  options.regions = 1 + random.Below(25);
  ModelCluster cluster(seed, options);
  cluster.Run(static_cast<int>(random.Below(600)), true);
  const uint64_t trouble = random.Below(4);
  const StoreId victim(1 + random.Below(options.stores));
  if (trouble == 1) cluster.Lose(victim);
  if (trouble == 2) cluster.LoseDisk(victim);
  if (trouble == 3) cluster.Drain(victim);
  if (random.Chance(0.3)) cluster.AddStore(options.hosts);
  cluster.Run(static_cast<int>(random.Below(1200)), true);

  REQUIRE(cluster.Settle(20'000));
  if (HostsOf(cluster, UsableStores(cluster)) < cluster.state().cluster().replicas) {
    // The repair waits for another host, or one machine would hold a majority.
    for (const auto& [id, region] : cluster.regions()) {
      std::vector<StoreId> members;
      for (const RegionMember& member : region.region.members) members.push_back(member.life.store);
      CHECK(HostsOf(cluster, members) == members.size());
    }
    cluster.AddStore(options.hosts + 1);
    REQUIRE(cluster.Settle(20'000));
  }
  const std::vector<StoreId> stores = UsableStores(cluster);
  CheckReplicas(cluster, HostsOf(cluster, stores));
  const bool could_be_even = LeadersCouldBeEven(cluster, stores);
  CHECK(LeadersAreEven(cluster, stores) == could_be_even);
  const uint64_t ended = cluster.ended();
  cluster.Run(3600, false);
  CHECK(cluster.ended() == ended);
  CHECK(cluster.coordinator().operators().under_way().empty());
  return could_be_even;
}

}  // namespace

TEST_CASE("Convergence: after any trouble replicas stand apart, leaders are even, and then nothing moves") {
  constexpr uint64_t kSeeds = 60;
  uint64_t even = 0;
  for (uint64_t seed = 0; seed < kSeeds; ++seed) even += CheckSettles(seed) ? 1 : 0;
  CHECK(even > kSeeds * 9 / 10);
}

// Skipped unless asked for: build/release/orrery_pd_test -tc="Campaign*" -ns
TEST_CASE("Campaign: convergence of many clusters" * doctest::skip()) {
  for (uint64_t seed = 1000; seed < 2000; ++seed) CheckSettles(seed);
}

TEST_CASE(
    "Convergence: with eight shards a host, regions end on matching ones, none does over 16 %, and then nothing "
    "moves") {
  constexpr uint64_t kShards = 8;
  for (uint64_t seed = 0; seed < 6; ++seed) {
    CAPTURE(seed);
    const uint64_t hosts = 3 + seed % 3 / 2;
    ModelCluster cluster(seed, {.stores = hosts * kShards, .hosts = hosts, .regions = 96, .shards = true});
    cluster.Run(600, true);
    REQUIRE(cluster.Settle(20'000));
    CheckReplicas(cluster, hosts);
    const auto shard_of = [hosts](const RegionMember& member) { return (member.life.store.value() - 1) / hosts; };
    std::vector<size_t> regions(kShards);
    for (const auto& [id, region] : cluster.regions()) {
      for (const RegionMember& member : region.region.members) CHECK(shard_of(member) == shard_of(*region.Leader()));
      ++regions[shard_of(*region.Leader())];
    }
    CHECK(std::ranges::max(regions) * 100 <= cluster.regions().size() * 16);
    const uint64_t ended = cluster.ended();
    cluster.Run(1200, false);
    CHECK(cluster.ended() == ended);
  }
}

TEST_CASE("Convergence: a cluster in which replicas follow each other settles too, and then nothing moves") {
  for (uint64_t seed = 0; seed < 4; ++seed) {
    CAPTURE(seed);
    const uint64_t stores = 12 + 4 * seed;
    ModelCluster cluster(seed, {.stores = stores, .hosts = stores, .regions = 60});
    cluster.Run(600, true);
    if (seed % 2 == 1) cluster.Lose(StoreId(2));
    REQUIRE(cluster.Settle(20'000));
    CheckReplicas(cluster, stores);
    const uint64_t ended = cluster.ended();
    cluster.Run(1200, false);
    CHECK(cluster.ended() == ended);
  }
}

TEST_CASE("Convergence: the regions of a shard that is lost on one host leave it on the others too") {
  ModelCluster cluster(1, {.stores = 6, .hosts = 3, .regions = 12, .shards = true});
  REQUIRE(cluster.Settle(20'000));
  cluster.Lose(StoreId(4));
  REQUIRE(cluster.Settle(20'000));
  CheckReplicas(cluster, 3);
  for (const auto& [id, region] : cluster.regions()) {
    for (const RegionMember& member : region.region.members) CHECK(member.life.store.value() <= 3);
  }
}
