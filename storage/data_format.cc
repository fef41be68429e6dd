#include "storage/data_format.h"

#include <rocksdb/db.h>
#include <rocksdb/wal_filter.h>

#include <memory>
#include <vector>

#include "runtime/encryption/master_keys.h"
#include "storage/journal/format.h"
#include "storage/key_codec.h"
#include "storage/rocks/file_system_env.h"
#include "storage/rocks/rocks_core.h"
#include "storage/rocks/rocks_options.h"
#include "storage/rocks/torn_manifest.h"

namespace orrery {
namespace {

constexpr size_t kFormat0Families = 3;
constexpr RegionId kFormat0Region{1};
constexpr char kFormat0RecordVersion = 1;
/// Any limit makes RocksDB open tables on demand.
constexpr int kProbeOpenFilesMax = 32;

class SkipWalReplay final : public rocksdb::WalFilter {
 public:
  const char* Name() const override { return "SkipWalReplay"; }
  WalProcessingOption LogRecord(const rocksdb::WriteBatch&, rocksdb::WriteBatch*, bool*) const override {
    return WalProcessingOption::kStopReplay;
  }
};

/// Format 0 has an older region record, or, on a store that was removed, a tombstone that is only a peer id.
Result<bool> HasFormat0Records(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* raft) {
  std::string value;
  rocksdb::Status found = db.Get({}, raft, RaftRecordKey(kFormat0Region, RaftTag::kRegionState), &value);
  if (found.ok()) {
    ORRERY_ASSIGN_OR_RETURN(const ByteView record, DecodeGroupRecord(kFormat0Region, RaftTag::kRegionState, value));
    return record.starts_with(kFormat0RecordVersion);
  }
  if (!found.IsNotFound()) return FromRocks(found);
  Bytes key;
  Encoder(key).Raw("u/tomb/").BigEndian64(kFormat0Region.value());
  found = db.Get({}, key, &value);
  if (found.IsNotFound()) return false;
  ORRERY_RETURN_IF_ERROR(FromRocks(found));
  Decoder tombstone(value);
  return tombstone.Varint() != 0 && tombstone.AtEnd();
}

Result<bool> ProbeForFormat0(const rocksdb::DBOptions& options, const std::string& engine) {
  std::vector<rocksdb::ColumnFamilyDescriptor> families;
  for (const ColumnFamily family : {ColumnFamily::kMeta, ColumnFamily::kRaft}) {
    families.emplace_back(std::string(ColumnFamilyName(family)), MakeFamilyOptions({}, family, nullptr));
  }
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  rocksdb::DB* opened = nullptr;
  ORRERY_RETURN_IF_ERROR(FromRocks(rocksdb::DB::OpenForReadOnly(options, engine, families, &handles, &opened)));
  const std::unique_ptr<rocksdb::DB> db(opened);
  Result<bool> found = HasFormat0Records(*db, handles.back());
  for (rocksdb::ColumnFamilyHandle* handle : handles) db->DestroyColumnFamilyHandle(handle).PermitUncheckedError();
  return found;
}

}  // namespace

Result<DataFormat> DetectDataFormat(const std::string& directory, rocksdb::Env* env) {
  if (env == nullptr) env = rocksdb::Env::Default();
  const auto has = [&](const std::string& name) { return env->FileExists(directory + "/" + name).ok(); };
  if (has(encryption::kKeyRecordName)) return DataFormat::kCurrent;
  if (has(std::string(kFormat0Folder) + "/engine") && has(std::string(kMigrationFolder) + "/engine")) {
    return DataFormat::kSwitching;
  }
  // No release that reads format 0 has a journal. This spares a start two passes over the manifest.
  if (has(journal::CheckpointPath("engine"))) return DataFormat::kCurrent;
  const bool created = has("engine.created");
  if (!created && !has("engine/CURRENT")) return DataFormat::kCurrent;
  const std::string engine = directory + "/engine";
  FileSystemEnv without_torn_ends(env, HideTornManifestEnds(env->GetFileSystem()));
  rocksdb::DBOptions options = MakeDbOptions({}, &without_torn_ends, nullptr);
  options.max_open_files = kProbeOpenFilesMax;
  std::vector<std::string> families;
  ORRERY_RETURN_IF_ERROR(FromRocks(rocksdb::DB::ListColumnFamilies(options, engine, &families)));
  if (created && families.size() == kFormat0Families) return DataFormat::kFormat0;
  // Release 0.1.0 flushed the write-ahead log before it added its families, so the tables show the format, and a
  // restart stays quick.
  SkipWalReplay skip;
  if (families.size() > kFormat0Families) options.wal_filter = &skip;
  ORRERY_ASSIGN_OR_RETURN(const bool is_old, ProbeForFormat0(options, engine));
  return is_old ? DataFormat::kFormat0 : DataFormat::kCurrent;
}

Status CheckDataFormat(const std::string& directory, rocksdb::Env* env) {
  const DataFormat format = DetectDataFormat(directory, env).value_or(DataFormat::kCurrent);
  if (format == DataFormat::kCurrent) return Status::Ok();
  if (format == DataFormat::kSwitching) {
    return Status(StatusCode::kVersionMismatch,
                  "the migration of data directory " + directory + " is not finished: run `orrery migrate` again");
  }
  return Status(StatusCode::kVersionMismatch,
                "data directory " + directory +
                    " was written by a store of release 0.0.1 (data format 0), and this version reads format 1. "
                    "Nothing was changed. Stop all stores and run `orrery migrate --config FILE` or `orrery migrate "
                    "DIR...`; see docs/operate/upgrades.md");
}

}  // namespace orrery
