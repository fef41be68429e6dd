// Damages each piece of state in a running cluster, and expects its check to fail.

#include "faults/state/state_checker.h"

#include <doctest/doctest.h>

#include "api/protocol/resp/redis_door.h"
#include "api/protocol/resp/redis_visit.h"
#include "faults/cluster/sim_cluster.h"
#include "faults/invariants/store_inspection.h"
#include "faults/state/state_rules.h"
#include "faults/trace/promise_ledger.h"
#include "pd/plan/operator_safety.h"
#include "pd/state/pd_machine.h"
#include "raft/kv/data_machine.h"
#include "server/node/store_protocols.h"
#include "server/node/store_services.h"
#include "server/node_layers.h"
#include "storage/store_directory.h"

namespace orrery::faults {
namespace {

constexpr uint64_t kHuge = UINT64_MAX / 2;

class InspectedCluster {
 public:
  explicit InspectedCluster(const ClusterShape& shape) : cluster(world, shape) { cluster.Initialise(); }
  ~InspectedCluster() {
    for (const NodeId node : world.nodes()) world.Crash(node, sim::CrashKind::kProcessKill);
  }

  /// Runs with the cluster's own checks, which must hold, until it is initialised and `is_ready`.
  void Await(const std::function<bool()>& is_ready) {
    const auto has_come = [&] { return cluster.AfterEvent(), cluster.initialised() && is_ready(); };
    REQUIRE(world.RunUntil(has_come, seconds(120)) == sim::RunOutcome::kConditionMet);
    REQUIRE(cluster.oracle().verdict().words == "");
  }

  static std::string Signature(const ClusterOracle& oracle) {
    const LawReport& verdict = oracle.verdict();
    return verdict.verdict == LawReport::Verdict::kHolds ? "" : verdict.law + "/" + verdict.kind;
  }

  /// What a new checker reports that looks before `damage` and after it.
  std::string After(const std::function<void()>& damage) {
    ClusterOracle oracle(ClocksOf(world));
    StateChecker checker(world, oracle, &ledger());
    for (const StoreId store : cluster.stores()) checker.Watch(store);
    checker.LookAtEverything();
    REQUIRE(Signature(oracle).empty());
    damage();
    checker.LookAtEverything();
    return Signature(oracle);
  }
  /// The same for a field that is set to `value`, and then back.
  template <class Field>
  std::string With(Field& field, std::type_identity_t<Field> value) {
    std::string signature = After([&] { std::swap(field, value); });
    std::swap(field, value);
    return signature;
  }
  /// The same for an entry that is added to a map, and then removed.
  template <class Map>
  std::string WithEntry(Map& map, const typename Map::key_type& key) {
    std::string signature = After([&] { map[key]; });
    map.erase(key);
    return signature;
  }

  PromiseLedger& ledger() { return cluster.invariants().Get<StoreInspection>().tracer().ledger(); }

  sim::World world{{.choices = {.seed = 3}}};
  SimCluster cluster;
};

/// Three stores with one region, whose leader holds a lease that both followers have confirmed.
class InspectedGroup : public InspectedCluster {
 public:
  InspectedGroup() : InspectedCluster({.stores = 3}) {
    Await([this] {
      const StoreId store = cluster.oracle().leader();
      if (!store.valid()) return false;
      const Peer& peer = PeerOn(store);
      return peer.raft().IsAtRest() && peer.reads_.lease_until_ > world.ClockOf(NodeIdOf(store)).value();
    });
  }

