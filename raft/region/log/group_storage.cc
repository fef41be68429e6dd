#include "raft/region/log/group_storage.h"

#include <boost/container/small_vector.hpp>

#include "raft/core/codec.h"
#include "storage/key_codec.h"

namespace orrery {
namespace {

constexpr uint8_t kRecordVersion = 2;

Status UnknownVersion(std::string_view what) {
  return Status(StatusCode::kVersionMismatch, std::string(what) + " has an unknown format");
}

}  // namespace

Bytes EncodeApplyRecord(const ApplyRecord& record) {
  Bytes bytes;
  Encoder(bytes).Fixed8(kRecordVersion).Varint(record.applied.value()).Varint(record.term.value());
  return bytes;
}

Result<ApplyRecord> DecodeApplyRecord(ByteView bytes) {
  Decoder decoder(bytes);
  if (decoder.Fixed8() != kRecordVersion) return UnknownVersion("apply record");
  ApplyRecord record;
  record.applied = LogIndex(decoder.Varint());
  record.term = Term(decoder.Varint());
  ORRERY_RETURN_IF_ERROR(decoder.Finish("apply record"));
  return record;
}

std::optional<LogIndex> AppliedIn(Engine& engine, RegionId region) {
  const auto row = engine.TryGet(ColumnFamily::kRaft, RaftRecordKey(region, RaftTag::kApplyState));
  if (!row || !row->ok() || !row->value()) return std::nullopt;
  const Result<ByteView> content = DecodeGroupRecord(region, RaftTag::kApplyState, *row->value());
  if (!content.ok()) return std::nullopt;
  const Result<ApplyRecord> record = DecodeApplyRecord(*content);
  return record.ok() ? std::optional(record->applied) : std::nullopt;
}

Bytes EncodeRegionRecord(const RegionRecord& record) {
  Bytes bytes;
  Encoder encoder(bytes);
  encoder.Fixed8(kRecordVersion).Varint(record.self.value());
  encoder.Varint(record.epoch.version).Varint(record.epoch.conf_version);
  encoder.LengthPrefixed(record.begin).LengthPrefixed(record.end);
  encoder.Varint(record.split_at.value()).Varint(record.unsettled.size());
  for (const RegionId region : record.unsettled) encoder.Varint(region.value());
  raft::EncodeConfState(record.conf, bytes);
  return bytes;
}

Result<RegionRecord> DecodeRegionRecord(ByteView bytes) {
  Decoder decoder(bytes);
  if (decoder.Fixed8() != kRecordVersion) return UnknownVersion("region record");
  RegionRecord record;
  record.self = PeerId(decoder.Varint());
  record.epoch.version = decoder.Varint();
  record.epoch.conf_version = decoder.Varint();
  record.begin = Bytes(decoder.LengthPrefixed());
  record.end = Bytes(decoder.LengthPrefixed());
  record.split_at = LogIndex(decoder.Varint());
  const uint64_t unsettled = decoder.Varint();
  for (uint64_t i = 0; i < unsettled && decoder.ok(); ++i) record.unsettled.push_back(RegionId(decoder.Varint()));
  const ByteView conf = decoder.Rest();
  ORRERY_RETURN_IF_ERROR(decoder.Finish("region record"));
  ORRERY_ASSIGN_OR_RETURN(record.conf, raft::DecodeConfState(conf));
  if (!record.self.valid()) return Status(StatusCode::kCorruption, "region record names no peer");
  return record;
}

Status GroupStorage::Load() {
  ORRERY_ASSIGN_OR_RETURN(region_, DecodeRegionRecord(log_.Record(GroupRecord::kRegionState)));
  if (const ByteView bytes = log_.Record(GroupRecord::kHardState); !bytes.empty()) {
    ORRERY_ASSIGN_OR_RETURN(hard_state_, raft::DecodeHardState(bytes));
  }
  if (const ByteView bytes = log_.Record(GroupRecord::kApplyState); !bytes.empty()) {
    ORRERY_ASSIGN_OR_RETURN(applied_, DecodeApplyRecord(bytes));
  }
  if (applied_.applied.Next() < log_.FirstIndex()) {
    return Status(StatusCode::kCorruption, "region " + ToString(log_.region()) + ": the log begins at " +
                                               ToString(log_.FirstIndex()) + " but only " + ToString(applied_.applied) +
                                               " is applied");
  }
  if (applied_.applied > log_.LastIndex()) {
    return Status(StatusCode::kCorruption, "region " + ToString(log_.region()) + ": " + ToString(applied_.applied) +
                                               " is applied but the log ends at " + ToString(log_.LastIndex()));
  }
  return region_.conf.Check();
}

raft::InitialState GroupStorage::Initial() const {
  return raft::InitialState{.hard_state = hard_state_, .applied = applied_.applied, .conf = region_.conf};
}

bool GroupStorage::Prefetch(LogIndex begin, LogIndex end, size_t bytes_max) const {
  return log_.IsCached(begin) || old_entries_.Want({begin, end, bytes_max});
}

Status GroupStorage::Entries(LogIndex begin, LogIndex end, size_t bytes_max, std::vector<raft::Entry>& out) const {
  if (old_entries_.Take(log_, {begin, end, bytes_max}, out)) return Status::Ok();
  // Also after a fetch that failed: this read tells what is wrong.
  std::vector<LogRecord> records;
  ORRERY_RETURN_IF_ERROR(log_.Entries(begin, end, bytes_max, records));
  out.reserve(out.size() + records.size());
  for (const LogRecord& record : records) {
    out.push_back(raft::Entry{.term = record.term,
                              .index = record.index,
                              .kind = static_cast<raft::EntryKind>(record.kind),
                              .payload = record.shared.empty() ? Payload(record.payload) : record.shared});
  }
  return Status::Ok();
}

Result<raft::SnapshotMeta> GroupStorage::Snapshot() const {
  return raft::SnapshotMeta{.index = applied_.applied, .term = applied_.term, .conf = region_.conf};
}

size_t GroupStorage::Put(WriteBatch& batch, const raft::Ready& ready) {
  size_t bytes = 0;
  if (!ready.entries.empty()) {
    boost::container::small_vector<LogRecord, 4> records;
    records.reserve(ready.entries.size());
    for (const raft::Entry& entry : ready.entries) {
      records.push_back(LogRecord{.index = entry.index,
                                  .term = entry.term,
                                  .kind = static_cast<uint8_t>(entry.kind),
                                  .payload = entry.payload.view(),
                                  .shared = entry.payload});
      bytes += entry.ByteSize();
    }
    log_.Append(batch, {records.data(), records.size()});
  }
  if (ready.hard_state) {
    hard_state_ = *ready.hard_state;
    Bytes encoded;
    raft::EncodeHardState(hard_state_, encoded);
    log_.PutRecord(batch, GroupRecord::kHardState, encoded);
  }
  return bytes;
}

void GroupStorage::PutApplied(WriteBatch& batch, ApplyRecord record) {
  applied_ = std::move(record);
  log_.PutRecord(batch, GroupRecord::kApplyState, EncodeApplyRecord(applied_));
}

void GroupStorage::PutRegion(WriteBatch& batch, const RegionRecord& record) {
  region_ = record;
  log_.PutRecord(batch, GroupRecord::kRegionState, EncodeRegionRecord(region_));
}

void GroupStorage::ResetTo(WriteBatch& batch, const raft::SnapshotMeta& meta, const RegionRecord& record) {
  ORRERY_ASSERT(record.conf == meta.conf);
  log_.ResetTo(batch, meta.index, meta.term);
  PutApplied(batch, ApplyRecord{.applied = meta.index, .term = meta.term});
  PutRegion(batch, record);
}

void PutFounder(WriteBatch& batch, GroupLog& log, const RegionRecord& record) {
  ORRERY_ASSERT(log.LastIndex() == raft::kBootstrapIndex);
  GroupStorage storage(log);
  const raft::InitialState initial = raft::BootstrapState(record.conf);
  storage.PutRegion(batch, record);
  storage.PutApplied(batch, ApplyRecord{.applied = initial.applied, .term = raft::kBootstrapTerm});
  raft::Ready hard_state;
  hard_state.hard_state = initial.hard_state;
  storage.Put(batch, hard_state);
}

}  // namespace orrery
