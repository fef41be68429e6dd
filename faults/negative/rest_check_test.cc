// The invariant "no-rest" fails while a client keeps a region awake or an index in use, and holds without one.

#include "faults/run/rest_check.h"

#include <doctest/doctest.h>

#include "client/feed/change_feed.h"
#include "client/transaction.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"

namespace orrery::faults {
namespace {

/// Empty if the cluster comes to rest while its client runs `work`.
std::string RestBeside(const std::function<void(ClientHost&)>& work) {
  sim::World world({.choices = {.seed = 1}});
  SimCluster cluster(world, {.stores = 3, .clients = 1, .placement = true, .finalized = true});
  cluster.Initialise();
  REQUIRE(world.RunUntil([&] { return cluster.initialised(); }, seconds(60)) == sim::RunOutcome::kConditionMet);
  world.RunFor(seconds(2));
  world.RunInNode(SimCluster::ClientNode(0), [&](Runtime&) { cluster.Client(0).Spawn("work", work); });
  const std::optional<Failure> failure = CheckRest(cluster, [] { return false; });
  for (const NodeId node : world.nodes()) world.Crash(node, sim::CrashKind::kProcessKill);
  return failure ? failure->outcome + "/" + failure->symptom : "";
}

TEST_CASE("Rest: an idle cluster sleeps under a feed, and frees its indexes") {
  CHECK(RestBeside([](ClientHost&) {}) == "");
}

TEST_CASE("Rest: a region that stays awake is reported") {
  const auto write = [](ClientHost& host) {
    while (true) {
      const auto transaction = host.transactions().Begin({}, host.DeadlineIn(seconds(5))).value();
      REQUIRE(transaction->Put("a", "1", host.DeadlineIn(seconds(5))).ok());
      REQUIRE(transaction->Commit(host.DeadlineIn(seconds(5))).ok());
      host.runtime().scheduler.SleepFor(seconds(1));
    }
  };
  CHECK(RestBeside(write) == "no-rest/awake");
}

TEST_CASE("Rest: a region is judged whether or not the feed has built its index") {
  const Region raw{.id = RegionId(5), .end = "x"};
  const Region transactional{.id = RegionId(6), .begin = "x"};
  const auto symptom = [&](const std::vector<LedRegion>& led) {
    return SleepRecord(false).AtCheckpoint({{raw.id, raw}, {transactional.id, transactional}}, led).symptom;
  };
  CHECK(symptom({{.region = &transactional, .is_awake = false, .has_change_index = true}}) == "");
  CHECK(symptom({{.region = &transactional, .is_awake = true, .has_change_index = false}}) == "awake");
  CHECK(symptom({{.region = &transactional, .is_awake = false, .has_change_index = false}}) == "no-index");
  CHECK(symptom({}) == "awake");
}

TEST_CASE("Rest: an index that stays is reported") {
  const auto follow = [](ClientHost& host) {
    ChangeFeed feed(host.transactions().regions(), host.rpc(), host.pd(), {});
    while (feed.Next(host.DeadlineIn(seconds(30))).ok()) continue;
  };
  CHECK(RestBeside(follow) == "no-rest/memory");
}

}  // namespace
}  // namespace orrery::faults
