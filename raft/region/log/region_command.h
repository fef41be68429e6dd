#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "raft/region/merge.h"
#include "runtime/base/bytes.h"
#include "runtime/base/ids.h"

namespace orrery {

/// What a region's shell logs for itself, one command in an entry of raft::EntryKind::kShell. Stored and sent: numbers
/// are never renumbered, the format is versioned (golden test).
enum class RegionCommandKind : uint8_t {
  kHashState = 1,   ///< Every replica hashes its state as of this entry.
  kVerifyHash = 2,  ///< index, hash: the leader's hash, as 0.2.0 and earlier log it. Has no effect.
  kCompactLog = 3,  ///< index: the log up to there may go.
  kSplit = 4,       ///< version, parts
  kMerge = 5,       ///< version, merge_step, merge. Needs cluster version 2.
  /// index: if that is the entry before this one, it seals a fill (fill.h). Needs cluster version 5.
  kEndFill = 7,
};

/// A new region that takes the front of the range that is left: up to `end`.
struct SplitPart {
  RegionId region;
  Bytes end;
  friend bool operator==(const SplitPart&, const SplitPart&) = default;
};

/// Which fields count depends on `kind`.
struct RegionCommand {
  RegionCommandKind kind = RegionCommandKind::kHashState;
  LogIndex index;
  uint64_t hash = 0;
  /// The version of the region that is to be split; the entry has no effect on another one.
  uint64_t version = 0;
  /// In order of key. The region itself keeps what is behind the last one: where keys are appended, the busy end stays.
  std::vector<SplitPart> parts;
  MergeStep merge_step = MergeStep::kExpect;
  MergeAttempt merge = {};

  friend bool operator==(const RegionCommand&, const RegionCommand&) = default;
};

Bytes EncodeRegionCommand(const RegionCommand& command);
/// kCorruption if malformed, kVersionMismatch for an unknown format.
Result<RegionCommand> DecodeRegionCommand(ByteView bytes);

}  // namespace orrery
