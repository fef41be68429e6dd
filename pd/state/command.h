#pragma once

#include <optional>
#include <vector>

#include "pd/state/records.h"
#include "runtime/base/ids.h"

namespace orrery {

/// One command of the placement driver's log: records that take effect together or not at all. Plain facts, decided by
/// the leader before it proposes them, so that replicas of different versions of this program cannot disagree.
///
/// IdsBelow, TimestampsBelow and Regions only ever replace older ones, so they may be proposed at any time: late or
/// repeated they change nothing. All other records simply replace what was there; a command that holds any of them
/// names the state it was decided on, and has no effect if something else was decided since.
///
///   command := version(1) decided_on:varint (0: none; else one more) count:varint { name value, length-prefixed }
struct PdCommand {
  /// PdState::decided_at() as the leader saw it.
  std::optional<LogIndex> decided_on;
  std::vector<PdRecord> records;

  friend bool operator==(const PdCommand&, const PdCommand&) = default;
};

/// Whether older records of this kind never replace newer ones.
bool OnlyGrows(const PdRecord& record);

/// Requires: decided_on, unless all records only grow.
Bytes EncodePdCommand(const PdCommand& command);
/// kCorruption if malformed, kVersionMismatch.
Result<PdCommand> DecodePdCommand(ByteView bytes);

}  // namespace orrery
