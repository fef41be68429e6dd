#include <doctest/doctest.h>

#include "runtime/fiber/scheduler.h"
#include "server/redis/cluster/cluster_storage.h"
#include "tests/cluster/transaction_scene.h"

// The storage under Redis commands, over the transactions of a cluster.

namespace orrery {
namespace {

TEST_CASE("Redis storage: a read below the safe point is a conflict, so that the whole transaction starts again") {
  Cluster cluster({.placement = true, .versions_kept = seconds(2)});
  TellWith(cluster, [&](const TransactionScene& scene) {
    const auto storage = NewClusterRedisStorage(scene.runtime, scene.rpc, scene.pd, {StoreId(1)});
    const auto transaction = storage->Begin(scene.In(seconds(10))).value();
    CHECK(transaction->Get("early", scene.In(seconds(10))).ok());
    scene.runtime.scheduler.SleepFor(seconds(60));
    const Deadline deadline = scene.In(seconds(10));
    CHECK(transaction->Get("late", deadline).code() == StatusCode::kConflict);
    CHECK(transaction->BatchGet({"late", "later"}, deadline).code() == StatusCode::kConflict);
    CHECK(transaction->Scan({.begin = "a", .end = "z"}, deadline).code() == StatusCode::kConflict);
  });
}

}  // namespace
}  // namespace orrery
