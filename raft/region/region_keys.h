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
///         "u/scrub/"   kind                      how far the scrub has come (server/store/damage/scrubber.cc)
///         "u/machine/" region suffix             rows of the region's state machine beside its range
namespace orrery {

constexpr ByteView kClusterRecordKey = "u/cluster";

Bytes TombstoneKey(RegionId region);
Bytes MachineKey(RegionId region, ByteView suffix);
/// All rows of the region's state machine beside its range.
KeyRange MachineRows(RegionId region);

/// The rows of [begin, end) in every family that regions share; an empty `end` is "no end".
std::vector<KeyRange> ReplicatedRows(ByteView begin, ByteView end);
/// A guess at the bytes of these rows. It has read `begin` and `end` before it suspends, as Engine::ApproximateBytes
/// may.
uint64_t ApproximateRowBytes(Engine& engine, ByteView begin, ByteView end);
/// ReplicatedRows, and the state machine's: everything that a snapshot of a region carries, in its order.
std::vector<KeyRange> AllRows(RegionId region, ByteView begin, ByteView end);

}  // namespace orrery
