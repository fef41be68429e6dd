#pragma once

#include "client/pd_client.h"
#include "pd/state/region_map.h"

namespace orrery::cli {

/// Returns the newest regions that PD or any store with a replica knows. PD alone learns of a split late, or not at all
/// across a broken link. Stores that do not answer by `deadline` are left out, so the map may have gaps. The errors of
/// PdClient::Overview; kCorruption. Suspends.
Result<RegionMap<Region>> ListCurrentRegions(Runtime& runtime, PdClient& pd, RpcClient& rpc, Deadline deadline);

}  // namespace orrery::cli
