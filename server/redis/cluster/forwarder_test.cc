#include "server/redis/cluster/forwarder.h"

#include <doctest/doctest.h>

#include "api/methods.h"
#include "runtime/fiber/domain.h"
#include "runtime/node.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/rpc/rpc_server.h"
#include "runtime/rpc/rpc_transport.h"
#include "runtime/runtime.h"
#include "server/redis/cluster/forward_message.h"
#include "sim/world.h"

namespace orrery {
namespace {

/// Turns its first two requests away, and then answers work with that work.
class BusyLeaderNode final : public Node {
 public:
  explicit BusyLeaderNode(Runtime& runtime) : transport_(RpcEnvironment::Of(runtime)), server_(transport_) {
    server_.RegisterDeferred(
        RedisMethod::kForward, "forward", [this](const RpcContext&, const Bytes& bytes, Responder to) {
          if (++requests_ <= 2) return to.Complete(Status(StatusCode::kBusy, "the queue is full"));
          RedisForwardReply reply{.attempt = {.run = 1}, .result = RedisForwardRequest::Decode(bytes)->work};
          if (!reply.result.empty()) reply.verdict = RedisForwardReply::Verdict::kDone;
          to.Complete(reply.Encode());
        });
  }
  void RequestStop() override {}

 private:
  RpcTransport transport_;
  RpcServer server_;
  int requests_ = 0;
};

/// Says for ever that the work is running, as a store does whose disk hangs. With `prepares`, it first gets a
/// permission.
class StuckLeaderNode final : public Node {
 public:
  StuckLeaderNode(Runtime& runtime, bool prepares) : transport_(RpcEnvironment::Of(runtime)), server_(transport_) {
    server_.RegisterDeferred(
        RedisMethod::kForward, "forward", [this, prepares](const RpcContext&, const Bytes& bytes, Responder to) {
          RedisForwardReply reply{.verdict = RedisForwardReply::Verdict::kRunning, .attempt = {.run = 1}};
          if (prepares && !RedisForwardRequest::Decode(bytes)->work.empty()) {
            reply = {.verdict = RedisForwardReply::Verdict::kPrepared,
                     .attempt = {.run = 1, .number = 1},
                     .commit = {.start = Timestamp(1), .key = "key"},
                     .result = "result"};
          } else if (!std::exchange(has_held_, !has_held_)) {
            held_ = std::move(to);
            return;
          } else {
            held_.Complete(reply.Encode());
          }
          to.Complete(reply.Encode());
        });
  }
  void RequestStop() override {}

 private:
  RpcTransport transport_;
  RpcServer server_;
  Responder held_;
  bool has_held_ = false;
};

class ForwardingNode final : public Node, private RedisStorage {
 public:
  ForwardingNode(Runtime& runtime, std::optional<Result<Bytes>>& result, const StoreId& leader)
      : leader_(leader),
        transport_(RpcEnvironment::Of(runtime)),
        client_(transport_),
        forwarder_(runtime, client_, *this) {
    task_ = runtime.domain.Spawn("forward", [this, &result] {
      result = forwarder_.Run(StoreId(1), {}, "work", [](uint64_t, ByteView) { return true; });
    });
  }
  void RequestStop() override {}

 private:
  Result<std::unique_ptr<RedisStorageTransaction>> Begin(Deadline) override {
    return Status(StatusCode::kUnavailable, "it has no data");
  }
  StoreId FindLeader(const RedisHome&) override { return leader_; }
  Status Settle(const RedisCommitId&, Deadline) override { return Status::Ok(); }

  const StoreId& leader_;
  RpcTransport transport_;
  RpcClient client_;
  RedisForwarder forwarder_;
  Task task_;
};

TEST_CASE("RedisForwarder: work that a busy leader has turned away is sent again, and not run here") {
  std::optional<Result<Bytes>> result;
  const StoreId leader(1);
  sim::WorldOptions options;
  options.choices.calm.fill(true);
  sim::World world(options);
  world.AddNode(NodeId(1), [](Runtime& runtime) { return std::make_unique<BusyLeaderNode>(runtime); },
                {.has_engine = false});
  world.AddNode(NodeId(2), [&](Runtime& runtime) { return std::make_unique<ForwardingNode>(runtime, result, leader); },
                {.has_engine = false});
  world.BootAll();
  world.RunUntil([&] { return result.has_value(); }, seconds(10));
  REQUIRE(result.value().ok());
  CHECK(result.value().value() == "work");
}

TEST_CASE("RedisForwarder: work that never ends is awaited only until another store leads its key") {
  for (const bool prepares : {false, true}) {
    std::optional<Result<Bytes>> result;
    StoreId leader;
    sim::WorldOptions options;
    options.choices.calm.fill(true);
    sim::World world(options);
    world.AddNode(NodeId(1), [&](Runtime& runtime) { return std::make_unique<StuckLeaderNode>(runtime, prepares); },
                  {.has_engine = false});
    world.AddNode(NodeId(2),
                  [&](Runtime& runtime) { return std::make_unique<ForwardingNode>(runtime, result, leader); },
                  {.has_engine = false});
    world.BootAll();
    for (const StoreId said_to_lead : {StoreId(1), StoreId(), StoreId(3)}) {
      CHECK_FALSE(result.has_value());
      leader = said_to_lead;
      world.RunUntil([&] { return result.has_value(); }, seconds(10));
    }
    REQUIRE(result.has_value());
    // A commit that was permitted is looked up, and never repeated.
    if (prepares) CHECK(result->value() == "result");
    if (!prepares) CHECK(result->code() == StatusCode::kNotLeader);
  }
}

}  // namespace
}  // namespace orrery
