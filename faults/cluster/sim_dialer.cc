#include "faults/cluster/sim_dialer.h"

#include "faults/cluster/machines.h"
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

Result<joining::Greeting> SimDialer::Greet(const std::string& address, Deadline /*deadline*/) {
  line_.runtime.scheduler.SleepFor(milliseconds(1));
  Result<joining::Greeting> greeting = machines_.GreetingAt(address, line_.runtime.network.self().node);
  line_.runtime.scheduler.SleepFor(milliseconds(1));
  return greeting;
}

std::unique_ptr<Node> CreateDialingNode(Runtime& runtime, const Machines& machines,
                                        std::function<Status(joining::Dialer&, RpcTransport&)> body) {
  return std::make_unique<DialingNode>(runtime, machines, std::move(body));
}

}  // namespace orrery::faults