  Peer& PeerOn(StoreId store) { return *LayersOf(*world.NodeOf(NodeIdOf(store)))->data.store().Find(kFirstRegion); }
  Peer& leader() { return PeerOn(cluster.oracle().leader()); }
  /// Number 0 or 1.
  Peer& follower(uint64_t number) { return PeerOn(StoreId((cluster.oracle().leader().value() + number) % 3 + 1)); }
  raft::Progress& ProgressOf(uint64_t number) { return *leader().raft_->FindProgress(follower(number).id()); }
};

/// One store that leads everything, has collected garbage, and is idle.
class InspectedStore : public InspectedCluster {
 public:
  InspectedStore()
      : InspectedCluster({.stores = 1,
                          .placement = true,
                          .redis = true,
                          .driver = {.versions_kept = seconds(2)},
                          .finalized = true}) {
    Await([this] { return LayersOf(*world.NodeOf(NodeIdOf(kStore))) && data().time().ms() != 0; });
    SendToRedis({{"SET", "k", "old"}, {"SET", "k", "v", "EX", "1000"}});  // Garbage, so that there is a removal point.
    Await([this] {
      const Peer* const peer = store().FindByKey(TxnRow("k"));
      return peer != nullptr && peer->machine_as<DataMachine>().garbage().removed != Timestamp() &&
             services().transactions_.garbage_->loop_.fiber_->waiting_in_ == std::string_view("next round") &&
             store().loop_.fiber_->waiting_in_ == std::string_view("store loop") && store().dirty_.empty();
    });
  }

  /// Only begins to send them.
  void SendToRedis(const RedisCommands& commands) {
    cluster.RunOnOperator("redis", [this, commands](ClientHost& host) {
      const Deadline deadline = host.DeadlineIn(seconds(60));
      RedisVisit visit = RedisVisit::Open(host.runtime(), cluster.RedisAddresses().front(), deadline).value();
      visit.set_password(cluster.RedisPassword());
      for (const RedisWords& words : commands) visit.Ask(words, deadline).value();
    });
  }

  NodeLayers layers() { return LayersOf(*world.NodeOf(NodeIdOf(kStore))).value(); }
  StoreData& data() { return layers().data; }
  StoreServices& services() { return layers().services; }
  Store& store() { return data().store(); }
  Peer& peer() { return *store().FindByKey(TxnRow("k")); }
  DataMachine& machine() { return dynamic_cast<DataMachine&>(*peer().machine_); }
  PdMachine& driver() { return dynamic_cast<PdMachine&>(*store().Find(kPdRegion)->machine_); }

