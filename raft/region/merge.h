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

struct MergeAttempt {
  RegionId source;
  RegionId target;
  RegionEpoch source_epoch;
  RegionEpoch target_epoch;
  Bytes source_begin;
  LogIndex number;  ///< Where `expect` stands in the target's log; not set in that entry itself.

  friend bool operator==(const MergeAttempt&, const MergeAttempt&) = default;
};

enum class MergeStep : uint8_t { kExpect = 1, kFreeze = 2, kAbsorb = 3, kAbandon = 4, kThaw = 5, kRelease = 6 };

enum class MergeRole : uint8_t {
  kNone = 0,
  kExpecting = 1,   ///< A target: it keeps its range and its members.
  kAbandoning = 2,  ///< A target: it keeps its range until the source can no longer freeze.
  kFrozen = 3,      ///< A source: it serves nothing, and keeps its range and its members.
};

/// Part of a region's replicated state.
struct MergeState {
  MergeRole role = MergeRole::kNone;
  MergeAttempt attempt = {};

  friend bool operator==(const MergeState&, const MergeState&) = default;
};

/// What an entry makes of a region.
struct MergeChange {
  MergeState state;
  uint64_t version = 0;
  Bytes begin;
};

/// The effect of the entry at `index`; nullopt if it has none. `region` needs no members.
std::optional<MergeChange> ApplyMergeStep(const Region& region, const MergeState& state, MergeStep step,
                                          const MergeAttempt& attempt, LogIndex index);

Bytes EncodeMergeAttempt(const MergeAttempt& attempt);
/// kCorruption if malformed.
Result<MergeAttempt> DecodeMergeAttempt(ByteView bytes);
/// Requires: a role.
Bytes EncodeMergeState(const MergeState& state);
/// kCorruption if malformed.
Result<MergeState> DecodeMergeState(ByteView bytes);

}  // namespace orrery
