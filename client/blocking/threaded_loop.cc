// ClusterClient::Open for real programs.

#include <chrono>
#include <deque>
#include <random>
#include <thread>

#include "client/blocking/client_loop.h"
#include "client/pd_client.h"
#include "client/store_tracker.h"
#include "runtime/address_book.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/task_group.h"
#include "runtime/process.h"
#include "runtime/real/address.h"
#include "runtime/real/loop_thread.h"
#include "runtime/real/real_process.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/rpc/rpc_transport.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr uint32_t kCallsAtOnceMax = 4096;
constexpr Duration kSettleTimeout = seconds(1);

Status CheckClientOptions(const ClusterClientOptions& options) {
  const auto wrong = [](const std::string& what) { return Status(StatusCode::kInvalidArgument, what); };
  if (options.cluster_id == 0) return wrong("cluster_id is 0: it must be that of the cluster's file");
  if (options.stores.empty()) return wrong("stores is empty");
  for (const auto& [id, address] : options.stores) {
    if (id == 0 || IsClientNode(NodeId(id))) return wrong("stores: " + std::to_string(id) + " is not a store id");
    ORRERY_RETURN_IF_ERROR(ParseAddress(address).status().Wrap("store " + std::to_string(id)));
  }
  if (options.timeout < milliseconds(1) || options.timeout > hours(24)) return wrong("timeout must be 1 ms to 24 h");
  return Status::Ok();
}

/// A ClusterClient's clients on a LoopThread, where each call runs on a fiber. Any other threads may share it. Its
/// destructor gives the work behind commits a moment to finish, and requires that no Run is under way.
class ThreadedLoop final : public ClientLoop {
 public:
  ThreadedLoop(std::shared_ptr<RealProcess> process, const ClusterClientOptions& options);

  void Run(const Job& job) override;
  std::string ConnectErrors() const override;
  Duration Now() override { return std::chrono::steady_clock::now().time_since_epoch(); }
  void PauseUpTo(Duration longest) override {
    std::random_device entropy;
    std::this_thread::sleep_for(Duration(std::uniform_int_distribution<int64_t>(0, longest.count())(entropy)));
  }

 private:
  class CallNode;

  const std::shared_ptr<RealProcess> process_;
  CallNode* node_ = nullptr;  ///< Of the loop, and only for it.
  LoopThread thread_;
};

class ThreadedLoop::CallNode final : public Node {
 public:
  CallNode(Runtime& runtime, const ClusterClientOptions& options) {
    serving_ = runtime.domain.Spawn("main", [this, &runtime, options] {
      Serve(runtime, options);
      runtime.process.Exit(Status::Ok());
    });
  }
  void RequestStop() override {
    closing_ = true;
    changed_.NotifyOne();
  }
  void Add(Job job) {
    jobs_.push_back(std::move(job));
    changed_.NotifyOne();
  }

 private:
  void Serve(Runtime& runtime, const ClusterClientOptions& options);

  std::deque<Job> jobs_;
  WaitQueue changed_{"client calls"};
  bool closing_ = false;
  Task serving_;
};

ThreadedLoop::ThreadedLoop(std::shared_ptr<RealProcess> process, const ClusterClientOptions& options)
    : process_(std::move(process)), thread_(process_, "cluster client", [this, options](Runtime& runtime) {
        auto node = std::make_unique<CallNode>(runtime, options);
        node_ = node.get();
        return node;
      }) {}

void ThreadedLoop::Run(const Job& job) {
  const std::optional<Status> ran = thread_.Call<Status>([this, &job](auto reply) {
    node_->Add([&job, reply = std::move(reply)](const Clients& clients) {
      job(clients);
      reply(Status::Ok());
    });
  });
  ORRERY_ASSERT_THAT(ran && ran->ok(), thread_.failure().ToString());
}

std::string ThreadedLoop::ConnectErrors() const {
  std::string text;
  for (const auto& [node, address] : process_->runtime().addresses.all()) {
    const Status why = process_->LastConnectError(node);
    if (!why.ok()) text += "; store " + std::to_string(node.value()) + " at " + address + ": " + why.ToString();
  }
  return text;
}

void ThreadedLoop::CallNode::Serve(Runtime& runtime, const ClusterClientOptions& options) {
  RpcTransport transport(RpcEnvironment::Of(runtime));
  RpcClient rpc(transport);
  ClientOptions client{.attempt_timeout_max = seconds(60)};
  for (const auto& [id, address] : options.stores) client.stores.emplace_back(id);
  KvClient kv(runtime, rpc, client);
  PdClient pd(runtime, rpc, client.stores);
  TransactionClient transactions(runtime, rpc, pd, client);
  const Task tracker = TrackStores(runtime, rpc, client.stores);
  TaskGroup calls(runtime.domain, "client calls", kCallsAtOnceMax);
  for (uint64_t number = 0; !closing_; ++number) {
    if (jobs_.empty()) {
      changed_.Wait();
      continue;
    }
    const Clients clients{kv, transactions, rpc, pd, Deadline::After(runtime.clock.Now(), options.timeout)};
    calls.Spawn({"call", number}, [clients, job = std::move(jobs_.front())] { job(clients); });
    jobs_.pop_front();
  }
  calls.JoinAll();
  // Whoever meets a lock that is left resolves it.
  static_cast<void>(transactions.Settle(Deadline::After(runtime.clock.Now(), kSettleTimeout)));
}

}  // namespace

Result<ClusterClient> ClusterClient::Open(const ClusterClientOptions& options) {
  ORRERY_RETURN_IF_ERROR(CheckClientOptions(options));
  std::random_device entropy;
  RealOptions real{.cluster = ClusterId(options.cluster_id),
                   .node = NodeId(kClientNodeBit | std::uniform_int_distribution<uint64_t>()(entropy))};
  for (const auto& [id, address] : options.stores) real.addresses[NodeId(id)] = address;
  real.log.level = LogLevel::kError;
  if (!options.tls_ca.empty() || !options.tls_certificate.empty() || !options.tls_key.empty()) {
    real.cluster_tls = {.mode = ClusterTlsMode::kRequire,
                        .ca = options.tls_ca,
                        .certificate = options.tls_certificate,
                        .key = options.tls_key};
  }
  ORRERY_ASSIGN_OR_RETURN(std::unique_ptr<RealProcess> process, RealProcess::Create(real));
  return ClientLoop::MakeClient(std::make_unique<ThreadedLoop>(std::move(process), options), options.timeout,
                                real.cluster);
}

}  // namespace orrery