  static constexpr StoreId kStore{1};
};

TEST_CASE_FIXTURE(InspectedGroup, "StateChecker: what a leader believes of its followers") {
  raft::Raft& raft = *leader().raft_;
  CHECK(With(ProgressOf(0).match, ProgressOf(0).match.Next()) == "state-claimed/match-index");
  CHECK(With(follower(0).raft_->log_.persisted_, ProgressOf(0).match.Previous()) == "state-claimed/match-index");
  Instant& until = leader().reads_.lease_until_;
  CHECK(With(until, until + 2 * cluster.shape().options.region.tick) == "state-claimed/lease-by-follower");
  CHECK(With(follower(0).raft_->vote_hold_ticks_, 0) == "state-claimed/lease-by-follower");
  CHECK(With(raft.transferee_, follower(0).id()) == "state-claimed/lease-after-handover");

  // A follower that has not answered may vote at once, but two of them are a quorum.
  ProgressOf(0).acked_round = ProgressOf(1).acked_round = 0;
  follower(0).raft_->vote_hold_ticks_ = 0;
  CHECK(With(follower(1).raft_->vote_hold_ticks_, 0) == "state-claimed/lease-by-quorum");
}

TEST_CASE_FIXTURE(InspectedGroup,
                  "Leases: a new one ends before the vote of a follower that counts two ticks at once") {
  const Instant before = leader().reads_.lease_until_;
  Await([&] { return leader().reads_.lease_until_ > before; });
  // The follower read its clock before a pause, and after it heard the leader and ticked. Its next tick is overdue.
  const NodeId node = NodeIdOf(StoreId(cluster.oracle().leader().value() % 3 + 1));
  const std::string signature = After([&] {
    follower(0).raft_->vote_hold_ticks_ = cluster.shape().options.region.raft.election_ticks - 1;
    LayersOf(*world.NodeOf(node))->data.store().next_tick_ = world.ClockOf(node).value();
  });
  CHECK(signature == "");
}

TEST_CASE_FIXTURE(InspectedStore, "StateChecker: what answers have promised about timestamps") {
  txn::Leaders& leaders = data().transactional();
  const Timestamp largest = leaders.lock_table_.largest_read();
  CHECK(With(ledger().newest_reads_, {{kStore, largest}}).empty());
  CHECK(With(ledger().newest_reads_, {{kStore, largest.Next()}}) == "state-claimed/noted-read");

  const TimestampOracle& timestamps = data().pd_leader()->timestamps_;
  const Timestamp next = MakeTimestamp(timestamps.next_ms_, timestamps.next_number_);
  CHECK(With(ledger().newest_commit_, next).empty());
  CHECK(With(ledger().newest_commit_, next.Next()) == "state-claimed/acknowledged-commit");
  CHECK(With(leaders.newest_timestamp_, next.Previous()).empty());
  CHECK(With(leaders.newest_timestamp_, next) == "state-claimed/visible-commit");
  // The logged limit is still ahead of the present.
  CHECK(With(data().time().ms_, driver().state().timestamps_below_ms()) == "state-claimed/known-time");

  std::shared_ptr<txn::Led>& led = leaders.led_.at(peer().region_id());
  const auto forgotten = std::make_shared<txn::Led>();
  forgotten->leadership = led->leadership;
  forgotten->garbage = led->garbage;
  forgotten->adopted = led->adopted;
  CHECK(With(led, forgotten) == "state-held/unlearned-leaderships");
}

TEST_CASE_FIXTURE(InspectedStore, "StateChecker: resolved marks, at each step that combines them") {
  Transactions& transactions = services().transactions_;
  const Timestamp unsafe = data().transactional().safe_point().Next();
  const auto raised = [&](KeyRangeMap<Timestamp> marks) {
    marks.Raise(TxnRow("k"), TxnRow("l"), unsafe);
    return marks;
  };
  KeyRangeMap<Timestamp>& own = transactions.garbage_->resolved_;
  KeyRangeMap<Timestamp>& collected = transactions.driver_->resolved_.marks_;
  CHECK(With(own, raised(own)) == "state-claimed/store-resolved");
  CHECK(With(collected, raised(collected)) == "state-claimed/pd-resolved");
  CHECK(With(transactions.driver_->removable_, unsafe) == "state-claimed/pd-removable");
}

TEST_CASE_FIXTURE(InspectedStore, "StateChecker: safe points that no region has logged") {
  txn::Leaders& leaders = data().transactional();
  CHECK(With(leaders.safe_point_, Timestamp(kHuge)) == "state-claimed/adopted-safe-point");

  // A new leadership that says that it knows the safe point, but has not asked for it.
  std::shared_ptr<txn::Led>& led = leaders.led_.at(peer().region_id());
  const GarbagePoints none;
  const auto presuming = std::make_shared<txn::Led>();
  presuming->leadership = led->leadership;
  presuming->garbage = &none;
  presuming->asked_at_version = led->asked_at_version;
  CHECK(With(led, presuming) == "state-claimed/learned-safe-point");
}

TEST_CASE_FIXTURE(InspectedStore, "StateChecker: the safe point passes a hold") {
  PdState& state = driver().state_;
  ServiceSafePoint& hold = state.services_["export"];
  hold = {.service = "export", .safe_point = state.gc_safe_point(), .expires_ms = ServiceSafePoint::kNever};
  CHECK(With(state.gc_safe_point_, state.gc_safe_point().Next()) == "state-claimed/held-safe-point");
}

TEST_CASE_FIXTURE(InspectedStore, "StateChecker: what a region must pass on with its keys") {
  Fences fences;
  fences.Apply(DeletionFence(Keyspace{5}));
  machine().fences_ = std::make_shared<const Fences>(fences);
  CHECK(With(machine().fences_, nullptr) == "state-monotonic/keyspace-fence");

  machine().erased_.Add({.keys = {TxnRow("k"), TxnRow("m")}, .at = Timestamp(kHuge)});
  ErasedRanges narrower;
  narrower.Add({.keys = {TxnRow("k"), TxnRow("l")}, .at = Timestamp(kHuge)});
  CHECK(With(machine().erased_, narrower) == "state-monotonic/erased-point");

  uint64_t& version = peer().region_.epoch.version;
  const WriteId id{.session = {.opened_ms = kHuge}, .number = 1, .lowest_unanswered = 1};
  ledger().OnWrite(TxnRow("k"), id, version);
  CHECK(With(version, version + 1) == "state-claimed/forgotten-writes");
  machine().memory_.Admit(id, false);
  CHECK(With(version, version + 1).empty());
}

TEST_CASE_FIXTURE(InspectedStore, "StateChecker: a write that a backup's pin would not notice") {
  const auto write_and_forget = [this](uint64_t forgotten) {
    const uint64_t counted = machine().row_writes_;
    SendToRedis({{"SET", "k", "new"}});
    Await([&] { return machine().row_writes_ > counted && peer().settled(); });
    machine().row_writes_ = std::max(counted, machine().row_writes_ - forgotten);
  };
  CHECK(After([&] { write_and_forget(0); }).empty());
  CHECK(After([&] { write_and_forget(1); }) == "state-claimed/counted-writes");
}

TEST_CASE_FIXTURE(InspectedStore, "StateChecker: a pass of the scrub that has read nothing") {
  Scrubber::Progress& files = services().scrubber_.files_;
  ClusterOracle oracle(ClocksOf(world));
  StateChecker checker(world, oracle, &ledger());
  checker.Watch(kStore);
  const auto look = [&](uint64_t passes, uint64_t bytes) {
    files.passes = passes;
    files.bytes = bytes;
    checker.LookAtEverything();
    return Signature(oracle);
  };
  // The first look comes when the second pass has read its last file.
  CHECK(look(1, 200).empty());
  CHECK(look(2, 200).empty());
  CHECK(look(2, 300).empty());
  CHECK(look(3, 300).empty());
  CHECK(look(4, 300) == "state-claimed/scrubbed-bytes");
}

TEST_CASE_FIXTURE(InspectedStore, "StateChecker: the witness says when the process was checked before") {
  ClusterOracle oracle(ClocksOf(world));
  StateChecker checker(world, oracle, &ledger());
  checker.Watch(kStore);
  const auto look_later = [&] {
    world.RunFor(seconds(1));
    checker.LookAtEverything();
    return std::to_string(world.events());
  };
  const std::string first = look_later();
  const std::string last_good = look_later();
  world.RunFor(seconds(1));
  machine().garbage_.safe = Timestamp(kHuge);
  checker.LookAtEverything();
  CHECK(first != last_good);
  CHECK(oracle.verdict().words.ends_with("event " + first + ", and all of them last held at event " + last_good + "."));
}

TEST_CASE_FIXTURE(InspectedStore, "StateChecker: what a directory must keep") {
  CHECK(With(data().directory().ident_.format, kFirstClusterVersion) == "state-claimed/prepared-version");

  const auto set_policy = [this](uint64_t revision) {
    accesspb::Snapshot snapshot;
    snapshot.mutable_policy()->set_revision(revision);
    data().policy().users_ = std::make_unique<UserDirectory>(snapshot);
    data().policy().durable_ = true;
  };
  set_policy(2);
  const auto restart_with_older = [&] {
    world.Restart(NodeIdOf(kStore), sim::CrashKind::kProcessKill);
    Await([this] { return LayersOf(*world.NodeOf(NodeIdOf(kStore))).has_value(); });
    set_policy(1);
  };
  CHECK(After(restart_with_older) == "state-claimed/stored-policy");
}

TEST_CASE_FIXTURE(InspectedStore,
                  "StateChecker: safe points, reports and timers that stay behind in a cluster without faults") {
  const auto stop_collector = [this] {
    world.RunInNode(NodeIdOf(kStore), [this](Runtime&) { services().transactions_.garbage_->loop_.Reset(); });
  };
  std::string expected;
  SUBCASE("none does") {}
  SUBCASE("that of the placement driver") {
    stop_collector();
    expected = "state-stalled/pd-safe-point";
  }
  SUBCASE("that of a region, while a hold keeps the other") {
    stop_collector();
    PdState& state = driver().state_;
    state.gc_safe_point_ = state.gc_safe_point().Next();
    state.services_["export"] = {.safe_point = state.gc_safe_point(), .expires_ms = ServiceSafePoint::kNever};
    expected = "state-stalled/safe-point";
  }
  SUBCASE("the report of a region") {
    StoreAgent::LastReport& last = services().driver()->agent()->reported_.at(peer().region_id());
    last.next = last.next + seconds(3600);
    SendToRedis({{"SET", "k", "new"}});
    expected = "state-stalled/reported-index";
  }
  SUBCASE("the report of a member that has caught up") {
    StoreAgent::LastReport& last = services().driver()->agent()->reported_.at(peer().region_id());
    last.next = last.next + seconds(3600);
    const auto& reports = data().pd_leader()->coordinator()->view().regions();
    auto& known = const_cast<RegionReport&>(*reports.Find(peer().region_id()));  // NOLINT(*-const-cast)
    known.applied = LogIndex(kHuge);
    known.pending = {peer().id()};
    expected = "state-stalled/reported-caught-up";
  }
  Cleaner& redis = services().cleanup_.cleaners_.back();
  SUBCASE("a timer that does not fire") {
    world.RunInNode(NodeIdOf(kStore), [&redis](Runtime&) { redis.timers_->running_.Reset(); });
    SendToRedis({{"EXPIRE", "k", "2"}});
    expected = "state-stalled/next-timer";
  }
  SUBCASE("a key that has lost its timer") {
    SendToRedis({{"EXPIRE", "k", "2"}});
    world.RunFor(seconds(1));
    world.RunInNode(NodeIdOf(kStore),
                    [&redis](Runtime&) { REQUIRE(redis.task_.due().FireTimers(kHuge, 9).size() == 1); });
    expected = "state-stalled/first-expiry";
  }
  cluster.OnHealed();
  world.RunUntil([this] { return cluster.AfterEvent(), false; }, StateRules::kFollowsWithin + seconds(20));
  CHECK(Signature(cluster.oracle()) == expected);
}

TEST_CASE_FIXTURE(InspectedStore, "StateChecker: a leak fails the run at the store's next event") {
  const Admission::Ticket leaked(data().admission(), {.region = kFirstRegion, .bytes = 100});
  const Duration busy_until = world.LoopBusyUntil(NodeIdOf(kStore));
  world.RunUntil([&] { return world.LoopBusyUntil(NodeIdOf(kStore)) != busy_until; }, seconds(10));
  cluster.AfterEvent();
  CHECK(cluster.oracle().verdict().words.starts_with(
      "store 1: admitted-bytes is 100, but nothing is in progress that could release it\n"));
}

TEST_CASE_FIXTURE(InspectedStore, "LateRequestInvariant: a store serves what waited through a pause that it missed") {
  const auto put = [](ClientHost& host) { host.kv().Put("k", "v", host.DeadlineIn(seconds(20))).IgnoreError(); };
  const auto put_while_paused = [&] {
    world.PauseFor(NodeIdOf(kStore), seconds(3));
    world.Schedule(world.Now() + milliseconds(2990), "put", [&] { cluster.RunOnOperator("put", put); });
    world.RunUntil([&] { return cluster.AfterEvent(), false; }, seconds(30));
    return Signature(cluster.oracle());
  };
  // Also where the pause falls within a turn of its loop.
  for (int pause = 0; pause < 8; ++pause) CHECK(put_while_paused().empty());
  CHECK(world.FaultCount(sim::WorldFault::kLateTurn) > 0);
  services().stalls().checked_at_ = services().stalls().checked_at_ + hours(1);
  CHECK(put_while_paused() == "late-request/");
}

TEST_CASE_FIXTURE(InspectedStore, "StateChecker: replicated state of data regions") {
  GarbagePoints& garbage = machine().garbage_;
  uint64_t& clock_ms = machine().memory_.clock_ms_;
  CHECK(With(garbage.safe, Timestamp(1)) == "state-monotonic/safe-point");
  CHECK(With(garbage.removed, Timestamp(1)) == "state-monotonic/removal-point");
  CHECK(With(garbage.safe, Timestamp(kHuge)) == "state-claimed/safe-point");
  CHECK(With(garbage.removed, Timestamp(kHuge)) == "state-claimed/removal-point");
  CHECK(With(clock_ms, kHuge) == "state-claimed/expiry-clock");
  CHECK(WithEntry(machine().memory_.sessions_, WriteSession()) == "replica-divergence/beside-data");

  clock_ms = std::max<uint64_t>(clock_ms, 2);
  CHECK(With(clock_ms, 1) == "state-monotonic/expiry-clock");
  machine().merged_at_version_ = 1;
  CHECK(With(machine().merged_at_version_, 0) == "state-monotonic/merge-version");
  Fences fences;
  fences.Apply({.job = 7, .ranges = {{TxnRow("a"), TxnRow("b")}}});
  machine().fences_ = std::make_shared<const Fences>(fences);
  CHECK(With(machine().fences_, nullptr) == "state-monotonic/fence-phase");
}

TEST_CASE_FIXTURE(InspectedStore, "StateChecker: the placement driver") {
  PdState& state = driver().state_;
  PdLeader& leader = *data().pd_leader();
  CHECK(With(leader.timestamps_.next_ms_, 1) == "state-monotonic/next-timestamp");
  CHECK(With(leader.ids_.next_, 1) == "state-monotonic/next-id");
  CHECK(With(leader.timestamps_.next_ms_, state.timestamps_below_ms() + 1) == "state-claimed/next-timestamp");
  CHECK(With(leader.ids_.next_, kHuge) == "state-claimed/next-id");
  CHECK(With(leader.timestamps_.below_ms_, kHuge) == "state-claimed/timestamp-window");
  CHECK(With(leader.ids_.below_, kHuge) == "state-claimed/id-window");
  RegionIndex& index = leader.coordinator_->view_.index_;
  CHECK(With(index.weight_, 1) == "state-derived/placement-weight");
  CHECK(With(index.stores_.at(kStore).leaders, 99) == "state-derived/placement-index-stores");
  CHECK(With(leader.coordinator_->operators_.history_, {{.why = std::string(kBreaksRule)}}) ==
        "state-claimed/unsafe-operators");

  CHECK(With(state.gc_safe_point_, Timestamp()) == "state-monotonic/pd-safe-point");
  CHECK(With(state.version_, kFirstClusterVersion) == "state-monotonic/pd-cluster-version");
  EtcdHead& etcd = driver().etcd_.head_;
  etcd.compacted = 1;
  CHECK(With(etcd.revision, 0) == "state-monotonic/etcd-revision");
  CHECK(With(etcd.compacted, 0) == "state-monotonic/etcd-compacted");
  StoreState& removed = state.stores_[StoreId(9)].state = StoreState::kTombstone;
  CHECK(With(removed, StoreState::kUp) == "state-monotonic/pd-removed-stores");
  ++state.access_.revision;
  CHECK(With(state.access_.revision, 0) == "state-monotonic/pd-access-revision");
  const uint64_t timestamp_limit = state.timestamps_below_ms_++;
  CHECK(With(state.timestamps_below_ms_, timestamp_limit) == "state-monotonic/pd-timestamp-limit");
  const uint64_t id_limit = state.ids_below_++;
  CHECK(With(state.ids_below_, id_limit) == "state-monotonic/pd-id-limit");
}

TEST_CASE_FIXTURE(InspectedStore, "StateChecker: transactions") {
  txn::Leaders& leaders = data().transactional();
  CHECK(WithEntry(leaders.latches_.latches_, "k") == "state-held/latches");
  CHECK(WithEntry(leaders.lock_table_.least_commits_, "k") == "state-held/memory-locks");
  CHECK(With(leaders.lock_waits_.size_, 1) == "state-held/lock-waiters");
  CHECK(With(leaders.lock_waits_.keys_, {{"k", {{{Timestamp(1), 1}, nullptr}}}}) == "state-derived/lock-waiter-count");
  CHECK(WithEntry(services().transactions().deadlocks_.here_.waits_, {Timestamp(1), "k"}) ==
        "state-held/deadlock-edges");
  CHECK(With(leaders.lock_table_.largest_, Timestamp(1)) == "state-monotonic/largest-read");
  CHECK(With(services().transactions_.garbage_->progress_.at(peer().region_id()).resolved, Timestamp(kHuge)) ==
        "state-claimed/resolved-point");

  // New leaderships that say that they know of earlier reads, but have not asked for a timestamp.
  std::shared_ptr<txn::Led>& led = leaders.led_.at(peer().region_id());
  REQUIRE(led->knows_reads);
  const auto another = [&led] {
    auto copy = std::make_shared<txn::Led>();
    copy->leadership = led->leadership;
    copy->knows_reads = true;
    copy->garbage = led->garbage;
    copy->adopted = led->adopted;
    copy->newest_version = led->newest_version;
    return copy;
  };
  ledger().newest_reads_.clear();
  leaders.lock_table_.largest_ = Timestamp(1);
  CHECK(With(led, another()) == "state-claimed/largest-read");
  leaders.lock_table_.Raise(Timestamp(kHuge));
  CHECK(With(led, another()) == "state-claimed/newest-version");
}

TEST_CASE_FIXTURE(InspectedStore, "StateChecker: the services of a store") {
  RawReader& reader = services().raw().reader_;
  CHECK(With(reader.point_budget_.free_.available_, 0) == "state-held/point-read-budget");
  CHECK(With(reader.range_budget_.excess_.locked_, true) == "state-held/range-read-budget");
  CHECK(With(services().transactions().reads_.read_budget_.turn_.locked_, true) == "state-held/txn-read-budget");
  RegionWrites& writes = data().raw().led_.begin()->second;
  CHECK(WithEntry(writes.latches_, "k") == "state-held/raw-latches");
  CHECK(WithEntry(writes.log_end_.names_, {}) == "state-held/log-end-index");
  const std::shared_ptr<void> pause = std::make_shared<int>();
  CHECK(With(writes.pause_, pause) == "state-held/write-pause");
  CHECK(WithEntry(services().server().transport_.bundles_.open_, {}) == "state-held/unsent-bundles");
  CHECK(WithEntry(services().backups_.pins_.held_, 1) == "state-held/backup-pins");
  CHECK(WithEntry(services().backups_.pins_.ids_, {}) == "state-derived/backup-pin-index");
  CHECK(With(services().feeds_->read_budget_.turn_.locked_, true) == "state-held/feed-read-budget");
  const std::shared_ptr<txn::ChangeBudget>& change_budget = services().feeds_->index_budget_;
  CHECK(With(change_budget->bytes, 1) == "state-held/change-index-bytes");
  CHECK(With(data().transactional().led_.begin()->second->changes.budget_, change_budget) ==
        "state-held/change-indexes");
  CHECK(With(data().time().ms_, 1) == "state-monotonic/known-time");
  CHECK(With(data().time().ms_, kHuge) == "state-claimed/known-time");
  accesspb::Snapshot snapshot;
  snapshot.mutable_policy()->set_revision(1);
  data().policy().users_ = std::make_unique<UserDirectory>(snapshot);
  CHECK(With(data().policy().users_, nullptr) == "state-monotonic/policy-revision");
}

TEST_CASE_FIXTURE(InspectedStore, "StateChecker: replicas and logs") {
  const RegionId region = peer().region_id();
  CHECK(With(store().ranges_, {}) == "state-derived/in-range-index");
  RangeIndex& ranges = store().ranges_;
  auto& claim = ranges.by_begin_.at(ranges.begins_.at(region));
  CHECK(With(claim.region, RegionId(kHuge)) == "state-derived/in-range-index");
  CHECK(With(claim.end, TxnRow("k")) == "state-derived/in-range-index");
  CHECK(With(ranges.begins_.at(region), TxnRow("k")) == "state-derived/in-range-index");
  RangeIndex narrowed = ranges;
  narrowed.Set(region, TxnRow("k"), claim.end);
  CHECK(With(ranges, narrowed) == "state-derived/in-range-index");
  CHECK(With(store().merging_, {region}) == "state-derived/in-merging-list");
  CHECK(With(store().ticking_, {}) == "state-derived/in-ticking-list");
  CHECK(With(store().budgets_.pending_bytes.used_, kHuge) == "state-held/proposal-bytes");
  CHECK(With(store().budgets_.log_bytes.used_, kHuge) == "state-held/log-bytes");
  CHECK(With(peer().announced_, false) == "state-derived/raw-leaderships");
  CHECK(With(peer().applied_term_, Term(kHuge)) == "state-derived/leadership-term");
  CHECK(With(data().transactional().led_, {}) == "state-derived/txn-leaderships");
  CHECK(With(store().removals_.tombstones_, {{RegionId(kHuge), {.clearing = true}}}) ==
        "state-held/uncleared-replicas");
  CHECK(With(peer().installing_, true) == "state-held/installing-replicas");
  CHECK(WithEntry(store().ranges_.by_begin_, "nobody's") == "state-held/claimed-ranges");
  CHECK(With(data().directory().committer().queue_bytes_, kHuge) == "state-held/commit-queue-bytes");
  LogStore& logs = data().directory().logs();
  CHECK(With(logs.cache_bytes_, kHuge) == "state-derived/log-cache-bytes");
  CHECK(With(logs.Find(kPdRegion)->cache_.first_, LogIndex(kHuge)) == "state-derived/log-cache-end");
}

TEST_CASE_FIXTURE(InspectedStore, "StateChecker: the opposite mistake in each exact value") {
  RegionIndex& index = data().pd_leader()->coordinator_->view_.index_;
  CHECK(With(index.weight_, kHuge) == "state-derived/placement-weight");
  CHECK(With(index.stores_, {}) == "state-derived/placement-index-stores");
  CHECK(WithEntry(index.stores_, StoreId(9)) == "state-derived/placement-index-stores");
  CHECK(With(store().budgets_.log_bytes.used_, 0) == "state-held/log-bytes");
  CHECK(WithEntry(store().ranges_.begins_, kPdRegion) == "state-held/claimed-ranges");
  CHECK(With(peer().applied_term_, Term()) == "state-derived/leadership-term");
  LogStore& logs = data().directory().logs();
  CHECK(With(logs.cache_bytes_, 0) == "state-derived/log-cache-bytes");
  LogIndex& first_cached = logs.Find(kPdRegion)->cache_.first_;
  CHECK(With(first_cached, first_cached.Previous()) == "state-derived/log-cache-end");

  auto& proposals = peer().proposals_.waiting_;
  CHECK(After([&] { proposals.emplace_back().command = "uncounted"; }) == "state-held/proposal-bytes");
  proposals.pop_back();
  auto& batches = data().directory().committer().sync_.queue;
  CHECK(After([&] { batches.emplace_back().bytes = 1; }) == "state-held/commit-queue-bytes");
  batches.pop_back();
  auto& led = data().transactional().led_;
  CHECK(After([&] { led[RegionId(kHuge)] = led.begin()->second; }) == "state-derived/txn-leaderships");
  led.erase(RegionId(kHuge));
  decltype(data().raw().led_)::node_type taken;
  CHECK(After([&] { taken = data().raw().led_.extract(peer().region_id()); }) == "state-derived/raw-leaderships");
  data().raw().led_.insert(std::move(taken));

  machine().memory_.sessions_[WriteSession()];
  CHECK(With(machine().memory_.sessions_, {}) == "replica-divergence/beside-data");
}

TEST_CASE_FIXTURE(InspectedStore, "StateChecker: Redis") {
  RedisService& redis = layers().protocols.redis_.value();
  CHECK(With(redis.door_->load_.input_bytes, 1) == "state-held/redis-input-bytes");
  CHECK(With(redis.door_->load_.reply_bytes, 1) == "state-held/redis-reply-bytes");
  CHECK(With(redis.door_->load_.admitted_bytes, 1) == "state-held/redis-admitted-bytes");
  CHECK(With(redis.shared().counts.connected, 1) == "state-held/redis-sessions");
  CHECK(WithEntry(redis.shared().waits.waiters_, {}) == "state-held/redis-waiters");
  const std::tuple lane(RedisService::Lane::kWrites, RegionId(), StoreId());
  RedisBatches& batches = redis.batches_.try_emplace(lane, redis, /*writes=*/true).first->second;
  CHECK(With(batches.busy_, {"k"}) == "state-held/redis-batch-keys");
  CHECK(With(batches.waiting_, {nullptr}) == "state-held/redis-batch-jobs");
  CHECK(With(services().redis_coordination()->forwarded, 1) == "state-held/redis-forwarded");
}

}  // namespace
}  // namespace orrery::faults
