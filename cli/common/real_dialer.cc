#include "cli/common/real_dialer.h"

#include <utility>

#include "api/methods.h"
#include "client/caller.h"
#include "runtime/address_book.h"
#include "runtime/real/net/frame.h"
#include "runtime/real/os_random.h"
#include "runtime/real/real_process.h"
#include "runtime/rpc/rpc_transport.h"

namespace orrery::cli {
namespace {

/// Has the network dial an address under an id that no process has, for as long as this object lives.
class DialledNode {
 public:
  DialledNode(RealProcess& process, Runtime& client, NodeId node, const std::string& address)
      : process_(process), client_(client), node_(node) {
    client.addresses.Set(node, address);
  }
  ~DialledNode() { process_.ForgetNode(client_, node_); }
  DialledNode(const DialledNode&) = delete;
  DialledNode& operator=(const DialledNode&) = delete;

 private:
  RealProcess& process_;
  Runtime& client_;
  const NodeId node_;
};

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
    ORRERY_ASSIGN_OR_RETURN(Runtime* const runtime, process_.AddClient(options));
    client = std::make_unique<Client>(*runtime);
  }
  return joining::ClusterLine{.runtime = client->runtime, .rpc = client->rpc};
}

Result<std::vector<std::string>> RealDialer::Resolve(const std::string& address, Deadline deadline) {
  return process_.Resolve(address, deadline);
}

Result<joining::Greeting> RealDialer::Greet(const std::string& address, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const joining::ClusterLine line, LineTo(ClusterId()));
  const NodeId node(++greetings_);
  const DialledNode dialled(process_, line.runtime, node, address);
  // The call fails, because whoever answers is not that node; but by then it has said who it is.
  Caller(line.runtime, line.rpc).CallOnce(node, {KvMethod::kIdentify}, deadline).status.IgnoreError();
  ORRERY_ASSIGN_OR_RETURN(const auto answerer, process_.TakeAnswerer(line.runtime, node));
  if (IsClientNode(answerer.second)) return Status(StatusCode::kUnavailable, "it is no store");
  return joining::Greeting{.cluster = answerer.first == kAnyCluster ? ClusterId() : answerer.first,
                           .node = answerer.second};
}

}  // namespace orrery::cli
