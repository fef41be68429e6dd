#pragma once

#include <doctest/doctest.h>

#include "api/protocol/resp/redis_visit.h"
#include "client/admin_client.h"
#include "client/manual_transaction.h"
#include "faults/cluster/sim_cluster.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/fiber/task_group.h"
#include "server/redis/cluster/door_name.h"
#include "server/redis/data/layout.h"
#include "sim/heap_account.h"
#include "tests/cluster/transaction_scene.h"

namespace orrery {

/// Three stores that serve Redis clients, and the key "k". Functions other than Tell are for stories, and suspend.
class LeaderScene {
 public:
  explicit LeaderScene(uint32_t replicas = 3)
      : cluster({.placement = true, .replicas = replicas, .configure = [](StoreConfig& config) {
                   config.doors[kRedisDoor] = "node" + ToString(config.store) + ":6379";
                   config.redis_password.clear();
                 }}) {}

  void Tell(const std::function<void()>& story) {
    TellWith(cluster, [&](const TransactionScene& scene) {
      clients = &scene;
      Sleep(seconds(20));
      Locate();
      REQUIRE(Ask(leader, {"SET", "k", "0"}) == "OK");
      story();
    });
  }

  void Locate() {
    const Bytes row = TxnRow(RedisPlace(0, "k"));
    const KnownRegion home = clients->kv.Regions(row, row + '\0', In()).value().at(0);
    region = home.region.id;
    leader = cluster.simulated().oracle().LeaderOf(region).value();
    follower = leader % 3 + 1;
  }
  void Split(ByteView key) const {
    AdminClient admin(clients->runtime, clients->rpc, clients->kv);
    REQUIRE(admin.Split(TxnRow(RedisPlace(0, key)), RegionId(900), In()).ok());
    Sleep(seconds(5));
  }
  Deadline In(Duration span = seconds(30)) const { return clients->In(span); }
  void Sleep(Duration span) const { clients->runtime.scheduler.SleepFor(span); }
  RedisVisit Connect(uint64_t store) const {
    return RedisVisit::Open(clients->runtime, "node" + std::to_string(store) + ":6379", In()).value();
  }
  /// The last reply as text, be it an error.
  std::string Ask(RedisVisit& visit, const RedisCommands& commands) const {
    REQUIRE(visit.Send(commands, In()).ok());
    for (size_t i = 1; i < commands.size(); ++i) REQUIRE(visit.TakeAnswer(In()).ok());
    return Reply(visit);
  }
  std::string Ask(uint64_t store, const RedisWords& words) const {
    RedisVisit visit = Connect(store);
    return Ask(visit, RedisCommands(1, words));
  }
  std::string Reply(RedisVisit& visit) const { return visit.TakeAnswer(In()).value().ToString(); }
  void Together(size_t count, const std::function<void(size_t)>& client) const {
    TaskGroup group(clients->runtime.domain, "clients", count);
    for (size_t i = 0; i < count; ++i) group.Spawn({"client", i}, [&client, i] { client(i); });
    group.JoinAll();
  }
  /// Runs `change` outside of all nodes, after `delay`.
  void Later(Duration delay, std::function<void(sim::World&)> change) {
    sim::World& world = cluster.world();
    world.Schedule(world.Now() + delay, "change", [&world, run = std::move(change)] { run(world); });
  }

  struct Cost {
    uint64_t timestamps = 0;
    uint64_t entries = 0;
    uint64_t requests = 0;     ///< Transactional ones.
    uint64_t allocations = 0;  ///< At the leader.
  };
  Cost CostOf(const std::function<void()>& work) {
    const Cost before = Spent();
    work();
    const Cost after = Spent();
    return {after.timestamps - before.timestamps, after.entries - before.entries, after.requests - before.requests,
            after.allocations - before.allocations};
  }
  ManualTransaction Manual(RegionCaller& regions, const Bytes& primary) const {
    return {.regions = regions, .start = clients->transactions.Now(In()).value(), .primary = primary};
  }

  Cluster cluster;
  const TransactionScene* clients = nullptr;
  RegionId region;
  uint64_t leader = 0;
  uint64_t follower = 0;

 private:
  Cost Spent() {
    Cost cost{.timestamps = cluster.ProbeCount("txn.leaders.timestamp_taken"),
              .entries = cluster.watch().Entries(region),
              .requests = cluster.ProbeCount("server.txn.prewritten") + cluster.ProbeCount("server.txn.get_at_once")};
    Later({}, [&](sim::World& world) {
      world.RunInNode(NodeId(leader), [&](Runtime&) { cost.allocations = sim::HeapAccount::Allocations(); });
    });
    Sleep(microseconds(1));
    return cost;
  }
};

}  // namespace orrery
