#pragma once

#include <optional>
#include <vector>

#include "pd/etcd/etcd_command.h"
#include "pd/state/command.h"
#include "raft/region/log/region_command.h"
#include "server/offline/inspection/replicas.h"

namespace orrery::inspect {

/// An entry of a Raft log, both as stored and decoded. Its views are valid only during the visit.
struct LogEntry {
  LogIndex index;
  Term term;
  raft::EntryKind kind = raft::EntryKind::kCommand;
  ByteView payload;

  // kCommand. An entry without commands is the first of a leader.
  uint64_t region_version = 0;
  std::vector<DataCommand> data_commands;
  std::vector<PdCommand> pd_commands;
  std::vector<EtcdCommand> etcd_commands;

  std::optional<raft::ConfChange> conf_change;  ///< kConfChange
  std::optional<RegionCommand> region_command;  ///< kShell
};

/// Gives the entries of a replica's log to `visit`, one at a time and in order, from `from` or the first one, until it
/// answers false. kCorruption or kVersionMismatch, naming region and index, at the first entry that is missing, does
/// not decode or has a falling term; the engine's errors. Requires: the replica is not damaged.
Status ForEachLogEntry(EngineReader& engine, const Replica& replica, LogIndex from,
                       FunctionRef<bool(const LogEntry&)> visit);

}  // namespace orrery::inspect
