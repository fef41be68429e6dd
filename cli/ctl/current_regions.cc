#include "cli/ctl/current_regions.h"

#include <map>
#include <vector>

#include "api/kv_api.h"
#include "runtime/rpc/rpc_client.h"

namespace orrery::cli {

Result<RegionMap<Region>> ListCurrentRegions(PdClient& pd, RpcClient& rpc, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const PdOverview overview, pd.Overview(deadline));
  RegionMap<Region> regions;
  std::vector<RegionId> displaced;
  std::map<StoreId, RpcCall> calls;
  for (const RegionOverview& each : overview.regions) {
    regions.Take(each.region, displaced);
    for (const RegionMember& member : each.region.members) {
      const StoreId store = member.life.store;
      if (calls.contains(store)) continue;
      calls[store] = rpc.CallAsync(Endpoint{NodeIdOf(store)}, KvMethod::kRegions, Encode(RegionsRequest()), deadline);
    }
  }
  for (auto& [store, call] : calls) {
    const RpcReply reply = call.Get();
    if (!reply.status.ok()) continue;
    ORRERY_ASSIGN_OR_RETURN(const RegionsResponse response, Decode<RegionsResponse>(reply.payload));
    for (const KnownRegion& known : response.regions) {
      if (known.region.end.empty() || known.region.begin < known.region.end) regions.Take(known.region, displaced);
    }
  }
  return regions;
}

}  // namespace orrery::cli
