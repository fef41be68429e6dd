#include "redis/relay.h"

#include <doctest/doctest.h>

#include <optional>

#include "runtime/fiber/domain.h"
#include "runtime/node.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/rpc/rpc_server.h"
#include "runtime/rpc/rpc_transport.h"
#include "runtime/runtime.h"
#include "sim/world.h"

namespace orrery {
namespace {

class Ear final : public RedisListener {
 public:
  void Hear(const RedisMessage& message, const Bytes* pattern) override {
    heard += (pattern == nullptr ? message.channel : *pattern) + "=" + message.text + " ";
  }
  std::string heard;
};

/// A store that passes on what is published. `serves`: it has clients of Redis.
class RelayNode final : public Node {
 public:
  RelayNode(Runtime& runtime, NodeId self, bool serves)
      : transport_(RpcEnvironment::Of(runtime)), server_(transport_), client_(transport_) {
    if (serves) relay_.emplace(runtime, self, client_, server_, channels);
  }
  void RequestStop() override {}

  RedisChannels channels;

 private:
  RpcTransport transport_;
  RpcServer server_;
  RpcClient client_;
  std::optional<RedisRelay> relay_;
};

TEST_CASE("RedisRelay: a message reaches listeners at all stores once, though some are down or serve nobody") {
  constexpr uint64_t kStores = 4;
  sim::WorldOptions options;
  options.choices.calm.fill(true);
  sim::World world(options);
  std::vector<RelayNode*> nodes(kStores + 1);
  for (uint64_t i = 1; i <= kStores; ++i) {
    const auto make = [&nodes, i](Runtime& runtime) {
      auto node = std::make_unique<RelayNode>(runtime, NodeId(i), i != 3);
      nodes[i] = node.get();
      return node;
    };
    world.AddNode(NodeId(i), make, {.has_engine = false});
  }
  for (uint64_t i = 1; i < kStores; ++i) world.Boot(NodeId(i));  // The last one is down.

  Ear ears[3];
  nodes[1]->channels.Join(false, "news", 1, ears[0]);
  nodes[2]->channels.Join(false, "news", 1, ears[1]);
  nodes[2]->channels.Join(true, "n*", 2, ears[2]);
  std::vector<uint64_t> counts;
  Task task;
  world.RunInNode(NodeId(1), [&](Runtime& runtime) {
    task = runtime.domain.Spawn("publisher", [&] {
      for (const char* text : {"a", "b"}) counts.push_back(nodes[1]->channels.Publish({"news", text}));
      counts.push_back(nodes[1]->channels.Publish({"other", "c"}));
    });
  });
  world.RunUntil([&] { return counts.size() == 3; }, minutes(1));
  task.Reset();
  CHECK(counts == std::vector<uint64_t>{3, 3, 0});
  CHECK(ears[0].heard == "news=a news=b ");
  CHECK(ears[1].heard == "news=a news=b ");
  CHECK(ears[2].heard == "n*=a n*=b ");
}

}  // namespace
}  // namespace orrery
