#include "storage/offline/table_file.h"

#include <rocksdb/sst_file_reader.h>

#include "storage/offline/read_only_env.h"
#include "storage/rocks/rocks_core.h"
#include "storage/rocks/rocks_options.h"

namespace orrery::offline {
namespace {

/// An internal key ends with sequence * 256 + type.
constexpr size_t kKeyTrailerBytes = 8;
constexpr uint8_t kDeletionType = 0;
constexpr uint8_t kValueType = 1;
constexpr uint8_t kBlobType = 17;

Result<TableEntry> DecodeTableEntry(const rocksdb::Iterator& row) {
  const ByteView key = ToView(row.key());
  ORRERY_ASSERT(key.size() >= kKeyTrailerBytes);
  const uint64_t trailer = Decoder(key.substr(key.size() - kKeyTrailerBytes)).Fixed64();
  const auto type = static_cast<uint8_t>(trailer);
  TableEntry entry{.sequence = trailer >> 8, .key = key.substr(0, key.size() - kKeyTrailerBytes)};
  if (type == kDeletionType) {
    entry.kind = TableEntry::Kind::kDelete;
  } else if (type == kBlobType) {
    entry.kind = TableEntry::Kind::kBlob;
    Decoder in(ToView(row.value()));  // kind:u8 file:varint offset:varint size:varint compression:u8
    in.Fixed8();
    entry.blob_file = in.Varint();
    entry.blob_offset = in.Varint();
    entry.blob_bytes = in.Varint();
    in.Fixed8();
    ORRERY_RETURN_IF_ERROR(in.Finish("the blob reference of key " + Printable(entry.key)));
  } else {
    entry.kind = type == kValueType ? TableEntry::Kind::kPut : TableEntry::Kind::kOther;
    entry.value = ToView(row.value());
  }
  return entry;
}

}  // namespace

TableFile::TableFile(const StoredPath& file) : env_(NewReadOnlyEnv(file)) {
  const rocksdb::Options options(MakeDbOptions({}, env_.get(), nullptr),
                                 MakeFamilyOptions({}, ColumnFamily::kMeta, nullptr));
  reader_ = std::make_unique<rocksdb::SstFileReader>(options);
}

TableFile::~TableFile() = default;

Result<std::unique_ptr<TableFile>> TableFile::Open(const StoredPath& file) {
  std::unique_ptr<TableFile> table(new TableFile(file));
  ORRERY_RETURN_IF_ERROR(ReadFailure(table->reader_->Open(file.path)));
  // RocksDB opens a table whose properties it cannot read, and only logs that.
  if (table->reader_->GetTableProperties() != nullptr) return table;
  return Status(StatusCode::kCorruption, "the block of properties is damaged");
}

TableSummary TableFile::Summary() const {
  const auto properties = reader_->GetTableProperties();
  TableSummary summary{.entries = properties->num_entries,
                       .deletions = properties->num_deletions,
                       .data_bytes = properties->data_size,
                       .index_bytes = properties->index_size,
                       .filter_bytes = properties->filter_size,
                       .compression = properties->compression_name};
  const uint64_t number = properties->column_family_id;
  if (number < kColumnFamilyNames.size() && kColumnFamilyNames[number] == properties->column_family_name) {
    summary.family = static_cast<ColumnFamily>(number);
  }
  return summary;
}

Status TableFile::Verify() const {
  return ReadFailure(reader_->VerifyChecksum());
}

Status TableFile::ForEach(FunctionRef<bool(const TableEntry&)> visit) const {
  // With a lower bound of timestamps, empty as ours are, an iterator shows internal keys and does not hide deletions.
  const rocksdb::Slice any_timestamp;
  rocksdb::ReadOptions read = WalkOptions();
  read.iter_start_ts = &any_timestamp;
  const std::unique_ptr<rocksdb::Iterator> row(reader_->NewIterator(read));
  for (row->SeekToFirst(); row->Valid(); row->Next()) {
    ORRERY_ASSIGN_OR_RETURN(const TableEntry entry, DecodeTableEntry(*row));
    if (!visit(entry)) break;
  }
  return ReadFailure(row->status());
}

}  // namespace orrery::offline
