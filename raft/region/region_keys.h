#pragma once

#include <vector>

#include "runtime/base/bytes.h"
#include "runtime/base/ids.h"
#include "storage/engine.h"

/// Where raft/region keeps things in the engine. Layouts are frozen: golden test.
///
/// kData, kLock, kWrite:  rows of regions, under their encoded keys (api/keys/keys.h) and nothing else
/// kMeta:  "u/cluster"                            what Initialise wrote
///         "u/tomb/"    region (8, big-endian)    the largest peer of the region that this store has given up
///         "u/machine/" region suffix             rows of the region's state machine beside its range
namespace orrery {

constexpr ByteView kClusterRecordKey = "u/cluster";

Bytes TombstoneKey(RegionId region);
Bytes MachineKey(RegionId region, ByteView suffix);
/// All rows of the region's state machine beside its range.
KeyRange MachineRows(RegionId region);

/// The rows of [begin, end) in every family that regions share; an empty `end` is "no end".
std::vector<KeyRange> ReplicatedRows(ByteView begin, ByteView end);
/// Those, and the state machine's: everything that a snapshot of a region carries, in its order.
std::vector<KeyRange> AllRows(RegionId region, ByteView begin, ByteView end);

}  // namespace orrery
