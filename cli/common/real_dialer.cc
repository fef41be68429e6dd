#include "cli/common/real_dialer.h"

#include <utility>

#include "api/methods.h"
#include "client/caller.h"
#include "runtime/address_book.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/real/net/frame.h"
#include "runtime/real/os_random.h"
#include "runtime/real/real_process.h"
#include "runtime/rpc/rpc_transport.h"

namespace orrery::cli {
namespace {

/// Every greeting ends as a failed attempt to connect, which must not delay the next one.
constexpr Duration kGreetingBackoff = microseconds(100);

}  // namespace

struct RealDialer::Client {
  explicit Client(Runtime& of) : runtime(of), transport(RpcEnvironment::Of(of)), rpc(transport) {}

  Runtime& runtime;
  RpcTransport transport;
  RpcClient rpc;
};

RealDialer::RealDialer(RealProcess& process, ClusterTlsOptions tls) : process_(process), tls_(std::move(tls)) {}

RealDialer::~RealDialer() = default;

Result<joining::ClusterLine> RealDialer::LineTo(ClusterId cluster) {
  std::unique_ptr<Client>& client = clients_[cluster];
  if (client == nullptr) {
    RealOptions options{.cluster = cluster.valid() ? cluster : kAnyCluster,
                        .node = NodeId(kClientNodeBit | OsRandomU64())};
    options.cluster_tls = tls_;
    if (!cluster.valid()) options.network.backoff_min = options.network.backoff_max = kGreetingBackoff;
    ORRERY_ASSIGN_OR_RETURN(Runtime* const runtime, process_.AddClient(options));
    client = std::make_unique<Client>(*runtime);
  }
  return joining::ClusterLine{.runtime = client->runtime, .rpc = client->rpc};
}

Result<joining::Greeting> RealDialer::Greet(const std::string& address, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const joining::ClusterLine line, LineTo(ClusterId()));
  const NodeId node = greeted_.try_emplace(address, greeted_.size() + 1).first->second;
  line.runtime.addresses.Set(node, address);
  line.runtime.scheduler.SleepFor(kGreetingBackoff);
  process_.TakeAnswerer(line.runtime, node).status().IgnoreError();  // It may have come after an earlier deadline.
  // The call fails, because whoever answers is not that node; but by then it has said who it is.
  Caller(line.runtime, line.rpc).CallOnce(node, {KvMethod::kIdentify}, deadline).status.IgnoreError();
  ORRERY_ASSIGN_OR_RETURN(const auto answerer, process_.TakeAnswerer(line.runtime, node));
  if (IsClientNode(answerer.second)) return Status(StatusCode::kUnavailable, "it is no store");
  return joining::Greeting{.cluster = answerer.first == kAnyCluster ? ClusterId() : answerer.first,
                           .node = answerer.second};
}

}  // namespace orrery::cli
