#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>

#include "client/blocking/cluster_client.h"
#include "client/kv_client.h"
#include "client/transaction.h"

namespace orrery {

/// Where the calls of a ClusterClient run: on a thread of its own in a program, on the caller's fiber in the simulator.
/// It is also the client's only source of time and randomness. To wait is to block or to suspend, accordingly.
class ClientLoop {
 public:
  struct Clients {
    KvClient& kv;
    TransactionClient& transactions;
    RpcClient& rpc;
    PdClient& pd;
    Deadline deadline;  ///< Of this call.
  };
  using Job = std::function<void(const Clients&)>;

  /// A client that owns `loop`. `timeout` is that of the loop's deadlines.
  static ClusterClient MakeClient(std::unique_ptr<ClientLoop> loop, std::chrono::milliseconds timeout,
                                  ClusterId cluster);
  virtual ~ClientLoop() = default;

  /// Waits until `job`, which may suspend, has returned. Not from a job.
  virtual void Run(const Job& job) = 0;
  /// Why stores could not be reached, each after "; ". From a job.
  virtual std::string ConnectErrors() const = 0;
  /// Monotonic time, since any origin. Not from a job.
  virtual Duration Now() = 0;
  /// Waits for a random span of at most `longest`. Not from a job.
  virtual void PauseUpTo(Duration longest) = 0;
};

}  // namespace orrery
