#include "runtime/rpc/rpc_transport.h"

#include <utility>

#include "runtime/rpc/rpc_client.h"
#include "runtime/rpc/rpc_server.h"
#include "runtime/runtime.h"

namespace orrery {

RpcEnvironment RpcEnvironment::Of(Runtime& runtime) {
  return RpcEnvironment{runtime.scheduler, runtime.domain, runtime.network, runtime.probes,
                        runtime.random.Split("rpc")};
}

RpcTransport::RpcTransport(const RpcEnvironment& environment)
    : environment_(environment),
      bundles_(environment.domain, environment.network, environment.probes, [this](std::vector<Bytes> frames) {
        if (client_ != nullptr) client_->KeepBundled(std::move(frames));
      }) {
  environment_.network.Listen(Channel::kRpc, this);
}

RpcTransport::~RpcTransport() {
  ORRERY_ASSERT(client_ == nullptr);
  ORRERY_ASSERT(server_ == nullptr);
  bundles_.Flush();
  environment_.network.Listen(Channel::kRpc, nullptr);
}

void RpcTransport::OnMalformed() {
  ++counts_.malformed_frames;
  ORRERY_PROBE(environment_.probes, "rpc.transport.malformed_frame");
}

template <class Frame>
std::vector<Frame> RpcTransport::Unbundle(ByteView payload, Result<Frame> (*decode)(ByteView)) {
  const std::vector<ByteView> parts = DecodeRpcBundle(payload).value_or({});
  std::vector<Frame> frames;
  frames.reserve(parts.size());
  for (const ByteView part : parts) {
    if (const Result<Frame> frame = decode(part); frame.ok() && frame->id.sequence != 0) frames.push_back(*frame);
  }
  if (!parts.empty() && frames.size() == parts.size()) return frames;
  OnMalformed();
  return {};
}

void RpcTransport::OnMessage(Endpoint from, Bytes message) {
  const Result<RpcFrameKind> kind = PeekRpcFrameKind(message);
  if (!kind.ok()) return OnMalformed();
  *kind == RpcFrameKind::kRequest ? OnRequests(from, std::move(message)) : OnResponses(from, std::move(message));
}

void RpcTransport::OnRequests(Endpoint from, Bytes message) {
  const Result<RpcRequestFrame> request = DecodeRpcRequest(message);
  if (!request.ok()) return OnMalformed();
  if (server_ == nullptr) {
    ++counts_.unwanted_requests;
    constexpr auto kCode = static_cast<uint8_t>(StatusCode::kUnavailable);
    return environment_.network.Send(from, Channel::kRpc,
                                     EncodeRpcResponse({request->id, kCode, "this node serves no requests", {}}));
  }
  if (IsRpcBundle(*request) && server_->TakesBundles()) {
    return server_->OnBundle(from, Unbundle(request->payload, DecodeRpcRequest));
  }
  server_->OnRequest(from, *request, std::move(message), nullptr);
}

void RpcTransport::OnResponses(Endpoint from, Bytes message) {
  const Result<RpcResponseFrame> response = DecodeRpcResponse(message);
  if (!response.ok()) return OnMalformed();
  if (client_ == nullptr) {
    ++counts_.unwanted_responses;
    return;
  }
  if (!IsRpcBundle(*response)) return client_->OnResponse(from, *response, std::move(message));
  for (const RpcResponseFrame& frame : Unbundle(response->payload, DecodeRpcResponse)) {
    client_->OnResponse(from, frame, Bytes(frame.payload));
  }
}

void RpcTransport::OnDisconnect(Endpoint peer) {
  bundles_.Drop(peer);
  if (client_ == nullptr) return;
  client_->FailAll(peer, Status(StatusCode::kUnknownOutcome, "the connection ended before an answer"));
}

void RpcTransport::OnConnectFailed(Endpoint peer) {
  bundles_.Drop(peer);  // The callers are about to be told that nothing was sent.
  if (client_ == nullptr) return;
  client_->FailAll(peer, Status(StatusCode::kUnavailable, "cannot connect; nothing was sent"));
}

}  // namespace orrery
