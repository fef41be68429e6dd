#pragma once

#include <cstdint>
#include <optional>

#include "api/region.h"
#include "runtime/base/bytes.h"

/// A region (the source) is merged into its right neighbour (the target), which has the same stores:
///
///   target   expect ........................................ absorb
///   source          freeze; every member syncs both entries
///
/// or, if a member does not get there in time:
///
///   target   expect ........ abandon ........ release
///   source         (freeze)          thaw
///
/// docs/internals/decisions/0014-region-merge.md gives the reasons, and raft/models/merge.cc checks them. Everything
/// here is a pure function of the log. Formats are stored and sent.
namespace orrery {

/// Identifies one attempt to merge the region `source` into its right neighbour `target`.
struct MergeAttempt {
  RegionId source;
  RegionId target;
  RegionEpoch source_epoch;
  RegionEpoch target_epoch;
  Bytes source_begin;
  LogIndex number;  ///< The index of the kExpect entry in the target's log; zero in that entry itself.

  friend bool operator==(const MergeAttempt&, const MergeAttempt&) = default;
};

/// The kinds of log entries that carry out or abandon a merge.
enum class MergeStep : uint8_t { kExpect = 1, kFreeze = 2, kAbsorb = 3, kAbandon = 4, kThaw = 5, kRelease = 6 };

/// The part that a region currently plays in a merge.
enum class MergeRole : uint8_t {
  kNone = 0,
  kExpecting = 1,   ///< A target that waits for the source to freeze. Its range and members cannot change.
  kAbandoning = 2,  ///< A target that gave up. It keeps its range until the source can no longer freeze.
  kFrozen = 3,      ///< A source that serves no requests. Its range and members cannot change.
};

/// The merge that a region takes part in, if any. It is part of the region's replicated state.
struct MergeState {
  MergeRole role = MergeRole::kNone;
  MergeAttempt attempt = {};

  friend bool operator==(const MergeState&, const MergeState&) = default;
};

/// A region's merge state, epoch version and first key after a merge step.
struct MergeChange {
  MergeState state;
  uint64_t version = 0;
  Bytes begin;
};

/// Computes the effect of the merge step at log index `index`, or nullopt if it has none. `region.members` is unused.
std::optional<MergeChange> ApplyMergeStep(const Region& region, const MergeState& state, MergeStep step,
                                          const MergeAttempt& attempt, LogIndex index);

Bytes EncodeMergeAttempt(const MergeAttempt& attempt);
/// Fails with kCorruption if `bytes` is malformed.
Result<MergeAttempt> DecodeMergeAttempt(ByteView bytes);
/// Requires: `state.role` is not kNone.
Bytes EncodeMergeState(const MergeState& state);
/// Fails with kCorruption if `bytes` is malformed.
Result<MergeState> DecodeMergeState(ByteView bytes);

}  // namespace orrery
