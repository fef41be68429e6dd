#include "server/offline/migration/format0.h"

#include <algorithm>

#include "raft/core/codec.h"
#include "raft/region/region_keys.h"
#include "server/offline/migration/format0_sessions.h"
#include "storage/committer.h"
#include "storage/for_each_row.h"
#include "storage/key_codec.h"

namespace orrery::migrate {
namespace {

constexpr RegionId kOldRegion{1};
constexpr uint8_t kOldVersion = 1;
constexpr char kOldRowPrefix = 'd';
constexpr uint8_t kSwapHasValue = 1;
constexpr uint8_t kSwapHasExpected = 2;

enum class OldCommand : uint8_t { kWrite = 1, kOpenSession = 2, kHashState = 3, kVerifyHash = 4, kCompactLog = 5 };
enum class OldWrite : uint8_t { kPut = 1, kDelete = 2, kCompareAndSwap = 3, kBatch = 4 };

Status NotFormat0(const std::string& what) {
  return Status(StatusCode::kCorruption, what + " is not valid in format 0");
}

Bytes TakeOldRowKey(Decoder& in) {
  return kOldRowPrefix + Bytes(in.LengthPrefixed());
}

Bytes OldSessionKey(char suffix) {
  Bytes key;
  Encoder(key).Raw("u/session/").BigEndian64(kOldRegion.value());
  return key + suffix;
}

/// Empty if there is none.
Result<Bytes> ReadOldRecord(EngineReader& engine, RaftTag tag) {
  ORRERY_ASSIGN_OR_RETURN(const auto row, engine.Get(ColumnFamily::kRaft, RaftRecordKey(kOldRegion, tag)));
  if (!row) return Bytes();
  ORRERY_ASSIGN_OR_RETURN(const ByteView content, DecodeGroupRecord(kOldRegion, tag, *row));
  return Bytes(content);
}

Status ForEachOldEntry(EngineReader& engine, LogIndex after, FunctionRef<Status(LogIndex, const StoredEntry&)> visit) {
  const KeyRange log{ColumnFamily::kRaft, RaftEntryKey(kOldRegion, after.Next()), RaftRegionEnd(kOldRegion)};
  LogIndex index = after;
  return ForEachRow(engine, log, [&](ByteView key, ByteView value) {
    index = index.Next();
    if (key != RaftEntryKey(kOldRegion, index)) {
      return Status(StatusCode::kCorruption, "log entry " + ToString(index) + " is missing");
    }
    ORRERY_ASSIGN_OR_RETURN(const StoredEntry entry, DecodeEntry(kOldRegion, index, value));
    return visit(index, entry).Wrap("log entry " + ToString(index));
  });
}

bool ChangesMembership(const StoredEntry& entry) {
  return entry.kind == static_cast<uint8_t>(raft::EntryKind::kConfChange);
}

/// Requires: `replica` has its applied membership.
Status ReadOldLog(EngineReader& engine, Format0Replica& replica) {
  ORRERY_ASSIGN_OR_RETURN(const Bytes hard_record, ReadOldRecord(engine, RaftTag::kHardState));
  ORRERY_ASSIGN_OR_RETURN(const raft::HardState hard, raft::DecodeHardState(hard_record));
  ORRERY_ASSIGN_OR_RETURN(const Bytes log_record, ReadOldRecord(engine, RaftTag::kLogState));
  ORRERY_ASSIGN_OR_RETURN(const LogState log, DecodeLogState(log_record));
  replica.committed = std::max(hard.commit, replica.applied);
  replica.last = {log.base_term, log.base};
  const Status read = ForEachOldEntry(engine, log.base, [&](LogIndex index, const StoredEntry& entry) {
    replica.last = {entry.term, index};
    if (index <= replica.applied || !ChangesMembership(entry)) return Status::Ok();
    ORRERY_ASSIGN_OR_RETURN(const raft::ConfChange change, raft::DecodeConfChange(entry.payload));
    Result<raft::ConfState> next = raft::ApplyConfChange(replica.memberships.back(), change);
    if (!next.ok()) return Status::Ok();  // Raft skips it, too.
    if (index <= replica.committed) replica.memberships.clear();
    replica.memberships.push_back(*std::move(next));
    return Status::Ok();
  });
  if (!read.ok() || (log.base <= replica.applied && replica.committed <= replica.last.index)) return read;
  return Status(StatusCode::kCorruption, "the log lacks committed entries after " + ToString(replica.applied));
}

///   entry   := version:u8 count:varint { command:length-prefixed }
///   command := OldCommand:u8 body
///   write   := session:varint sequence:varint lowest_unanswered:varint OldWrite:u8 operands
class OldStateMachine {
 public:
  OldStateMachine(EngineReader& engine, Committer& committer) : engine_(engine), committer_(committer) {}

