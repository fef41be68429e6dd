#pragma once

#include <vector>

#include "runtime/base/bytes.h"

namespace orrery {
class PdClient;
struct Runtime;
}  // namespace orrery

namespace orrery::backup {

/// Asks the placement driver for region borders at `row_keys`, which are in order, and to scatter the new regions over
/// the stores, so that a restore or a first load does not write everything to one. It gives up on what takes long:
/// regions also split and move by themselves. Returns whether all borders exist. Suspends.
bool SpreadRegions(Runtime& runtime, PdClient& pd, const std::vector<Bytes>& row_keys);

}  // namespace orrery::backup
