#include "faults/inject/message_filters.h"

#include <vector>

#include "raft/region/store/envelope.h"
#include "runtime/rpc/rpc_frame.h"

namespace orrery::faults {
namespace {

void Add(const EnvelopeItem& item, EnvelopeWriter& writer) {
  switch (item.kind) {
    case EnvelopeItemKind::kRaft: return writer.AddRaft(item.region, item.message);
    case EnvelopeItemKind::kIntroduction:
      return writer.AddIntroduction(item.introduced.value_or(Region()), item.message);
    case EnvelopeItemKind::kRemoved: return writer.AddRemoved(item.region, item.removed);
    case EnvelopeItemKind::kQuestion: return writer.AddQuestion(item.region, item.removed);
    case EnvelopeItemKind::kPresence: return writer.AddPresence(item.asks, item.note.boot);
    case EnvelopeItemKind::kSleep:
    case EnvelopeItemKind::kAsleep:
    case EnvelopeItemKind::kWake: return writer.AddNote(item.kind, item.region, item.note);
  }
}

}  // namespace

sim::MessageFilter DropRegion(RegionId region) {
  return [region](Channel channel, Bytes& message) {
    if (channel != Channel::kRaft) return true;
    Result<Envelope> envelope = DecodeEnvelope(message);
    const auto is_dropped = [region](const EnvelopeItem& item) {
      return item.region == region && !item.message.empty();
    };
    if (!envelope.ok() || std::erase_if(envelope->items, is_dropped) == 0) return true;
    EnvelopeWriter writer(envelope->cluster, envelope->from, envelope->to);
    for (const EnvelopeItem& item : envelope->items) Add(item, writer);
    if (writer.empty()) return false;
    message = writer.Take();
    return true;
  };
}

sim::MessageFilter DropMethod(uint16_t method) {
  return [method](Channel channel, const Bytes& message) {
    if (channel != Channel::kRpc ||
        PeekRpcFrameKind(message).value_or(RpcFrameKind::kRequest) != RpcFrameKind::kRequest)
      return true;
    const Result<RpcRequestFrame> request = DecodeRpcRequest(RpcFramesIn(message).front());  // A bundle has one method.
    return !request.ok() || request->method.number() != method;
  };
}

}  // namespace orrery::faults