  Status LoadSessions() {
    ORRERY_ASSIGN_OR_RETURN(const auto checkpoint, engine_.Get(ColumnFamily::kMeta, OldSessionKey('c')));
    if (checkpoint) ORRERY_RETURN_IF_ERROR(sessions_.LoadCheckpoint(*checkpoint));
    return ForEachRow(engine_, {ColumnFamily::kMeta, OldSessionKey('j'), OldSessionKey('k')},
                      [this](ByteView, ByteView journal) { return sessions_.LoadJournal(journal); });
  }

  Status ApplyEntry(uint64_t index, ByteView payload) {
    Decoder in(payload);
    if (!payload.empty() && in.Fixed8() != kOldVersion) return NotFormat0("the version");
    const uint64_t count = payload.empty() ? 0 : in.Varint();
    for (uint64_t ordinal = 0; ordinal < count; ++ordinal) {
      Decoder command(in.LengthPrefixed());
      ORRERY_RETURN_IF_ERROR(ApplyCommand(index, ordinal, command));
    }
    sessions_.FinishEntry(index);
    return in.Finish("entry");
  }

 private:
  Status ApplyCommand(uint64_t index, uint64_t ordinal, Decoder& in) {
    switch (static_cast<OldCommand>(in.Fixed8())) {
      case OldCommand::kWrite: return ApplyWrite(index, in);
      case OldCommand::kOpenSession: sessions_.Open(index, ordinal, in.Varint()); return in.Finish("command");
      case OldCommand::kHashState:
      case OldCommand::kVerifyHash:
      case OldCommand::kCompactLog: return Status::Ok();
    }
    return NotFormat0("a command");
  }

  Status ApplyWrite(uint64_t index, Decoder& in) {
    const Format0WriteId id{.session = in.Varint(), .sequence = in.Varint(), .lowest_unanswered = in.Varint()};
    WriteBatch batch;
    ORRERY_ASSIGN_OR_RETURN(const uint64_t result_bytes, Evaluate(in, batch));
    ORRERY_RETURN_IF_ERROR(in.Finish("write"));
    if (!sessions_.Admit(index, id)) return Status::Ok();
    sessions_.Remember(id, result_bytes);
    return batch.empty() ? Status::Ok() : committer_.Commit(batch, Durability::kBuffered);
  }

  /// Puts the effect into `batch`. Returns the size of the value that the client would be answered with.
  Result<uint64_t> Evaluate(Decoder& in, WriteBatch& batch) {
    switch (static_cast<OldWrite>(in.Fixed8())) {
      case OldWrite::kPut: TakeMutation(in, false, batch); break;
      case OldWrite::kDelete: TakeMutation(in, true, batch); break;
      case OldWrite::kCompareAndSwap: return CompareAndSwap(in, batch);
      case OldWrite::kBatch:
        for (uint64_t left = in.Varint(); left > 0 && in.ok(); --left) TakeMutation(in, in.Fixed8() != 0, batch);
        break;
      default: return NotFormat0("a write");
    }
    return uint64_t{0};
  }

