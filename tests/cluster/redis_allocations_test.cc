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

/// At all three stores, of one more such command in a pipeline. The keys exist already.
uint64_t MarginalClusterAllocations(const RedisWords& words) {
  constexpr uint64_t kMore = 32;
  uint64_t allocations = 0;
  LeaderScene scene;
  scene.Tell([&] {
    RedisVisit visit = scene.Connect(scene.leader);
    const auto run = [&](uint64_t count) {
      RedisCommands commands(count, words);
      const auto write = [&] {
        for (RedisWords& command : commands) command.back().front()++;
        scene.Ask(visit, commands);
        scene.Sleep(milliseconds(200));  // Until the followers have applied it.
      };
      for (size_t i = 0; i < count; ++i) commands[i][1] = "key:" + std::to_string(100'000'000'000 + i);
      write();
      uint64_t sum = 0;
      for (scene.leader = 1; scene.leader <= 3; ++scene.leader) {  // CostOf counts at that store.
        uint64_t least = UINT64_MAX;                               // Without the work of its timers.
        for (int i = 0; i < 5; ++i) least = std::min(least, scene.CostOf(write).allocations);
        sum += least;
      }
      return sum;
    };
    const uint64_t few = run(kMore);
    allocations = (run(3 * kMore) - few) / (2 * kMore);
  });
  return allocations;
}

TEST_CASE("Redis budgets: allocations of a write at all of its replicas, with their notes for cleanup") {
  CHECK(MarginalClusterAllocations({"SET", "", Bytes(100, '0')}) <= 75);
  CHECK(MarginalClusterAllocations({"HSET", "", "field", Bytes(100, '0')}) <= 130);
}

}  // namespace
}  // namespace orrery
