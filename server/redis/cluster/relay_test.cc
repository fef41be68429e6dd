#include "server/redis/cluster/relay.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <functional>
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
    if (serves) relay_.emplace(runtime, self, client_, server_, channels, nullptr, [this](NodeId) { return skips; });
  }
  void RequestStop() override {}

  RpcServer& server() { return server_; }
  RpcClient& client() { return client_; }

  RedisChannels channels;
  bool skips = false;  ///< It takes the others for slow.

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
  nodes[1]->channels.Join(RedisTopic::kChannel, "news", 1, ears[0]);
  nodes[2]->channels.Join(RedisTopic::kChannel, "news", 1, ears[1]);
  nodes[2]->channels.Join(RedisTopic::kPattern, "n*", 2, ears[2]);
  std::vector<uint64_t> counts;
  Task task;
  world.RunInNode(NodeId(1), [&](Runtime& runtime) {
    task = runtime.domain.Spawn("publisher", [&] {
      for (const char* text : {"a", "b"}) counts.push_back(nodes[1]->channels.Publish({"news", text})());
      counts.push_back(nodes[1]->channels.Publish({"other", "c"})());
    });
  });
  world.RunUntil([&] { return counts.size() == 3; }, minutes(1));
  task.Reset();
  CHECK(counts == std::vector<uint64_t>{3, 3, 0});
  CHECK(ears[0].heard == "news=a news=b ");
  CHECK(ears[1].heard == "news=a news=b ");
  CHECK(ears[2].heard == "n*=a n*=b ");
}

/// Two stores. The first publishes, and the second has a subscriber to "news" if it `serves`.
struct TwoStores final : RedisListener {
  explicit TwoStores(const sim::WorldOptions& options, bool serves = true) : world(options) {
    for (const uint64_t i : {1u, 2u}) {
      const auto make = [this, i, serves](Runtime& runtime) {
        auto node = std::make_unique<RelayNode>(runtime, NodeId(i), i == 1 || serves);
        nodes[i - 1] = node.get();
        return node;
      };
      world.AddNode(NodeId(i), make, {.has_engine = false});
    }
    world.BootAll();
    nodes[1]->channels.Join(RedisTopic::kChannel, "news", 1, *this);
  }
  void Hear(const RedisMessage& message, const Bytes*) override { received.push_back(std::stoi(message.text)); }

  void Start(NodeId node, const std::function<void()>& body) {
    world.RunInNode(node, [&](Runtime& runtime) { task = runtime.domain.Spawn("publisher", body); });
  }
  void Publish(int first, int last) {
    Start(NodeId(1), [this, first, last] {
      for (int i = first; i <= last; ++i) receivers += nodes[0]->channels.Publish({"news", std::to_string(i)})();
    });
  }
  /// Sends `count` messages at once, and awaits the last first. Every other one is of a command from `origin`.
  void PublishBurst(int count, StoreId origin = {}) {
    Start(NodeId(1), [this, count, origin] {
      std::vector<RedisChannels::Receipt> receipts;
      for (int i = 0; i < count; ++i) {
        sent.push_back(static_cast<int>(sent.size()));
        receipts.push_back(
            nodes[0]->channels.Publish({"news", std::to_string(sent.back())}, i % 2 == 0 ? origin : StoreId()));
      }
      for (; !receipts.empty(); receipts.pop_back()) receivers += receipts.back()();
    });
    world.RunUntil([this] { return !task.running(); }, minutes(1));
  }

  std::vector<int> sent;
  std::vector<int> received;
  uint64_t receivers = 0;
  RelayNode* nodes[2] = {};
  Task task;
  sim::World world;
};

TEST_CASE("RedisRelay: messages that arrive in a burst are delivered in order") {
  TwoStores stores({.choices = {.seed = 1, .buggify_sites = {{"redis.relay.busy", false}}}});
  stores.Publish(1, 1);
  stores.world.RunFor(seconds(1));
  stores.world.PauseFor(NodeId(2), seconds(3));
  stores.Publish(2, 8);
  stores.world.RunFor(seconds(10));
  CHECK(stores.received == std::vector{1, 2, 3, 4, 5, 6, 7, 8});
}

TEST_CASE("RedisRelay: the publisher's store gets all messages of a forwarded transaction in order") {
  TwoStores stores({.choices = {.seed = 1}});
  std::vector<int>& sent = stores.sent;
  for (int round = 0; round < 20; ++round) {
    std::vector<RedisChannels::Receipt> receipts;
    const auto publish = [&] {
      sent.push_back(static_cast<int>(sent.size()));
      receipts.push_back(stores.nodes[0]->channels.Publish({"news", std::to_string(sent.back())}, StoreId(2)));
    };
    stores.Start(NodeId(1), publish);
    stores.world.RunFor(microseconds(5));
    stores.world.ResetConnection(NodeId(1), NodeId(2));
    stores.world.RunFor(milliseconds(round * round));  // The first is repeated meanwhile, or not yet.
    stores.Start(NodeId(1), [&] {
      publish();
      for (const RedisChannels::Receipt& receipt : receipts) stores.receivers += receipt();
    });
    stores.world.RunFor(seconds(5));
  }
  CHECK(stores.received == sent);
  CHECK(stores.receivers == sent.size());
  CHECK(stores.world.SightingOf("redis.message_held_back").count > 0);
}

