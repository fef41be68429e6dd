#include "storage/rocks/blob_files.h"

#include <rocksdb/env.h>
#include <rocksdb/metadata.h>

#include <string>
#include <utility>
#include <vector>

namespace orrery {
namespace {

constexpr char kNote[] = "orrery.blob_bytes";
/// A note has between half as many marks and so many, however much the table stands for.
constexpr size_t kMarksMax = 256;
constexpr uint64_t kFirstStepBytes = uint64_t{64} << 10;

/// So many bytes of blobs belong to this key and those before it.
struct Mark {
  Bytes key;
  uint64_t bytes = 0;
};

/// The size of a blob, as stands in its key's row: kind(1: a blob) file:varint offset:varint size:varint compression.
uint64_t SizeOfBlob(ByteView row) {
  Decoder in(row);
  if (in.Fixed8() != 1) return 0;
  in.Varint();
  in.Varint();
  const uint64_t size = in.Varint();
  return in.ok() ? size : 0;
}

class BlobBytesNote final : public rocksdb::TablePropertiesCollector {
 public:
  rocksdb::Status AddUserKey(const rocksdb::Slice& key, const rocksdb::Slice& value, rocksdb::EntryType type,
                             rocksdb::SequenceNumber, uint64_t) override {
    if (type != rocksdb::kEntryBlobIndex) return rocksdb::Status::OK();
    bytes_ += SizeOfBlob(ByteView(value.data(), value.size()));
    last_key_.assign(key.data(), key.size());
    const uint64_t marked = marks_.empty() ? 0 : marks_.back().bytes;
    if (bytes_ - marked >= step_) marks_.push_back({.key = last_key_, .bytes = bytes_});
    if (marks_.size() >= kMarksMax) KeepEverySecond();
    return rocksdb::Status::OK();
  }

  rocksdb::Status Finish(rocksdb::UserCollectedProperties* properties) override {
    if (bytes_ == 0) return rocksdb::Status::OK();
    if (marks_.empty() || marks_.back().bytes < bytes_) marks_.push_back({.key = last_key_, .bytes = bytes_});
    Bytes note;
    Encoder out(note);
    for (const Mark& mark : marks_) out.LengthPrefixed(mark.key).Varint(mark.bytes);
    properties->emplace(kNote, std::move(note));
    return rocksdb::Status::OK();
  }

  rocksdb::UserCollectedProperties GetReadableProperties() const override { return {{kNote, std::to_string(bytes_)}}; }
  const char* Name() const override { return "OrreryBlobBytes"; }

 private:
  void KeepEverySecond() {
    std::vector<Mark> kept;
    for (size_t i = 1; i < marks_.size(); i += 2) kept.push_back(std::move(marks_[i]));
    marks_ = std::move(kept);
    step_ *= 2;
  }

  uint64_t bytes_ = 0;
  uint64_t step_ = kFirstStepBytes;
  Bytes last_key_;
  std::vector<Mark> marks_;
};

class BlobBytesNotes final : public rocksdb::TablePropertiesCollectorFactory {
 public:
  rocksdb::TablePropertiesCollector* CreateTablePropertiesCollector(Context) override {
    return std::make_unique<BlobBytesNote>().release();  // RocksDB owns it.
  }
  const char* Name() const override { return "OrreryBlobBytes"; }
};

}  // namespace

std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> NewBlobBytesNotes() {
  return std::make_shared<BlobBytesNotes>();
}

uint64_t BlobBytesIn(const rocksdb::UserCollectedProperties& properties, ByteView begin, ByteView end) {
  const auto note = properties.find(kNote);
  if (note == properties.end()) return 0;
  uint64_t before = 0;
  uint64_t until = 0;
  Decoder in(note->second);
  while (!in.AtEnd()) {
    const ByteView key = in.LengthPrefixed();
    const uint64_t bytes = in.Varint();
    if (!in.ok()) return 0;
    if (key < begin) before = bytes;
    if (end.empty() || key < end) until = bytes;
  }
  return until > before ? until - before : 0;
}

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
