#pragma once

#include <compare>
#include <optional>
#include <vector>

#include "raft/core/conf_state.h"
#include "storage/engine.h"

/// Reads storage format 0, which release 0.0.1 wrote: one Raft group, rows 'd' + key with bare values, and a log of
/// client commands that are evaluated when they are applied. All functions that take an engine suspend, and return
/// kCorruption for damage.
namespace orrery {
class Committer;
}

namespace orrery::migrate {

/// The last entry of a log, ordered as in a Raft election.
struct LastEntry {
  Term term;
  LogIndex index;
  friend auto operator<=>(const LastEntry&, const LastEntry&) = default;
};

/// The Raft state of a store in storage format 0.
struct Format0Replica {
  PeerId peer;  ///< Invalid: the store holds no replica.
  bool was_removed = false;
  LogIndex applied;
  LogIndex committed;  ///< As far as this replica knows.
  LastEntry last;
  /// The membership as of `committed`, then each later one in the log. Empty: the replica has no data.
  std::vector<raft::ConfState> memberships;
  std::optional<Bytes> founders;  ///< What `ctl init` stored.
};

/// Also checks every entry of the log.
Result<Format0Replica> ReadFormat0Replica(EngineReader& engine);

/// Applies all entries after `applied` to the rows, as release 0.0.1 would once they are committed. Does not move the
/// applied index: for a scratch copy, once. `committer` writes to `engine`.
Status ReplayFormat0Log(EngineReader& engine, Committer& committer, LogIndex applied);

/// Calls `visit` with each user key and value, in order, until it fails.
Status ForEachFormat0Pair(EngineReader& engine, FunctionRef<Status(ByteView key, ByteView value)> visit);

}  // namespace orrery::migrate
