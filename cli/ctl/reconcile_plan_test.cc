#include "cli/ctl/reconcile_plan.h"

#include <doctest/doctest.h>

#include <vector>

namespace orrery::cli {
namespace {

using enum ClusterState;
using enum ReconcileStep;

/// Five stores with data, whose processes all exist.
Observation FiveStores(ClusterState state) {
  Observation seen{.state = state, .stores = {}, .surplus = {3, 4}, .knows_names = true, .silence = {}};
  for (uint32_t number = 0; number < 5 && (state == kServing || state == kDown); ++number) {
    seen.stores.push_back({number, StoreId(number + 1), StoreCondition::kUp, 7});
  }
  return seen;
}

ReconcilePlan PlanForThree(ReconcileStep step, const Observation& seen, bool has_stayed_down = false) {
  return PlanReconciling(step, {.pattern = "db-{}.example:7700", .count = 3}, seen, has_stayed_down);
}

TEST_CASE("Reconcile: only addresses of the series have a number") {
  const WantedStores wanted{.pattern = "db-{}.example:7700", .count = 3};
  CHECK(wanted.NumberOf("db-12.example:7700") == 12);
  for (const char* other : {"db-.example:7700", "db-01.example:7700", "db-1.example:7701", "db-x.example:7700", ""}) {
    CHECK(!wanted.NumberOf(other));
  }
}

TEST_CASE("Reconcile: only an installation founds, and only a serving cluster is changed") {
  for (const ClusterState state : {kNeverFounded, kServing, kDown, kUnknown}) {
    for (const ReconcileStep step : {kBefore, kInstall, kAfter}) {
      const ReconcilePlan plan = PlanForThree(step, FiveStores(state));
      CHECK(plan.founds == (step == kInstall && state != kUnknown));
      CHECK(plan.drain.size() == (step != kInstall && state == kServing ? 2 : 0));
      CHECK(plan.remove.empty());
      CHECK((!plan.sets_settings || state == kServing));
      CHECK((plan.is_done && plan.refusal.ok()) == (step != kInstall && state == kNeverFounded));
    }
  }
}

TEST_CASE("Reconcile: an installation names the stores that it lacks") {
  for (const ClusterState state : {kServing, kDown}) {
    const Status refusal = PlanForThree(kInstall, FiveStores(state), state == kDown).refusal;
    CHECK(refusal.message().find("db-3.example:7700 and db-4.example:7700: install it with 5") != std::string::npos);
  }
  CHECK(PlanForThree(kInstall, FiveStores(kDown)).refusal.ok());
}

TEST_CASE("Reconcile: a cluster that does not serve blocks only a change that takes a process away") {
  for (const ClusterState state : {kDown, kUnknown}) {
    Observation seen = FiveStores(state);
    CHECK(PlanForThree(kBefore, seen, state == kDown).refusal.ok() == (state == kUnknown));
    seen.surplus.clear();
    CHECK(PlanForThree(kBefore, seen, state == kDown).is_done);
  }
}

TEST_CASE("Reconcile: a store is removed once it is empty, and a working name server denies its name") {
  Observation seen = FiveStores(kServing);
  for (const size_t number : {1, 3, 4}) seen.stores[number].condition = StoreCondition::kDraining;
  seen.stores[3].replicas = seen.stores[4].replicas = 0;
  seen.stores[3].holds_driver = true;
  seen.stores[0].condition = StoreCondition::kSilent;
  CHECK(!PlanForThree(kBefore, seen).is_done);
  CHECK(PlanForThree(kBefore, seen).note.ends_with("of the placement driver; db-0.example:7700 is down"));
  seen.stores[3].holds_driver = false;
  CHECK(PlanForThree(kBefore, seen).is_done);
  CHECK(PlanForThree(kBefore, seen).keep == std::vector{StoreId(2)});
  CHECK(PlanForThree(kInstall, seen).refusal.ok());
  seen.surplus = {4};
  CHECK(PlanForThree(kBefore, seen).remove.empty());
  CHECK(PlanForThree(kAfter, seen).remove == std::vector{StoreId(4)});
  CHECK(!PlanForThree(kAfter, seen).is_done);
  seen.surplus.clear();
  CHECK(PlanForThree(kAfter, seen).is_done);
  seen.knows_names = false;
  CHECK(PlanForThree(kAfter, seen).remove.empty());
}

TEST_CASE("Reconcile: a surplus shard is drained, and removed only once its machine runs without it") {
  Observation seen = FiveStores(kServing);
  seen.stores.resize(3);
  seen.stores.push_back({.number = 1, .id = StoreId(9), .condition = StoreCondition::kUp, .replicas = 2, .shard = 1});
  CHECK(PlanReconciling(kBefore, {.pattern = "db-{}:7700", .count = 3, .shards = 2}, seen, false).is_done);
  CHECK(PlanForThree(kInstall, seen).refusal.message().find("with 2 shards") != std::string::npos);
  CHECK(PlanForThree(kBefore, seen).drain == std::vector{StoreId(9)});
  seen.stores.back().condition = StoreCondition::kDraining;
  seen.stores.back().replicas = 0;
  CHECK(PlanForThree(kBefore, seen).is_done);
  CHECK(PlanForThree(kAfter, seen).remove.empty());
  seen.stores.back().is_switched_off = true;
  CHECK(PlanForThree(kAfter, seen).remove == std::vector{StoreId(9)});
}

}  // namespace
}  // namespace orrery::cli