  static void TakeMutation(Decoder& in, bool is_delete, WriteBatch& batch) {
    const Bytes key = TakeOldRowKey(in);
    if (is_delete) return batch.Delete(ColumnFamily::kData, key);
    batch.Put(ColumnFamily::kData, key, in.LengthPrefixed());
  }

  Result<uint64_t> CompareAndSwap(Decoder& in, WriteBatch& batch) {
    const Bytes key = TakeOldRowKey(in);
    const uint8_t flags = in.Fixed8();
    const ByteView value = (flags & kSwapHasValue) != 0 ? in.LengthPrefixed() : ByteView();
    std::optional<Bytes> expected;
    if ((flags & kSwapHasExpected) != 0) expected.emplace(in.LengthPrefixed());
    ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> current, engine_.Get(ColumnFamily::kData, key));
    if (current != expected) return uint64_t{current ? current->size() : 0};
    if ((flags & kSwapHasValue) != 0) {
      batch.Put(ColumnFamily::kData, key, value);
    } else {
      batch.Delete(ColumnFamily::kData, key);
    }
    return uint64_t{0};
  }

  EngineReader& engine_;
  Committer& committer_;
  Format0Sessions sessions_;
};

}  // namespace

Result<Format0Replica> ReadFormat0Replica(EngineReader& engine) {
  Format0Replica replica;
  ORRERY_ASSIGN_OR_RETURN(replica.founders, engine.Get(ColumnFamily::kMeta, kClusterRecordKey));
  ORRERY_ASSIGN_OR_RETURN(const auto tombstone, engine.Get(ColumnFamily::kMeta, TombstoneKey(kOldRegion)));
  replica.was_removed = tombstone.has_value();

  ORRERY_ASSIGN_OR_RETURN(const Bytes region_record, ReadOldRecord(engine, RaftTag::kRegionState));
  if (region_record.empty()) return replica;
  Decoder region(region_record);
  if (region.Fixed8() != kOldVersion) return NotFormat0("the region record");
  replica.peer = PeerId(region.Varint());
  region.Varint();  // The index of the session checkpoint.
  ORRERY_RETURN_IF_ERROR(region.Finish("region record"));

  ORRERY_ASSIGN_OR_RETURN(const Bytes apply_record, ReadOldRecord(engine, RaftTag::kApplyState));
  if (apply_record.empty()) return replica;
  Decoder apply(apply_record);
  if (apply.Fixed8() != kOldVersion) return NotFormat0("the apply record");
  replica.applied = LogIndex(apply.Varint());
  apply.Varint();  // Its term.
  ORRERY_ASSIGN_OR_RETURN(raft::ConfState membership, raft::DecodeConfState(apply.Rest()));
  if (membership.members.empty()) return replica;
  replica.memberships.push_back(std::move(membership));
  ORRERY_RETURN_IF_ERROR(ReadOldLog(engine, replica));
  return replica;
}

Status ReplayFormat0Log(EngineReader& engine, Committer& committer, LogIndex applied) {
  OldStateMachine machine(engine, committer);
  ORRERY_RETURN_IF_ERROR(machine.LoadSessions());
  return ForEachOldEntry(engine, applied, [&](LogIndex index, const StoredEntry& entry) {
    return ChangesMembership(entry) ? Status::Ok() : machine.ApplyEntry(index.value(), entry.payload);
  });
}

Status ForEachFormat0Pair(EngineReader& engine, FunctionRef<Status(ByteView key, ByteView value)> visit) {
  return ForEachRow(engine, {ColumnFamily::kData, {}, {}}, [&](ByteView key, ByteView value) {
    return key.starts_with(kOldRowPrefix) ? visit(key.substr(1), value) : NotFormat0("row " + Printable(key));
  });
}

}  // namespace orrery::migrate