TEST_CASE("RedisRelay: a message that an overloaded store has refused is neither overtaken nor lost") {
  for (const StoreId origin : {StoreId(2), StoreId()}) {
    sim::WorldOptions options{.choices = {.seed = 1, .buggify_active = 0}};
    options.choices.buggify_sites = {{"rpc.client.queue_full", true}, {"rpc.server.queue_full", true}};
    TwoStores stores(options);
    for (int round = 0; round < 100; ++round) stores.PublishBurst(20, origin);
    CHECK(stores.world.SightingOf("rpc.client.send_queue_full").count > 0);
    CHECK(stores.world.SightingOf("rpc.server.send_queue_full").count > 0);
    CHECK(stores.world.SightingOf("redis.message_held_back").count > 0);
    CHECK(stores.received == stores.sent);
    CHECK(stores.receivers == stores.sent.size());
  }
}

/// Plays a store that knows the formats up to `newest`, and refuses messages for which `refusal` is an error.
void PlayStore(TwoStores& stores, RedisRelayFormat newest,
               const std::function<Status(const RedisRelayMessage&)>& refusal) {
  const auto receive = [&stores, newest, refusal](const RpcContext&, const Bytes& request, Responder responder) {
    const RedisRelayMessage relayed = *RedisRelayMessage::Decode(request);
    const Status status =
        relayed.format > newest ? Status(StatusCode::kCorruption, "unknown version") : refusal(relayed);
    if (!status.ok()) return responder.Complete(status);
    stores.Hear(*relayed.message, nullptr);
    responder.Complete(Bytes("\1"));
  };
  stores.nodes[1]->server().RegisterDeferred(RedisMethod::kTell, "tell", receive);
}

TEST_CASE("RedisRelay: the messages behind a refused one are repeated together") {
  TwoStores stores({.choices = {.seed = 1, .buggify_active = 0}}, /*serves=*/false);
  int refusals = 3;
  size_t unanswered_max = 0;
  PlayStore(stores, RedisRelayFormat::kChained, [&](const RedisRelayMessage& relayed) {
    const bool is_busy = relayed.after > stores.received.size() || (relayed.sequence == 1 && refusals-- > 0);
    if (!is_busy) unanswered_max = std::max(unanswered_max, stores.nodes[0]->client().pending());
    return is_busy ? Status(StatusCode::kBusy, "busy") : Status::Ok();
  });
  stores.PublishBurst(10);
  CHECK(stores.received == stores.sent);
  CHECK(unanswered_max == 9);
  CHECK(stores.nodes[0]->client().counts().calls == 10 + 3 + 9);
}

TEST_CASE("RedisRelay: a message that is given up holds back no later one") {
  for (const StatusCode code : {StatusCode::kUnavailable, StatusCode::kTooLarge}) {
    TwoStores stores({.choices = {.seed = 1, .buggify_active = 0}}, /*serves=*/false);
    PlayStore(stores, RedisRelayFormat::kChained, [code](const RedisRelayMessage& relayed) {
      return relayed.sequence == 1 ? Status(code, "refused")
             : relayed.after == 1  ? Status(StatusCode::kBusy, "busy")
                                   : Status::Ok();
    });
    stores.PublishBurst(2, StoreId(2));
    stores.PublishBurst(1);
    // While the first is repeated, the second one's time runs out.
    CHECK(stores.received == (code == StatusCode::kTooLarge ? std::vector{1, 2} : std::vector{2}));
    CHECK(stores.receivers == stores.received.size());
  }
}

TEST_CASE("RedisRelay: stores of earlier releases get bursts once and in order") {
  for (const RedisRelayFormat newest : {RedisRelayFormat::kUnnumbered, RedisRelayFormat::kNumbered}) {
    TwoStores stores({.choices = {.seed = 1, .buggify_active = 0}}, /*serves=*/false);
    PlayStore(stores, newest, [](const RedisRelayMessage&) { return Status::Ok(); });
    for (int round = 0; round < 3; ++round) stores.PublishBurst(10);
    CHECK(stores.received == stores.sent);
    CHECK(stores.receivers == stores.sent.size());
    CHECK(stores.nodes[0]->client().counts().calls <= 2 * stores.sent.size());
  }
}

