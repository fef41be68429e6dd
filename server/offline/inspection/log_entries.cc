#include "server/offline/inspection/log_entries.h"

#include "raft/core/codec.h"
#include "raft/region/log/entry.h"

namespace orrery::inspect {
namespace {

Status DecodeCommands(RegionId region, LogEntry& entry) {
  EntryReader reader(entry.payload);
  entry.region_version = reader.region_version();
  while (reader.Next()) {
    if (region == kPdRegion && IsEtcdCommand(reader.command())) {
      ORRERY_ASSIGN_OR_RETURN(entry.etcd_commands.emplace_back(), DecodeEtcdCommand(reader.command()));
    } else if (region == kPdRegion) {
      ORRERY_ASSIGN_OR_RETURN(entry.pd_commands.emplace_back(), DecodePdCommand(reader.command()));
    } else {
      ORRERY_RETURN_IF_ERROR(DecodeDataCommand(reader.command(), entry.data_commands.emplace_back()));
    }
  }
  return reader.status();
}

Status DecodePayload(RegionId region, LogEntry& entry) {
  switch (entry.kind) {
    case raft::EntryKind::kCommand: return DecodeCommands(region, entry);
    case raft::EntryKind::kConfChange: {
      ORRERY_ASSIGN_OR_RETURN(entry.conf_change, raft::DecodeConfChange(entry.payload));
      return Status::Ok();
    }
    case raft::EntryKind::kShell: {
      ORRERY_ASSIGN_OR_RETURN(entry.region_command, DecodeRegionCommand(entry.payload));
      return Status::Ok();
    }
  }
  return Status(StatusCode::kCorruption, "unknown kind " + std::to_string(static_cast<int>(entry.kind)));
}

}  // namespace

Status ForEachLogEntry(EngineReader& engine, const Replica& replica, LogIndex from,
                       FunctionRef<bool(const LogEntry&)> visit) {
  ORRERY_ASSERT(replica.damage.ok());
  LogIndex expected = std::max(from, replica.log.base.Next());
  Term term = replica.log.base_term;
  const auto place = [&] { return "raft log of region " + ToString(replica.id) + ": entry " + ToString(expected); };
  const auto row = engine.NewIterator({ColumnFamily::kRaft, RaftEntryKey(replica.id, from), RaftRegionEnd(replica.id)});
  for (row->SeekToFirst(); row->Valid(); row->Next(), ++expected) {
    ORRERY_ASSIGN_OR_RETURN(const RaftKey key, DecodeRaftKey(row->key()));
    if (key.index != expected) {
      return Status(StatusCode::kCorruption, place() + " should come next, but there is " + ToString(key.index));
    }
    ORRERY_ASSIGN_OR_RETURN(const StoredEntry stored, DecodeEntry(replica.id, key.index, row->value()));
    if (stored.term < term) {
      return Status(StatusCode::kCorruption,
                    place() + " has term " + ToString(stored.term) + " behind term " + ToString(term));
    }
    term = stored.term;
    LogEntry entry{
        .index = key.index, .term = term, .kind = static_cast<raft::EntryKind>(stored.kind), .payload = stored.payload};
    if (const Status decoded = DecodePayload(replica.id, entry); !decoded.ok()) return decoded.Wrap(place());
    if (!visit(entry)) break;
  }
  return row->status();
}

}  // namespace orrery::inspect
