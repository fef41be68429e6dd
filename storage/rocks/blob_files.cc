#include "storage/rocks/blob_files.h"

#include <rocksdb/env.h>
#include <rocksdb/metadata.h>

#include <string>

namespace orrery {

rocksdb::Status CheckBlobFiles(rocksdb::DB& db, std::span<rocksdb::ColumnFamilyHandle* const> families) {
  for (rocksdb::ColumnFamilyHandle* const family : families) {
    rocksdb::ColumnFamilyMetaData known;
    db.GetColumnFamilyMetaData(family, &known);
    for (const rocksdb::BlobMetaData& file : known.blob_files) {
      uint64_t size = 0;
      const rocksdb::Status found = db.GetEnv()->GetFileSize(file.blob_file_path + file.blob_file_name, &size);
      const std::string name = file.blob_file_name.substr(file.blob_file_name.rfind('/') + 1);
      if (found.IsNotFound() || found.IsPathNotFound()) return rocksdb::Status::Corruption("missing file", name);
      if (!found.ok()) return found;
      if (size == file.blob_file_size) continue;
      return rocksdb::Status::Corruption("size mismatch", name + ": " + std::to_string(size) + ", recorded are " +
                                                              std::to_string(file.blob_file_size));
    }
  }
  return rocksdb::Status::OK();
}

}  // namespace orrery
