#include "storage/offline/read_only_db.h"

#include <fmt/core.h>

#include "storage/offline/read_only_env.h"
#include "storage/rocks/blob_files.h"
#include "storage/rocks/rocks_core.h"
#include "storage/rocks/rocks_options.h"

namespace orrery::offline {
namespace {

/// With the indexes and filters of the open tables, these bound the memory of a read however large the engine is.
constexpr int kOpenFilesMax = 64;
constexpr uint64_t kBlockCacheBytes = uint64_t{16} << 20;

class NoReplay final : public rocksdb::WalFilter {
 public:
  const char* Name() const override { return "NoReplay"; }
  WalProcessingOption LogRecord(const rocksdb::WriteBatch&, rocksdb::WriteBatch*, bool*) const override {
    return WalProcessingOption::kStopReplay;
  }
};

/// Adds the file where RocksDB only hints at it.
Status OpenFailure(const rocksdb::Status& status) {
  constexpr std::string_view kLogHint = "log number: ";
  const Status failure = ReadFailure(status);
  if (status.IsInvalidArgument()) return failure.Wrap(fmt::format("{}/MANIFEST-* is truncated", kEngineFolder));
  const size_t hint = failure.message().find(kLogHint);
  if (hint == std::string_view::npos) return failure;
  const std::string_view rest = failure.message().substr(hint + kLogHint.size());
  return failure.Wrap(
      fmt::format("{}/{:0>6}.log", kEngineFolder, rest.substr(0, rest.find_first_not_of("0123456789"))));
}

}  // namespace

Result<std::unique_ptr<ReadOnlyDb>> ReadOnlyDb::Open(const StoredPath& directory, Depth depth) {
  std::unique_ptr<ReadOnlyDb> opened(new ReadOnlyDb());
  opened->env_ = NewReadOnlyEnv(directory);
  const EngineOptions engine{.block_cache_bytes = kBlockCacheBytes};
  rocksdb::DBOptions options = MakeDbOptions(engine, opened->env_.get(), nullptr);
  options.max_open_files = kOpenFilesMax;
  if (depth == Depth::kManifest) {
    opened->wal_filter_ = std::make_unique<NoReplay>();
    options.wal_filter = opened->wal_filter_.get();
    options.paranoid_checks = false;
  }
  const auto cache = MakeBlockCache(engine);
  std::vector<rocksdb::ColumnFamilyDescriptor> families;
  for (int i = 0; i < kColumnFamilyCount; ++i) {
    const auto family = static_cast<ColumnFamily>(i);
    families.emplace_back(std::string(ColumnFamilyName(family)), MakeFamilyOptions(engine, family, cache));
  }
  rocksdb::DB* db = nullptr;
  const rocksdb::Status status =
      rocksdb::DB::OpenForReadOnly(options, directory.Below(kEngineFolder).path, families, &opened->handles_, &db);
  opened->db_.reset(db);
  ORRERY_RETURN_IF_ERROR(OpenFailure(status));
  if (depth == Depth::kRows) ORRERY_RETURN_IF_ERROR(ReadFailure(CheckBlobFiles(*db, opened->handles_)));
  return opened;
}

Status ReadOnlyDb::Replay(journal::Reader& reader) {
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(const WriteBatch batch, reader.Next());
    if (batch.empty()) return Status::Ok();
    batch.ForEach([this](const WriteBatch::Change& change) {
      rocksdb::ColumnFamilyHandle* const family = Handle(change.family);
      const rocksdb::Status added = change.kind == WriteBatch::Kind::kPut
                                        ? overlay_->Put(family, ToSlice(change.key), ToSlice(change.value))
                                        : overlay_->Delete(family, ToSlice(change.key));
      ORRERY_ASSERT_THAT(added.ok(), added.ToString());
      ++overlay_changes_.at(static_cast<size_t>(change.family));
    });
  }
}

ReadOnlyDb::~ReadOnlyDb() {
  if (db_ == nullptr) return;
  for (rocksdb::ColumnFamilyHandle* handle : handles_) db_->DestroyColumnFamilyHandle(handle).PermitUncheckedError();
}

}  // namespace orrery::offline
