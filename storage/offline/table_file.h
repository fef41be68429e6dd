#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "runtime/base/bytes.h"
#include "runtime/base/function_ref.h"
#include "storage/column_family.h"
#include "storage/offline/stored_path.h"

namespace rocksdb {
class Env;
class SstFileReader;
}  // namespace rocksdb

namespace orrery::offline {

/// The properties that a table file records about itself.
struct TableSummary {
  /// The table's column family; absent if the table came with a Raft snapshot or from another program.
  std::optional<ColumnFamily> family;
  uint64_t entries = 0;  ///< The number of entries, including deletions.
  uint64_t deletions = 0;
  uint64_t data_bytes = 0;
  uint64_t index_bytes = 0;
  uint64_t filter_bytes = 0;
  std::string compression;
};

/// One entry of a table file. Its views are valid only until the visitor returns.
struct TableEntry {
  enum class Kind : uint8_t { kPut, kDelete, kBlob, kOther };

  Kind kind = Kind::kPut;
  uint64_t sequence = 0;
  ByteView key;
  ByteView value;  ///< Set only for kPut and kOther.

  // The location of the value in a blob file. These fields are set only for kBlob.
  uint64_t blob_file = 0;
  uint64_t blob_offset = 0;
  uint64_t blob_bytes = 0;
};

/// One table (SST file), read without its engine. Errors are kCorruption and kIoError; the caller adds the file's name.
/// Everything blocks.
class TableFile {
 public:
  static Result<std::unique_ptr<TableFile>> Open(const StoredPath& file);
  ~TableFile();

  TableSummary Summary() const;
  /// Verifies the checksum of every block.
  Status Verify() const;
  /// Calls `visit` with the newest entry of each key, in key order, until it returns false.
  Status ForEach(FunctionRef<bool(const TableEntry&)> visit) const;

 private:
  explicit TableFile(const StoredPath& file);

  std::shared_ptr<rocksdb::Env> env_;
  std::unique_ptr<rocksdb::SstFileReader> reader_;
};

}  // namespace orrery::offline
