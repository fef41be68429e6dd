#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "runtime/rpc/rpc_client.h"
#include "runtime/rpc/rpc_server.h"
#include "runtime/rpc/test_transports.h"

namespace orrery {
namespace {

constexpr RpcMethod kHeldMethod(16);
constexpr Endpoint kBundler = TestTransports::kCaller;
constexpr Endpoint kHolder = TestTransports::kService;

/// A client, and a server that holds every request until the test answers it.
struct BundleScene : TestTransports {
  explicit BundleScene(const RpcServerOptions& options = {}) : server(service, options) {
    server.RegisterDeferred(kHeldMethod, "held", [this](const RpcContext&, Bytes request, Responder responder) {
      requests.push_back(std::move(request));
      responders.push_back(std::move(responder));
    });
  }
  ~BundleScene() { loop.domain.Kill(); }

  void Call(const std::vector<Bytes>& payloads, Duration patience = seconds(5)) {
    for (const Bytes& payload : payloads) {
      calls.push_back(client.CallAsync(kHolder, kHeldMethod, payload, In(patience), RpcSending::kBundled));
    }
  }
  /// Ends the turn, and delivers the messages that are then on their way. Returns their number.
  size_t Deliver() {
    loop.scheduler.RunReady();
    const size_t messages = net.packets.size();
    for (size_t i = 0; i < messages; ++i) net.Deliver(0);
    return messages;
  }
  RpcReply ReplyOf(size_t call) {
    REQUIRE(calls.at(call).ready());
    RpcReply reply;
    const Task task = loop.domain.Spawn("get", [&] { reply = calls[call].Get(); });
    loop.scheduler.RunReady();
    return reply;
  }

  std::vector<Bytes> requests;
  std::vector<Responder> responders;
  RpcClient client{caller};
  RpcServer server;
  std::vector<RpcCall> calls;
};

TEST_CASE("Rpc bundles: the calls of one turn are one request, and each succeeds, fails or waits alone") {
  BundleScene scene({.authorize = [](const RpcContext&, ByteView request) {
    return request == "forbidden" ? Status(StatusCode::kInvalidArgument, "no rights") : Status::Ok();
  }});
  scene.Call({"slow", "good", "forbidden", "bad"});
  CHECK(scene.Deliver() == 1);
  REQUIRE(scene.requests == std::vector<Bytes>{"slow", "good", "bad"});
  scene.responders[1].Complete(Bytes("fine"));
  scene.responders[2].Complete({Status(StatusCode::kNotLeader, "elsewhere"), "hint"});
  CHECK(scene.Deliver() == 1);
  CHECK(!scene.calls[0].ready());
  CHECK(scene.ReplyOf(1).payload == "fine");
  CHECK(scene.ReplyOf(2).status.message() == "no rights");
  CHECK(scene.ReplyOf(3).payload == "hint");
  scene.responders[0].Complete(Bytes("late"));
  CHECK(scene.Deliver() == 1);
  CHECK(scene.ReplyOf(0).payload == "late");
  CHECK(scene.server.methods().at(kHeldMethod).micros.count() == 1);
  CHECK(scene.server.methods().at(kHeldMethod).errors == 1);
}

TEST_CASE("Rpc bundles: many calls and large ones keep their order") {
  BundleScene scene;
  std::vector<Bytes> payloads;
  for (size_t i = 0; i < kRpcBundleFramesMax + 4; ++i) payloads.push_back(std::to_string(i));
  payloads[2] = Bytes(64 << 10, 'x');
  scene.Call(payloads);
  CHECK(scene.Deliver() == 4);
  CHECK(scene.requests == payloads);
}

TEST_CASE("Rpc bundles: a server of an earlier release gets each call once, and no further bundle") {
  BundleScene scene({.absent_methods = {RpcOwnMethod::kBundle}});
  scene.Call({"alone"});
  scene.loop.scheduler.RunReady();
  scene.Call({"a", "b"});
  scene.loop.scheduler.RunReady();
  scene.Call({"c", "d"});
  while (scene.Deliver() > 0) continue;
  CHECK(scene.requests == std::vector<Bytes>{"alone", "a", "b", "c", "d"});
  scene.Call({"e", "f"});
  CHECK(scene.Deliver() == 2);
  for (Responder& responder : scene.responders) responder.Complete(Bytes());
  CHECK(scene.Deliver() == 7);
  CHECK(scene.client.pending() == 0);
  scene.net.Disconnect(kBundler, kHolder);
  scene.Call({"g", "h"});
  CHECK(scene.Deliver() == 1);
}

TEST_CASE("Rpc bundles: a call that is reported as not sent never leaves") {
  BundleScene scene;
  scene.Call({"a", "b"});
  scene.net.FailToConnect(kBundler, kHolder);
  CHECK(scene.ReplyOf(0).status.code() == StatusCode::kUnavailable);
  CHECK(scene.Deliver() == 0);
}

TEST_CASE("Rpc bundles: a bundle that is cut, nested or too long is dropped as a whole") {
  BundleScene scene;
  const Bytes frame = EncodeRpcRequest({{7, 1}, kHeldMethod, std::nullopt, "x"});
  const auto bundle_of = [](const std::vector<Bytes>& frames) {
    return EncodeRpcBundle(RpcFrameKind::kRequest, 7, frames);
  };
  const Bytes pair = bundle_of({frame, frame});
  Bytes too_long = bundle_of(std::vector<Bytes>(kRpcBundleFramesMax, frame));
  Encoder(too_long).LengthPrefixed(frame);
  for (const Bytes& message :
       {pair.substr(0, pair.size() - 1), bundle_of({frame, pair}), bundle_of({frame, "?"}), too_long}) {
    scene.net.PortOf(kBundler).Send(kHolder, Channel::kRpc, message);
  }
  CHECK(scene.Deliver() == 4);
  CHECK(scene.requests.empty());
  CHECK(scene.service.counts().malformed_frames == 4);
}

}  // namespace
}  // namespace orrery
