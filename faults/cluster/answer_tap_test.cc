#include "faults/cluster/answer_tap.h"

#include <doctest/doctest.h>

#include "api/methods.h"
#include "api/proto/kvrpcpb.pb.h"
#include "runtime/rpc/fake_network.h"
#include "runtime/rpc/rpc_frame.h"

namespace orrery::faults {
namespace {

struct TappedClient : Receiver {
  const Endpoint store{NodeId(2)};
  FakeNetwork network;
  AnswerTap tap{network.PortOf({})};
  uint64_t sequence = 0;

  TappedClient() { tap.Listen(Channel::kRpc, this); }
  void OnMessage(Endpoint /*from*/, Bytes /*message*/) override {}
  void OnDisconnect(Endpoint /*peer*/) override {}

  void Ask(RpcMethod method, const Bytes& payload) {
    tap.Send(store, Channel::kRpc,
             EncodeRpcRequest({.id = {.sequence = ++sequence}, .method = method, .payload = payload}));
  }
  void Answer(StatusCode code, const Bytes& payload = "") {
    const RpcResponseFrame response{
        .id = {.sequence = sequence}, .code = static_cast<uint8_t>(code), .payload = payload};
    network.PortOf(store).Send({}, Channel::kRpc, EncodeRpcResponse(response));
    network.DeliverAll();
  }
};

template <class Request>
Bytes ForRegionFive(Request request = {}) {
  request.mutable_context()->set_region_id(5);
  return request.SerializeAsString();
}

TEST_CASE_FIXTURE(TappedClient, "AnswerTap: only a heartbeat that was acknowledged renews a lock") {
  kvrpcpb::TxnHeartBeatRequest heartbeat;
  heartbeat.set_start_version(77);
  kvrpcpb::TxnHeartBeatResponse renewal;
  renewal.set_lock_ttl(900);
  Ask(StoreMethod::kKvTxnHeartBeat, ForRegionFive(heartbeat));
  Answer(StatusCode::kNotLeader);
  CHECK(tap.RenewedTtl(77) == Duration(0));
  Ask(StoreMethod::kKvTxnHeartBeat, ForRegionFive(heartbeat));
  Answer(StatusCode::kOk, renewal.SerializeAsString());
  CHECK(tap.RenewedTtl(77) == milliseconds(900));
}

}  // namespace
}  // namespace orrery::faults
