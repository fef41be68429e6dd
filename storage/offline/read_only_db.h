#pragma once

#include <rocksdb/db.h>
#include <rocksdb/utilities/write_batch_with_index.h>
#include <rocksdb/wal_filter.h>

#include <array>
#include <memory>
#include <string>
#include <vector>

#include "runtime/base/status.h"
#include "storage/column_family.h"
#include "storage/journal/reader.h"
#include "storage/offline/stored_path.h"

namespace orrery::offline {

/// A RocksDB database that is opened read-only, with the engine's column families and options. Internal.
class ReadOnlyDb {
 public:
  enum class Depth : uint8_t {
    kManifest,  ///< Reads only the list of files, and so succeeds even if tables are damaged or missing.
    kRows,      ///< Reads the manifest, checks the sizes of the files, and replays the write-ahead log into memory.
  };

  /// Opens the engine in the data directory `directory`. Fails with kCorruption or kIoError.
  static Result<std::unique_ptr<ReadOnlyDb>> Open(const StoredPath& directory, Depth depth);
  ~ReadOnlyDb();

  /// Reads the changes of the journal into overlay(), in memory. Returns the errors of Reader::Next.
  Status Replay(journal::Reader& reader);
  /// The changes replayed from the journal, which take precedence over the rows of db().
  rocksdb::WriteBatchWithIndex& overlay() const { return *overlay_; }
  uint64_t overlay_changes(ColumnFamily family) const { return overlay_changes_.at(static_cast<size_t>(family)); }

  rocksdb::DB& db() const { return *db_; }
  rocksdb::ColumnFamilyHandle* Handle(ColumnFamily family) const { return handles_.at(static_cast<size_t>(family)); }

 private:
  ReadOnlyDb() = default;

  std::shared_ptr<rocksdb::Env> env_;
  std::unique_ptr<rocksdb::WalFilter> wal_filter_;
  std::unique_ptr<rocksdb::DB> db_;
  std::vector<rocksdb::ColumnFamilyHandle*> handles_;
  const std::unique_ptr<rocksdb::WriteBatchWithIndex> overlay_ =
      std::make_unique<rocksdb::WriteBatchWithIndex>(rocksdb::BytewiseComparator(), 0, /*overwrite_key=*/true);
  std::array<uint64_t, kColumnFamilyCount> overlay_changes_{};
};

}  // namespace orrery::offline
