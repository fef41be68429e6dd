#include <doctest/doctest.h>

#include "sim/interpose/interpose.h"
#include "tests/cluster/redis_leader_scene.h"

namespace orrery {
namespace {

/// At the leader, of one more such command in a pipeline.
uint64_t MarginalAllocations(const RedisWords& words) {
  constexpr uint64_t kMore = 32;
  uint64_t allocations = 0;
  LeaderScene scene;
  scene.Tell([&] {
    RedisVisit visit = scene.Connect(scene.leader);
    const auto run = [&](uint64_t count) {
      RedisCommands commands(count, words);
      for (size_t i = 0; i < count; ++i) {
        commands[i][1] = "key:" + std::to_string(1'000'000 + i);
        scene.Ask(visit, {{"SET", commands[i][1], Bytes(100, 'v')}});
      }
      scene.Ask(visit, commands);
      return scene.CostOf([&] { scene.Ask(visit, commands); }).allocations;
    };
    const uint64_t few = run(kMore);
    allocations = (run(2 * kMore) - few) / kMore;
  });
  return allocations;
}

TEST_CASE("Redis budgets: allocations of a command") {
  const uint64_t get = MarginalAllocations({"GET", ""});
  const uint64_t set = MarginalAllocations({"SET", "", Bytes(100, 'v')});
  CHECK(get <= 4);
  CHECK(set <= 50);                                                  // With its share of replication and of the engine.
  CHECK((get > 0) == sim::SetPlacement(sim::Placement::kPlain, 0));  // Under a sanitizer nothing is counted.
}

}  // namespace
}  // namespace orrery
