#include "faults/cluster/answer_tap.h"

#include <google/protobuf/io/coded_stream.h>

#include <algorithm>
#include <utility>

#include "api/methods.h"
#include "api/proto/errorpb.pb.h"
#include "api/proto/kvrpcpb.pb.h"
#include "runtime/rpc/rpc_frame.h"

namespace orrery::faults {
namespace {

bool IsTransactional(uint16_t method) {
  return method >= static_cast<uint16_t>(StoreMethod::kKvGet) && method < static_cast<uint16_t>(StoreMethod::kExport);
}

/// It is the response's first field or, from the coprocessor, its second. Empty if there is none.
errorpb::Error RegionErrorIn(uint16_t method, ByteView payload) {
  errorpb::Error error;
  const uint32_t error_tag = method == static_cast<uint16_t>(StoreMethod::kCoprocessor) ? 0x12 : 0x0a;
  google::protobuf::io::CodedInputStream input(reinterpret_cast<const uint8_t*>(payload.data()),
                                               static_cast<int>(payload.size()));
  uint32_t error_bytes = 0;
  if (input.ReadTag() != error_tag || !input.ReadVarint32(&error_bytes)) return error;
  input.PushLimit(static_cast<int>(error_bytes));
  if (!error.ParseFromCodedStream(&input)) error.Clear();
  return error;
}

template <class Message>
bool ParseInto(Message& message, ByteView bytes) {
  return message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
}

}  // namespace

void AnswerTap::Send(Endpoint to, Channel channel, Bytes message) {
  for (const ByteView call : RpcFramesIn(message)) {
    const Result<RpcRequestFrame> frame = DecodeRpcRequest(call);
    if (!frame.ok() || !IsTransactional(frame->method.number())) continue;
    Request& request = unanswered_[frame->id.sequence] = {.method = frame->method.number()};
    kvrpcpb::TxnHeartBeatRequest heartbeat;
    if (frame->method == RpcMethod(StoreMethod::kKvTxnHeartBeat) && ParseInto(heartbeat, frame->payload)) {
      request.renews = heartbeat.start_version();
    }
  }
  inner_.Send(to, channel, std::move(message));
}

void AnswerTap::Listen(Channel channel, Receiver* receiver) {
  if (channel != Channel::kRpc) return inner_.Listen(channel, receiver);
  receiver_ = receiver;
  inner_.Listen(channel, receiver == nullptr ? nullptr : static_cast<Receiver*>(this));
}

void AnswerTap::OnMessage(Endpoint from, Bytes message) {
  for (const ByteView answer : RpcFramesIn(message)) {
    const Result<RpcResponseFrame> response = DecodeRpcResponse(answer);
    if (!response.ok()) continue;
    const auto request = unanswered_.extract(response->id.sequence);
    if (!request.empty() && response->code == 0) NoteAnswer(request.mapped(), response->payload);
  }
  receiver_->OnMessage(from, std::move(message));
}

void AnswerTap::NoteAnswer(const Request& request, ByteView payload) {
  if (RegionErrorIn(request.method, payload).undetermined_result().forgotten()) ++forgotten_answers_;
  kvrpcpb::TxnHeartBeatResponse renewal;
  if (request.renews == 0 || !ParseInto(renewal, payload) || renewal.has_region_error() || renewal.has_error()) return;
  constexpr uint64_t kTtlMaxMs = uint64_t{1} << 40;  // Generated requests ask for more than a Duration holds.
  Duration& longest = renewed_[request.renews];
  longest = std::max<Duration>(longest, milliseconds(std::min<uint64_t>(renewal.lock_ttl(), kTtlMaxMs)));
}

Duration AnswerTap::RenewedTtl(uint64_t start_timestamp) const {
  const auto found = renewed_.find(start_timestamp);
  return found == renewed_.end() ? Duration(0) : found->second;
}

}  // namespace orrery::faults
