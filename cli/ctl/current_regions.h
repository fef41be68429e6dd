#pragma once

#include "client/pd_client.h"
#include "pd/region_map.h"

namespace orrery::cli {

/// The newest regions that the placement driver or any store with a replica knows: the driver hears of a split late, or
/// not at all across a broken link. Stores that do not answer by `deadline` are left out, so the map may have gaps.
/// The errors of PdClient::Overview; kCorruption. Suspends.
Result<RegionMap<Region>> ListCurrentRegions(Runtime& runtime, PdClient& pd, RpcClient& rpc, Deadline deadline);

}  // namespace orrery::cli
