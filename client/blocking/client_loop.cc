#include "client/blocking/client_loop.h"

#include <future>
#include <random>

#include "client/pd_client.h"
#include "runtime/address_book.h"
#include "runtime/clock.h"
#include "runtime/fiber/task_group.h"
#include "runtime/real/address.h"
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

}  // namespace

Result<std::unique_ptr<ClientLoop>> ClientLoop::Start(const ClusterClientOptions& options) {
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
  std::unique_ptr<ClientLoop> loop(new ClientLoop());
  ORRERY_ASSIGN_OR_RETURN(loop->process_, RealProcess::Create(real));
  loop->thread_ = std::thread([&self = *loop, options] {
    const Status ended = self.process_->RunFiber([&](Runtime& runtime) {
      self.Serve(runtime, options);
      return Status::Ok();
    });
    ORRERY_ASSERT_THAT(ended.ok(), ended.ToString());
  });
  return loop;
}

ClientLoop::~ClientLoop() {
  if (!thread_.joinable()) return;
  process_->Post([this] {
    closing_ = true;
    changed_.NotifyOne();
  });
  thread_.join();
}

void ClientLoop::Run(const Job& job) {
  const auto done = std::make_shared<std::promise<void>>();
  const std::future<void> finished = done->get_future();
  process_->Post([this, &job, done] {
    jobs_.emplace_back([&job, done](const Clients& clients) {
      job(clients);
      done->set_value();
    });
    changed_.NotifyOne();
  });
  finished.wait();
}

std::string ClientLoop::ConnectErrors() const {
  std::string text;
  for (const auto& [node, address] : process_->runtime().addresses.all()) {
    const Status why = process_->LastConnectError(node);
    if (!why.ok()) text += "; store " + std::to_string(node.value()) + " at " + address + ": " + why.ToString();
  }
  return text;
}

void ClientLoop::Serve(Runtime& runtime, const ClusterClientOptions& options) {
  RpcTransport transport(RpcEnvironment::Of(runtime));
  RpcClient rpc(transport);
  ClientOptions client{.attempt_timeout_max = seconds(60)};
  for (const auto& [id, address] : options.stores) client.stores.emplace_back(id);
  KvClient kv(runtime, rpc, client);
  PdClient pd(runtime, rpc, client.stores);
  TransactionClient transactions(runtime, rpc, pd, client);
  TaskGroup calls(runtime.domain, "client calls", kCallsAtOnceMax);
  for (uint64_t number = 0; !closing_; ++number) {
    if (jobs_.empty()) {
      changed_.Wait();
      continue;
    }
    const Clients clients{kv, transactions, Deadline::After(runtime.clock.Now(), options.timeout)};
    calls.Spawn({"call", number}, [clients, job = std::move(jobs_.front())] { job(clients); });
    jobs_.pop_front();
  }
  calls.JoinAll();
  // Whoever meets a lock that is left resolves it.
  static_cast<void>(transactions.Settle(Deadline::After(runtime.clock.Now(), kSettleTimeout)));
}

}  // namespace orrery
