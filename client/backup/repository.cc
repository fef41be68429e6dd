#include "client/backup/repository.h"

#include <fmt/core.h>
#include <zstd.h>

#include <algorithm>

#include "client/backup/layers.h"
#include "client/backup/verify.h"
#include "runtime/base/utc_text.h"

namespace orrery::backup {
namespace {

constexpr size_t kManifestBytesMax = size_t{1} << 30;
/// As fast as a store reads. Higher levels would take the CPU from the cluster for a few percent.
constexpr int kCompressionLevel = 1;
constexpr size_t kCompressedStepBytes = ZSTD_BLOCKSIZE_MAX;

std::string FolderOf(bool finished) {
  return finished ? "manifests" : "unfinished";
}

std::string ObjectOf(const BackupName& name) {
  return FolderOf(name.finished) + "/" + name.id;
}

std::string ObjectOf(const Chunk& chunk) {
  return "data/" + chunk.backup + "/" + chunk.digest.ToString() + ".zst";
}

Status DamagedChunk(const Chunk& chunk, std::string_view why) {
  return {StatusCode::kCorruption, fmt::format("{} {}", ObjectOf(chunk), why)};
}

/// Collects the histories of one subject from its manifests, which are added newest first.
class HistoryList {
 public:
  void Add(const Manifest& manifest) {
    if (!keys_.insert(manifest.HistoryKey()).second) return;
    newest_ += fmt::format("{}{} (as of {}, {} rows)", newest_.empty() ? "" : ", ", manifest.id,
                           UtcText(manifest.taken_ms), SizesOf(manifest).rows);
  }
  Status CheckOne(const std::string& location, const std::string& subject) const {
    if (keys_.size() <= 1) return Status::Ok();
    return {
        StatusCode::kInvalidArgument,
        fmt::format("{} holds {} histories of {}, which was created again, recovered or put back to an earlier state. "
                    "Their newest backups are {}: choose a history by naming one of its backups with --backup",
                    location, keys_.size(), subject, newest_)};
  }

