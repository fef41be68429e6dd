#pragma once

#include <functional>

#include "raft/region/state_machine.h"
#include "server/offline/recovery/survey.h"

namespace orrery {
class StoreDirectory;
}

namespace orrery::recovery {

/// The callbacks that receive, in log order, the entries that would take effect. Each may be empty. An error ends the
/// replay.
struct ReplayListener {
  /// `command` lives only during the call.
  std::function<Status(const LogPosition& at, ByteView command)> on_command;
  /// The entry at `index` absorbs the store's frozen replica of `source`, and gives the region `version`.
  std::function<Status(RegionId source, LogIndex index, uint64_t version)> on_absorb;
  /// Comes first: `keys` hold the rows of a fill (raft/region/fill.h) that the log does not seal.
  std::function<Status(const KeySpan& keys)> on_unsealed;
};

/// Follows a replica's log from the applied entry to its end, committed or not, by the rules of raft/region/apply.cc.
/// It stops early only before an absorb whose source has been thawed here, because that entry was never committed.
/// Changes nothing. Requires: the store has a log of `region`. kCorruption, kVersionMismatch, and the listener's
/// errors. Suspends.
Result<Replica> ReplayLog(StoreDirectory& directory, RegionId region, const ReplayListener& listener);

}  // namespace orrery::recovery
