#include "storage/rocks/table_indexes.h"

#include <rocksdb/cache.h>
#include <rocksdb/version.h>

#include <rocksdb/utilities/options_type.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <unordered_map>
#include <utility>

#include "runtime/base/tunable_size.h"
#include "storage/rocks/rocks_compat.h"

namespace orrery {
namespace {

/// Indexes and filters take up to a 32nd of their tables, and a compaction doubles that for a while. So a sixteenth of
/// the cache holds those of all data that fits into it.
constexpr uint64_t kWholeIndexDivisor = 16;
constexpr uint64_t kWholeIndexBytesMin = uint64_t{64} << 10;
constexpr TunableSize kWholeIndexBytes("size.storage.whole_index_bytes", SIZE_MAX);
/// What is pinned must be read at once, and all else is read when it is needed.
constexpr uint64_t kPinnedAtStartBytesMax = uint64_t{1} << 20;
/// Large partitions keep the top level small. A read on the event loop may take 64 KiB, which covers a filter
/// partition, an index partition and a block.
constexpr uint64_t kPartitionBytesMin = 256;
constexpr uint64_t kPartitionBytesMax = uint64_t{16} << 10;
constexpr uint64_t kFileBytesPerPartitionByte = 4096;

}  // namespace

/// Chooses between two of RocksDB's factories for each table. Either one reads the tables of both.
class TableIndexes::Factory final : public rocksdb::TableFactory {
 public:
  Factory(const TableIndexes& owner, std::shared_ptr<rocksdb::TableFactory> whole)
      : owner_(owner), whole_and_pinned_(std::move(whole)) {
    rocksdb::BlockBasedTableOptions table = *whole_and_pinned_->GetOptions<rocksdb::BlockBasedTableOptions>();
    cache_ = table.block_cache;
    table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
    table.partition_filters = true;
    table.metadata_block_size = owner.partition_bytes_;
    table.metadata_cache_options.top_level_index_pinning = rocksdb::PinningTier::kNone;
    table.metadata_cache_options.unpartitioned_pinning = rocksdb::PinningTier::kNone;
    partitioned_and_unpinned_.reset(rocksdb::NewBlockBasedTableFactory(table));
    RegisterOptions(whole_and_pinned_->GetOptions<rocksdb::BlockBasedTableOptions>(), &stored_options_);
  }

  /// It is stored in the file OPTIONS, where the offline commands of every release need this name and the block size.
  const char* Name() const override { return kBlockBasedTableName(); }
  /// RocksDB finds the block cache through it.
  const Customizable* Inner() const override { return whole_and_pinned_.get(); }
#if ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR >= 908
  std::unique_ptr<TableFactory> Clone() const override {
    return std::make_unique<Factory>(owner_, whole_and_pinned_);
  }
#endif

  using TableFactory::NewTableReader;
  rocksdb::Status NewTableReader(const rocksdb::ReadOptions& read, const rocksdb::TableReaderOptions& options,
                                 std::unique_ptr<rocksdb::RandomAccessFileReader>&& file, uint64_t file_bytes,
                                 std::unique_ptr<rocksdb::TableReader>* reader, bool prefetches) const override {
    const bool pins = cache_->GetPinnedUsage() < owner_.pinned_bytes_max_;
    return (pins ? whole_and_pinned_ : partitioned_and_unpinned_)
        ->NewTableReader(read, options, std::move(file), file_bytes, reader, prefetches);
  }

  rocksdb::TableBuilder* NewTableBuilder(const rocksdb::TableBuilderOptions& options,
                                         rocksdb::WritableFileWriter* file) const override {
    return (owner_.Partitions() ? partitioned_and_unpinned_ : whole_and_pinned_)->NewTableBuilder(options, file);
  }

 private:
  const TableIndexes& owner_;
  const std::shared_ptr<rocksdb::TableFactory> whole_and_pinned_;
  std::shared_ptr<rocksdb::TableFactory> partitioned_and_unpinned_;
  std::shared_ptr<rocksdb::Cache> cache_;
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Winvalid-offsetof"  // RocksDB describes its own options in the same way.
  const std::unordered_map<std::string, rocksdb::OptionTypeInfo> stored_options_ = {
      {"block_size", {offsetof(rocksdb::BlockBasedTableOptions, block_size), rocksdb::OptionType::kSizeT}}};
#pragma GCC diagnostic pop
};

TableIndexes::TableIndexes(const EngineOptions& options)
    : whole_bytes_max_(
          kWholeIndexBytes.Cap(std::max(options.block_cache_bytes / kWholeIndexDivisor, kWholeIndexBytesMin))),
      partition_bytes_(
          std::clamp(options.file_bytes / kFileBytesPerPartitionByte, kPartitionBytesMin, kPartitionBytesMax)),
      pinned_bytes_max_(std::min(2 * whole_bytes_max_, kPinnedAtStartBytesMax)) {}

void TableIndexes::OnEngineOpen() {
  pinned_bytes_max_ = 2 * whole_bytes_max_;
}

std::shared_ptr<rocksdb::TableFactory> TableIndexes::Wrap(std::shared_ptr<rocksdb::TableFactory> whole) const {
  return std::make_shared<Factory>(*this, std::move(whole));
}

void TableIndexes::SetTotal(uint64_t bytes) {
  counted_bytes_ = bytes;
  added_bytes_ = 0;
}

void TableIndexes::OnTableFileCreated(const rocksdb::TableFileCreationInfo& created) {
  added_bytes_ += IndexBytesOf(created.table_properties);
}

void TableIndexes::OnExternalFileIngested(rocksdb::DB* /*db*/, const rocksdb::ExternalFileIngestionInfo& ingested) {
  added_bytes_ += IndexBytesOf(ingested.table_properties);
}

}  // namespace orrery
