#include "faults/inject/message_filters.h"

#include <doctest/doctest.h>

#include "raft/region/store/envelope.h"
#include "runtime/rpc/rpc_frame.h"

namespace orrery::faults {
namespace {

TEST_CASE("DropRegion: only the Raft messages of that region vanish") {
  const StoreLife from{StoreId(1), Incarnation(5)};
  const StoreLife to{StoreId(2), Incarnation(6)};
  EnvelopeWriter writer(ClusterId(7), from, to);
  const auto envelope = [&](bool with_dropped, bool with_others) {
    if (with_others) writer.AddRaft(RegionId(3), "kept");
    if (with_dropped) writer.AddRaft(RegionId(4), "dropped");
    if (with_others) writer.AddPresence(true, 9);
    if (with_others) writer.AddQuestion(RegionId(4), PeerId(8));
    return writer.Take();
  };
  const sim::MessageFilter filter = DropRegion(RegionId(4));
  Bytes mixed = envelope(true, true);
  CHECK(filter(Channel::kRaft, mixed));
  CHECK(mixed == envelope(false, true));
  Bytes alone = envelope(true, false);
  CHECK(filter(Channel::kSnapshot, alone));
  CHECK_FALSE(filter(Channel::kRaft, alone));
}

TEST_CASE("DropMethod: only the requests of that method vanish") {
  const sim::MessageFilter filter = DropMethod(65);
  Bytes dropped = EncodeRpcRequest({.method = RpcMethod(uint16_t{65})});
  Bytes other = EncodeRpcRequest({.method = RpcMethod(uint16_t{66})});
  Bytes response = EncodeRpcResponse({});
  CHECK_FALSE(filter(Channel::kRpc, dropped));
  CHECK(filter(Channel::kRpc, other));
  CHECK(filter(Channel::kRpc, response));
}

}  // namespace
}  // namespace orrery::faults
