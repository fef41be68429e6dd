#include <doctest/doctest.h>

#include <map>
#include <optional>
#include <set>

#include "api/limits.h"
#include "api/proto/coprocessor.pb.h"
#include "api/proto/tikvpb.pb.h"
#include "client/pd_client.h"
#include "client/transaction.h"
#include "faults/cluster/sim_cluster.h"
#include "faults/cluster/sim_ports.h"
#include "raft/core/codec.h"
#include "raft/region/snapshot/snapshot_message.h"
#include "runtime/fiber/slice_limit.h"
#include "server/node/store_data.h"
#include "server/node/store_services.h"
#include "server/node_layers.h"
#include "storage/snapshot_chunk.h"
#include "storage/store_directory.h"
#include "tests/cluster/tikv/tikv_scene.h"
#include "txn/coprocessor/dag.h"

// Moments that drawn faults seldom hit. Each story holds a store at such a moment, and looks inside it.

namespace orrery {
namespace {

constexpr StoreId kThird{3};
constexpr RegionId kChild{10};

/// A calm cluster of three stores, in which only the given sites of Buggify are active.
class Stage : public Cluster {
 public:
  explicit Stage(const std::vector<std::string>& sites = {}, bool placement = false)
      : Cluster(Shape(placement), Calm(sites)) {
    REQUIRE(Initialise().ok());
    world().RunFor(seconds(3));
  }

  NodeLayers Inside(StoreId store) { return LayersOf(*world().NodeOf(NodeIdOf(store))).value(); }
  Peer* Replica(StoreId store, RegionId region = kFirstRegion) { return Inside(store).data.store().Find(region); }
  StoreId LeaderOf(RegionId region) {
    const auto leader = [&] { return Replica(StoreId(1), region)->Leader().store; };
    Await([&] { return leader().valid(); });
    return leader();
  }
  Deadline Soon() { return Deadline::After(Now(), seconds(30)); }
  void Await(const std::function<bool()>& condition) {
    REQUIRE(world().RunUntil(condition, seconds(30)) == sim::RunOutcome::kConditionMet);
  }
  void SplitOff(const Bytes& row_key) {
    Run([&](KvClient&, AdminClient& admin) { REQUIRE(admin.Split(row_key, kChild, Soon()).ok()); });
    Await([&] { return Replica(StoreId(1), kChild) != nullptr; });
  }
  sim::RuleId DropRaftMessagesTo(StoreId store) {
    const auto passes = [](Channel channel, Bytes&) { return channel != Channel::kRaft; };
    return world().Filter({}, {NodeIdOf(store)}, passes, sim::Symmetry::kOneWay);
  }
  size_t RawRows(StoreId store) {
    size_t rows = 0;
    world().RunInNode(NodeIdOf(store), [&](Runtime&) {
      Engine& engine = Inside(store).data.directory().engine();
      REQUIRE(engine.ScanNow({ColumnFamily::kData, "r", "s"}, [&](ByteView, ByteView) { return ++rows > 0; }).ok());
    });
    return rows;
  }
  /// Writes batches of `rows` new keys until the stores have applied so many portions. Returns the leader as soon as it
  /// is between two portions.
  StoreId BeginPortions(size_t rows, uint64_t portions, uint64_t ttl_s) {
    const StoreId leader = LeaderOf(kFirstRegion);
    Begin({[=, this](KvClient& kv, AdminClient&) {
      for (int key = 1000000; ProbeCount("region.apply.portion") < portions;) {
        std::vector<KeyValue> pairs;
        while (pairs.size() < rows) pairs.push_back({std::to_string(++key), "v"});
        kv.PutTogether(pairs, Soon(), ttl_s).IgnoreError();  // The stories look at the stores.
      }
    }});
    Await([&] { return Replica(leader)->applies_in_portions(); });
    return leader;
  }

