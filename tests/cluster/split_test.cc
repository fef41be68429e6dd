#include <doctest/doctest.h>

#include "api/keys/keys.h"
#include "faults/cluster/client_host.h"
#include "faults/cluster/sim_cluster.h"
#include "raft/core/codec.h"
#include "raft/region/snapshot/snapshot_message.h"
#include "raft/region/store/envelope.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "tests/cluster/cluster_fixture.h"

// Stories about regions that split.

namespace orrery {
namespace {

Bytes Row(ByteView user_key) {
  return RowKey(KeyMode::kRaw, Keyspace(), user_key);
}

Bytes Key(uint64_t number) {
  return "key" + std::to_string(1000 + number);
}

/// Splits whatever region holds `user_key` before that key.
Status SplitAt(Cluster& cluster, const Bytes& user_key, uint64_t new_region) {
  Status status;
  cluster.Run([&](KvClient& kv, AdminClient& admin) {
    status = admin.Split(Row(user_key), RegionId(new_region), Deadline::After(cluster.Now(), seconds(30)));
    (void)kv;
  });
  return status;
}

std::vector<KnownRegion> AllRegions(Cluster& cluster) {
  std::vector<KnownRegion> regions;
  cluster.Run([&](KvClient& kv, AdminClient&) {
    Result<std::vector<KnownRegion>> found = kv.Regions("", "", Deadline::After(cluster.Now(), seconds(30)));
    REQUIRE(found.ok());
    regions = *std::move(found);
  });
  return regions;
}

TEST_CASE("Split: every key is found in its part, by every way of reading, and writes go on") {
  Cluster cluster;
  REQUIRE(cluster.Initialise().ok());
  cluster.PutMany(1000, 1060);
  REQUIRE(SplitAt(cluster, Key(20), 10).ok());
  REQUIRE(SplitAt(cluster, Key(40), 11).ok());
  const std::vector<KnownRegion> regions = AllRegions(cluster);
  REQUIRE(regions.size() == 3);
  CHECK(regions[0].region.id == RegionId(10));
  CHECK(regions[1].region.id == RegionId(11));
  CHECK(regions[2].region.id == kFirstRegion);
  CHECK(regions[1].region.begin == Row(Key(20)));
  CHECK(regions[1].region.end == Row(Key(40)));

  cluster.PutMany(1030, 1090);
  cluster.Run([&](KvClient& kv, AdminClient&) {
    const Deadline deadline = Deadline::After(cluster.Now(), seconds(30));
    const Result<ScanResponse> forward = kv.Scan(ScanRequest{.start = "key", .end = "kez"}, deadline);
    REQUIRE(forward.ok());
    CHECK(forward->pairs.size() == 90);
    CHECK_FALSE(forward->more);
    const Result<ScanResponse> back = kv.Scan(ScanRequest{.start = "", .limit = 70, .reverse = true}, deadline);
    REQUIRE(back.ok());
    REQUIRE(back->pairs.size() == 70);
    CHECK(back->more);
    CHECK(back->pairs.front().key == Key(89));
    CHECK(back->pairs.back().key == Key(20));
  });
  CHECK(cluster.watch().violations().empty());
}

TEST_CASE("Split: a client that has not heard of it misses nothing in a scan") {
  for (const bool reverse : {false, true}) {
    Cluster cluster;
    REQUIRE(cluster.Initialise().ok());
    cluster.PutMany(1000, 1060);
    const auto scan = [&] {
      size_t found = 0;
      cluster.Run([&](KvClient& kv, AdminClient&) {
        const Deadline deadline = Deadline::After(cluster.Now(), seconds(30));
        const Result<ScanResponse> page = kv.Scan({.start = "key", .end = "kez", .reverse = reverse}, deadline);
        REQUIRE(page.ok());
        found = page->pairs.size();
      });
      return found;
    };
    CHECK(scan() == 60);
    REQUIRE(SplitAt(cluster, Key(20), 10).ok());
    CHECK(scan() == 60);
  }
}

TEST_CASE("Split: a client that has not heard of it still splits the new region") {
  Cluster cluster({.clients = 1});
  REQUIRE(cluster.Initialise().ok());
  const auto on_client = [&](const Cluster::Body& body) { REQUIRE(cluster.RunOnClients({body})); };
  on_client([](faults::ClientHost& host) { CHECK(host.kv().Put(Key(0), "v", host.DeadlineIn(seconds(5))).ok()); });
  REQUIRE(SplitAt(cluster, Key(20), 10).ok());
  on_client([](faults::ClientHost& host) {
    CHECK(host.admin().Split(Row(Key(10)), RegionId(11), host.DeadlineIn(seconds(30))).ToString() == "OK");
  });
  CHECK(AllRegions(cluster).size() == 3);
}

TEST_CASE("Split: a batch over two regions is refused as a whole, and BatchPut writes both parts") {
  Cluster cluster;
  REQUIRE(cluster.Initialise().ok());
  REQUIRE(SplitAt(cluster, "m", 10).ok());
  const std::vector<KeyValue> batch = {{.key = "a", .value = "1"}, {.key = "z", .value = "2"}};
  cluster.Run([&](KvClient& kv, AdminClient&) {
    const Deadline deadline = Deadline::After(cluster.Now(), seconds(30));
    CHECK(kv.PutTogether(batch, deadline).code() == StatusCode::kInvalidArgument);
    CHECK(kv.Get("a", deadline)->has_value() == false);
    CHECK(kv.BatchPut(batch, deadline).ok());
  });
  CHECK(cluster.Get("a") == "1");
  CHECK(cluster.Get("z") == "2");
}

TEST_CASE("Split: a store whose link to the leader stays broken gets both parts through another store") {
  for (int variant = 0; variant < 6; ++variant) {
    CAPTURE(variant);
    const bool needs_snapshot = variant >= 3;
    Cluster cluster({.tune = [needs_snapshot](StoreOptions& options) {
      if (needs_snapshot) options.region.log_entries_max = options.region.log_entries_min = 5;
    }});
    REQUIRE(cluster.Initialise().ok());
    const StoreId leader = cluster.AwaitLeader();
    const NodeId follower(leader.value() % 3 + 1);
    if (variant % 3 != 0) cluster.world().Partition({NodeIdOf(leader)}, {follower}, sim::Symmetry::kOneWay);
    if (variant % 3 != 1) cluster.world().Partition({follower}, {NodeIdOf(leader)}, sim::Symmetry::kOneWay);
    cluster.PutMany(1000, 1060);
    REQUIRE(SplitAt(cluster, Key(20), 10).ok());
    cluster.world().RunFor(seconds(15));
    cluster.PutMany(1010, 1030);
    for (const RegionId region : {kFirstRegion, RegionId(10)})
      CHECK(cluster.AwaitEqual({StoreId(1), StoreId(2), StoreId(3)}, region));
    if (variant > 3) CHECK(cluster.watch().snapshots() > 0);

    cluster.world().HealNetwork();
    cluster.world().RunFor(seconds(5));
    const uint64_t forwarded = cluster.ProbeCount("server.relay.forwarded");
    CHECK(forwarded > 0);
    cluster.PutMany(1000, 1060);
    CHECK(cluster.ProbeCount("server.relay.forwarded") == forwarded);
  }
}

TEST_CASE("Split: both parts survive the loss of power of all stores") {
  Cluster cluster;
  REQUIRE(cluster.Initialise().ok());
  cluster.PutMany(1000, 1040);
  REQUIRE(SplitAt(cluster, Key(20), 10).ok());
  cluster.PutMany(1010, 1050);
  for (const uint64_t store : {1, 2, 3}) cluster.Crash(StoreId(store));
  for (const uint64_t store : {1, 2, 3}) cluster.Boot(StoreId(store));
  CHECK(AllRegions(cluster).size() == 2);
  for (const uint64_t key : {0, 19, 20, 49}) CHECK(cluster.Get(Key(key)) == "value" + std::to_string(1000 + key));
  CHECK(cluster.watch().violations().empty());
}

TEST_CASE("Split: a store that was down meanwhile gets its parts, by the log or by snapshots") {
  for (const uint64_t log_entries_max : {2, 100000}) {
    CAPTURE(log_entries_max);
    Cluster cluster({.tune = [log_entries_max](StoreOptions& options) {
      options.region.log_entries_max = log_entries_max;
      options.region.log_entries_min = 0;
    }});
    REQUIRE(cluster.Initialise().ok());
    cluster.PutMany(1000, 1040);
    cluster.Crash(StoreId(3));
    REQUIRE(SplitAt(cluster, Key(20), 10).ok());
    cluster.PutMany(1000, 1080);
    cluster.Boot(StoreId(3));
    CHECK(cluster.AwaitEqual({StoreId(1), StoreId(2), StoreId(3)}));
    CHECK(cluster.AwaitEqual({StoreId(1), StoreId(2), StoreId(3)}, RegionId(10)));
    CHECK(cluster.watch().violations().empty());
  }
}

TEST_CASE("Split: a store that skipped it by a snapshot still makes a majority of the child") {
  Cluster cluster({.tune = [](StoreOptions& options) {
    options.region.log_entries_max = 2;
    options.region.log_entries_min = 0;
  }});
  REQUIRE(cluster.Initialise().ok());
  cluster.PutMany(1000, 1040);
  cluster.Crash(StoreId(3));
  REQUIRE(SplitAt(cluster, Key(20), 10).ok());
  cluster.PutMany(1000, 1080);
  cluster.world().RunFor(seconds(5));  // The logs are compacted.
  cluster.Crash(StoreId(1));
  cluster.Crash(StoreId(2));
  cluster.Boot(StoreId(2));
  cluster.Boot(StoreId(3));
  CHECK(cluster.Get(Key(5)) == "value1005");
  CHECK(cluster.AwaitEqual({StoreId(2), StoreId(3)}, RegionId(10)));
  CHECK(cluster.ProbeCount("region.peer.created") == 1);
}

TEST_CASE("Split: both parts serve again if a store is lost right after it, and the third needs a snapshot") {
  for (const bool loses_leader : {false, true}) {
    CAPTURE(loses_leader);
    Cluster cluster({.tune = [](StoreOptions& options) {
      options.region.log_entries_max = 2;
      options.region.log_entries_min = 0;
    }});
    REQUIRE(cluster.Initialise().ok());
    cluster.Crash(StoreId(3));
    cluster.PutMany(1000, 1040);
    cluster.world().RunFor(seconds(5));  // The logs are compacted.
    const StoreId leader(cluster.watch().leader().value());
    const StoreId follower(3 - leader.value());
    cluster.Begin({[&cluster](KvClient&, AdminClient& admin) {
      admin.Split(Row(Key(20)), RegionId(10), Deadline::After(cluster.Now(), seconds(1))).IgnoreError();
    }});
    cluster.world().RunUntil([&] { return cluster.ProbeCount("region.split.applied") == 2; }, seconds(1));
    REQUIRE(cluster.ProbeCount("region.split.applied") == 2);
    cluster.Crash(loses_leader ? leader : follower);
    cluster.Boot(StoreId(3));
    cluster.world().RunFor(milliseconds(700));  // Three and a half election timeouts.
    CHECK(cluster.ProbeCount("region.snapshot.installed") == 0);
    cluster.world().RunFor(seconds(10));
    for (const uint64_t key : {5, 25}) CHECK(cluster.Get(Key(key)) == "value" + std::to_string(1000 + key));
    const StoreId survivor = loses_leader ? follower : leader;
    for (const RegionId region : {kFirstRegion, RegionId(10)})
      CHECK(cluster.AwaitEqual({survivor, StoreId(3)}, region));
    CHECK(cluster.ProbeCount("region.split.stuck") > 0);
  }
}

void KeepLogsShort(StoreOptions& options) {
  options.region.log_entries_max = 2;
  options.region.log_entries_min = 0;
}

/// Begins a split, and returns at the moment when `replicas` replicas have applied it.
void SplitOnSome(Cluster& cluster, const Bytes& user_key, uint64_t new_region, uint64_t replicas) {
  const uint64_t wanted = cluster.ProbeCount("region.split.applied") + replicas;
  cluster.Begin({[&cluster, user_key, new_region](KvClient&, AdminClient& admin) {
    admin.Split(Row(user_key), RegionId(new_region), Deadline::After(cluster.Now(), milliseconds(100))).IgnoreError();
  }});
  cluster.world().RunUntil([&] { return cluster.ProbeCount("region.split.applied") == wanted; }, seconds(1));
  REQUIRE(cluster.ProbeCount("region.split.applied") == wanted);
}

/// Leaves store 3 down and without a replica of region 10, which holds the keys before Key(30).
void MissFirstSplit(Cluster& cluster) {
  REQUIRE(cluster.Initialise().ok());
  cluster.Crash(StoreId(3));
  REQUIRE(SplitAt(cluster, Key(30), 10).ok());
  cluster.PutMany(1000, 1040);
  cluster.world().RunFor(seconds(5));  // The logs are compacted.
  cluster.Boot(StoreId(3));
  cluster.world().RunUntil([&] { return cluster.ProbeCount("region.snapshot.installed") == 1; }, seconds(5));
  cluster.Crash(StoreId(3));
  REQUIRE(cluster.ProbeCount("region.snapshot.installed") == 1);
  REQUIRE(cluster.ProbeCount("region.peer.created") == 0);
}

TEST_CASE("Split: both parts serve again if only the lost leader knew of its commit, and a store lacks the parent") {
  // The third store takes four steps: it creates a replica of each part, and installs a snapshot of each.
  for (uint64_t variant = 0; variant < 8; ++variant) {
    const uint64_t steps = variant / 2 + 1;
    const bool restarts = variant % 2 == 1;
    CAPTURE(steps);
    CAPTURE(restarts);
    const StoreId third(3);
    Cluster cluster({.tune = KeepLogsShort});
    MissFirstSplit(cluster);
    const StoreId leader(cluster.watch().leader().value());
    const StoreId follower(3 - leader.value());
    SplitOnSome(cluster, Key(20), 11, 1);
    cluster.Crash(follower);
    if (restarts) {
      cluster.world().RunFor(milliseconds(50));
      cluster.Crash(leader);
      cluster.Boot(leader);
    }
    cluster.Boot(third);
    const auto steps_taken = [&] {
      return cluster.ProbeCount("region.peer.created") + cluster.ProbeCount("region.snapshot.installed") - 1;
    };
    cluster.world().RunUntil([&] { return steps_taken() >= steps; }, seconds(10));
    REQUIRE(steps_taken() >= steps);
    cluster.Crash(leader);
    cluster.Boot(follower);
    cluster.world().RunFor(seconds(10));
    for (const uint64_t key : {5, 25}) CHECK(cluster.Get(Key(key)) == "value" + std::to_string(1000 + key));
    for (const uint64_t region : {10, 11}) CHECK(cluster.AwaitEqual({follower, third}, RegionId(region)));
  }
}

TEST_CASE("Split: the only replica of a child gets its majority when a store that skipped the split leads the parent") {
  uint64_t led_by_skipper = 0;
  for (uint64_t seed = 1; seed <= 4; ++seed) {
    CAPTURE(seed);
    Cluster cluster({.stores = 5, .seed = seed, .founders = 5, .tune = KeepLogsShort});
    REQUIRE(cluster.Initialise().ok());
    for (const uint64_t store : {4, 5}) cluster.Crash(StoreId(store));
    cluster.PutMany(1000, 1040);
    cluster.world().RunFor(seconds(5));  // The logs are compacted.
    const StoreId leader(cluster.watch().leader().value());
    const StoreId survivor(leader.value() % 3 + 1);
    SplitOnSome(cluster, Key(20), 10, 1);
    for (const StoreId store : {survivor, StoreId(survivor.value() % 3 + 1)}) cluster.Crash(store);
    for (const uint64_t store : {4, 5}) cluster.Boot(StoreId(store));
    cluster.world().RunUntil([&] { return cluster.ProbeCount("region.snapshot.installed") == 2; }, seconds(10));
    REQUIRE(cluster.ProbeCount("region.snapshot.installed") == 2);
    cluster.Crash(leader);
    cluster.Boot(survivor);
    cluster.world().RunFor(seconds(10));
    for (const uint64_t key : {5, 25}) CHECK(cluster.Get(Key(key)) == "value" + std::to_string(1000 + key));
    led_by_skipper += cluster.ProbeCount("region.split.leader_skipped");
  }
  CHECK(led_by_skipper > 0);
}

TEST_CASE("Split: a replica without data that was removed while its store was down asks whoever talks to the store") {
  const StoreId fourth(4);
  Cluster cluster({.stores = 4});
  REQUIRE(cluster.Initialise().ok());
  REQUIRE(cluster.Change({fourth}, {}).ok());
  REQUIRE(SplitAt(cluster, "m", 10).ok());  // The child keeps its replica there.
  cluster.world().RunFor(seconds(2));
  REQUIRE(cluster.Change({}, {fourth}).ok());
  cluster.world().RunFor(seconds(2));

  const uint64_t wanted = cluster.ProbeCount("region.snapshot.wanted");
  const auto add_again = [&](KvClient&, AdminClient& admin) {
    CHECK_FALSE(admin.ChangeMembers({cluster.AsMember(fourth)}, {}, Deadline::After(cluster.Now(), seconds(2))).ok());
  };
  const auto crash_before_snapshot = [&](KvClient&, AdminClient&) {
    Scheduler& scheduler = cluster.world().RuntimeOf(NodeId(kClientNodeBit | 1)).scheduler;
    while (cluster.ProbeCount("region.snapshot.wanted") == wanted) scheduler.SleepFor(microseconds(100));
    cluster.world().Schedule(cluster.world().Now(), "crash", [&] { cluster.Crash(fourth); });
  };
  REQUIRE(cluster.RunAll({add_again, crash_before_snapshot}));
  REQUIRE(cluster.Change({}, {fourth}).ok());
  cluster.world().RunFor(seconds(20));

  cluster.Boot(fourth);
  cluster.world().RunFor(seconds(20));
  CHECK(cluster.ProbeCount("region.member.asks_after_restart") > 0);
  CHECK(cluster.Checksum(fourth).code() == StatusCode::kNotMember);
}

/// Sends `to` the first chunk of a snapshot of `region`, as `from` would.
void BeginSnapshot(Cluster& cluster, ClusterId id, const Region& region, StoreId from, StoreId to) {
  const RegionMember& sender = *region.MemberOn(from);
  const RegionMember& receiver = *region.MemberOn(to);
  raft::SnapshotMeta meta{.index = raft::kBootstrapIndex, .term = raft::kBootstrapTerm};
  meta.conf.members = {{.peer = receiver.peer, .role = raft::MemberRole::kVoter}};
  Bytes install;
  raft::EncodeMessage(
      {.from = sender.peer, .to = receiver.peer, .term = meta.term, .body = raft::InstallSnapshot{meta}}, install);
  const Bytes chunk = EncodeSnapshotMessage(
      {.cluster = id,
       .from = sender.life,
       .to = receiver.life,
       .region = region.id,
       .stream = 1,
       .install = install,
       .state_of = {.id = region.id, .epoch = region.epoch, .begin = region.begin, .end = region.end}});
  cluster.world().RunInNode(NodeIdOf(from), [&](Runtime& runtime) {
    runtime.network.Send(Endpoint{NodeIdOf(to)}, Channel::kSnapshot, chunk);
  });
}

TEST_CASE("Split: a late snapshot from before it does not keep the child from returning to a store") {
  const StoreId third(3);
  const RegionId child(10);
  Cluster cluster;
  REQUIRE(cluster.Initialise().ok());
  const Region whole = AllRegions(cluster).at(0).region;
  REQUIRE(SplitAt(cluster, "m", child.value()).ok());
  ClusterId id;
  const auto change_child = [&](const std::vector<Member>& add, const std::vector<StoreId>& remove) {
    cluster.world().RunFor(seconds(2));
    cluster.Run([&](KvClient& kv, AdminClient& admin) {
      const Deadline deadline = Deadline::After(cluster.Now(), seconds(30));
      id = admin.Identify(third, deadline)->cluster;
      AdminClient of_child(cluster.world().RuntimeOf(NodeId(kClientNodeBit | 1)), admin.rpc(), kv, child);
      CHECK(of_child.ChangeMembers(add, remove, deadline).ToString() == "OK");
    });
    cluster.world().RunFor(seconds(2));
  };
  change_child({}, {third});
  REQUIRE(cluster.Checksum(third, child).code() == StatusCode::kNotMember);
  BeginSnapshot(cluster, id, whole, StoreId(1), third);
  change_child({cluster.AsMember(third)}, {});
  CHECK(cluster.AwaitEqual({StoreId(1), StoreId(2), third}, child));
  CHECK(cluster.ProbeCount("region.snapshot.before_split") == 1);
}

TEST_CASE("Split: a child does not begin on a store where its parent still waits for a snapshot") {
  const StoreId first(1);
  const StoreId spare(4);
  Cluster cluster({.stores = 4, .founders = 3});
  REQUIRE(cluster.Initialise().ok());
  const RegionMember sender = *AllRegions(cluster).at(0).region.MemberOn(first);
  IdentifyResponse identity;
  cluster.Run([&](KvClient&, AdminClient& admin) {
    identity = admin.Identify(spare, Deadline::After(cluster.Now(), seconds(5))).value();
  });
  const RegionMember receiver{.peer = PeerId(2), .life = {spare, identity.incarnation}};
  const auto region = [&](uint64_t id, ByteView begin, ByteView end, uint64_t version) {
    Region made{.id = RegionId(id), .begin = Row(begin), .end = Row(end), .members = {sender, receiver}};
    made.epoch.version = version;
    return made;
  };
  const auto is_created = [&](const Region& introduced) {
    const uint64_t before = cluster.ProbeCount("region.peer.created");
    Bytes request;
    raft::EncodeMessage({.from = sender.peer, .to = receiver.peer, .term = Term(2), .body = raft::HeartbeatRequest{}},
                        request);
    EnvelopeWriter envelope(identity.cluster, sender.life, receiver.life);
    envelope.AddIntroduction(introduced, request);
    cluster.world().RunInNode(NodeIdOf(first), [&](Runtime& runtime) {
      runtime.network.Send(Endpoint{NodeIdOf(spare)}, Channel::kRaft, envelope.Take());
    });
    cluster.world().RunFor(milliseconds(100));
    return cluster.ProbeCount("region.peer.created") > before;
  };
  cluster.simulated().SkipInvariants(true);  // These regions are made up.
  REQUIRE(is_created(region(10, "a", "x", 5)));
  BeginSnapshot(cluster, identity.cluster, region(10, "m", "x", 6), first, spare);
  cluster.world().RunFor(milliseconds(100));
  CHECK_FALSE(is_created(region(11, "a", "m", 6)));
  CHECK(is_created(region(12, "x", "z", 6)));
}

TEST_CASE("Split: keys and ids that do not fit are refused, naming them") {
  Cluster cluster;
  REQUIRE(cluster.Initialise().ok());
  REQUIRE(SplitAt(cluster, "m", 10).ok());
  const Status same_id = SplitAt(cluster, "p", 10);
  CHECK(same_id.code() == StatusCode::kInvalidArgument);
  CHECK(same_id.message().find("10") != std::string_view::npos);
  const Status same_key = SplitAt(cluster, "m", 12);
  CHECK(same_key.code() == StatusCode::kInvalidArgument);
  CHECK(AllRegions(cluster).size() == 2);
}

}  // namespace
}  // namespace orrery
