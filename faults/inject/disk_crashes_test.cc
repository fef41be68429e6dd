#include "faults/inject/disk_crashes.h"

#include <doctest/doctest.h>

#include <set>
#include <string>
#include <vector>

#include "faults/recovery/offline_tool.h"
#include "faults/scenario/run_features.h"
#include "runtime/offload.h"
#include "runtime/runtime.h"

namespace orrery::faults {
namespace {

constexpr NodeId kCrashedMachine{1};

sim::WorldOptions WorldWithFeature(uint64_t seed, std::string_view feature) {
  return {.choices = {.seed = seed, .buggify_sites = {{std::string(feature), true}}, .buggify_active = 1}};
}

Status WriteFileInJob(Runtime& runtime, const std::string& path) {
  Status status;
  runtime.offload.Run(Lane::kBackground, [&] { status = runtime.disk.WriteFileDurably(path, "content"); });
  return status;
}

/// Runs a command that writes twelve kinds of file to its end, and returns how often it crashed.
uint64_t CrashesOfCommand(sim::World& world) {
  const uint64_t before = world.FaultCount(sim::WorldFault::kCrashInDisk);
  const Status status = RunOfflineToolToEnd(world, kCrashedMachine, [](Runtime& runtime) {
    for (char name = 'a'; name < 'm'; ++name) ORRERY_RETURN_IF_ERROR(WriteFileInJob(runtime, std::string(1, name)));
    return Status::Ok();
  });
  CHECK(status.ok());
  return world.FaultCount(sim::WorldFault::kCrashInDisk) - before;
}

TEST_CASE("Disk crashes: about half of all starts are interrupted, but only while crashes are on") {
  sim::World world(WorldWithFeature(1, kCrashesInStart));
  world.AddNode(kCrashedMachine, nullptr, {.has_engine = false});
  DiskCrashes crashes(world);
  for (int run = 0; run < 10; ++run) CHECK(CrashesOfCommand(world) == 0);
  crashes.StartWithInstantRestarts();
  uint64_t interrupted = 0;
  for (int run = 0; run < 200; ++run) interrupted += CrashesOfCommand(world) > 0 ? 1 : 0;
  CHECK(interrupted >= 80);
  CHECK(interrupted <= 140);
  CHECK(world.FaultCount(sim::WorldFault::kPowerLoss) > 0);
  CHECK(world.FaultCount(sim::WorldFault::kProcessKill) > 0);
  crashes.Stop();
  for (int run = 0; run < 10; ++run) CHECK(CrashesOfCommand(world) == 0);
}

TEST_CASE("Disk crashes: a run that does not name the feature has none, even with every buggify site active") {
  sim::World world(WorldWithFeature(1, kReadsBack));
  world.AddNode(kCrashedMachine, nullptr, {.has_engine = false});
  DiskCrashes crashes(world);
  crashes.StartWithInstantRestarts();
  for (int run = 0; run < 20; ++run) CHECK(CrashesOfCommand(world) == 0);
}

TEST_CASE("Disk crashes: one rare file draws more of them than a hundred files of a usual kind") {
  uint64_t at_usual = 0;
  uint64_t at_rare = 0;
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    sim::World world(WorldWithFeature(seed, kCrashesAtRareOperations));
    world.AddNode(kCrashedMachine, nullptr, {.has_engine = false});
    DiskCrashes crashes(world);
    const auto crashes_in = [&world](const std::string& kind, int files) {
      const auto write = [&](Runtime& runtime) {
        for (int i = 0; i < files; ++i) ORRERY_RETURN_IF_ERROR(WriteFileInJob(runtime, kind + std::to_string(i)));
        return Status::Ok();
      };
      return RunOfflineTool(world, kCrashedMachine, write).has_value() ? 0U : 1U;
    };
    CHECK(crashes_in("usual", 300) == 0);
    crashes.StartWithInstantRestarts();
    at_usual += crashes_in("usual", 100);
    at_rare += crashes_in("rare", 1);
  }
  CHECK(at_rare > at_usual);
}

TEST_CASE("Disk crashes: a sweep crashes each step of a procedure once, after the same prefix") {
  const auto run = [](uint64_t number, uint64_t expected_crashes) {
    sim::WorldOptions options;
    PinCrashStep({"storage.damage.recorded", number}, options.choices);
    sim::World world(options);
    world.AddNode(kCrashedMachine, nullptr, {.has_engine = false});
    DiskCrashes crashes(world);
    crashes.StartWithInstantRestarts();
    const Status status = RunOfflineToolToEnd(world, kCrashedMachine, [](Runtime& runtime) {
      for (int i = 0; i < 100; ++i) {
        if (i == 50) runtime.probes.Hit("storage.damage.recorded");
        ORRERY_RETURN_IF_ERROR(WriteFileInJob(runtime, i == 50 ? "rare" : "usual"));
      }
      return Status::Ok();
    });
    CHECK(status.ok());
    CHECK(world.FaultCount(sim::WorldFault::kCrashInDisk) == expected_crashes);
    return crashes.procedure_steps();
  };
  // The rare file is created, truncated, written, synced and renamed. Eight routine operations follow.
  const std::vector<std::string> steps = run(0, 0);
  REQUIRE(steps.size() == 13);
  CHECK(std::set(steps.begin(), steps.end()).size() == 13);
  for (uint32_t step = 1; step <= 13; ++step) CHECK(run(step, 1) == std::vector(steps.begin(), steps.begin() + step));
  CHECK(run(14, 0) == steps);
}

TEST_CASE("Disk crashes: an operation has no effect before its crash, and its whole effect after it") {
  for (const sim::CrashPoint point : {sim::CrashPoint::kBefore, sim::CrashPoint::kAfter}) {
    sim::World world({});
    world.AddNode(kCrashedMachine, nullptr, {.has_engine = false});
    world.ChooseDiskCrashes([point](NodeId, sim::DiskOpKind kind, std::string_view) {
      return kind == sim::DiskOpKind::kWrite ? std::optional(sim::DiskCrash{.point = point}) : std::nullopt;
    });
    // On the loop, so that the process sees its disk fail and wants to exit.
    const auto write = [](Runtime& runtime) { return runtime.disk.WriteFileDurably("file", "content"); };
    CHECK(!RunOfflineTool(world, kCrashedMachine, write).has_value());
    CHECK(world.exits().empty());
    const Bytes stored(world.DiskOf(kCrashedMachine).Peek("file.tmp").value_or("absent"));
    CHECK(stored == (point == sim::CrashPoint::kAfter ? "content" : ""));
  }
}

}  // namespace
}  // namespace orrery::faults