 private:
  static faults::ClusterShape Shape(bool placement) {
    faults::ClusterShape shape{.placement = placement, .tikv_clients = placement, .restarts_stores = false};
    if (!placement) shape.options.region.tick = milliseconds(20);
    shape.options.region.log_entries_min = 0;
    shape.options.region.log_entries_max = 20;
    shape.options.reserve_bytes = 8 << 20;
    shape.options.engine.write_buffer_bytes = 1 << 20;
    shape.options.engine.wal_bytes_max = 4 << 20;
    shape.client_options = ClientOptions{.stores = {StoreId(1), StoreId(2), kThird}};
    shape.configure = [](StoreConfig& config) {
      config.placement.plans = false;
      config.placement.split_bytes = uint64_t{96} << 20;
    };
    return shape;
  }
  static sim::WorldOptions Calm(const std::vector<std::string>& sites) {
    sim::WorldOptions world;
    world.choices.calm.fill(true);
    for (const std::string& site : sites) world.choices.buggify_sites[site] = true;
    return world;
  }
};

StoreId StoreAfter(StoreId store) {
  return StoreId(store.value() % 3 + 1);
}

TEST_CASE("Snapshots: the state that is sent is that of the index which it names, although the leader goes on") {
  Stage stage({"region.snapshot.pin_late"});
  const StoreId leader = stage.LeaderOf(kFirstRegion);
  const StoreId behind = StoreAfter(leader);
  const auto state_of = [&](StoreId store) {
    Bytes state;
    stage.Replica(store)->machine().AppendReplicated(state);  // It differs after every write.
    return state;
  };
  stage.Begin({[&](KvClient& kv, AdminClient&) {
    while (true) kv.Put("key", "value", stage.Soon()).IgnoreError();
  }});
  std::map<LogIndex, Bytes> states;
  const auto run_until = [&](const std::function<bool()>& condition) {
    stage.Await([&] {
      const Peer& peer = *stage.Replica(leader);
      if (peer.settled() && !states.contains(peer.applied())) states[peer.applied()] = state_of(leader);
      return condition();
    });
  };
  int late = 0;
  for (int round = 0; round < 20 && late < 3; ++round) {
    sim::RuleId cut = stage.DropRaftMessagesTo(behind);
    run_until(
        [&] { return stage.Replica(leader)->raft().log().first_index() > stage.Replica(behind)->applied() + 100; });
    stage.world().Heal(cut);
    const uint64_t wanted = stage.ProbeCount("region.snapshot.wanted");
    const uint64_t installed = stage.watch().snapshots();
    run_until([&] { return stage.ProbeCount("region.snapshot.wanted") > wanted; });
    const LogIndex asked_at = stage.Replica(leader)->applied();
    cut = stage.DropRaftMessagesTo(behind);
    run_until([&] { return stage.watch().snapshots() > installed && !stage.Replica(behind)->installing(); });
    CHECK(state_of(behind) == states.at(stage.Replica(behind)->applied()));
    late += stage.Replica(behind)->applied() > asked_at ? 1 : 0;
    stage.world().Heal(cut);
  }
  CHECK(late == 3);
}

TEST_CASE("Snapshots: one that began before a replica applied a split does not take the child's keys") {
  Stage stage;
  REQUIRE(stage.Put("a", "1").ok());
  const StoreId leader = stage.LeaderOf(kFirstRegion);
  const StoreId follower = StoreAfter(leader);
  const Bytes border = RowKey(KeyMode::kRaw, Keyspace(), "m");
  // As from a leader that is far ahead, and has applied the split already.
  const Region whole = stage.Replica(leader)->region();
  const RegionMember from = *whole.MemberOn(leader);
  const RegionMember to = *whole.MemberOn(follower);
  raft::SnapshotMeta meta = stage.Replica(leader)->AppliedMeta();
  meta.index = meta.index + 1000;
  Bytes install;
  raft::EncodeMessage({.from = from.peer, .to = to.peer, .term = meta.term, .body = raft::InstallSnapshot{meta}},
                      install);
  const auto send_chunk = [&](uint64_t sequence, bool is_last) {
    const Bytes chunk = SnapshotChunkBuilder(sequence, 0).Finish(is_last);
    const Region rest{.id = whole.id, .epoch = {whole.epoch.version + 1, whole.epoch.conf_version}, .begin = border};
    const Bytes message = EncodeSnapshotMessage({.cluster = faults::SimCluster::Id(),
                                                 .from = from.life,
                                                 .to = to.life,
                                                 .region = whole.id,
                                                 .stream = 1,
                                                 .sequence = sequence,
                                                 .install = install,
                                                 .state_of = rest,
                                                 .chunk = chunk});
    stage.world().RunInNode(NodeIdOf(leader), [&](Runtime& runtime) {
      runtime.network.Send(Endpoint{NodeIdOf(follower)}, Channel::kSnapshot, message);
    });
    stage.world().RunFor(milliseconds(500));
  };
  send_chunk(0, false);
  stage.SplitOff(border);
  stage.Await([&] { return stage.Replica(follower, kChild) != nullptr; });
  send_chunk(1, true);
  CHECK(stage.ProbeCount("region.snapshot.outdated_range") == 1);
  CHECK(stage.RawRows(follower) == 1);
}

TEST_CASE("Removal: no replica begins over keys whose rows are still being cleared") {
  Stage stage;
  REQUIRE(stage.Put("a", "1").ok());
  stage.world().DelayNextJob(NodeIdOf(kThird), Lane::kBackground, seconds(10));
  REQUIRE(stage.Change({}, {kThird}).ok());
  stage.SplitOff(RowKey(KeyMode::kRaw, Keyspace(), "m"));
  stage.Await([&] { return stage.Replica(kThird) == nullptr; });
  stage.Begin({[&](KvClient& kv, AdminClient& admin) {
    AdminClient of_child(stage.world().RuntimeOf(tikv_scene::kClientNode), admin.rpc(), kv, kChild);
    of_child.ChangeMembers({stage.AsMember(kThird)}, {}, stage.Soon()).IgnoreError();  // The replicas tell.
  }});
  const auto is_clearing = [&] { return stage.Inside(kThird).data.store().tombstones().at(kFirstRegion).clearing; };
  stage.Await([&] { return stage.Replica(StoreId(1), kChild)->region().MemberOn(kThird) != nullptr; });
  REQUIRE(is_clearing());
  stage.Await([&] { return stage.Replica(kThird, kChild) != nullptr; });
  CHECK_FALSE(is_clearing());
  CHECK(stage.AwaitEqual({StoreId(1), StoreId(2), kThird}, kChild));
}

TEST_CASE("Portions: a sync and a power loss between two of them lose no row of the batch") {
  Stage stage({"kv.apply.small_portions", "region.apply.pause_in_portions"});
  const StoreId store = stage.BeginPortions(500, 2000, 0);
  stage.world().RunFor(milliseconds(100));
  Task sync;
  stage.world().RunInNode(NodeIdOf(store), [&](Runtime& runtime) {
    sync = runtime.domain.Spawn("sync", [&] {
      CHECK(stage.Inside(store).data.directory().committer().Commit(WriteBatch(), Durability::kSync).ok());
    });
  });
  stage.Await([&] { return !sync.running(); });
  REQUIRE(stage.Replica(store)->applies_in_portions());
  stage.Crash(store);
  stage.Boot(store);
  stage.world().RunFor(seconds(20));
  CHECK(stage.RawRows(store) == stage.RawRows(StoreAfter(store)));
}

TEST_CASE("Portions: a snapshot that is wanted between two of them has all write ids") {
  Stage stage({"kv.apply.small_portions", "region.apply.pause_in_portions"}, true);
  REQUIRE(stage.Finalize().ok());
  const StoreId behind = stage.LeaderOf(kFirstRegion) == kThird ? StoreId(2) : kThird;
  stage.Crash(behind);
  stage.PutMany(0, 60);
  stage.world().RunFor(seconds(10));  // The leader cuts its log.
  const uint64_t snapshots = stage.watch().snapshots();
  const StoreId leader = stage.BeginPortions(kPieceRowsMax, stage.ProbeCount("region.apply.portion") + 3000, 0);
  stage.Boot(behind);
  stage.Await(
      [&] { return stage.ProbeCount("region.snapshot.awaits_portions") > 0 || stage.watch().snapshots() > snapshots; });
  CHECK(stage.Replica(leader)->applies_in_portions());
  CHECK(stage.ProbeCount("region.snapshot.awaits_portions") > 0);
  stage.world().RunFor(seconds(20));
  CHECK(stage.AwaitEqual({StoreId(1), StoreId(2), kThird}));
}

TEST_CASE("Portions: rows that expire while their batch is still being applied are removed") {
  Stage stage(
      {"kv.apply.small_portions", "region.apply.pause_in_portions", "server.raw.sweep_at_once", "server.cleanup.audit"},
      true);
  const StoreId leader = stage.BeginPortions(kPieceRowsMax, 200, 1);
  stage.Await([&] { return stage.ProbeCount("region.apply.portion") >= 200; });
  for (const StoreId store : {StoreId(1), StoreId(2), kThird}) {
    stage.StepWallClock(NodeIdOf(store), minutes(2));
    KnownTime& time = stage.Inside(store).data.time();  // The next report would bring the new time too late.
    time.Note(MakeTimestamp(time.ms() + 60'000, 0), stage.world().ClockOf(NodeIdOf(store)).value());
  }
  stage.world().RunFor(seconds(2));
  REQUIRE(stage.Replica(leader)->applies_in_portions());
  stage.world().RunFor(seconds(60));
  CHECK(stage.RawRows(leader) == 0);
}

TEST_CASE("Space: a leader with room refuses new data while both of its followers are nearly full") {
  Stage stage;
  const StoreId leader = stage.LeaderOf(kFirstRegion);
  for (const StoreId store : {StoreAfter(leader), StoreAfter(StoreAfter(leader))}) {
    CHECK(stage.Put("key", "value").ok());
    sim::SimDisk& disk = stage.world().DiskOf(NodeIdOf(store));
    disk.SetSize(disk.used_bytes() + (6 << 20));
    stage.world().RunFor(seconds(5));
  }
  CHECK_FALSE(stage.Put("key", "more").ok());
  CHECK(stage.ProbeCount("server.space.write_refused") > 0);
  CHECK(stage.Get("key") == "value");
}

TEST_CASE("Coprocessor: a range that reaches beyond the region is refused, and not computed in part") {
  Stage stage;
  stage.SplitOff(RowKey(KeyMode::kTransactional, Keyspace(), "m"));
  const StoreId leader = stage.LeaderOf(kChild);
  stage.Run([&](KvClient&, AdminClient& admin) {
    for (const std::string end : {"m", "n"}) {
      coprocessor::Request request;
      request.mutable_context()->set_region_id(kChild.value());
      request.set_tp(cop::kChecksumRequest);
      request.set_start_ts(1);
      coprocessor::KeyRange& range = *request.add_ranges();
      range.set_start("a");
      range.set_end(end);
      const Result<Bytes> answer = admin.rpc().Call(Endpoint{NodeIdOf(leader)}, StoreMethod::kCoprocessor,
                                                    request.SerializeAsString(), stage.Soon());
      coprocessor::Response response;
      REQUIRE(response.ParseFromString(answer.value()));
      CHECK(response.has_region_error() == (end == "n"));
    }
  });
}

TEST_CASE("Reads: wherever a batch get yields, it sees a one-phase commit that lies before its timestamp") {
  Stage stage({}, true);
  const StoreId leader = stage.LeaderOf(kFirstTransactionalRegion);
  TxnService& service = stage.Inside(leader).services.transactions();
  const SliceLimit yields_everywhere(1);
  std::map<bool, int> seen;
  for (int delay = 0; delay < 200; delay += 5) {
    CAPTURE(delay);
    kvrpcpb::PrewriteRequest write;
    write.mutable_context()->set_region_id(kFirstTransactionalRegion.value());
    write.set_start_version(stage.Inside(leader).data.transactional().lock_table().largest_read().value() + 10);
    write.set_try_one_pc(true);
    write.set_primary_lock("written " + std::to_string(delay));
    write.add_mutations()->set_key(write.primary_lock());
    kvrpcpb::BatchGetRequest read;
    *read.mutable_context() = write.context();
    read.set_version(write.start_version() + 10);
    read.add_keys(write.primary_lock());
    while (read.keys_size() < 40) read.add_keys("other " + std::to_string(read.keys_size()));
    std::optional<uint64_t> commit;
    std::optional<bool> is_seen;
    Task writer;
    stage.world().RunInNode(NodeIdOf(leader), [&](Runtime& runtime) {
      const CallContext call{.deadline = Deadline::Never()};
      service.KvBatchGet(call, read, [&](const kvrpcpb::BatchGetResponse& got) { is_seen = got.pairs_size() > 0; });
      writer = runtime.domain.Spawn("writer", [&, call] {
        for (int turn = 0; turn < delay; ++turn) runtime.scheduler.Yield();
        service.KvPrewrite(call, write,
                           [&](const kvrpcpb::PrewriteResponse& done) { commit = done.one_pc_commit_ts(); });
      });
    });
    stage.Await([&] { return commit && is_seen; });
    REQUIRE(*commit != 0);
    CHECK(*is_seen == (*commit <= read.version()));
    ++seen[*is_seen];
  }
  CHECK(seen.size() == 2);
}

TEST_CASE("Stopping: a stream of batches stays open until its last request is answered") {
  Stage stage({}, true);
  // One that has no leadership to hand over first.
  std::set<StoreId> followers = {StoreId(1), StoreId(2), kThird};
  for (const RegionId region : {kPdRegion, kFirstRegion, kFirstTransactionalRegion})
    followers.erase(stage.LeaderOf(region));
  REQUIRE_FALSE(followers.empty());
  const StoreId follower = *followers.begin();
  const sim::RuleId cut = stage.DropRaftMessagesTo(follower);
  std::optional<size_t> answers;
  stage.Begin({[&](KvClient&, AdminClient& admin) {
    Runtime& runtime = stage.world().RuntimeOf(tikv_scene::kClientNode);
    PdClient pd(runtime, admin.rpc(), {follower});
    TransactionClient transactions(runtime, admin.rpc(), pd, {.stores = {follower}});
    const auto txn = transactions.Begin({}, stage.Soon()).value();
    REQUIRE(txn->Put("key", "value", stage.Soon()).ok());
    REQUIRE(txn->Commit(stage.Soon()).ok());  // A read at the follower now waits for this entry.
    tikv_scene::Visitor store(stage, stage.world().NameOf(NodeIdOf(follower)) + faults::kStorePort);
    tikvpb::BatchCommandsRequest batch;
    kvrpcpb::GetRequest& get = *batch.add_requests()->mutable_get();
    get.mutable_context()->set_region_id(kFirstTransactionalRegion.value());
    get.mutable_context()->set_replica_read(true);
    get.set_key("key");
    get.set_version(1);
    batch.add_request_ids(1);
    const int32_t stream = store.client.Open("/tikvpb.Tikv/BatchCommands");
    store.client.Send(stream, batch.SerializeAsString());
    store.Await(stream);
    answers = store.client[stream].messages.size();
  }});
  stage.Await([&] { return stage.ProbeCount("server.txn.follower_read") > 0; });
  stage.world().RequestStop(NodeIdOf(follower));
  stage.world().RunFor(milliseconds(500));
  stage.world().Heal(cut);
  stage.Await([&] { return answers.has_value(); });
  CHECK(answers == 1);
}

}  // namespace
}  // namespace orrery
