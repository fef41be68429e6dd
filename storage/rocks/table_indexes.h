#pragma once

#include <rocksdb/listener.h>
#include <rocksdb/table.h>
#include <rocksdb/table_properties.h>

#include <atomic>
#include <cstdint>
#include <memory>

#include "storage/engine_options.h"

namespace orrery {

/// The bytes of a table's index and filter.
inline uint64_t IndexBytesOf(const rocksdb::TableProperties& table) {
  return table.index_size + table.filter_size;
}

/// Keeps the indexes and filters of an engine's tables within its block cache
/// (docs/internals/decisions/0030-large-stores.md). While all of them fit into a sixteenth of the cache, new tables get
/// whole ones, which are fastest. Beyond that they get partitioned ones. A table pins its whole index and filter, or
/// their top levels, only if less than an eighth of the cache is pinned when it is opened. While the engine is being
/// opened, at most 1 MiB is pinned.
///
/// There is one for each open of an engine, in DBOptions::listeners. Any thread may call it, and nothing suspends.
/// Internal.
class TableIndexes final : public rocksdb::EventListener {
 public:
  explicit TableIndexes(const EngineOptions& options);

  /// Returns the factory for a family that MakeFamilyOptions has given `whole`. This object must outlive it.
  std::shared_ptr<rocksdb::TableFactory> Wrap(std::shared_ptr<rocksdb::TableFactory> whole) const;

  /// Must be called when RocksDB has opened its existing tables.
  void OnEngineOpen();

  /// Whether new tables get partitioned indexes and filters.
  bool Partitions() const { return counted_bytes_ + added_bytes_ > whole_bytes_max_; }
  /// Whether a call of SetTotal could keep new tables from being partitioned.
  bool WantsTotal() const { return added_bytes_ > 0 && counted_bytes_ <= whole_bytes_max_; }
  /// Replaces the estimate, which only grows, by the sum of IndexBytesOf over all live tables.
  void SetTotal(uint64_t bytes);

  void OnTableFileCreated(const rocksdb::TableFileCreationInfo& created) override;
  void OnExternalFileIngested(rocksdb::DB* db, const rocksdb::ExternalFileIngestionInfo& ingested) override;

 private:
  class Factory;

  const uint64_t whole_bytes_max_;
  const uint64_t partition_bytes_;
  std::atomic<uint64_t> pinned_bytes_max_;
  std::atomic<uint64_t> counted_bytes_ = 0;
  std::atomic<uint64_t> added_bytes_ = 0;  ///< The index bytes of the tables that were written since SetTotal.
};

}  // namespace orrery
