#pragma once

#include <rocksdb/db.h>
#include <rocksdb/listener.h>

#include <atomic>
#include <cstdint>
#include <span>

/// What RocksDB leaves to us about its blob files, where large values lie apart from their keys. Internal.
namespace orrery {

/// Counts the blob files that come and go. One per open of one DB, in DBOptions::listeners. Called from any thread.
class BlobFileCounts final : public rocksdb::EventListener {
 public:
  uint64_t written() const { return written_; }
  /// Those of which nothing was needed any more.
  uint64_t collected() const { return collected_; }

  void OnBlobFileCreated(const rocksdb::BlobFileCreationInfo&) override { ++written_; }
  void OnBlobFileDeleted(const rocksdb::BlobFileDeletionInfo&) override { ++collected_; }

 private:
  std::atomic<uint64_t> written_ = 0;
  std::atomic<uint64_t> collected_ = 0;
};

/// Corruption, naming the file, if a blob file is missing or has another size than the manifest says. RocksDB (7.8)
/// looks at its tables only when it opens. Blocking.
rocksdb::Status CheckBlobFiles(rocksdb::DB& db, std::span<rocksdb::ColumnFamilyHandle* const> families);

}  // namespace orrery
