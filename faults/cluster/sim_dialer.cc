#include "faults/cluster/sim_dialer.h"

#include <algorithm>

#include "faults/cluster/machines.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/process.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/rpc/rpc_transport.h"
#include "runtime/runtime.h"

namespace orrery::faults {
namespace {

class DialingNode final : public Node {
 public:
  DialingNode(Runtime& runtime, const Machines& machines, std::function<Status(joining::Dialer&, RpcTransport&)> body)
      : process_(runtime.process),
        transport_(RpcEnvironment::Of(runtime)),
        rpc_(transport_),
        dialer_(machines, runtime, rpc_),
        task_(runtime.domain.Spawn("main",
                                   [this, body = std::move(body)] { process_.Exit(body(dialer_, transport_)); })) {}

  void RequestStop() override { process_.Exit(Status::Ok()); }

 private:
  Process& process_;
  RpcTransport transport_;
  RpcClient rpc_;
  SimDialer dialer_;
  Task task_;
};

}  // namespace

Result<std::vector<std::string>> SimDialer::Resolve(const std::string& address, Deadline deadline) {
  const sim::World& world = machines_.world();
  if (world.names().Find(address) == nullptr) return std::vector{address};
  Runtime& runtime = line_.runtime;
  const Instant answered_at = runtime.clock.Now() + world.names().Find(address)->delay;
  runtime.scheduler.SleepUntil(std::min(answered_at, deadline.at()));
  if (answered_at > deadline.at()) {
    ORRERY_PROBE(runtime.probes, "faults.names.silent");
    return Status(StatusCode::kUnavailable, "the name server does not answer");
  }
  ORRERY_ASSIGN_OR_RETURN(const std::vector<NodeId> machines,
                          world.names().Find(address)->AnswerFor(world.MachineOf(runtime.network.self().node)));
  std::vector<std::string> numeric;
  numeric.reserve(machines.size());
  for (const NodeId machine : machines) numeric.push_back(world.NameOf(machine) + address.substr(address.rfind(':')));
  return numeric;
}

Result<joining::Greeting> SimDialer::Greet(const std::string& address, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const std::vector<std::string> numeric, Resolve(address, deadline));
  line_.runtime.scheduler.SleepFor(milliseconds(1));
  Result<joining::Greeting> greeting = Status(StatusCode::kUnavailable, "no answer");
  for (const std::string& each : numeric) {
    if (!greeting.ok()) greeting = machines_.GreetingAt(each, line_.runtime.network.self().node);
  }
  line_.runtime.scheduler.SleepFor(milliseconds(1));
  return greeting;
}

std::unique_ptr<Node> CreateDialingNode(Runtime& runtime, const Machines& machines,
                                        std::function<Status(joining::Dialer&, RpcTransport&)> body) {
  return std::make_unique<DialingNode>(runtime, machines, std::move(body));
}

}  // namespace orrery::faults
