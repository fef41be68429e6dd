#pragma once

#include "server/page/cluster_survey.h"

/// ClusterFindings as the JSON that web/cluster/page.js reads; its typedefs describe the fields. Keys appear as
/// Printable() text and ids as strings, because JavaScript's numbers have 53 bits.
namespace orrery {

/// An object with everything but the regions. `regions_version` names the text of RegionsJson.
Bytes ClusterJson(const ClusterFindings& findings, uint64_t regions_version, Instant now);

/// An array, by key. Yields.
Bytes RegionsJson(const std::vector<RegionOverview>& regions);

}  // namespace orrery
