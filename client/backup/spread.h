#pragma once

#include <vector>

#include "runtime/base/bytes.h"

namespace orrery {
class PdClient;
struct Runtime;
}  // namespace orrery

namespace orrery::backup {

/// Asks PD to split regions at the sorted `row_keys` and to scatter the new regions over the stores, so that a restore
/// or an initial load does not write everything to one store. It gives up on slow steps, because regions also split and
/// move by themselves. Returns whether all the boundaries exist. Suspends.
bool SpreadRegions(Runtime& runtime, PdClient& pd, const std::vector<Bytes>& row_keys);

}  // namespace orrery::backup
