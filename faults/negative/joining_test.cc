// Each invariant of joining fails when the operator does behind the stores' backs what they would refuse.

#include <doctest/doctest.h>

#include "faults/joining/joining_drill.h"
#include "faults/scenario/knobs.h"
#include "runtime/clock.h"
#include "server/join/founding.h"
#include "storage/store_ident.h"

namespace orrery::faults {
namespace {

/// Three machines whose cluster has been founded.
struct JoinedScene {
  JoinedScene() {
    for (size_t i = 0; i < 3; ++i) machines.SwitchOn(i);
    REQUIRE(Init().ok());
    REQUIRE(machines.Run(seconds(30), [this] { return machines.Unsettled().empty(); }));
  }
  ~JoinedScene() {
    for (const NodeId node : world.nodes()) world.Crash(node, sim::CrashKind::kProcessKill);
  }

  Status Init(size_t endpoints = 3) {
    machines.Start(0, [this, endpoints](Runtime& runtime, joining::Dialer& dialer) {
      const Deadline deadline = Deadline::After(runtime.clock.Now(), seconds(10));
      ORRERY_ASSIGN_OR_RETURN(
          founded, joining::FoundCluster(runtime, dialer, JoinedCluster::Addresses(endpoints), true, deadline));
      return Status::Ok();
    });
    machines.Run(seconds(30), [this] { return machines.ResultOf(0).has_value(); });
    return machines.ResultOf(0).value_or(Status(StatusCode::kCancelled, "an invariant has failed"));
  }
  void Empty(size_t machine) {
    machines.SwitchOff(machine, sim::CrashKind::kPowerLoss);
    machines.ExchangeDisk(machine, std::nullopt);
  }
  /// Gives the machine an empty directory of that store, without asking the cluster.
  void Forge(size_t machine, StoreId store) {
    Empty(machine);
    const joining::Place place{.cluster = founded.cluster, .store = store, .known = {}};
    machines.DiskOf(machine).Boot();
    REQUIRE(joining::SettleBlank(machines.DiskOf(machine), place, {}, Incarnation(machine + 1)).ok());
    machines.SwitchOn(machine);
  }
  std::string Outcome() {
    machines.Run(seconds(10));
    return machines.failure().value_or(Failure{.outcome = "ok"}).outcome;
  }

