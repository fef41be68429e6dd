#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>

#include "client/blocking/cluster_client.h"
#include "client/kv_client.h"
#include "client/transaction.h"

namespace orrery {

/// Runs the calls of a ClusterClient, and is its only source of time and randomness. In a program the calls run on a
/// dedicated thread, and waiting blocks. In the simulator they run on the caller's fiber, and waiting suspends.
class ClientLoop {
 public:
  /// The fiber-based clients that a job may use while it runs.
  struct Clients {
    KvClient& kv;
    TransactionClient& transactions;
    RpcClient& rpc;
    PdClient& pd;
    Deadline deadline;  ///< The deadline of the ClusterClient call that the job serves.
  };
  using Job = std::function<void(const Clients&)>;

  /// Creates a ClusterClient that owns `loop`. `timeout` must be the timeout from which the loop computes deadlines.
  static ClusterClient MakeClient(std::unique_ptr<ClientLoop> loop, std::chrono::milliseconds timeout,
                                  ClusterId cluster);
  virtual ~ClientLoop() = default;

  /// Runs `job`, which may suspend, and waits until it has returned. Must not be called from a job.
  virtual void Run(const Job& job) = 0;
  /// Returns the reasons why stores could not be reached, each preceded by "; ". Must be called from a job.
  virtual std::string ConnectErrors() const = 0;
  /// Returns monotonic time, from an arbitrary origin. Must not be called from a job.
  virtual Duration Now() = 0;
  /// Waits for a random time of at most `longest`. Must not be called from a job.
  virtual void PauseUpTo(Duration longest) = 0;
};

}  // namespace orrery