TEST_CASE("RedisRelay: a slow store of an earlier release gets messages once it has refused a format") {
  TwoStores stores({.choices = {.seed = 1, .buggify_active = 0}}, /*serves=*/false);
  stores.nodes[0]->skips = true;
  PlayStore(stores, RedisRelayFormat::kNumbered, [](const RedisRelayMessage&) { return Status::Ok(); });
  for (int i = 1; i <= 4; ++i) {
    stores.Publish(i, i);
    stores.world.RunFor(seconds(2));
  }
  CHECK(stores.received == std::vector{2, 3, 4});
}

TEST_CASE("RedisRelay: a store gets the newest format again soon after its upgrade") {
  TwoStores stores({.choices = {.seed = 1, .buggify_active = 0}}, /*serves=*/false);
  RedisRelayFormat newest = RedisRelayFormat::kNumbered;
  std::vector<RedisRelayFormat> formats;
  PlayStore(stores, RedisRelayFormat::kChained, [&](const RedisRelayMessage& relayed) {
    formats.push_back(relayed.format);
    return relayed.format > newest ? Status(StatusCode::kCorruption, "unknown version") : Status::Ok();
  });
  stores.Publish(1, 2);
  stores.world.Schedule(seconds(2), "upgrade", [&] { newest = RedisRelayFormat::kChained; });
  stores.world.RunFor(seconds(3));
  stores.Publish(3, 3);
  stores.world.RunFor(seconds(2));
  using enum RedisRelayFormat;
  CHECK(formats == std::vector{kChained, kNumbered, kNumbered, kChained});
  CHECK(stores.received == std::vector{1, 2, 3});
}

TEST_CASE("RedisRelayMessage: the numbered format is that of 0.2.0") {
  const Bytes bytes("\2\7\0\0\0\0\0\0\0\11\4news\1x", 17);
  const RedisRelayMessage relayed = *RedisRelayMessage::Decode(bytes);
  CHECK(relayed.sequence == 9);
  CHECK(relayed.message->channel == "news");
  CHECK(relayed.Encode() == bytes);
}

TEST_CASE("RedisRelay: a request that the network repeats or delays is not delivered twice or late") {
  sim::WorldOptions options{.choices = {.seed = 1}};
  options.network.old_epoch_probability = 1;
  options.network.duplicate_probability = 1;
  TwoStores stores(options);
  for (int round = 0; round < 10; ++round) {
    stores.Publish(3 * round, 3 * round + 2);
    stores.world.RunFor(seconds(2));
    stores.world.ResetConnection(NodeId(1), NodeId(2));
  }
  stores.world.RunFor(seconds(10));
  CHECK(stores.received.size() >= 10);
  CHECK(std::adjacent_find(stores.received.begin(), stores.received.end(), std::greater_equal()) ==
        stores.received.end());
}

TEST_CASE("RedisRelay: a restarted store's messages are delivered although their numbers start again") {
  TwoStores stores({.choices = {.seed = 1}});
  stores.Publish(1, 3);
  stores.world.RunFor(seconds(2));
  stores.world.Crash(NodeId(1), sim::CrashKind::kProcessKill);
  stores.world.Boot(NodeId(1));
  stores.Publish(4, 4);
  stores.world.RunFor(seconds(2));
  CHECK(stores.received == std::vector{1, 2, 3, 4});
}

TEST_CASE("RedisRelay: a message is sent again to a store that was too busy for it") {
  TwoStores stores({.choices = {.seed = 1}}, /*serves=*/false);
  int asked = 0;
  stores.nodes[1]->server().Register(RedisMethod::kTell, "tell", [&](const RpcContext&, ByteView) {
    return ++asked <= 3 ? RpcReply(Status(StatusCode::kBusy, "too many requests")) : RpcReply(Bytes("\5"));
  });
  stores.Publish(7, 7);
  stores.world.RunFor(seconds(2));
  CHECK(stores.receivers == 5);
}

TEST_CASE("RedisRelay: messages pass to and from a store that knows only the unnumbered format") {
  const Bytes unnumbered = "\1\4news\0017";
  TwoStores stores({.choices = {.seed = 1}}, /*serves=*/false);
  stores.nodes[1]->server().Register(RedisMethod::kTell, "tell", [&](const RpcContext&, ByteView request) {
    return request == unnumbered ? RpcReply(Bytes("\5")) : RpcReply(Status(StatusCode::kCorruption, "unknown version"));
  });
  stores.Publish(7, 7);
  stores.world.RunFor(seconds(2));
  CHECK(stores.receivers == 5);

  stores.nodes[0]->channels.Join(RedisTopic::kChannel, "news", 1, stores);
  stores.Start(NodeId(2), [&] {
    CHECK(stores.nodes[1]->client().Call({.node = NodeId(1)}, RedisMethod::kTell, unnumbered, Deadline::Never()).ok());
  });
  stores.world.RunFor(seconds(2));
  CHECK(stores.received == std::vector{7});
}

}  // namespace
}  // namespace orrery
