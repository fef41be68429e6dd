#include "server/store/access/policy_keeper.h"

#include <doctest/doctest.h>

#include "api/methods.h"
#include "client/pd_client.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/node.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/rpc/rpc_server.h"
#include "runtime/rpc/rpc_transport.h"
#include "runtime/runtime.h"
#include "sim/world.h"

namespace orrery {
namespace {

/// Sends a newer revision in each answer, and holds the first answer back.
struct SlowPdNode final : Node {
  explicit SlowPdNode(Runtime& runtime) : transport(RpcEnvironment::Of(runtime)), server(transport) {
    server.Register(AccessMethod::kRead, "read", [this, &runtime](const RpcContext&, ByteView) {
      accesspb::FetchResponse response;
      response.mutable_snapshot()->mutable_policy()->set_revision(++asked);
      if (asked == 1) runtime.scheduler.SleepFor(milliseconds(300));
      ++answered;
      return RpcReply(response.SerializeAsString());
    });
  }
  void RequestStop() override {}

  uint64_t asked = 0;
  uint64_t answered = 0;
  RpcTransport transport;
  RpcServer server;
};

/// Polls twice at once, as a store does when a sync meets its regular poll.
struct KeeperNode final : Node {
  explicit KeeperNode(Runtime& runtime)
      : transport(RpcEnvironment::Of(runtime)),
        rpc(transport),
        pd(runtime, rpc, {StoreId(1)}),
        keeper(runtime, ClusterId(7), true),
        first(keeper.Follow(pd)),
        second(keeper.Follow(pd)) {}
  void RequestStop() override {}

  RpcTransport transport;
  RpcClient rpc;
  PdClient pd;
  PolicyKeeper keeper;
  Task first;
  Task second;
};

TEST_CASE("Policy keeper: an answer that was overtaken does not bring an older policy back") {
  sim::World world({.choices = {.buggify_active = 0}});
  world.AddNode(NodeId(1), [](Runtime& r) { return std::make_unique<SlowPdNode>(r); }, {.has_engine = false});
  world.AddNode(NodeId(2), [](Runtime& r) { return std::make_unique<KeeperNode>(r); }, {.has_engine = false});
  world.BootAll();
  world.RunFor(milliseconds(600));
  REQUIRE(static_cast<SlowPdNode*>(world.NodeOf(NodeId(1)))->answered == 2);
  CHECK(static_cast<KeeperNode*>(world.NodeOf(NodeId(2)))->keeper.users()->snapshot().policy().revision() == 2);
}

}  // namespace
}  // namespace orrery
