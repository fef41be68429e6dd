#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "runtime/node.h"
#include "server/store/addresses/dialer.h"

namespace orrery {
class RpcTransport;
}

namespace orrery::faults {

class Machines;

/// Greets the machines of one simulated cluster. All lines share the network of its process. A name that
/// has a record in the world resolves to the names of the machines' nodes, which stand for numeric addresses.
class SimDialer final : public joining::Dialer {
 public:
  /// The arguments outlive it.
  SimDialer(const Machines& machines, Runtime& runtime, RpcClient& rpc) : machines_(machines), line_{runtime, rpc} {}

  Result<std::vector<std::string>> Resolve(const std::string& address, Deadline deadline) override;
  Result<joining::Greeting> Greet(const std::string& address, Deadline deadline) override;
  Result<joining::ClusterLine> LineTo(ClusterId /*cluster*/) override { return line_; }

 private:
  const Machines& machines_;
  const joining::ClusterLine line_;
};

/// Returns a process that runs `body` on a fiber, and exits with its result. A request to stop ends it at once, with
/// Ok.
std::unique_ptr<Node> CreateDialingNode(Runtime& runtime, const Machines& machines,
                                        std::function<Status(joining::Dialer&, RpcTransport&)> body);

}  // namespace orrery::faults
