// Reads the files of an open engine, to find damage before a client does.

#include <rocksdb/metadata.h>
#include <rocksdb/sst_file_reader.h>

#include <algorithm>
#include <functional>

#include "runtime/base/probe.h"
#include "runtime/disk.h"
#include "runtime/log.h"
#include "storage/rocks/blob_check.h"
#include "storage/rocks/manifest.h"
#include "storage/rocks/rocks_engine_impl.h"
#include "storage/rocks/rocks_options.h"

namespace orrery {
namespace {

/// A bad sector shows as a read error that does not pass.
constexpr int kScrubReadAttempts = 4;
constexpr Duration kScrubReadPause = seconds(20);
/// The manifest can be replaced while it is being read.
constexpr int kManifestAttempts = 3;
constexpr Duration kManifestPause = seconds(1);

struct ScrubbedFile {
  std::string name;
  uint64_t number = 0;
  uint64_t bytes = 0;
};

/// Suspends.
std::vector<ScrubbedFile> LiveFiles(RocksCore& core) {
  std::vector<ScrubbedFile> files;
  const auto add = [&files](const std::string& path, uint64_t number, uint64_t bytes) {
    files.push_back({path.substr(path.rfind('/') + 1), number, bytes});
  };
  core.InJob(Lane::kCompaction, [&] {
    for (rocksdb::ColumnFamilyHandle* const family : core.handles) {
      rocksdb::ColumnFamilyMetaData known;
      core.db->GetColumnFamilyMetaData(family, &known);
      for (const rocksdb::LevelMetaData& level : known.levels) {
        for (const rocksdb::SstFileMetaData& table : level.files) add(table.name, table.file_number, table.size);
      }
      for (const rocksdb::BlobMetaData& blobs : known.blob_files) {
        add(blobs.blob_file_name, blobs.blob_file_number, blobs.blob_file_size);
      }
    }
  });
  return files;
}

/// Inside RocksDB.
Status VerifyTable(RocksCore& core, const std::string& path) {
  rocksdb::SstFileReader reader({MakeDbOptions(core.options, core.env.get(), core.runtime.rocks.logger()),
                                 MakeFamilyOptions(core.options, ColumnFamily::kMeta, nullptr)});
  const rocksdb::Status opened = reader.Open(core.runtime.rocks.PathOf(path));
  if (!opened.ok()) return opened.IsIOError() ? FromRocks(opened) : Status(StatusCode::kCorruption, opened.ToString());
  rocksdb::ReadOptions read;
  read.fill_cache = false;
  return FromRocks(reader.VerifyChecksum(read));
}

/// Inside RocksDB.
Status VerifyFile(RocksCore& core, const ScrubbedFile& file) {
  const std::string path = core.options.folder + "/" + file.name;
  const Result<std::unique_ptr<File>> opened = core.runtime.disk.Open(path, OpenMode::kRead);
  if (opened.code() == StatusCode::kNotFound) return {StatusCode::kCorruption, "it is missing"};
  // The process may lack descriptors, which says nothing about the file.
  if (!opened.ok()) return {StatusCode::kBusy, opened.status().ToString()};
  ORRERY_ASSIGN_OR_RETURN(const uint64_t bytes, (*opened)->SizeBytes());
  if (bytes != file.bytes) {
    return {StatusCode::kCorruption, fmt::format("it has {} bytes instead of {}", bytes, file.bytes)};
  }
  return file.name.ends_with(".sst") ? VerifyTable(core, path) : CheckBlobFile(**opened, std::nullopt);
}

/// Ok or kCorruption. A file may be compacted away at any time. Suspends.
Status ScrubFile(RocksCore& core, const ScrubbedFile& file) {
  for (int attempt = 1;; ++attempt) {
    Status status;
    core.InJob(Lane::kCompaction, [&] { status = VerifyFile(core, file); });
    if (status.ok() || std::ranges::count(LiveFiles(core), file.name, &ScrubbedFile::name) == 0) return Status::Ok();
    const std::string finding = fmt::format("{}/{}: {}", core.options.folder, file.name, status.message());
    const bool is_last = attempt == kScrubReadAttempts;
    if (status.code() == StatusCode::kCorruption || (is_last && status.code() == StatusCode::kIoError)) {
      return {StatusCode::kCorruption, finding};
    }
    ORRERY_PROBE(core.runtime.probes, "storage.scrub.read_failed");
    ORRERY_LOG(core.runtime.log, LogLevel::kWarn, "storage", "the scrub cannot read {}", finding);
    if (is_last) return Status::Ok();
    core.runtime.scheduler.SleepFor(kScrubReadPause);
  }
}

/// Ok or kCorruption. Suspends.
Status ScrubManifest(RocksCore& core) {
  if (core.options.folder != kEngineFolder) return Status::Ok();
  for (int attempt = 1;; ++attempt) {
    Status status;
    core.InJob(Lane::kCompaction, [&] { status = CheckManifest(core.runtime.disk).status(); });
    if (status.code() != StatusCode::kCorruption) return Status::Ok();
    if (attempt == kManifestAttempts) return status;
    core.runtime.scheduler.SleepFor(kManifestPause);
  }
}

}  // namespace

Status RocksEngine::Scrub(uint64_t below, FunctionRef<void(uint64_t, uint64_t)> after_file) {
  // What the write-ahead logs hold is then in tables, and they are no longer needed.
  ORRERY_RETURN_IF_ERROR(Flush());
  ORRERY_RETURN_IF_ERROR(core_->NoteIfDamaged(ScrubManifest(*core_)));
  std::vector<ScrubbedFile> files = LiveFiles(*core_);
  // New files get higher numbers, so a pass that is resumed ends however much is written meanwhile.
  std::erase_if(files, [below](const ScrubbedFile& file) { return file.number >= below; });
  std::ranges::sort(files, std::greater(), &ScrubbedFile::number);
  for (const ScrubbedFile& file : files) {
    ORRERY_RETURN_IF_ERROR(core_->NoteIfDamaged(ScrubFile(*core_, file)));
    ORRERY_PROBE(core_->runtime.probes, "storage.scrub.file_read");
    after_file(file.number, file.bytes);
  }
  return Status::Ok();
}

}  // namespace orrery
