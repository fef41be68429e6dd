#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <thread>

#include "client/blocking/cluster_client.h"
#include "client/kv_client.h"
#include "client/transaction.h"

namespace orrery {

class RealProcess;

/// The thread on which a ClusterClient's calls run, each on a fiber.
class ClientLoop {
 public:
  struct Clients {
    KvClient& kv;
    TransactionClient& transactions;
    Deadline deadline;  ///< Of this call.
  };
  using Job = std::function<void(const Clients&)>;

  /// kInvalidArgument naming an option.
  static Result<std::unique_ptr<ClientLoop>> Start(const ClusterClientOptions& options);
  /// Gives the work behind commits a moment to finish. Requires: no Run is under way.
  ~ClientLoop();
  ClientLoop(const ClientLoop&) = delete;
  ClientLoop& operator=(const ClientLoop&) = delete;

  /// Blocks until `job`, which may suspend, has returned. From any thread but the loop's.
  void Run(const Job& job);
  /// Why stores could not be reached, each after "; ". From a job.
  std::string ConnectErrors() const;

 private:
  ClientLoop() = default;
  void Serve(Runtime& runtime, const ClusterClientOptions& options);

  std::unique_ptr<RealProcess> process_;
  std::thread thread_;
  // Of the loop's thread.
  std::deque<Job> jobs_;
  WaitQueue changed_{"client calls"};
  bool closing_ = false;
};

}  // namespace orrery
