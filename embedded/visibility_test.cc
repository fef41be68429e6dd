#include <doctest/doctest.h>

#include "embedded/buffered_transaction.h"
#include "embedded/core.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/node.h"
#include "runtime/runtime.h"
#include "sim/world.h"

namespace orrery::embedded {
namespace {

/// Commits one key when it is told to.
struct CommittingNode final : Node {
  explicit CommittingNode(Runtime& runtime) {
    main = runtime.domain.Spawn("main", [this, &runtime] {
      core = Core::Open(runtime, CoreOptions()).value();
      while (!may_commit) runtime.scheduler.SleepFor(milliseconds(1));
      BufferedTransaction transaction(core->Now());
      REQUIRE(transaction.Put("key", "value", 0).ok());
      const Task reader = runtime.domain.Spawn("reader", [this, &runtime] {
        for (; !is_seen; runtime.scheduler.SleepFor(milliseconds(1))) {
          const Moment now = core->Now();
          is_seen = ReadValue(*now.state->snapshot, now, "key").value().has_value();
        }
      });
      CHECK(core->Commit(transaction.Take()).ok());
      runtime.scheduler.SleepFor(seconds(1));
    });
  }
  void RequestStop() override {}

  bool may_commit = false;
  bool is_seen = false;
  std::unique_ptr<Core> core;
  Task main;
};

TEST_CASE("Embedded: nobody reads a commit while its sync is under way") {
  sim::World world({.choices = {.seed = 1, .buggify_active = 0}});
  world.AddNode(NodeId(1), [](Runtime& runtime) { return std::make_unique<CommittingNode>(runtime); });
  world.BootAll();
  world.RunFor(seconds(1));
  auto& node = static_cast<CommittingNode&>(*world.NodeOf(NodeId(1)));
  world.DelayNextJob(NodeId(1), Lane::kCommit, seconds(1));
  node.may_commit = true;
  world.RunFor(milliseconds(500));
  CHECK_FALSE(node.is_seen);
  world.RunFor(seconds(1));
  CHECK(node.is_seen);
}

}  // namespace
}  // namespace orrery::embedded