  sim::World world{{.choices = {.seed = 1}}};
  JoinedCluster machines{world, {.placement = true, .options = DrawStoreOptions(Random(1), false)}, Random(1)};
  joining::FoundedCluster founded;
};

TEST_CASE("Joining: a second cluster is founded only if no directory of the first is left") {
  JoinedScene scene;
  for (const size_t machine : {0, 1}) {
    scene.Empty(machine);
    scene.machines.SwitchOn(machine);
  }
  CHECK(scene.Init().ok());
  CHECK(scene.founded.existed);
  CHECK(scene.Outcome() == "ok");
  CHECK_FALSE(scene.machines.StoreOn(0).valid());
  CHECK(scene.Init(2).code() == StatusCode::kConflict);  // Both have found the third.
  for (const size_t machine : {0, 1, 2}) scene.Empty(machine);
  for (const size_t machine : {0, 1, 2}) scene.machines.SwitchOn(machine);
  CHECK(scene.Outcome() == "ok");
  scene.Init().IgnoreError();
  CHECK(scene.Outcome() == "joining-second-cluster");
}

TEST_CASE("Joining: two addresses have one id") {
  JoinedScene scene;
  scene.Forge(3, StoreId(2));
  CHECK(scene.Outcome() == "joining-id-twice");
}

TEST_CASE("Joining: empty directories replace a majority of a region") {
  JoinedScene scene;
  scene.Forge(0, StoreId(1));
  scene.Forge(1, StoreId(2));
  CHECK(scene.Outcome() == "joining-lost-write");
}

TEST_CASE("Joining: a name becomes unknown behind the script's back, which a failing name server does not show") {
  JoinedScene scene;
  const std::string host = "store" + ToString(JoinedCluster::NameOf(0));
  scene.world.SetName(host, {.fails = true});
  scene.machines.Run(seconds(20));
  CHECK(scene.Outcome() == "ok");
  CHECK(scene.world.SightingOf("server.address.resolver_failed").count > 0);
  scene.world.SetName(host, {});
  scene.machines.Run(seconds(10));
  CHECK(scene.Outcome() == "joining-wrong-address");
}

TEST_CASE("Joining: a store is stopped while another one is down") {
  JoinedScene scene;
  scene.machines.CheckMayStop(0);
  scene.machines.SwitchOff(0, sim::CrashKind::kProcessKill);
  CHECK(scene.Outcome() == "ok");
  scene.machines.CheckMayStop(1);
  CHECK(scene.Outcome() == "joining-lost-majority");
}

TEST_CASE(
    "Joining: a founder that was replaced before it registered does not return, also if it starts before the others") {
  sim::World world({.choices = {.seed = 1}});
  JoinedCluster machines(world, {.placement = true, .options = DrawStoreOptions(Random(1), false)}, Random(1));
  const auto init = [](Runtime& runtime, joining::Dialer& dialer) {
    const Deadline deadline = Deadline::After(runtime.clock.Now(), seconds(30));
    return joining::FoundCluster(runtime, dialer, JoinedCluster::Addresses(3), true, deadline).status();
  };
  for (size_t i = 0; i < 3; ++i) machines.SwitchOn(i);
  machines.Start(0, init);
  REQUIRE(machines.Run(seconds(30), [&] { return machines.HoldsDriver(2); }));
  REQUIRE_FALSE(machines.IsRegistered(2));
  machines.SwitchOff(2, sim::CrashKind::kProcessKill);
  const JoinedCluster::Disk founder = machines.ExchangeDisk(2, std::nullopt);
  machines.SwitchOn(2);
  REQUIRE(machines.Run(seconds(60), [&] { return machines.Unsettled().empty(); }));

  for (size_t i = 0; i < 3; ++i) machines.SwitchOff(i, sim::CrashKind::kProcessKill);
  const Bytes identity(founder->content->Peek(kStoreIdentFile).value());
  machines.ExchangeDisk(2, founder);
  machines.SwitchOn(2);
  machines.Run(seconds(10));
  for (const size_t machine : {0, 1}) machines.SwitchOn(machine);
  CHECK(machines.Run(seconds(30), [&] { return machines.IsRefused(2) || machines.IsRegistered(2); }));
  const bool is_refused = machines.IsRefused(2);
  machines.SwitchOff(2, sim::CrashKind::kProcessKill);
  // Once it has lost its replica, it may begin anew like any empty directory.
  CHECK((is_refused || machines.DiskOf(2).Peek(kStoreIdentFile).value() != identity));
  for (const NodeId node : world.nodes()) world.Crash(node, sim::CrashKind::kProcessKill);
}

TEST_CASE("Joining: a cluster is founded while its founders are paused in turn") {
  sim::World world({.choices = {.seed = 1}});
  JoinedCluster machines(world, {.placement = true, .options = DrawStoreOptions(Random(1), false)}, Random(1));
  for (size_t i = 0; i < 3; ++i) machines.SwitchOn(i);
  machines.Start(0, [](Runtime& runtime, joining::Dialer& dialer) {
    const auto init = [&](Duration patience) {
      const Deadline deadline = Deadline::After(runtime.clock.Now(), patience);
      return joining::FoundCluster(runtime, dialer, JoinedCluster::Addresses(3), false, deadline).status();
    };
    runtime.scheduler.SleepFor(seconds(1));
    init(milliseconds(90)).IgnoreError();  // It only adopts the founders, which then start as stores.
    runtime.scheduler.SleepFor(seconds(5));
    return init(seconds(120));
  });
  const auto has_ended = [&] { return machines.ResultOf(0).has_value(); };
  machines.Run(seconds(3));
  REQUIRE(world.SightingOf("server.join.adopted").count == 3);
  REQUIRE_FALSE(machines.HoldsDriver(0));
  constexpr Duration kPause = milliseconds(1200);
  constexpr Duration kGap = milliseconds(150);  // All greet in it, but the last one to resume still refuses requests.
  for (size_t turn = 0; turn < 110 && !has_ended(); ++turn) {
    world.PauseFor(JoinedCluster::NodeOf(turn % 3), kPause);
    machines.Run(kPause + kGap, has_ended);
  }
  REQUIRE(has_ended());
  CHECK(machines.ResultOf(0)->ToString() == "OK");
  CHECK(world.SightingOf("server.stall.paused").count >= 3);
  for (const NodeId node : world.nodes()) world.Crash(node, sim::CrashKind::kProcessKill);
}

TEST_CASE("Joining drill: the founders' disks hang") {
  sim::World world({.choices = {.seed = 1}});
  SimCluster earlier(world, {.placement = true, .options = DrawStoreOptions(Random(1), false)});
  JoiningDrill drill(earlier, Random(1));
  for (size_t i = 0; i < 3; ++i) world.DiskOf(JoinedCluster::NodeOf(i)).SetStuck(true);
  CHECK(drill.Run(seconds(5)).value_or(Failure{.outcome = "ok"}).outcome == "joining-no-progress");
  for (const NodeId node : world.nodes()) world.Crash(node, sim::CrashKind::kProcessKill);
}

}  // namespace
}  // namespace orrery::faults
