// Damages etcd's leases and the read cache of a Redis transaction in a running store, and expects their checks to fail.

#include <doctest/doctest.h>

#include <functional>
#include <string>

#include "faults/cluster/sim_cluster.h"
#include "faults/invariants/store_inspection.h"
#include "faults/state/state_checker.h"
#include "faults/trace/promise_ledger.h"
#include "pd/state/pd_machine.h"
#include "server/node/store_data.h"
#include "server/node/store_protocols.h"
#include "server/node_layers.h"
#include "server/redis/cluster/cluster_transaction.h"

namespace orrery::faults {
namespace {

/// One store whose leader of etcd's keys is idle.
class IdleEtcdLeader {
 public:
  IdleEtcdLeader() {
    cluster.Initialise();
    const auto is_idle = [this] {
      return cluster.initialised() && leader().leads() && leader().loop_.fiber_->state() == Fiber::State::kWaiting &&
             leader().loop_.fiber_->waiting_in() == std::string_view("etcd requests");
    };
    REQUIRE(world.RunUntil(is_idle, seconds(120)) == sim::RunOutcome::kConditionMet);
  }
  ~IdleEtcdLeader() {
    for (const NodeId node : world.nodes()) world.Crash(node, sim::CrashKind::kProcessKill);
  }

  /// What a new checker reports that looks before `change` and after it.
  std::string After(const std::function<void()>& change) {
    ClusterOracle oracle(ClocksOf(world));
    StateChecker checker(world, oracle, &cluster.invariants().Get<StoreInspection>().tracer().ledger());
    checker.Watch(kStore);
    checker.LookAtEverything();
    change();
    checker.LookAtEverything();
    return oracle.verdict().kind;
  }

  NodeLayers layers() { return LayersOf(*world.NodeOf(NodeIdOf(kStore))).value(); }
  EtcdLeader& leader() { return layers().data.etcd_leader(); }
  EtcdState& etcd() { return const_cast<EtcdState&>(leader().machine_of_().etcd()); }

  static constexpr StoreId kStore{1};
  sim::World world{{.choices = {.seed = 3}}};
  SimCluster cluster{world, {.stores = 1, .clients = 1, .placement = true, .redis = true, .finalized = true}};
};

TEST_CASE_FIXTURE(IdleEtcdLeader, "StateChecker: each etcd lease has one deadline, which is its TTL away") {
  const Instant now = world.ClockOf(NodeIdOf(kStore)).value();
  EtcdLessor& lessor = leader().lessor_.value();
  const auto grant = [&](int64_t logged_ttl, int64_t timed_ttl, bool is_queued = true) {
    if (logged_ttl != 0) etcd().leases_[7] = logged_ttl;
    if (timed_ttl != 0) lessor.Renew(7, logged_ttl, now - milliseconds(1));
    std::string kind = After([&] {
      if (timed_ttl != 0) lessor.Renew(7, timed_ttl, now);
      if (!is_queued) lessor.by_deadline_.clear();
    });
    etcd().leases_.clear();
    lessor.deadlines_.clear();
    lessor.by_deadline_.clear();
    return kind;
  };
  CHECK(grant(5, 5).empty());
  CHECK(grant(5, 4) == "etcd-lease-end");
  CHECK(grant(5, 6) == "etcd-lease-end");
  CHECK(grant(5, 0) == "etcd-lease-deadlines");
  CHECK(grant(0, 5) == "etcd-lease-deadlines");
  CHECK(grant(5, 5, false) == "etcd-lease-queue");
}

TEST_CASE_FIXTURE(IdleEtcdLeader, "StateChecker: exactly the keys with a lease are attached, and their lease exists") {
  EtcdLessor& lessor = leader().lessor_.value();
  CHECK(After([&] { etcd().attachments_.emplace(7, "key"); }) == "etcd-attached-keys");
  etcd().history_.Append({.revision = 2}, {.key = "key", .version = 1, .lease = 7});
  CHECK(After([] {}) == "etcd-keys-of-ended-leases");
  etcd().leases_[7] = 5;
  lessor.Renew(7, 5, world.ClockOf(NodeIdOf(kStore)).value());
  CHECK(After([] {}).empty());
  CHECK(After([&] { etcd().attachments_.clear(); }) == "etcd-attached-keys");
}

TEST_CASE_FIXTURE(IdleEtcdLeader, "StateChecker: a Redis transaction caches the rows of its snapshot") {
  auto& versions = const_cast<VersionAudit&>(cluster.invariants().Get<StoreInspection>().tracer().ledger().versions_);
  txn::CommitRecord record;
  record.kind = txn::CommitKind::kPut;
  record.start = Timestamp(10);
  record.value = "value";
  versions.keys_[TxnRow("key")].versions[Timestamp(20)] = {.record = record};
  RedisStorage& storage = layers().protocols.redis_->storage();
  const auto cached = [&](uint64_t snapshot, const std::optional<Bytes>& row) {
    const NodeId node = SimCluster::ClientNode(0);
    std::optional<RedisClusterTransaction> transaction;
    world.RunInNode(node, [&](Runtime&) {
      transaction.emplace(dynamic_cast<ClientHost&>(*world.NodeOf(node)).transactions(), nullptr, Timestamp(snapshot));
    });
    dynamic_cast<RedisOpenTransactions&>(storage).open_transactions.PushBack(&*transaction);
    std::string kind = After([&] { transaction->Remember("key", row); });
    world.RunInNode(node, [&](Runtime&) { transaction.reset(); });
    return kind;
  };
  CHECK(cached(20, "value").empty());
  CHECK(cached(19, std::nullopt).empty());
  CHECK(cached(20, std::nullopt) == "redis-cached-row");
  CHECK(cached(19, "value") == "redis-cached-row");
  CHECK(cached(20, "other") == "redis-cached-row");
}

}  // namespace
}  // namespace orrery::faults
