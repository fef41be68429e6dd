#include "faults/recovery/offline_tool.h"

#include "runtime/base/probe.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/task.h"
#include "runtime/process.h"
#include "runtime/runtime.h"

namespace orrery::faults {
namespace {

constexpr Duration kToolLimit = seconds(300);

class ToolNode final : public Node {
 public:
  ToolNode(Runtime& runtime, const std::function<Status(Runtime&)>& body)
      : task_(runtime.domain.Spawn("tool", [&runtime, body] { runtime.process.Exit(body(runtime)); })) {}

  void RequestStop() override {}

 private:
  Task task_;
};

}  // namespace

std::optional<Status> RunOfflineTool(sim::World& world, NodeId node, std::function<Status(Runtime&)> body,
                                     const std::function<void()>& after_boot) {
  const size_t earlier_exits = world.exits().size();
  const auto crashes = [&] {
    return world.DiskOf(node).fault_counts().at(static_cast<size_t>(sim::DiskFault::kMidOperation));
  };
  const uint64_t earlier_crashes = crashes();
  world.SetFactory(node,
                   [body = std::move(body)](Runtime& runtime) { return std::make_unique<ToolNode>(runtime, body); });
  world.Boot(node);
  if (after_boot) after_boot();
  const sim::RunOutcome outcome = world.RunUntil([&] { return !world.IsUp(node); }, kToolLimit);
  world.ForgetCrashInDisk(node);
  if (outcome != sim::RunOutcome::kConditionMet) {
    const Status stuck(StatusCode::kTimeout, "the tool does not end:\n" + world.DumpFibers(node));
    world.Crash(node, sim::CrashKind::kProcessKill);
    return stuck;
  }
  // A process that dies inside a disk operation may still report that operation as failed.
  for (size_t i = earlier_exits; i < world.exits().size() && crashes() == earlier_crashes; ++i) {
    if (world.exits()[i].node == node) return world.exits()[i].reason;
  }
  ORRERY_PROBE(world.probes(), "faults.crash.in_offline_command");
  return std::nullopt;
}

Status RunOfflineToolToEnd(sim::World& world, NodeId node, const std::function<Status(Runtime&)>& body) {
  while (true) {
    if (const std::optional<Status> status = RunOfflineTool(world, node, body)) return *status;
  }
}

}  // namespace orrery::faults
