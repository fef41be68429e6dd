#pragma once

#include "storage/engine.h"

namespace rocksdb {
class Snapshot;
}  // namespace rocksdb

namespace orrery {

class DroppedRanges;
struct RocksCore;

/// Reads of one state for threads that have no fibers: whoever asks waits for the disk himself. Any number of threads
/// may share one, while the loop goes on. Its iterators may be used by one thread at a time, and moved to another.
class BlockingReader final : public EngineReader {
 public:
  /// `snapshot` was taken of an engine of OpenRocksEngine, and outlives the reader and its iterators.
  explicit BlockingReader(const EngineSnapshot& snapshot);

  Result<std::optional<Bytes>> Get(ColumnFamily family, ByteView key) override;
  std::optional<Result<std::optional<Bytes>>> TryGet(ColumnFamily family, ByteView key) override;
  std::unique_ptr<EngineIterator> NewIterator(const KeyRange& range) override;
  Status ScanNow(const KeyRange& range, FunctionRef<bool(ByteView key, ByteView value)> visit) override;
  /// As EngineSnapshot::NewRecentScan.
  std::unique_ptr<EngineIterator> NewRecentScan(const KeyRange& range, uint64_t after);

 private:
  RocksCore& core_;
  const rocksdb::Snapshot* snapshot_;
  const DroppedRanges* dropped_;  ///< May be null.
};

}  // namespace orrery
