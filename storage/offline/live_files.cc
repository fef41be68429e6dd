#include "storage/offline/live_files.h"

#include <rocksdb/metadata.h>

#include "storage/offline/read_only_db.h"

namespace orrery::offline {

Result<std::vector<LiveFile>> ListLiveFiles(const StoredPath& directory) {
  ORRERY_ASSIGN_OR_RETURN(const auto db, ReadOnlyDb::Open(directory, ReadOnlyDb::Depth::kManifest));
  std::vector<LiveFile> files;
  for (int i = 0; i < kColumnFamilyCount; ++i) {
    const auto family = static_cast<ColumnFamily>(i);
    rocksdb::ColumnFamilyMetaData known;
    db->db().GetColumnFamilyMetaData(db->Handle(family), &known);
    for (const rocksdb::LevelMetaData& level : known.levels) {
      for (const rocksdb::SstFileMetaData& table : level.files) {
        files.push_back({.name = table.relative_filename,
                         .family = family,
                         .bytes = table.size,
                         .level = level.level,
                         .first_key = table.smallestkey,
                         .last_key = table.largestkey});
      }
    }
    for (const rocksdb::BlobMetaData& blob : known.blob_files) {
      files.push_back({.name = blob.blob_file_name.substr(blob.blob_file_name.rfind('/') + 1),
                       .family = family,
                       .bytes = blob.blob_file_size,
                       .blobs = blob.total_blob_count,
                       .garbage_blobs = blob.garbage_blob_count,
                       .garbage_bytes = blob.garbage_blob_bytes});
    }
  }
  return files;
}

}  // namespace orrery::offline
