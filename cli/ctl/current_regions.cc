#include "cli/ctl/current_regions.h"

#include <set>
#include <vector>

#include "api/kv_api.h"
#include "client/caller.h"

namespace orrery::cli {

Result<RegionMap<Region>> ListCurrentRegions(Runtime& runtime, PdClient& pd, RpcClient& rpc, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const PdOverview overview, pd.Overview(deadline));
  RegionMap<Region> regions;
  std::vector<RegionId> displaced;
  std::set<StoreId> stores;
  for (const RegionOverview& each : overview.regions) {
    regions.Take(each.region, displaced);
    for (const RegionMember& member : each.region.members) stores.insert(member.life.store);
  }
  for (const auto& [store, response] :
       Caller(runtime, rpc)
           .CallAll(stores, {KvMethod::kRegions, Encode(RegionsRequest())}, deadline, Decode<RegionsResponse>)) {
    if (!response.ok()) continue;
    for (const KnownRegion& known : response->regions) {
      if (known.region.end.empty() || known.region.begin < known.region.end) regions.Take(known.region, displaced);
    }
  }
  return regions;
}

}  // namespace orrery::cli
