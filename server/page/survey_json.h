#pragma once

#include <map>
#include <nlohmann/json_fwd.hpp>

#include "server/health/diagnosis.h"

/// ClusterFindings as the JSON that server/web/cluster/page.js reads; its typedefs describe the fields. Keys appear as
/// Printable() text and ids as strings, because JavaScript's numbers have 53 bits.
namespace orrery {

/// An object with everything but the regions. `regions_version` names the text of RegionsJson.
Bytes ClusterJson(const ClusterFindings& findings, uint64_t regions_version, Instant now);

/// An array, by key. Yields.
Bytes RegionsJson(const std::vector<RegionOverview>& regions);
/// An object with the samples of each store. Suspends.
Bytes HistoryJson(const std::map<StoreId, clusterpb::History>& histories);
/// An object, without keys or slow requests. Does not suspend.
nlohmann::json StoreJson(const StoreFindings& store);
/// An array. Does not suspend.
nlohmann::json ProblemsJson(const std::vector<Problem>& problems);

}  // namespace orrery
