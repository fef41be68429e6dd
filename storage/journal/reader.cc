#include "storage/journal/reader.h"

#include <fmt/core.h>

#include <algorithm>
#include <limits>

#include "runtime/base/function_ref.h"
#include "storage/rocks/manifest.h"
#include "storage/wal/synced_sizes.h"

namespace orrery::journal {
namespace {

constexpr size_t kCheckpointBytesMax = 4096;
constexpr size_t kReplayBatchBytes = size_t{256} << 10;
constexpr uint64_t kExtentBytesMax = std::numeric_limits<uint32_t>::max();

Status ForEachRecord(ByteView payload, Position at, FunctionRef<Status(RecordKind, ByteView, Position)> visit) {
  Decoder in(payload);
  while (in.ok() && !in.AtEnd()) {
    const uint8_t kind = in.Fixed8();
    const ByteView body = in.LengthPrefixed();
    if (!in.ok()) break;
    if (kind < static_cast<uint8_t>(RecordKind::kBatch) || kind > static_cast<uint8_t>(RecordKind::kIngested)) {
      return {StatusCode::kCorruption, "a record has the unknown kind " + std::to_string(kind)};
    }
    ORRERY_RETURN_IF_ERROR(
        visit(static_cast<RecordKind>(kind), body, at + static_cast<uint64_t>(body.data() - payload.data())));
  }
  return in.Finish("a group");
}

Result<WriteBatch> DecodeBatch(ByteView bytes) {
  ORRERY_ASSIGN_OR_RETURN(WriteBatch batch, WriteBatch::Decode(bytes));
  if (batch.has_ranges()) return Status(StatusCode::kCorruption, "a batch deletes a range");
  return batch;
}

Bytes InFamily(uint8_t family, ByteView key) {
  Bytes bytes;
  Encoder(bytes).Fixed8(family).Raw(key);
  return bytes;
}

}  // namespace

Reader::Reader(Disk& disk, const std::string& folder, const Checkpoint& checkpoint)
    : disk_(disk),
      folder_(folder),
      checkpoint_(checkpoint),
      files_(disk, folder),
      resumption_{
          .salt = checkpoint.salt, .generation = checkpoint.start_generation, .sequence = checkpoint.start_sequence},
      next_sequence_(checkpoint.start_sequence),
      end_{checkpoint.start_generation, 0} {}

Result<std::unique_ptr<Reader>> Reader::Open(Disk& disk, const std::string& folder) {
  const Result<std::vector<std::string>> names = disk.List(folder);
  if (names.code() == StatusCode::kNotFound) return std::unique_ptr<Reader>();
  ORRERY_RETURN_IF_ERROR(names.status());
  std::vector<uint64_t> generations;
  for (const std::string& name : *names) {
    if (const std::optional<uint64_t> generation = GenerationOf(name)) generations.push_back(*generation);
  }
  std::ranges::sort(generations);
  const std::string path = CheckpointPath(folder);
  if (std::ranges::count(*names, kCheckpointName) == 0) {
    if (generations.empty()) return std::unique_ptr<Reader>();
    return Status(StatusCode::kCorruption, path + " is missing");
  }
  const Result<Bytes> stored = disk.ReadFile(path, kCheckpointBytesMax);
  if (stored.code() == StatusCode::kTooLarge) return Status(StatusCode::kCorruption, path + " is too large");
  ORRERY_RETURN_IF_ERROR(stored.status());
  const Result<Checkpoint> checkpoint = DecodeCheckpoint(*stored);
  if (!checkpoint.ok()) return checkpoint.status().Wrap(path);
  std::unique_ptr<Reader> reader(new Reader(disk, folder, *checkpoint));
  for (const uint64_t generation : generations) {
    if (generation >= checkpoint->start_generation) ORRERY_RETURN_IF_ERROR(reader->Scan(generation));
  }
  ORRERY_RETURN_IF_ERROR(reader->CheckEnd());
  ORRERY_RETURN_IF_ERROR(reader->CheckManifestLength());
  reader->resumption_.files = std::move(generations);
  reader->ListLogRows();
  std::ranges::sort(reader->ingested_, {}, &Ingested::first);
  ByteView reach;
  for (Ingested& table : reader->ingested_) reach = table.reach = std::max<ByteView>(reach, table.last);
  return reader;
}

Status Reader::Damaged(Position at, const std::string& what) const {
  return {StatusCode::kCorruption,
          fmt::format("{} is damaged at offset {}: {}", SegmentPath(folder_, at.generation), at.offset, what)};
}

Status Reader::Scan(uint64_t generation) {
  ORRERY_ASSIGN_OR_RETURN(const Bytes content, disk_.ReadFile(SegmentPath(folder_, generation), SIZE_MAX));
  resumption_.generation = generation + 1;
  const auto header_at = [&](uint64_t offset) {
    return offset < content.size()
               ? DecodeGroupHeader(ByteView(content).substr(offset), checkpoint_.salt, {generation, offset})
               : std::nullopt;
  };
  Position at{generation, 0};
  std::optional<ByteView> last;
  while (const std::optional<GroupHeader> header = header_at(at.offset)) {
    const ByteView payload = ByteView(content).substr(at.offset + kGroupHeaderBytes, header->payload_bytes);
    const bool is_copy =
        at.offset == 0 && header->sequence + 1 == next_sequence_ && header->sequence >= checkpoint_.start_sequence;
    if (header->sequence != next_sequence_ && !is_copy) {
      return Damaged(end_, fmt::format("group {} should follow, but the next is group {} in {}", next_sequence_,
                                       header->sequence, SegmentPath(folder_, generation)));
    }
    const bool is_whole = payload.size() == header->payload_bytes && Crc32c(payload) == header->payload_checksum;
    torn_at_ = is_whole ? std::nullopt : std::optional(at);
    if (!is_whole) break;
    if (is_copy && header->sequence >= checkpoint_.flushed_sequence) unflushed_.pop_back();
    if (const Status noted = NoteGroup(payload, at + kGroupHeaderBytes, header->sequence); !noted.ok()) {
      return Damaged(at, std::string(noted.message()));
    }
    last = payload;
    next_sequence_ = header->sequence + 1;
    end_ = at = at + header->padded_bytes;
  }
  for (uint64_t offset = at.offset + kSectorBytes; offset < content.size(); offset += kSectorBytes) {
    if (header_at(offset)) return Damaged(at, fmt::format("it was synced, for a group follows at offset {}", offset));
  }
  if (last) {
    resumption_.sequence = next_sequence_ - 1;
    resumption_.payload = *last;
  }
  return Status::Ok();
}

Status Reader::NoteGroup(ByteView payload, Position at, uint64_t sequence) {
  if (sequence >= checkpoint_.flushed_sequence) unflushed_.push_back({at, payload.size()});
  return ForEachRecord(payload, at, [&](RecordKind kind, ByteView body, Position body_at) -> Status {
    if (kind == RecordKind::kBatch) {
      ORRERY_ASSIGN_OR_RETURN(const WriteBatch batch, DecodeBatch(body));
      held_.Track(batch, body_at);
    } else if (kind == RecordKind::kIngested && sequence >= checkpoint_.flushed_sequence) {
      Decoder in(body);
      const uint8_t family = in.Fixed8();
      ingested_.push_back({InFamily(family, in.LengthPrefixed()), InFamily(family, in.LengthPrefixed()), body_at, {}});
      return in.Finish("the record of an ingested table");
    }
    return Status::Ok();
  });
}

/// In the order of their keys, the rows of many regions would make the replay read each segment many times.
void Reader::ListLogRows() {
  for (auto row = held_.From({}); row; row = held_.From({})) {
    log_rows_.push_back(*row);
    held_.Erase(row->name);
  }
  std::ranges::sort(log_rows_, {}, [](const HeldRows::Row& row) { return row.extent.at; });
}

Status Reader::CheckEnd() const {
  ORRERY_ASSIGN_OR_RETURN(const SyncedSizes synced, ReadSyncedSizes(disk_, folder_));
  const uint64_t needed = std::max(checkpoint_.flushed_sequence, synced.journal_sequence + 1);
  if (next_sequence_ >= needed) return Status::Ok();
  return Damaged(end_,
                 fmt::format("the journal ends before group {}, but was synced up to group {}; a file is damaged, "
                             "truncated or missing",
                             next_sequence_, needed - 1));
}

/// RocksDB takes a manifest that is cut short for a torn one, and would forget the tables that the checkpoint names.
Status Reader::CheckManifestLength() const {
  const SyncedSizes::File& needed = checkpoint_.manifest;
  if (needed.number == 0) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(const ManifestSummary manifest, CheckManifest(disk_));
  const std::string name = fmt::format("{}/MANIFEST-{:06}", folder_, needed.number);
  const uint64_t intact = manifest.torn_at.value_or(manifest.bytes);
  if (std::tuple(manifest.name.size(), manifest.name, intact) >= std::tuple(name.size(), name, needed.bytes)) {
    return Status::Ok();
  }
  return {StatusCode::kCorruption, fmt::format("{} is truncated: it ends at offset {}, but {} was synced up to {}",
                                               manifest.name, intact, name, needed.bytes)};
}

Result<WriteBatch> Reader::Unpatch(ByteView body) {
  Decoder in(body);
  const uint32_t checksum = in.Fixed32();
  Bytes whole;
  while (in.ok() && !in.AtEnd()) {
    whole.append(in.LengthPrefixed());
    const Extent extent{{in.Varint(), in.Varint()}, in.Varint()};
    if (extent.bytes > 0 && extent.bytes <= kExtentBytesMax) ORRERY_RETURN_IF_ERROR(files_.Read(extent, whole));
  }
  if (!in.ok() || Crc32c(whole) != checksum) {
    return Status(StatusCode::kCorruption, "a batch does not match the entries that it refers to");
  }
  return DecodeBatch(whole);
}

bool Reader::IsReplaced(const WriteBatch::Change& change, Position at) const {
  if (ingested_.empty()) return false;
  const Bytes key = InFamily(static_cast<uint8_t>(change.family), change.key);
  auto table = std::ranges::upper_bound(ingested_, key, {}, &Ingested::first);
  while (table != ingested_.begin() && (--table)->reach >= key) {
    if (table->last >= key && table->at > at) return true;
  }
  return false;
}

Status Reader::ReplayGroup(const Extent& group, WriteBatch& out) {
  Bytes payload;
  ORRERY_RETURN_IF_ERROR(files_.Read(group, payload));
  return ForEachRecord(payload, group.at, [&](RecordKind kind, ByteView body, Position at) -> Status {
    if (kind == RecordKind::kIngested) return Status::Ok();
    ORRERY_ASSIGN_OR_RETURN(const WriteBatch batch, kind == RecordKind::kBatch ? DecodeBatch(body) : Unpatch(body));
    batch.ForEach([&](const WriteBatch::Change& change) {
      // Most log rows are deleted again. The others come last.
      if (change.kind == WriteBatch::Kind::kPut && LogRow::Of(change.family, change.key)) return;
      if (!IsReplaced(change, at)) out.Add(change);
    });
    return Status::Ok();
  });
}

Result<WriteBatch> Reader::Next() {
  WriteBatch out;
  for (; !unflushed_.empty() && out.size_bytes() < kReplayBatchBytes; unflushed_.pop_front()) {
    const Status replayed = ReplayGroup(unflushed_.front(), out);
    if (replayed.code() == StatusCode::kCorruption) {
      return Damaged(unflushed_.front().at, std::string(replayed.message()));
    }
    ORRERY_RETURN_IF_ERROR(replayed);
  }
  for (Bytes value; !log_rows_.empty() && out.size_bytes() < kReplayBatchBytes; log_rows_.pop_front()) {
    value.clear();
    ORRERY_RETURN_IF_ERROR(files_.Read(log_rows_.front().extent, value));
    out.Put(ColumnFamily::kRaft, log_rows_.front().name.Key(), value);
  }
  return out;
}

}  // namespace orrery::journal
