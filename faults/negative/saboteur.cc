#include "faults/negative/saboteur.h"

#include <optional>
#include <string>
#include <utility>

#include "api/protocol/resp/redis_visit.h"
#include "api/protocol/resp/resp_reader.h"
#include "runtime/base/status_wire.h"

namespace orrery::faults {
namespace {

/// Requires: each write consists of whole commands, as those of RedisVisit do.
class SabotagedRedisStream final : public Stream {
 public:
  SabotagedRedisStream(std::unique_ptr<Stream> honest, const Sabotage& sabotage)
      : honest_(std::move(honest)), sabotage_(sabotage) {}

  Status WriteAll(ByteView data, Deadline deadline) override {
    if (data.starts_with("GET /")) return honest_->WriteAll(data, deadline);  // A request for a page.
    Bytes rewritten;
    RespReader reader({});
    reader.Feed(data);
    while (std::optional<RespCommand> words = reader.Next().value()) {
      sabotage_.command(*words);
      if (!words->empty()) AppendCommand(*words, rewritten);
    }
    return honest_->WriteAll(rewritten, deadline);
  }
  Result<size_t> Read(std::span<char> out, Deadline deadline) override { return honest_->Read(out, deadline); }
  Status FinishWriting() override { return honest_->FinishWriting(); }
  void Close() override { honest_->Close(); }
  std::string PeerName() const override { return honest_->PeerName(); }

 private:
  std::unique_ptr<Stream> honest_;
  const Sabotage& sabotage_;
};

}  // namespace

Saboteur::Saboteur(Runtime& honest, const Sabotage& sabotage)
    : honest_(honest),
      sabotage_(sabotage),
      runtime_{.scheduler = honest.scheduler,
               .domain = honest.domain,
               .clock = honest.clock,
               .random = honest.random,
               .network = *this,
               .streams = *this,
               .disk = honest.disk,
               .offload = honest.offload,
               .rocks = honest.rocks,
               .addresses = honest.addresses,
               .probes = honest.probes,
               .log = honest.log,
               .process = honest.process} {}

void Saboteur::Listen(Channel channel, Receiver* receiver) {
  ORRERY_ASSERT(channel == Channel::kRpc);
  receiver_ = receiver;
  honest_.network.Listen(channel, receiver == nullptr ? nullptr : static_cast<Receiver*>(this));
}

void Saboteur::Send(Endpoint to, Channel channel, Bytes message) {
  // The calls of a bundle go on alone, so their answers come alone.
  for (const ByteView call : RpcFramesIn(message)) {
    RpcRequestFrame frame = DecodeRpcRequest(call).value();
    methods_[frame.id] = frame.method;
    Bytes payload(frame.payload);
    if (sabotage_.request) sabotage_.request(frame.method, payload);
    frame.payload = payload;
    honest_.network.Send(to, channel, EncodeRpcRequest(frame));
  }
}

void Saboteur::OnMessage(Endpoint from, Bytes message) {
  const RpcResponseFrame frame = DecodeRpcResponse(message).value();
  RpcReply reply(StatusOf(frame), Bytes(frame.payload));
  if (sabotage_.reply) sabotage_.reply(methods_.at(frame.id), reply);
  receiver_->OnMessage(from, EncodeRpcResponse({.id = frame.id,
                                                .code = static_cast<uint8_t>(reply.status.code()),
                                                .message = MessageForWire(reply.status),
                                                .payload = reply.payload}));
}

Result<std::unique_ptr<Stream>> Saboteur::Connect(std::string_view address, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(std::unique_ptr<Stream> stream, honest_.streams.Connect(address, deadline));
  if (sabotage_.command) stream = std::make_unique<SabotagedRedisStream>(std::move(stream), sabotage_);
  return stream;
}

}  // namespace orrery::faults