 private:
  std::set<std::string> keys_;
  std::string newest_;
};

}  // namespace

bool AreFinished(const std::set<std::string>& ids, const std::vector<BackupName>& names) {
  const auto is_wanted = [&ids](const BackupName& name) { return name.finished && ids.contains(name.id); };
  return static_cast<size_t>(std::ranges::count_if(names, is_wanted)) == ids.size();
}

Result<std::vector<BackupName>> Repository::List() {
  std::map<std::string, bool> found;
  for (const bool finished : {false, true}) {
    ORRERY_ASSIGN_OR_RETURN(const std::vector<ObjectInfo> objects, store_.List(FolderOf(finished)));
    for (const ObjectInfo& object : objects) {
      std::string id = object.name.substr(object.name.rfind('/') + 1);
      if (TimeOfBackupId(id)) found[std::move(id)] = finished;
    }
  }
  std::vector<BackupName> names;
  names.reserve(found.size());
  for (const auto& [id, finished] : found) names.push_back({.id = id, .finished = finished});
  return names;
}

Result<Manifest> Repository::Load(const BackupName& name) {
  ORRERY_ASSIGN_OR_RETURN(const Bytes bytes, store_.Get(ObjectOf(name), kManifestBytesMax));
  Result<Manifest> manifest = DecodeManifest(bytes);
  if (!manifest.ok()) return manifest.status().Wrap(ObjectOf(name));
  if (manifest->id == name.id) return manifest;
  return Status(StatusCode::kCorruption, ObjectOf(name) + " is the manifest of backup " + manifest->id);
}

Result<Manifest> Repository::LoadFinished(const std::string& id) {
  if (id.empty()) {
    Status one_history;
    ORRERY_ASSIGN_OR_RETURN(Manifest newest, LoadNewest(one_history));
    ORRERY_RETURN_IF_ERROR(one_history);
    return newest;
  }
  ORRERY_ASSIGN_OR_RETURN(const std::vector<BackupName> names, List());
  const auto found = std::ranges::find(names, id, &BackupName::id);
  if (found == names.end()) return Status(StatusCode::kNotFound, Describe() + " holds no backup " + Printable(id));
  if (found->finished) return Load(*found);
  return Status(StatusCode::kNotFound, "backup " + id + " is unfinished: `orrery backup create` resumes it");
}

Result<Manifest> Repository::LoadNewest(Status& one_history) {
  ORRERY_ASSIGN_OR_RETURN(const std::vector<BackupName> names, List());
  const auto found = std::find_if(names.rbegin(), names.rend(), [](const BackupName& name) { return name.finished; });
  if (found == names.rend()) {
    return Status(StatusCode::kNotFound,
                  Describe() + (names.empty() ? " holds no backup" : " holds no finished backup"));
  }
  ORRERY_ASSIGN_OR_RETURN(Manifest newest, Load(*found));
  HistoryList histories;
  histories.Add(newest);
  for (auto name = std::next(found); name != names.rend(); ++name) {
    if (!name->finished) continue;
    const Result<Manifest> other = Load(*name);
    if (other.code() == StatusCode::kCorruption) continue;  // Nobody can mean that one.
    if (!other.ok()) {
      return other.status().Wrap(
          fmt::format("cannot tell whether {} is of the same data as the newest backup; "
                      "--backup {} skips this check",
                      name->id, newest.id));
    }
    if (other->Subject() != newest.Subject()) {
      return Status(
          StatusCode::kInvalidArgument,
          fmt::format("{} holds backups of different data, such as {} of {} and {} of {}: name one with --backup",
                      Describe(), newest.id, newest.Subject(), other->id, other->Subject()));
    }
    histories.Add(*other);
  }
  one_history = histories.CheckOne(Describe(), newest.Subject());
  return newest;
}

Status Repository::CheckOneHistory(const std::string& subject) {
  ORRERY_ASSIGN_OR_RETURN(const std::vector<BackupName> names, List());
  HistoryList histories;
  for (auto name = names.rbegin(); name != names.rend(); ++name) {
    if (!name->finished) continue;
    const Result<Manifest> manifest = Load(*name);
    if (manifest.code() == StatusCode::kCorruption || manifest.code() == StatusCode::kVersionMismatch) continue;
    ORRERY_RETURN_IF_ERROR(manifest.status());
    if (manifest->Subject() == subject) histories.Add(*manifest);
  }
  return histories.CheckOne(Describe(), subject);
}

Status Repository::SaveUnfinished(const Manifest& manifest) {
  return store_.Put(ObjectOf(BackupName{.id = manifest.id, .finished = false}), EncodeManifest(manifest));
}

Status Repository::SaveFinished(const Manifest& manifest) {
  ORRERY_RETURN_IF_ERROR(
      store_.Put(ObjectOf(BackupName{.id = manifest.id, .finished = true}), EncodeManifest(manifest)));
  // The backup is whole, and List prefers its manifest.
  store_.Remove(ObjectOf(BackupName{.id = manifest.id, .finished = false})).IgnoreError();
  return Status::Ok();
}

Status Repository::CheckNotNeeded(const std::vector<BackupName>& names, const std::string& id) {
  for (const BackupName& name : names) {
    if (name.id <= id) continue;
    const Result<Manifest> other = Load(name);
    if (!other.ok()) return other.status().Wrap("cannot tell whether backup " + name.id + " needs it");
    if (SummaryOf(*other, name.finished).needs.contains(id)) {
      return {StatusCode::kConflict, "backup " + name.id + " needs " + id + ": remove that one first"};
    }
  }
  return Status::Ok();
}

Status Repository::Remove(const std::string& id) {
  if (!TimeOfBackupId(id)) return {StatusCode::kInvalidArgument, Printable(id) + " is not the id of a backup"};
  ORRERY_ASSIGN_OR_RETURN(const std::vector<BackupName> names, List());
  ORRERY_ASSIGN_OR_RETURN(const std::vector<ObjectInfo> chunks, store_.List("data/" + id));
  const bool listed = std::any_of(names.begin(), names.end(), [&id](const BackupName& name) { return name.id == id; });
  if (!listed && chunks.empty()) return {StatusCode::kNotFound, Describe() + " holds no backup " + id};
  ORRERY_RETURN_IF_ERROR(CheckNotNeeded(names, id));
  return RemoveObjects(id, chunks);
}

Result<std::vector<std::string>> Repository::Prune(const Retention& retention, bool dry_run) {
  ORRERY_ASSIGN_OR_RETURN(const std::vector<BackupName> names, List());
  std::vector<BackupSummary> backups;
  for (const BackupName& name : names) {
    const Result<Manifest> manifest = Load(name);
    if (!manifest.ok())
      return manifest.status().Wrap("nothing is removed: cannot tell what backup " + name.id + " needs");
    backups.push_back(SummaryOf(*manifest, name.finished));
  }
  std::vector<std::string> expired = ExpiredBackups(backups, retention);
  if (dry_run) return expired;
  for (const std::string& id : expired) {
    ORRERY_ASSIGN_OR_RETURN(const std::vector<ObjectInfo> chunks, store_.List("data/" + id));
    ORRERY_RETURN_IF_ERROR(RemoveObjects(id, chunks).Wrap("removing backup " + id));
  }
  return expired;
}

Status Repository::RemoveObjects(const std::string& id, const std::vector<ObjectInfo>& chunks) {
  // The manifests first: nothing that is listed ever lacks a chunk.
  for (const bool finished : {false, true}) {
    ORRERY_RETURN_IF_ERROR(store_.Remove(ObjectOf(BackupName{.id = id, .finished = finished})));
  }
  for (const ObjectInfo& chunk : chunks) ORRERY_RETURN_IF_ERROR(store_.Remove(chunk.name));
  return Status::Ok();
}

Result<size_t> Repository::Compress(ByteView rows, std::span<char> out) const {
  const std::unique_ptr<ZSTD_CCtx, size_t (*)(ZSTD_CCtx*)> context(ZSTD_createCCtx(), &ZSTD_freeCCtx);
  ORRERY_ASSERT(context != nullptr);
  ZSTD_CCtx_setParameter(context.get(), ZSTD_c_compressionLevel, kCompressionLevel);
  ZSTD_CCtx_setPledgedSrcSize(context.get(), rows.size());
  ZSTD_outBuffer written{.dst = out.data(), .size = out.size(), .pos = 0};
  ZSTD_inBuffer read{.src = rows.data(), .size = 0, .pos = 0};
  while (true) {
    read.size = std::min(rows.size(), read.pos + kCompressedStepBytes);
    const bool is_last = read.size == rows.size();
    const size_t left = ZSTD_compressStream2(context.get(), &written, &read, is_last ? ZSTD_e_end : ZSTD_e_continue);
    if (ZSTD_isError(left) != 0) return Status(StatusCode::kIoError, std::string("zstd: ") + ZSTD_getErrorName(left));
    if (is_last && left == 0) return written.pos;
    ORRERY_ASSERT(written.pos < written.size);
    if (between_steps_) between_steps_();
  }
}

Result<Chunk> Repository::WriteChunk(const std::string& backup, ByteView rows) {
  ORRERY_ASSERT(rows.size() <= Manifest::kSegmentBytesMax);
  const size_t bound = ZSTD_compressBound(rows.size());
  const auto stored = std::make_unique_for_overwrite<char[]>(bound);  // NOLINT(*-avoid-c-arrays): not zeroed.
  ORRERY_ASSIGN_OR_RETURN(const size_t size, Compress(rows, {stored.get(), bound}));
  Chunk chunk{.backup = backup, .digest = Digest::Of(rows), .bytes = rows.size(), .stored_bytes = size};
  ORRERY_RETURN_IF_ERROR(store_.Put(ObjectOf(chunk), ByteView(stored.get(), size)));
  return chunk;
}

Result<Bytes> Repository::ReadChunk(const Chunk& chunk) {
  const Result<Bytes> stored = store_.Get(ObjectOf(chunk), ZSTD_compressBound(chunk.bytes));
  if (stored.code() == StatusCode::kNotFound) return DamagedChunk(chunk, "is missing");
  if (stored.code() == StatusCode::kTooLarge) return DamagedChunk(chunk, "is damaged: it is too large");
  ORRERY_RETURN_IF_ERROR(stored.status());
  Bytes rows(chunk.bytes, '\0');
  const size_t size = ZSTD_decompress(rows.data(), rows.size(), stored->data(), stored->size());
  if (ZSTD_isError(size) != 0) return DamagedChunk(chunk, std::string("is damaged: ") + ZSTD_getErrorName(size));
  if (size != rows.size() || Digest::Of(rows) != chunk.digest) {
    return DamagedChunk(chunk, "is damaged: its checksum does not match");
  }
  return rows;
}

Result<Bytes> Repository::ReadSegment(const Segment& segment) {
  Bytes rows;
  for (const Chunk& chunk : segment.layers) {
    ORRERY_ASSIGN_OR_RETURN(Bytes layer, ReadChunk(chunk));
    if (&chunk == &segment.layers.front()) {
      rows = std::move(layer);
    } else {
      ORRERY_ASSIGN_OR_RETURN(rows, ApplyLayer(rows, layer));
    }
  }
  ORRERY_ASSIGN_OR_RETURN(Segment found, Summarize(segment.range, rows));
  found.layers = segment.layers;
  if (found == segment) return rows;
  return Status(StatusCode::kCorruption,
                "the rows up to key " + Printable(segment.last_key) + " differ from the manifest");
}

Status Repository::CheckPresent(const Manifest& manifest) {
  ORRERY_ASSIGN_OR_RETURN(const std::vector<BackupName> names, List());
  std::set<std::string> backups = manifest.Needs();
  for (const std::string& id : backups) {
    if (AreFinished({id}, names)) continue;
    return {StatusCode::kCorruption,
            fmt::format("backup {} needs its parent backup {}, which is missing from {}", manifest.id, id, Describe())};
  }
  backups.insert(manifest.id);
  for (const std::string& id : backups) {
    ORRERY_ASSIGN_OR_RETURN(const std::vector<ObjectInfo> objects, store_.List("data/" + id));
    for (const std::vector<Segment>* list : {&manifest.segments, &manifest.outdated}) {
      for (const Segment& segment : *list) {
        for (const Chunk& chunk : segment.layers) {
          if (chunk.backup != id) continue;
          const std::string name = ObjectOf(chunk);
          const auto found = std::partition_point(objects.begin(), objects.end(),
                                                  [&name](const ObjectInfo& object) { return object.name < name; });
          if (found == objects.end() || found->name != name) return DamagedChunk(chunk, "is missing");
          if (found->size_bytes == chunk.stored_bytes) continue;
          return DamagedChunk(chunk, fmt::format("is truncated or damaged: it has {} bytes instead of {}",
                                                 found->size_bytes, chunk.stored_bytes));
        }
      }
    }
  }
  return Status::Ok();
}

}  // namespace orrery::backup
