#include <doctest/doctest.h>
#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <numeric>
#include <string>
#include <vector>

#include "api/protocol/resp/redis_visit.h"
#include "client/admin_client.h"
#include "runtime/base/random.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/fiber/task_group.h"
#include "server/redis/cluster/door_name.h"
#include "server/redis/data/layout.h"
#include "sim/heap_account.h"
#include "tests/cluster/transaction_scene.h"

// How the work of cluster clients is shared among eight stores. A store's allocations stand for the work of its loop.

namespace orrery {
namespace {

constexpr uint64_t kSpreadStores = 8;
constexpr uint64_t kSpreadRegions = 24;
constexpr uint64_t kSpreadKeys = 20 * kSpreadRegions;
constexpr size_t kClientsPerStore = 8;

Bytes SpreadKey(uint64_t number) {
  return fmt::format("key:{:04}", number);
}

std::vector<uint64_t> AllocationsOfStores(Cluster& cluster, const TransactionScene& scene) {
  std::vector<uint64_t> counts(kSpreadStores);
  sim::World& world = cluster.world();
  world.Schedule(world.Now(), "count", [&] {
    for (uint64_t i = 0; i < kSpreadStores; ++i) {
      world.RunInNode(NodeId(i + 1), [&](Runtime&) { counts[i] = sim::HeapAccount::Allocations(); });
    }
  });
  scene.runtime.scheduler.SleepFor(microseconds(1));
  return counts;
}

/// The address of each key's primary, as a cluster client finds it.
std::vector<std::string> PrimariesOfKeys(const TransactionScene& scene, size_t primaries) {
  RedisVisit visit = RedisVisit::Open(scene.runtime, "node5:6379", scene.In(seconds(5))).value();
  const RedisAnswer ranges = visit.Ask({"CLUSTER", "SLOTS"}, scene.In(seconds(5))).value();
  CHECK(ranges.parts.size() == primaries);
  std::map<int64_t, std::string> by_last_slot;
  int64_t next = 0;
  for (const RedisAnswer& range : ranges.parts) {
    CHECK(range.parts.at(0).number == next);
    next = range.parts.at(1).number + 1;
    by_last_slot[next - 1] =
        fmt::format("{}:{}", range.parts.at(2).parts.at(0).text, range.parts[2].parts.at(1).number);
  }
  REQUIRE(next == 16384);
  std::vector<std::string> addresses;
  for (uint64_t key = 0; key < kSpreadKeys; ++key) {
    const int64_t slot = visit.Ask({"CLUSTER", "KEYSLOT", SpreadKey(key)}, scene.In(seconds(5))).value().number;
    addresses.push_back(by_last_slot.lower_bound(slot)->second);
  }
  return addresses;
}

/// The part of all work that the busiest store does.
double BusiestShare(bool spreads) {
  Cluster cluster({.stores = kSpreadStores, .placement = true, .configure = [spreads](StoreConfig& config) {
                     config.doors[kRedisDoor] = "node" + ToString(config.store) + ":6379";
                     config.redis_password.clear();
                     config.redis_spread_slots = spreads;
                   }});
  double share = 1;
  TellWith(cluster, [&](const TransactionScene& scene) {
    Scheduler& scheduler = scene.runtime.scheduler;
    scheduler.SleepFor(seconds(20));
    AdminClient admin(scene.runtime, scene.rpc, scene.kv);
    for (uint64_t i = 1; i < kSpreadRegions; ++i) {
      const Bytes border = TxnRow(RedisPlace(0, SpreadKey(i * kSpreadKeys / kSpreadRegions)));
      REQUIRE(admin.Split(border, RegionId(1000 * i), scene.In(seconds(30))).ok());
    }
    scheduler.SleepFor(minutes(4));
    const std::vector<std::string> primaries = PrimariesOfKeys(scene, spreads ? kSpreadStores : 1);
    const std::vector<uint64_t> before = AllocationsOfStores(cluster, scene);
    TaskGroup clients(scene.runtime.domain, "clients", kSpreadStores * kClientsPerStore);
    for (size_t client = 0; client < kSpreadStores * kClientsPerStore; ++client) {
      clients.Spawn({"client", client}, [&, client] {
        Random random = scene.runtime.random.Split("keys").Split(client);
        std::map<std::string, RedisVisit> visits;
        for (int i = 0; i < 100; ++i) {
          const uint64_t key = random.Below(kSpreadKeys);
          const std::string& address = primaries[key];
          if (!visits.contains(address)) {
            visits.emplace(address, RedisVisit::Open(scene.runtime, address, scene.In(seconds(5))).value());
          }
          const RedisWords words = i % 2 == 0 ? RedisWords{"INCR", SpreadKey(key)} : RedisWords{"GET", SpreadKey(key)};
          REQUIRE(visits.at(address).Ask(words, scene.In(seconds(30))).ok());
        }
      });
    }
    clients.JoinAll();
    std::vector<uint64_t> work = AllocationsOfStores(cluster, scene);
    std::ranges::transform(work, before, work.begin(), std::minus());
    share = static_cast<double>(std::ranges::max(work)) /
            static_cast<double>(std::accumulate(work.begin(), work.end(), uint64_t{0}));
  });
  return share;
}

TEST_CASE("Redis over eight stores: with spread slots no loop does over a quarter of the work") {
  const double spread = BusiestShare(true);
  const double single = BusiestShare(false);
  MESSAGE("the busiest store's share: ", spread, " with spread slots, and ", single, " with one primary");
  CHECK(spread <= 0.25);
  CHECK(single > spread);
}

}  // namespace
}  // namespace orrery
