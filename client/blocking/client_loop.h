#pragma once

#include <functional>
#include <memory>

#include "client/blocking/cluster_client.h"
#include "client/kv_client.h"
#include "client/transaction.h"
#include "runtime/real/loop_thread.h"

namespace orrery {

/// A ClusterClient's clients on a LoopThread, where each call runs on a fiber. Its destructor gives the work behind
/// commits a moment to finish, and requires that no Run is under way.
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

  /// kInvalidArgument naming an option.
  static Result<std::unique_ptr<ClientLoop>> Start(const ClusterClientOptions& options);

  /// Blocks until `job`, which may suspend, has returned. From any thread but the loop's.
  void Run(const Job& job);
  /// Why stores could not be reached, each after "; ". From a job.
  std::string ConnectErrors() const;

 private:
  class CallNode;

  ClientLoop(std::shared_ptr<RealProcess> process, const ClusterClientOptions& options);

  const std::shared_ptr<RealProcess> process_;
  CallNode* node_ = nullptr;  ///< Of the loop, and only for it.
  LoopThread thread_;
};

}  // namespace orrery
