#include "faults/cluster/region_tap.h"

#include <doctest/doctest.h>

#include "api/kv_api.h"
#include "api/methods.h"
#include "api/proto/kvrpcpb.pb.h"
#include "api/service.h"
#include "runtime/rpc/fake_network.h"
#include "runtime/rpc/rpc_frame.h"

namespace orrery::faults {
namespace {

struct TappedClient : Receiver {
  const std::map<RegionId, Region> regions = {{RegionId(5), {.id = RegionId(5), .end = "m"}},
                                              {RegionId(6), {.id = RegionId(6), .begin = "m"}}};
  const Endpoint store{NodeId(2)};
  FakeNetwork network;
  Instant now;
  RegionTap tap{network.PortOf({}), [this] { return now; }};
  uint64_t sequence = 0;

  TappedClient() { tap.Listen(Channel::kRpc, this); }
  void OnMessage(Endpoint /*from*/, Bytes /*message*/) override {}
  void OnDisconnect(Endpoint /*peer*/) override {}

  RegionTap::Use Ask(RpcMethod method, const Bytes& payload) {
    const uint64_t mark = tap.mark();
    tap.Send(store, Channel::kRpc,
             EncodeRpcRequest({.id = {.sequence = ++sequence}, .method = method, .payload = payload}));
    return tap.UseSince(mark, regions);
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

TEST_CASE_FIXTURE(TappedClient, "RegionTap: the lookup of a key needs the region that holds it, and no other") {
  const auto needed_by = [&](const RegionsRequest& keys) { return Ask(KvMethod::kRegions, Encode(keys)).regions; };
  CHECK(needed_by({.begin = "l", .end = "m"}) == std::set{RegionId(5)});
  CHECK(needed_by({.begin = "m", .end = "n"}) == std::set{RegionId(6)});
  // A scan that goes backwards looks up what lies before a key.
  CHECK(needed_by({.begin = "", .end = "n"}) == std::set{RegionId(6)});
  CHECK(needed_by({.begin = "", .end = "m"}) == std::set{RegionId(5)});
  CHECK(needed_by({}) == std::set{RegionId(6)});
}

TEST_CASE_FIXTURE(TappedClient, "RegionTap: a request needs what its method needs") {
  const RegionTap::Use raw = Ask(StoreMethod::kRawGet, ForRegionFive<kvrpcpb::RawGetRequest>());
  CHECK((raw.is_known && raw.is_raw && raw.reach == Reach::kQuorum && raw.regions == std::set{RegionId(5)}));
  const RegionTap::Use time = Ask(PdMethod::kTimestamps, "");
  CHECK((time.is_known && !time.is_raw && time.reach == Reach::kQuorum && time.regions.empty()));
  const RegionTap::Use status = Ask(KvMethod::kStatus, "");
  CHECK((status.is_known && status.regions.empty() && status.stores == std::set{StoreId(2)}));
  CHECK(Ask(PdMethod::kDrainStore, "").reach == Reach::kMembers);
  CHECK_FALSE(Ask(ClusterMethod::kFinalizeVersion, "").is_known);
}

TEST_CASE_FIXTURE(TappedClient,
                  "RegionTap: refusals as busy explain a wait of one second, until a request is admitted") {
  const auto ask = [&] { Ask(StoreMethod::kRawGet, ForRegionFive<kvrpcpb::RawGetRequest>()); };
  for (int refusal = 0; refusal < 5; ++refusal, now = now + milliseconds(400)) {
    ask();
    CHECK(tap.attempts().size() == 1);
    Answer(StatusCode::kBusy);
    CHECK(tap.attempts().empty());
  }
  CHECK(tap.turn_due() == Instant() + seconds(1));
  ask();
  Answer(StatusCode::kOk);
  kvrpcpb::RawGetResponse refusal;
  refusal.mutable_region_error()->mutable_server_is_busy();
  ask();
  Answer(StatusCode::kOk, refusal.SerializeAsString());
  CHECK(tap.turn_due() > now);
}

TEST_CASE_FIXTURE(TappedClient,
                  "RegionTap: each refusal of a slow read as busy explains one backoff, and nothing else does") {
  Ask(StoreMethod::kRawPut, ForRegionFive<kvrpcpb::RawPutRequest>());
  Answer(StatusCode::kBusy);
  Ask(StoreMethod::kRawScan, ForRegionFive<kvrpcpb::RawScanRequest>());
  Answer(StatusCode::kNotLeader);
  CHECK(tap.slow_read_due() < now);
  for (int refusal = 0; refusal < 10; ++refusal, now = now + milliseconds(400)) {
    Ask(StoreMethod::kRawScan, ForRegionFive<kvrpcpb::RawScanRequest>());
    Answer(StatusCode::kBusy);
    CHECK(tap.slow_read_due() == now + milliseconds(600));
  }
}

TEST_CASE_FIXTURE(TappedClient, "RegionTap: only a heartbeat that was acknowledged renews a lock") {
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
