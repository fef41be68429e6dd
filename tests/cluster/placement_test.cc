#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <sstream>
#include <string>

#include "api/keys/keys.h"
#include "cli/ctl/current_regions.h"
#include "client/transaction.h"
#include "faults/cluster/client_host.h"
#include "faults/cluster/sim_cluster.h"
#include "faults/inject/message_filters.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "server/store/known_cluster.h"
#include "sim/disk/sim_disk.h"
#include "sim/trace.h"
#include "tests/cluster/cluster_fixture.h"

// Stories about the placement driver: nobody tells regions where to live.

namespace orrery {
namespace {

/// Runs the world until the placement driver's view satisfies `wanted`.
template <class Wanted>
bool Await(Cluster& cluster, Wanted wanted, Duration limit = seconds(300)) {
  for (Duration waited{0}; waited < limit; waited += seconds(1)) {
    if (wanted(cluster.Overview())) return true;
    cluster.world().RunFor(seconds(1));
  }
  return false;
}

uint32_t ReplicasOn(const PdOverview& overview, uint64_t store) {
  uint32_t replicas = 0;
  for (const RegionOverview& region : overview.regions) {
    replicas += region.region.MemberOn(StoreId(store)) == nullptr ? 0 : 1;
  }
  return replicas;
}

bool AllHave(const PdOverview& overview, size_t members) {
  return !overview.regions.empty() &&
         std::all_of(overview.regions.begin(), overview.regions.end(), [&](const RegionOverview& region) {
           const auto learns = [](const RegionMember& member) { return member.learner; };
           const auto& all = region.region.members;
           return all.size() == members && std::none_of(all.begin(), all.end(), learns) && region.doing.empty();
         });
}

TEST_CASE("Placement: once enough stores have registered the first two regions are founded, and take writes") {
  Cluster cluster({.placement = true});
  REQUIRE(cluster.Initialise().ok());
  CHECK(cluster.Put("a", "1").ToString() == "OK");
  CHECK(cluster.Get("a") == "1");
  REQUIRE(Await(cluster, [](const PdOverview& overview) { return overview.regions.size() == 2; }));
  const PdOverview overview = cluster.Overview();
  CHECK(AllHave(overview, 3));
  CHECK(overview.regions.front().region.begin.empty());
  CHECK(overview.regions.front().region.end == overview.regions.back().region.begin);
  CHECK(overview.regions.back().region.end.empty());
}

TEST_CASE("Placement: a new leader of the placement driver soon knows who leads every region") {
  for (uint64_t store = 1; store <= 3; ++store) {
    CAPTURE(store);
    Cluster cluster({.placement = true});
    REQUIRE(cluster.Initialise().ok());
    REQUIRE(cluster.Put("a", "1").ok());
    cluster.world().RunFor(seconds(3));  // The next idle report is as far off as can be.
    cluster.Crash(StoreId(store));
    cluster.world().RunFor(seconds(5));
    const PdOverview overview = cluster.Overview();
    REQUIRE(overview.regions.size() == 2);
    for (const RegionOverview& region : overview.regions) CHECK(region.leader.valid());
  }
}

TEST_CASE("Placement: the current regions include a split that the placement driver has not heard of") {
  int unheard = 0;
  for (uint64_t leader = 1; leader <= 3; ++leader) {  // One of them leads the placement driver too, and tells it.
    Cluster cluster({.clients = 1, .placement = true});
    REQUIRE(cluster.Initialise().ok());
    REQUIRE(Await(cluster, [](const PdOverview& overview) { return overview.regions.size() == 2; }));
    cluster.world().Filter({}, {}, faults::DropMethod(RpcMethod(PdMethod::kRegionHeartbeat).number()));
    REQUIRE(cluster.RunOnClients({[&](faults::ClientHost& host) {
      const Deadline deadline = host.DeadlineIn(seconds(30));
      host.admin().TransferLeader(StoreId(leader), host.DeadlineIn(seconds(5))).IgnoreError();  // It may lead already.
      CHECK(host.admin().Split(RowKey(KeyMode::kRaw, Keyspace(), "m"), RegionId(77), deadline).ok());
      host.runtime().scheduler.SleepFor(seconds(3));
      if (host.pd().Overview(deadline).value().regions.size() < 3) ++unheard;
      const RegionMap<Region> regions =
          cli::ListCurrentRegions(host.runtime(), host.pd(), host.rpc(), deadline).value();
      CHECK(regions.size() == 3);
      CHECK_FALSE(regions.FirstGap().has_value());
    }}));
  }
  CHECK(unheard > 0);
}

TEST_CASE("Placement: a store that lost its disk is replaced without anybody asking") {
  Cluster cluster({.stores = 4, .placement = true});
  REQUIRE(cluster.Initialise().ok());
  cluster.PutMany(0, 30);
  REQUIRE(Await(cluster, [](const PdOverview& overview) { return AllHave(overview, 3); }));
  const PdOverview before = cluster.Overview();
  const auto busy = std::find_if(before.stores.begin(), before.stores.end(), [&](const StoreOverview& store) {
    return store.store != StoreId(1) && ReplicasOn(before, store.store.value()) > 0;
  });
  REQUIRE(busy != before.stores.end());
  cluster.Crash(busy->store);
  cluster.WipeDisk(busy->store);
  cluster.Boot(busy->store);
  const StoreId lost = busy->store;
  const StoreLife life = before.regions.front().region.MemberOn(lost)->life;
  CHECK(Await(cluster, [&](const PdOverview& overview) {
    const bool gone = std::none_of(overview.regions.begin(), overview.regions.end(), [&](const RegionOverview& region) {
      const RegionMember* member = region.region.MemberOn(lost);
      return member != nullptr && member->life == life;
    });
    return gone && AllHave(overview, 3);
  }));
  CHECK(cluster.Get("key7") == "value7");
  CHECK(cluster.watch().violations().empty());
}

TEST_CASE("Placement: the members of the first region are found on a store that the client was not told of") {
  Cluster cluster({.stores = 2, .founders = 1, .placement = true, .replicas = 1});
  REQUIRE(cluster.Initialise().ok());
  REQUIRE(Await(cluster, [](const PdOverview& overview) { return overview.stores.size() == 2; }));
  CHECK(cluster.Run([&](KvClient&, AdminClient& admin) {
    Runtime& runtime = cluster.world().RuntimeOf(NodeId(kClientNodeBit | 1));
    const Deadline deadline = Deadline::After(cluster.Now(), seconds(50));
    PdClient pd(runtime, admin.rpc(), {StoreId(1)});
    REQUIRE(pd.ChangeStore(PdMethod::kDrainStore, StoreId(1), deadline).ok());
    runtime.scheduler.SleepFor(seconds(30));
    KvClient kv(runtime, admin.rpc(), ClientOptions{.stores = {StoreId(1)}});
    const Result<MembersResponse> members = AdminClient(runtime, admin.rpc(), kv).Members(deadline);
    REQUIRE_MESSAGE(members.ok(), members.status().ToString());
    REQUIRE(members->members.size() == 1);
    CHECK(members->members.front().store == StoreId(2));
  }));
}

TEST_CASE("Placement: transactions leave a leader that has come back with an empty disk") {
  for (const uint64_t lost : {1, 2, 3}) {
    CAPTURE(lost);
    Cluster cluster({.placement = true});
    REQUIRE(cluster.Initialise().ok());
    std::optional<PdClient> pd;
    std::optional<TransactionClient> client;
    const auto write = [&](KvClient&, AdminClient& admin) {
      const std::vector<StoreId> stores = {StoreId(1), StoreId(2), StoreId(3)};
      Runtime& runtime = cluster.world().RuntimeOf(NodeId(kClientNodeBit | 1));
      // The new store gets no replica until the old one has been silent for 5 s.
      const Duration patience = client ? seconds(2) : seconds(20);
      if (!client)
        client.emplace(runtime, admin.rpc(), pd.emplace(runtime, admin.rpc(), stores), ClientOptions{.stores = stores});
      const Deadline deadline = Deadline::After(cluster.Now(), patience);
      const auto transaction = client->Begin({}, deadline);
      REQUIRE(transaction.ok());
      REQUIRE((*transaction)->Get("key", deadline).status().ToString() == "OK");
      REQUIRE((*transaction)->Put("key", "value", deadline).ok());
      CHECK((*transaction)->Commit(deadline).status().ToString() == "OK");
      CHECK(client->Settle(deadline));
    };
    cluster.world().RunFor(seconds(10));  // Leaders are balanced first.
    REQUIRE(cluster.Run(write));
    cluster.Crash(StoreId(lost));
    cluster.WipeDisk(StoreId(lost));
    cluster.Boot(StoreId(lost));
    cluster.world().RunFor(seconds(1));
    // A broken connection alone would make the client move on.
    for (int tries = 0; tries < 3 && !cluster.StatusOf(StoreId(lost)).ok(); ++tries) continue;
    REQUIRE(cluster.StatusOf(StoreId(lost)).ok());
    REQUIRE(cluster.Run(write));
    cluster.Run([&](KvClient&, AdminClient&) {
      client.reset();
      pd.reset();
    });
  }
}

TEST_CASE("Placement: a replica whose fellow members have all left while its store was down goes, too") {
  Cluster cluster({.stores = 6, .placement = true});
  REQUIRE(cluster.Initialise().ok());
  cluster.PutMany(0, 5);
  REQUIRE(
      Await(cluster, [](const PdOverview& overview) { return overview.stores.size() == 6 && AllHave(overview, 3); }));
  const Region before = cluster.Overview().regions.front().region;
  const StoreId away = before.members.back().life.store;
  cluster.Crash(away);
  REQUIRE(cluster.Run([&](KvClient&, AdminClient& admin) {
    PdClient pd(cluster.world().RuntimeOf(NodeId(kClientNodeBit | 1)), admin.rpc(),
                {StoreId(1), StoreId(2), StoreId(3)});
    for (const RegionMember& member : before.members) {
      REQUIRE(
          pd.ChangeStore(PdMethod::kDrainStore, member.life.store, Deadline::After(cluster.Now(), seconds(20))).ok());
    }
  }));
  REQUIRE(Await(cluster, [&](const PdOverview& overview) {
    const auto is_empty = [&](const RegionMember& member) {
      return ReplicasOn(overview, member.life.store.value()) == 0;
    };
    return AllHave(overview, 3) && std::all_of(before.members.begin(), before.members.end(), is_empty);
  }));
  cluster.Boot(away);
  cluster.world().RunFor(seconds(30));
  CHECK(cluster.Checksum(away, before.id).code() == StatusCode::kNotMember);
  CHECK(cluster.Get("key3") == "value3");
}

TEST_CASE("Placement: a store registers although it kept a learner that an operator has added and removed") {
  constexpr StoreId kSpare(4);
  const NodeId node = NodeIdOf(kSpare);
  Cluster cluster(
      {.stores = 4, .placement = true, .configure = [](StoreConfig& config) { config.placement.plans = false; }});
  sim::World& world = cluster.world();
  const auto unheard = world.Filter({node}, {}, faults::DropMethod(RpcMethod(ClusterMethod::kRegisterStore).number()));
  REQUIRE(cluster.Initialise().ok());
  REQUIRE(cluster.Put("a", "1").ok());
  cluster.Begin({[&](KvClient&, AdminClient& admin) {
    admin.ChangeMembers({cluster.AsMember(kSpare)}, {}, Deadline::After(cluster.Now(), seconds(5))).IgnoreError();
  }});
  // The learner gets its snapshot, and hears neither of a promotion nor of its removal.
  world.RunUntil([&] { return cluster.watch().snapshots() > 0; }, seconds(5));
  world.Filter({node}, {}, faults::DropRegion(kFirstRegion));
  world.RunFor(seconds(10));
  REQUIRE(cluster.Checksum(kSpare).ok());
  cluster.Crash(kSpare, sim::CrashKind::kProcessKill);
  cluster.Change({}, {kSpare}).IgnoreError();  // The leader may have given it up already.
  REQUIRE(Await(cluster, [](const PdOverview& overview) { return AllHave(overview, 3); }));
  REQUIRE(cluster.Overview().stores.size() == 3);

  SUBCASE("It is listed in the cluster file") {}
  SUBCASE("It has joined") {
    world.DiskOf(node).Boot();
    const KnownCluster joined{.drivers = {StoreId(1), StoreId(2), StoreId(3)},
                              .stores = {{.store = kSpare, .address = ""}}};
    REQUIRE(WriteKnownCluster(world.DiskOf(node), joined).ok());
  }
  world.Heal(unheard);
  cluster.Boot(kSpare);
  CHECK(Await(
      cluster, [](const PdOverview& overview) { return overview.stores.size() == 4; }, seconds(20)));
}

TEST_CASE("Placement: a region that grows is split, again and again, and nothing is lost") {
  Cluster cluster({.placement = true, .split_bytes = 256 << 10});
  REQUIRE(cluster.Initialise().ok());
  cluster.Run(
      [&](KvClient& kv, AdminClient&) {
        for (uint64_t i = 0; i < 300; ++i) {
          CHECK(kv.Put("key" + std::to_string(i), Bytes(4000, 'v'), Deadline::After(cluster.Now(), seconds(60))).ok());
        }
      },
      seconds(900));
  CHECK(Await(cluster, [](const PdOverview& overview) { return overview.regions.size() >= 4; }));
  size_t found = 0;
  cluster.Run(
      [&](KvClient& kv, AdminClient&) {
        for (uint64_t i = 0; i < 300; ++i) {
          const auto value = kv.Get("key" + std::to_string(i), Deadline::After(cluster.Now(), seconds(60)));
          found += value.ok() && *value == Bytes(4000, 'v') ? 1 : 0;
        }
      },
      seconds(900));
  CHECK(found == 300);
  CHECK(cluster.watch().violations().empty());
}

TEST_CASE("Placement: a drained store ends empty, while its leader is killed") {
  Cluster cluster({.stores = 4, .placement = true});
  REQUIRE(cluster.Initialise().ok());
  cluster.PutMany(0, 20);
  REQUIRE(
      Await(cluster, [](const PdOverview& overview) { return AllHave(overview, 3) && overview.stores.size() == 4; }));
  const PdOverview before = cluster.Overview();
  uint64_t drained = 2;
  while (ReplicasOn(before, drained) == 0) ++drained;
  cluster.Run([&](KvClient&, AdminClient& admin) {
    PdClient pd(cluster.world().RuntimeOf(NodeId(kClientNodeBit | 1)), admin.rpc(),
                {StoreId(1), StoreId(2), StoreId(3)});
    const Deadline deadline = Deadline::After(cluster.Now(), seconds(20));
    CHECK(pd.ChangeStore(PdMethod::kDrainStore, StoreId(drained), deadline).ok());
  });
  cluster.Crash(StoreId(1), sim::CrashKind::kProcessKill);
  cluster.Boot(StoreId(1));
  CHECK(Await(cluster,
              [&](const PdOverview& overview) { return AllHave(overview, 3) && ReplicasOn(overview, drained) == 0; }));
  CHECK(cluster.Get("key7") == "value7");
  CHECK(cluster.watch().violations().empty());
}

TEST_CASE("Placement: a step that waits for a snapshot is logged once, however often it is ordered") {
  std::string lines;
  sim::Trace trace(&lines, LogLevel::kInfo);
  Cluster cluster({.stores = 3, .spares = 1, .placement = true}, {.trace = &trace});
  REQUIRE(cluster.Initialise().ok());
  REQUIRE(
      Await(cluster, [](const PdOverview& overview) { return AllHave(overview, 3) && overview.stores.size() == 4; }));
  const StoreId drained = cluster.Overview().regions.front().region.members.front().life.store;
  cluster.world().Filter({}, {}, [](Channel channel, Bytes&) { return channel != Channel::kSnapshot; });
  cluster.Run([&](KvClient&, AdminClient& admin) {
    PdClient pd(cluster.world().RuntimeOf(NodeId(kClientNodeBit | 1)), admin.rpc(), {StoreId(1), StoreId(2)});
    CHECK(pd.ChangeStore(PdMethod::kDrainStore, drained, Deadline::After(cluster.Now(), seconds(20))).ok());
  });
  cluster.world().RunFor(seconds(15));
  std::map<std::string, int> counts;
  std::istringstream stream(lines);
  for (std::string line; std::getline(stream, line);) {
    if (line.contains(": add a learner on store")) ++counts[line.substr(line.find("placement: "))];
  }
  REQUIRE(!counts.empty());
  CHECK(cluster.ProbeCount("server.agent.instructed") > 10 * counts.size());
  for (const auto& [line, count] : counts) CHECK_MESSAGE(count == 1, line);
}

TEST_CASE("Placement: people have a region moved, led by another and split; what cannot be done is refused by name") {
  Cluster cluster({.stores = 4, .placement = true});
  REQUIRE(cluster.Initialise().ok());
  cluster.PutMany(0, 20);
  REQUIRE(
      Await(cluster, [](const PdOverview& overview) { return AllHave(overview, 3) && overview.stores.size() == 4; }));
  const auto ask = [&](const RegionWish& wish) {
    Status status;
    cluster.Run([&](KvClient&, AdminClient& admin) {
      PdClient pd(cluster.world().RuntimeOf(NodeId(kClientNodeBit | 1)), admin.rpc(),
                  {StoreId(1), StoreId(2), StoreId(3)});
      status = pd.ChangeRegion(wish, Deadline::After(cluster.Now(), seconds(20)));
    });
    return status;
  };
  const auto region = [](const PdOverview& overview) { return overview.regions.front(); };
  REQUIRE(Await(cluster, [&](const PdOverview& overview) { return region(overview).leader.valid(); }));
  const RegionOverview before = region(cluster.Overview());
  const RegionId id = before.region.id;
  uint64_t free = 1;
  while (before.region.MemberOn(StoreId(free)) != nullptr) ++free;
  const StoreId leaves = before.region.members.front().life.store;
  CHECK(ask({.kind = RegionWish::Kind::kMove, .region = id, .from = leaves, .to = StoreId(free)}).ToString() == "OK");
  CHECK(Await(cluster, [&](const PdOverview& overview) {
    return region(overview).region.MemberOn(StoreId(free)) != nullptr && AllHave(overview, 3);
  }));
  CHECK(ask({.kind = RegionWish::Kind::kTransfer, .region = id, .to = StoreId(free)}).ok());
  CHECK(Await(cluster, [&](const PdOverview& overview) { return region(overview).leader == StoreId(free); }));
  const Bytes key = RowKey(KeyMode::kRaw, Keyspace(), "key15");
  CHECK(ask({.kind = RegionWish::Kind::kSplit, .region = id, .keys = {key}}).ok());
  CHECK(Await(cluster, [&](const PdOverview& overview) { return region(overview).region.end == key; }));
  CHECK(cluster.Get("key7") == "value7");

  CHECK(ask({.kind = RegionWish::Kind::kTransfer, .region = RegionId(77), .to = StoreId(1)}).code() ==
        StatusCode::kNotFound);
  CHECK(ask({.kind = RegionWish::Kind::kTransfer, .region = id, .to = StoreId(9)}).code() == StatusCode::kNotFound);
}

TEST_CASE("Placement: every process that holds the driver is replaced, and all find it again after a power loss") {
  Cluster cluster({.stores = 6, .placement = true});
  REQUIRE(cluster.Initialise().ok());
  REQUIRE(Await(cluster, [](const PdOverview& overview) { return overview.stores.size() == 6; }));
  REQUIRE(cluster.Put("key", "value").ok());
  for (const uint64_t old : {1, 2, 3}) {
    Status replaced(StatusCode::kTimeout, "the story did not end");
    cluster.Run(
        [&](KvClient& kv, AdminClient& admin) {
          AdminClient driver(cluster.world().RuntimeOf(NodeId(kClientNodeBit | 1)), admin.rpc(), kv, kPdRegion);
          const Deadline deadline = Deadline::After(cluster.Now(), seconds(60));
          replaced = driver.ChangeMembers({cluster.AsMember(StoreId(old + 3))}, {StoreId(old)}, deadline);
        },
        seconds(100));
    REQUIRE_MESSAGE(replaced.ok(), replaced.ToString());
  }
  cluster.world().RunFor(seconds(5));  // Each store hears of it.
  for (uint64_t store = 1; store <= 6; ++store) cluster.Crash(StoreId(store), sim::CrashKind::kPowerLoss);
  for (uint64_t store = 1; store <= 6; ++store) cluster.Boot(StoreId(store));
  // The client asks stores 1 to 3, as the configuration says, and they know who holds it now.
  CHECK(Await(cluster, [](const PdOverview& overview) {
    return AllHave(overview, 3) && std::all_of(overview.regions.begin(), overview.regions.end(),
                                               [](const RegionOverview& region) { return region.leader.valid(); });
  }));
  CHECK(cluster.Get("key") == "value");
  CHECK(cluster.Put("key", "other").ok());
  CHECK(cluster.watch().violations().empty());
}

TEST_CASE("Placement: timestamps grow, whoever leads") {
  Cluster cluster({.placement = true});
  REQUIRE(cluster.Initialise().ok());
  Timestamp last;
  for (const uint64_t killed : {1, 2, 3}) {
    cluster.Run(
        [&](KvClient&, AdminClient& admin) {
          PdClient pd(cluster.world().RuntimeOf(NodeId(kClientNodeBit | 1)), admin.rpc(),
                      {StoreId(1), StoreId(2), StoreId(3)});
          for (int i = 0; i < 20; ++i) {
            const Result<Timestamp> next = pd.GetTimestamp(Deadline::After(cluster.Now(), seconds(60)));
            REQUIRE(next.ok());
            CHECK(*next > last);
            last = *next;
          }
        },
        seconds(300));
    cluster.Crash(StoreId(killed), sim::CrashKind::kPowerLoss);
    cluster.Boot(StoreId(killed));
  }
}

TEST_CASE("Placement: timestamps go on with the time while the calendar is set") {
  Cluster cluster({.placement = true});
  REQUIRE(cluster.Initialise().ok());
  const auto next = [&] {
    Timestamp taken;
    cluster.Run(
        [&](KvClient&, AdminClient& admin) {
          PdClient pd(cluster.world().RuntimeOf(NodeId(kClientNodeBit | 1)), admin.rpc(),
                      {StoreId(1), StoreId(2), StoreId(3)});
          const Result<Timestamp> given = pd.GetTimestamp(Deadline::After(cluster.Now(), seconds(60)));
          REQUIRE(given.ok());
          taken = *given;
        },
        seconds(100));
    return taken;
  };
  const Timestamp before = next();
  for (const uint64_t store : {1, 2, 3}) cluster.StepWallClock(NodeId(store), -seconds(3600));
  cluster.world().RunFor(seconds(20));
  // A lock lives for some seconds of these timestamps: had they stood still, it would live for an hour.
  const Timestamp set_back = next();
  CHECK(PhysicalMs(set_back) >= PhysicalMs(before) + 19'000);
  for (const uint64_t store : {1, 2, 3}) cluster.StepWallClock(NodeId(store), seconds(2 * 3600));
  cluster.world().RunFor(seconds(20));
  // Had they followed, every session and every lock would have expired.
  CHECK(PhysicalMs(next()) <= PhysicalMs(set_back) + 60'000);
}

}  // namespace
}  // namespace orrery
