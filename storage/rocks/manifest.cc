#include "storage/rocks/manifest.h"

#include <fmt/core.h>

#include <algorithm>
#include <charconv>

#include "runtime/disk.h"
#include "storage/engine_options.h"
#include "storage/wal/log_fragment.h"
#include "storage/wal/synced_sizes.h"

namespace orrery {
namespace {

using ChangeKind = ManifestChange::Kind;

constexpr size_t kManifestBytesMax = size_t{4} << 30;
constexpr std::string_view kManifestStem = "MANIFEST-";

/// The fields that RocksDB 7.8 writes with the engine's options. A record is a sequence of tag:varint and content.
enum class EditTag : uint64_t {
  kComparator = 1,
  kLogNumber = 2,
  kNextFile = 3,
  kLastSequence = 4,
  kRemovedTable = 6,
  kPreviousLog = 9,
  kOldestLogKept = 10,
  kNewTable = 103,
  kFamily = 200,
  kNewFamily = 201,
  kLargestFamily = 203,
  kEditsLeftInGroup = 300,
  kNewBlobs = 400,
  kBlobGarbage = 401,
  kClosedLog = 8199,
  kRemovedLogs = 8200,
};
/// A tag with this bit has length-prefixed content that readers may skip.
constexpr uint64_t kSkippableTag = uint64_t{1} << 13;
constexpr uint64_t kEndOfTableFields = 1;
constexpr uint64_t kEndOfBlobFields = 0;
constexpr uint64_t kSyncedBytesField = 2;

void SkipFields(Decoder& in, uint64_t end_tag) {
  while (in.Varint() != end_tag && in.ok()) in.LengthPrefixed();
}

ManifestChange TakeTable(Decoder& in, ChangeKind kind) {
  ManifestChange change{.kind = kind};
  change.level = in.Varint();
  change.file = in.Varint();
  if (kind == ChangeKind::kRemoveTable) return change;
  change.bytes = in.Varint();
  for (int key = 0; key < 2; ++key) in.LengthPrefixed();
  for (int sequence = 0; sequence < 2; ++sequence) in.Varint();
  SkipFields(in, kEndOfTableFields);
  return change;
}

ManifestChange TakeBlobs(Decoder& in, ChangeKind kind) {
  ManifestChange change{.kind = kind, .file = in.Varint()};
  in.Varint();  // How many.
  change.bytes = in.Varint();
  if (kind == ChangeKind::kAddBlobs) {
    in.LengthPrefixed();  // The method and the value of a checksum of the whole file, which the engine does not keep.
    in.LengthPrefixed();
  }
  SkipFields(in, kEndOfBlobFields);
  return change;
}

ManifestChange TakeLog(Decoder& outer, ChangeKind kind) {
  Decoder in(outer.LengthPrefixed());
  ManifestChange change{.kind = kind, .file = in.Varint()};
  if (kind == ChangeKind::kCloseLog && in.Varint() == kSyncedBytesField) change.bytes = in.Varint();
  return change;
}

Result<ManifestEdit> DecodeEdit(ByteView record, uint64_t offset) {
  ManifestEdit edit{.offset = offset};
  Decoder in(record);
  while (in.ok() && !in.AtEnd()) {
    const uint64_t tag = in.Varint();
    switch (static_cast<EditTag>(tag)) {
      case EditTag::kComparator: in.LengthPrefixed(); break;
      case EditTag::kLogNumber: edit.log_number = in.Varint(); break;
      case EditTag::kNextFile: edit.next_file = in.Varint(); break;
      case EditTag::kLastSequence: edit.last_sequence = in.Varint(); break;
      case EditTag::kFamily: edit.family = in.Varint(); break;
      case EditTag::kNewFamily: edit.new_family = in.LengthPrefixed(); break;
      case EditTag::kPreviousLog:
      case EditTag::kOldestLogKept:
      case EditTag::kLargestFamily:
      case EditTag::kEditsLeftInGroup: in.Varint(); break;
      case EditTag::kNewTable: edit.changes.push_back(TakeTable(in, ChangeKind::kAddTable)); break;
      case EditTag::kRemovedTable: edit.changes.push_back(TakeTable(in, ChangeKind::kRemoveTable)); break;
      case EditTag::kNewBlobs: edit.changes.push_back(TakeBlobs(in, ChangeKind::kAddBlobs)); break;
      case EditTag::kBlobGarbage: edit.changes.push_back(TakeBlobs(in, ChangeKind::kBlobGarbage)); break;
      case EditTag::kClosedLog: edit.changes.push_back(TakeLog(in, ChangeKind::kCloseLog)); break;
      case EditTag::kRemovedLogs: edit.changes.push_back(TakeLog(in, ChangeKind::kRemoveLogsBefore)); break;
      default:
        if ((tag & kSkippableTag) == 0) return Status(StatusCode::kCorruption, "unknown field " + std::to_string(tag));
        in.LengthPrefixed();
    }
  }
  ORRERY_RETURN_IF_ERROR(in.Finish("its fields"));
  return edit;
}

/// At most one record is unsynced at any time (manifest_guard.h), so a later one proves that damage was synced.
bool BeginsRecordAfter(ByteView log, uint64_t offset) {
  for (uint64_t at = offset + 1; at < log.size(); ++at) {
    const std::optional<rocks_log::Fragment> fragment = rocks_log::FragmentAt(log, at);
    if (fragment && (fragment->type == rocks_log::kFull || fragment->type == rocks_log::kFirst)) return true;
  }
  return false;
}

/// Returns where a torn last record begins, if there is one.
Result<std::optional<uint64_t>> ForEachRecord(ByteView log, const std::string& name,
                                              FunctionRef<Status(ByteView record, uint64_t offset)> visit) {
  std::optional<uint64_t> begin;  // Of the record that is being assembled.
  Bytes record;
  for (uint64_t at = 0; at < log.size();) {
    if (const uint64_t left = rocks_log::kBlockBytes - at % rocks_log::kBlockBytes; left < rocks_log::kHeaderBytes) {
      at += left;
      continue;
    }
    const std::optional<rocks_log::Fragment> fragment = rocks_log::FragmentAt(log, at);
    if (!fragment && !BeginsRecordAfter(log, at)) return std::optional(begin.value_or(at));
    const bool begins = fragment && (fragment->type == rocks_log::kFull || fragment->type == rocks_log::kFirst);
    if (!fragment || begins == begin.has_value()) {
      return Status(StatusCode::kCorruption, name + ": damaged at offset " + std::to_string(at));
    }
    if (begins) begin = at;
    record.append(fragment->payload);
    at = fragment->end;
    if (fragment->type != rocks_log::kFull && fragment->type != rocks_log::kLast) continue;
    ORRERY_RETURN_IF_ERROR(visit(record, *begin));
    begin.reset();
    record.clear();
  }
  return begin;
}

Result<Bytes> ReadEngineFile(Disk& disk, const std::string& name) {
  Result<Bytes> content = disk.ReadFile(name, kManifestBytesMax);
  if (content.code() == StatusCode::kNotFound) return Status(StatusCode::kCorruption, name + " is missing");
  if (content.code() == StatusCode::kTooLarge) return Status(StatusCode::kCorruption, name + " is too large");
  return content;
}

Result<std::string> CurrentManifestName(Disk& disk, const std::string& engine) {
  const std::string folder = engine + "/";
  ORRERY_ASSIGN_OR_RETURN(const Bytes line, ReadEngineFile(disk, folder + "CURRENT"));
  const bool is_name = line.starts_with(kManifestStem) && line.ends_with('\n') &&
                       line.find_first_not_of("0123456789", kManifestStem.size()) == line.size() - 1;
  if (!is_name) return Status(StatusCode::kCorruption, folder + "CURRENT does not name a manifest");
  Bytes name = folder + line.substr(0, line.size() - 1);
  ORRERY_ASSIGN_OR_RETURN(const bool exists, disk.Exists(name));
  if (!exists) return Status(StatusCode::kCorruption, name + ", which " + folder + "CURRENT names, is missing");
  return name;
}

/// A log is deleted only after a record that was written when its successor existed, so the manifest has always given
/// out the number of the oldest log.
Status CheckKnowsOldestLog(Disk& disk, const std::string& folder, const std::string& name, uint64_t next_file) {
  ORRERY_ASSIGN_OR_RETURN(const std::vector<std::string> files, disk.List(folder));
  std::optional<uint64_t> oldest;
  for (const std::string& file : files) {
    uint64_t number = 0;
    const auto parsed = std::from_chars(file.data(), file.data() + file.size(), number);
    if (parsed.ec == std::errc() && std::string_view(parsed.ptr) == ".log") {
      oldest = std::min(number, oldest.value_or(number));
    }
  }
  if (!oldest || *oldest < next_file) return Status::Ok();
  return Status(StatusCode::kCorruption, name + " is truncated, or a write-ahead log is missing: it ends before log " +
                                             std::to_string(*oldest) + ", the oldest there is, was created");
}

Status CheckTornEndIsUnsynced(const std::string& folder, const ManifestSummary& manifest, SyncedSizes::File synced) {
  if (!manifest.torn_at || *manifest.torn_at >= synced.bytes) return Status::Ok();
  if (manifest.name != fmt::format("{}/MANIFEST-{:06}", folder, synced.number)) return Status::Ok();
  return {StatusCode::kCorruption, fmt::format("{}: damaged or truncated at offset {}, but it was synced up to {}",
                                               manifest.name, *manifest.torn_at, synced.bytes)};
}

Result<ManifestSummary> ReadManifestIn(Disk& disk, const std::string& folder,
                                       FunctionRef<Status(const ManifestEdit&)> visit) {
  // First, because an open engine may append to the manifest meanwhile.
  ORRERY_ASSIGN_OR_RETURN(const SyncedSizes synced, ReadSyncedSizes(disk, folder));
  ManifestSummary summary;
  ORRERY_ASSIGN_OR_RETURN(summary.name, CurrentManifestName(disk, folder));
  ORRERY_ASSIGN_OR_RETURN(const Bytes content, ReadEngineFile(disk, summary.name));
  summary.bytes = content.size();
  uint64_t next_file = 0;
  const auto take = [&](ByteView record, uint64_t offset) {
    const Result<ManifestEdit> edit = DecodeEdit(record, offset);
    if (!edit.ok()) return edit.status().Wrap(summary.name + ": the record at offset " + std::to_string(offset));
    ++summary.edits;
    next_file = std::max(next_file, edit->next_file.value_or(0));
    return visit(*edit);
  };
  ORRERY_ASSIGN_OR_RETURN(summary.torn_at, ForEachRecord(content, summary.name, take));
  ORRERY_RETURN_IF_ERROR(CheckTornEndIsUnsynced(folder, summary, synced.manifest));
  ORRERY_RETURN_IF_ERROR(CheckKnowsOldestLog(disk, folder, summary.name, next_file));
  return summary;
}

Result<std::optional<uint64_t>> FindTornRecord(ByteView manifest, const std::string& name) {
  return ForEachRecord(manifest, name, [](ByteView, uint64_t) { return Status::Ok(); });
}

}  // namespace

Result<ManifestSummary> ReadManifest(Disk& disk, FunctionRef<Status(const ManifestEdit&)> visit) {
  return ReadManifestIn(disk, kEngineFolder, visit);
}

uint64_t ManifestBytesBeforeTornEnd(ByteView manifest) {
  return FindTornRecord(manifest, "").value_or(std::nullopt).value_or(manifest.size());
}

std::optional<uint64_t> ManifestNumberOf(std::string_view path) {
  std::string_view name = path.substr(path.rfind('/') + 1);
  if (!name.starts_with(kManifestStem)) return std::nullopt;
  name.remove_prefix(kManifestStem.size());
  uint64_t number = 0;
  const auto parsed = std::from_chars(name.data(), name.data() + name.size(), number);
  return parsed.ec == std::errc() && parsed.ptr == name.data() + name.size() ? std::optional(number) : std::nullopt;
}

Status CheckManifestBeforeOpen(Disk& disk, const std::string& folder) {
  ORRERY_ASSIGN_OR_RETURN(const bool exists, disk.Exists(folder + "/CURRENT"));
  if (!exists) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(const std::string name, CurrentManifestName(disk, folder));
  ORRERY_ASSIGN_OR_RETURN(const Bytes content, ReadEngineFile(disk, name));
  ORRERY_ASSIGN_OR_RETURN(const std::optional<uint64_t> torn_at, FindTornRecord(content, name));
  if (!torn_at) return Status::Ok();
  return ReadManifestIn(disk, folder, [](const ManifestEdit&) { return Status::Ok(); }).status();
}

Result<ManifestSummary> CheckManifest(Disk& disk) {
  return ReadManifest(disk, [](const ManifestEdit&) { return Status::Ok(); });
}

}  // namespace orrery
