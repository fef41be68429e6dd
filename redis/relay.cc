#include "redis/relay.h"

#include "runtime/address_book.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/long_work.h"
#include "runtime/network.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/rpc/rpc_server.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr uint8_t kVersion = 1;
/// Who publishes waits for a store that says nothing, but not for long.
constexpr Duration kPatience = milliseconds(500);
constexpr size_t kRelayDeliveriesMax = 10'000;

Bytes Encode(const RedisMessage& message) {
  Bytes bytes;
  Encoder(bytes).Fixed8(kVersion).LengthPrefixed(message.channel).LengthPrefixed(message.text);
  return bytes;
}

Result<RedisMessage> Decode(ByteView bytes) {
  Decoder decoder(bytes);
  if (decoder.Fixed8() != kVersion) return Status(StatusCode::kCorruption, "message of Redis: unknown version");
  RedisMessage message;
  message.channel = decoder.LengthPrefixed();
  message.text = decoder.LengthPrefixed();
  ORRERY_RETURN_IF_ERROR(decoder.Finish("message of Redis"));
  return message;
}

}  // namespace

RedisRelay::RedisRelay(Runtime& runtime, NodeId self, RpcClient& rpc, RpcServer& server, RedisChannels& channels)
    : runtime_(runtime), self_(self), rpc_(rpc), deliveries_(runtime.domain, "redis: deliver", kRelayDeliveriesMax) {
  const auto receive = [this, &channels](const RpcContext&, const Bytes& request, Responder responder) {
    Result<RedisMessage> message = Decode(request);
    if (!message.ok()) return responder.Complete(message.status());
    if (deliveries_.full())
      return responder.Complete(Status(StatusCode::kBusy, "too many messages are being delivered"));
    deliveries_.Spawn({"message", ++received_},
                      [&channels, told = std::move(message).value(), asker = std::move(responder)]() mutable {
                        Bytes heard;
                        Encoder(heard).Varint(channels.Tell(told));
                        asker.Complete(std::move(heard));
                      });
  };
  server.RegisterDeferred(RedisMethod::kTell, MethodName(RedisMethod::kTell), receive);
  channels.elsewhere = [this](const RedisMessage& message) { return TellOthers(message); };
}

uint64_t RedisRelay::TellOthers(const RedisMessage& message) {
  const Bytes request = Encode(message);
  const Deadline deadline = Deadline::After(runtime_.clock.Now(), kPatience);
  std::vector<RpcCall> calls;
  for (const auto& [node, address] : runtime_.addresses.all()) {
    if (node == self_ || IsClientNode(node)) continue;
    CountWork(WorkOfBytes(request.size()));
    calls.push_back(rpc_.CallAsync(Endpoint{.node = node}, RedisMethod::kTell, request, deadline));
  }
  uint64_t heard = 0;
  for (RpcCall& call : calls) {
    const RpcReply reply = call.Get();
    if (!reply.ok()) {
      ORRERY_PROBE(runtime_.probes, "redis.unheard");
      continue;
    }
    Decoder decoder(reply.payload);
    heard += decoder.Varint();
  }
  return heard;
}

}  // namespace orrery
