#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "client/admin_client.h"
#include "client/kv_client.h"
#include "client/pd_client.h"
#include "client/transaction.h"
#include "faults/cluster/answer_tap.h"
#include "runtime/base/function_ref.h"
#include "runtime/fiber/task_group.h"
#include "runtime/node.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/rpc/rpc_transport.h"
#include "runtime/runtime.h"
#include "workloads/tikv/grpc_pd_gateway.h"
#include "workloads/tikv/tikv_network.h"

namespace orrery::faults {

/// A client process of a simulated cluster: a node that runs what the harness gives it, in fibers of its own.
class ClientHost final : public Node {
 public:
  /// `attempt_timeout`: how long a store is given to answer before the next is asked.
  /// `tikv_doors`: it speaks TiKV's protocol there; null: our own.
  /// `attempt_timeout_max`: as in ClientOptions, for transactions.
  ClientHost(Runtime& runtime, const std::vector<StoreId>& stores, Duration attempt_timeout,
             TikvNetwork::AddressesOf tikv_doors = nullptr, Duration attempt_timeout_max = {});
  /// A client of our own protocol with exactly these options. `drivers`: the stores that hold the placement driver.
  ClientHost(Runtime& runtime, const std::vector<StoreId>& drivers, const ClientOptions& options);

  /// Runs `body` in a fiber. Call it inside a turn of this node (World::RunInNode) or from one of its fibers.
  void Spawn(FiberName name, std::function<void(ClientHost&)> body);
  /// Ends the fibers of Spawn where they stand. Call it inside a turn of this node, but not from one of them.
  void KillSpawned() { tasks_.KillAll(); }

  Runtime& runtime() { return runtime_; }
  KvClient& kv() { return kv_; }
  AdminClient& admin() { return admin_; }
  /// Where the cluster has a placement driver.
  PdClient& pd() { return pd_; }
  /// Null unless it speaks TiKV's protocol.
  PdGateway* pd_gateway() { return pd_gateway_.get(); }
  PdGateway* pd_v1_gateway() { return pd_v1_gateway_.get(); }
  PdGateway* pd_v1_raw_gateway() { return pd_v1_raw_gateway_.get(); }
  RpcClient& rpc() { return rpc_; }
  /// Serves only where the stores have a placement driver.
  TransactionClient& transactions() { return transactions_; }

  const AnswerTap& tap() const { return tap_; }
  /// How many requests have left by TiKV's protocol.
  uint64_t tikv_requests() const { return tikv_ == nullptr ? 0 : tikv_->sent(); }

  void RequestStop() override;

  /// By this process's clock.
  Deadline DeadlineIn(Duration span) const;
  /// Suspends for a moment.
  void PauseBeforeRetry();
  /// Repeats `step`, with PauseBeforeRetry in between, until it succeeds or fails after `deadline`. Returns its last
  /// status. It runs at least once. Suspends.
  Status Insist(Deadline deadline, FunctionRef<Status()> step);

 private:
  ClientHost(Runtime& runtime, const std::vector<StoreId>& drivers, TikvNetwork::AddressesOf tikv_doors,
             ClientOptions raw, ClientOptions transactional);

  std::unique_ptr<TikvNetwork> tikv_;
  AnswerTap tap_;
  Runtime& runtime_;
  std::unique_ptr<GrpcPdGateway> pd_gateway_;
  std::unique_ptr<GrpcPdGateway> pd_v1_gateway_;
  std::unique_ptr<GrpcPdGateway> pd_v1_raw_gateway_;
  RpcTransport transport_;
  RpcClient rpc_;
  KvClient kv_;
  AdminClient admin_;
  PdClient pd_;
  TransactionClient transactions_;
  TaskGroup tasks_;
};

}  // namespace orrery::faults
