#include "faults/cluster/region_tap.h"

#include <doctest/doctest.h>

#include "api/kv_api.h"
#include "api/methods.h"
#include "api/service.h"
#include "runtime/rpc/fake_network.h"
#include "runtime/rpc/rpc_frame.h"

namespace orrery::faults {
namespace {

TEST_CASE("RegionTap: the lookup of a key needs the region that holds it, and no other") {
  const std::map<RegionId, Region> regions = {{RegionId(5), {.id = RegionId(5), .end = "m"}},
                                              {RegionId(6), {.id = RegionId(6), .begin = "m"}}};
  FakeNetwork network;
  RegionTap tap(network.PortOf({}));
  const auto needed_by = [&](RpcMethod method, const Bytes& payload) {
    const uint64_t mark = tap.mark();
    tap.Send({}, Channel::kRpc, EncodeRpcRequest({.method = method, .payload = payload}));
    return tap.RegionsSince(mark, regions);
  };
  CHECK(needed_by(KvMethod::kRegions, Encode(RegionsRequest{.begin = "l", .end = "m"})) == std::set{RegionId(5)});
  CHECK(needed_by(KvMethod::kRegions, Encode(RegionsRequest{.begin = "m", .end = "n"})) == std::set{RegionId(6)});
  // A scan that goes backwards looks up what lies before a key.
  CHECK(needed_by(KvMethod::kRegions, Encode(RegionsRequest{.begin = "", .end = "n"})) == std::set{RegionId(6)});
  CHECK(needed_by(KvMethod::kRegions, Encode(RegionsRequest{.begin = "", .end = "m"})) == std::set{RegionId(5)});
  CHECK(needed_by(KvMethod::kRegions, Encode(RegionsRequest())) == std::set{RegionId(6)});
  CHECK(needed_by(PdMethod::kTimestamps, "") == std::set<RegionId>());
  CHECK(needed_by(KvMethod::kStatus, "") == std::nullopt);
}

}  // namespace
}  // namespace orrery::faults
