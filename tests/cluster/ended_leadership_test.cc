#include <doctest/doctest.h>

#include <memory>

#include "faults/cluster/sim_cluster.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "server/node/store_data.h"
#include "server/node_layers.h"
#include "tests/cluster/cluster_fixture.h"
#include "txn/leaders.h"
#include "txn/mvcc/version_key.h"

namespace orrery {
namespace {

TEST_CASE("Leaders: a leadership that ends is freed although the placement driver has not answered about it") {
  Cluster cluster({.stores = 1, .founders = 1});
  REQUIRE(cluster.Initialise().ok());
  REQUIRE(cluster.Put("k", "v").ok());
  StoreData& data = LayersOf(*cluster.world().NodeOf(NodeId(1)))->data;
  Leadership& leadership = *data.transactional().Find(kFirstRegion).value()->leadership;
  CHECK(cluster.Run([&](KvClient&, AdminClient&) {
    Runtime& runtime = cluster.world().RuntimeOf(faults::kOperatorNode);
    const GarbagePoints points;
    txn::Leaders leaders(runtime, [&](RegionId) -> const GarbagePoints& { return points; });
    int questions = 0;
    const auto answer_late = [&](Deadline) -> Result<Timestamp> {
      ++questions;
      runtime.scheduler.SleepFor(seconds(2));
      return Timestamp(1);
    };
    leaders.UseTimestamps(answer_late);
    leaders.UseSafePoints(answer_late);
    const Task reads = runtime.domain.Spawn("reads", [&] { leaders.LearnReads(); });
    const Task safe_points = runtime.domain.Spawn("safe points", [&] { leaders.LearnSafePoints(); });
    leaders.OnLeadershipBegins(leadership);
    const std::weak_ptr<txn::Led> led = leaders.Find(kFirstRegion).value();
    runtime.scheduler.SleepFor(seconds(1));
    REQUIRE(questions == 2);
    leaders.OnLeadershipEnds(kFirstRegion);
    CHECK(led.expired());
    runtime.scheduler.SleepFor(seconds(2));  // The answers find nobody.
  }));
}

TEST_CASE("Leaders: a leadership that ends frees its change index although somebody still holds it") {
  Cluster cluster({.stores = 1, .founders = 1});
  REQUIRE(cluster.Initialise().ok());
  REQUIRE(cluster.Put("k", "v").ok());
  StoreData& data = LayersOf(*cluster.world().NodeOf(NodeId(1)))->data;
  Leadership& leadership = *data.transactional().Find(kFirstRegion).value()->leadership;
  CHECK(cluster.Run([&](KvClient&, AdminClient&) {
    const GarbagePoints points;
    txn::Leaders leaders(cluster.world().RuntimeOf(faults::kOperatorNode),
                         [&](RegionId) -> const GarbagePoints& { return points; });
    leaders.OnLeadershipBegins(leadership);
    const std::shared_ptr<txn::Led> led = leaders.Find(kFirstRegion).value();
    const auto budget = std::make_shared<txn::ChangeBudget>(txn::ChangeBudget{.bytes_max = 1000});
    const Bytes row = RowKey(KeyMode::kTransactional, Keyspace(), "k");
    led->changes.Follow({.begin = row, .end = txn::NextRowKey(row).value()}, Timestamp(1), budget);
    const RowChange rows[] = {
        {.family = ColumnFamily::kWrite, .key = txn::VersionKey(row, Timestamp(2)), .value = "v"}};
    const txn::ChangeIndex::Write write(led->changes, rows);
    REQUIRE(budget->bytes > 0);
    leaders.OnLeadershipEnds(kFirstRegion);
    CHECK(budget->bytes == 0);
  }));
}

}  // namespace
}  // namespace orrery
