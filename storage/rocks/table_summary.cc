#include "storage/rocks/table_summary.h"

#include <rocksdb/slice.h>
#include <rocksdb/status.h>
#include <rocksdb/types.h>

#include <algorithm>
#include <cstddef>
#include <utility>

#include "storage/cache/version_keys.h"

namespace orrery {
namespace {

constexpr char kNewestProperty[] = "orrery.newest";
constexpr char kSamplesProperty[] = "orrery.samples";
constexpr char kBlobBytesProperty[] = "orrery.blob_bytes";
constexpr char kCollectorName[] = "OrreryTableSummary";

/// A table has at most kUsualMarksMax marks, unless its blobs make it stand for more than kBytesPerMark for each.
constexpr size_t kUsualMarksMax = 64;
constexpr size_t kMarksMax = 256;
constexpr uint64_t kBytesPerMark = uint64_t{2} << 20;
/// Long keys get fewer marks: beyond the first key, the samples take at most this size for each mark that is allowed.
constexpr size_t kEncodedBytesPerMark = 32;
/// A mark keeps this many bytes of its key beyond those that it shares with a neighbouring mark.
constexpr size_t kDistinctKeyBytes = 8;

/// The totals of a table's rows up to and including `key`.
struct TableMark {
  Bytes key;
  uint64_t puts = 0;
  uint64_t deletions = 0;
  uint64_t bytes = 0;  ///< The size of the keys and values of the puts, including `blob_bytes`.
  uint64_t blob_bytes = 0;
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

size_t SharedKeyBytes(ByteView a, ByteView b) {
  return static_cast<size_t>(std::ranges::mismatch(a, b).in1 - a.begin());
}

class TableSummary final : public rocksdb::TablePropertiesCollector {
 public:
  explicit TableSummary(ColumnFamily family) : family_(family) {}

  rocksdb::Status AddUserKey(const rocksdb::Slice& key, const rocksdb::Slice& value, rocksdb::EntryType type,
                             rocksdb::SequenceNumber /*sequence*/, uint64_t /*file_bytes*/) override {
    total_.key.assign(key.data(), key.size());
    // Deletions count too. A scan that reads a version thus also reads the table that deletes it.
    if (family_ == ColumnFamily::kWrite) {
      newest_ = std::max(newest_, key.size() < kVersionBytes ? UINT64_MAX : TimestampOfVersion(total_.key));
    }
    uint64_t bytes = key.size();
    if (type == rocksdb::kEntryPut || type == rocksdb::kEntryBlobIndex) {
      const uint64_t blob_bytes = type == rocksdb::kEntryPut ? 0 : SizeOfBlob({value.data(), value.size()});
      bytes += type == rocksdb::kEntryPut ? value.size() : blob_bytes;
      ++total_.puts;
      total_.bytes += bytes;
      total_.blob_bytes += blob_bytes;
    } else {
      ++total_.deletions;
    }
    unmarked_bytes_ += bytes;
    if (marks_.empty() || unmarked_bytes_ >= step_bytes_) Mark();
    if (marks_.size() >= kMarksMax) KeepEverySecond();
    return rocksdb::Status::OK();
  }

  rocksdb::Status Finish(rocksdb::UserCollectedProperties* properties) override {
    if (unmarked_bytes_ > 0) Mark();
    if (marks_.empty()) return rocksdb::Status::OK();
    const size_t marks_max = std::clamp<size_t>(total_.bytes / kBytesPerMark, kUsualMarksMax, kMarksMax);
    while (marks_.size() > marks_max) KeepEverySecond();
    if (total_.blob_bytes > 0) properties->emplace(kBlobBytesProperty, EncodeBlobBytes());
    if (family_ == ColumnFamily::kWrite) Encoder((*properties)[kNewestProperty]).Fixed64(newest_);
    if (family_ == ColumnFamily::kRaft) return rocksdb::Status::OK();
    Bytes samples = EncodeSamples();
    while (marks_.size() > 2 && samples.size() > ShortKey(0).size() + marks_max * kEncodedBytesPerMark) {
      KeepEverySecond();
      samples = EncodeSamples();
    }
    properties->emplace(kSamplesProperty, std::move(samples));
    return rocksdb::Status::OK();
  }

  rocksdb::UserCollectedProperties GetReadableProperties() const override { return {}; }
  const char* Name() const override { return kCollectorName; }

 private:
  void Mark() {
    marks_.push_back(total_);
    unmarked_bytes_ = 0;
  }

  /// The first and the last mark stay.
  void KeepEverySecond() {
    std::vector<TableMark> kept;
    for (size_t i = 0; i < marks_.size(); ++i) {
      if (i % 2 == 0 || i + 1 == marks_.size()) kept.push_back(std::move(marks_[i]));
    }
    marks_ = std::move(kept);
    step_bytes_ = std::max(2 * step_bytes_, total_.bytes / marks_.size());
  }

  ByteView ShortKey(size_t mark) const {
    const ByteView key = marks_[mark].key;
    const size_t before = mark == 0 ? 0 : SharedKeyBytes(key, marks_[mark - 1].key);
    const size_t after = mark + 1 == marks_.size() ? 0 : SharedKeyBytes(key, marks_[mark + 1].key);
    return key.substr(0, std::max(before, after) + kDistinctKeyBytes);
  }

  Bytes EncodeSamples() const {
    Bytes samples;
    Encoder out(samples);
    ByteView previous;
    for (size_t i = 0; i < marks_.size(); ++i) {
      const ByteView key = ShortKey(i);
      const size_t shared = SharedKeyBytes(key, std::exchange(previous, key));
      out.Varint(shared).LengthPrefixed(key.substr(shared));
      out.Varint(marks_[i].puts).Varint(marks_[i].deletions).Varint(marks_[i].bytes);
    }
    return samples;
  }

  Bytes EncodeBlobBytes() const {
    Bytes sizes;
    Encoder out(sizes);
    for (size_t i = 0; i < marks_.size(); ++i) {
      const uint64_t before = i == 0 ? 0 : marks_[i - 1].blob_bytes;
      if (marks_[i].blob_bytes > before) out.LengthPrefixed(ShortKey(i)).Varint(marks_[i].blob_bytes);
    }
    return sizes;
  }

  const ColumnFamily family_;
  uint64_t newest_ = 0;
  TableMark total_;
  uint64_t unmarked_bytes_ = 0;  ///< The size of the rows after the last mark, including the keys of deletions.
  uint64_t step_bytes_ = 1;      ///< The size of the rows from one mark to the next.
  std::vector<TableMark> marks_;
};

class TableSummaries final : public rocksdb::TablePropertiesCollectorFactory {
 public:
  explicit TableSummaries(ColumnFamily family) : family_(family) {}

  rocksdb::TablePropertiesCollector* CreateTablePropertiesCollector(Context /*context*/) override {
    return std::make_unique<TableSummary>(family_).release();  // RocksDB owns it.
  }
  const char* Name() const override { return kCollectorName; }

 private:
  const ColumnFamily family_;
};

}  // namespace

std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> NewTableSummaries(ColumnFamily family) {
  return std::make_shared<TableSummaries>(family);
}

uint64_t NewestIn(const rocksdb::UserCollectedProperties& properties) {
  const auto property = properties.find(kNewestProperty);
  if (property == properties.end()) return UINT64_MAX;
  Decoder in(property->second);
  const uint64_t newest = in.Fixed64();
  return in.ok() ? newest : UINT64_MAX;
}

bool HasSamples(const rocksdb::UserCollectedProperties& properties) {
  return properties.contains(kSamplesProperty);
}

void AddSamples(const rocksdb::UserCollectedProperties& properties, const KeyRange& range,
                std::vector<RowSample>& samples) {
  const auto property = properties.find(kSamplesProperty);
  if (property == properties.end()) return;
  TableMark before;
  for (Decoder in(property->second); !in.AtEnd();) {
    TableMark mark{.key = before.key.substr(0, in.Varint())};
    mark.key += in.LengthPrefixed();
    mark.puts = in.Varint();
    mark.deletions = in.Varint();
    mark.bytes = in.Varint();
    if (!in.ok() || mark.puts < before.puts || mark.deletions < before.deletions || mark.bytes < before.bytes) return;
    if (range.begin <= mark.key && (range.end.empty() || mark.key < range.end)) {
      samples.push_back({.after = before.key.empty() ? mark.key : before.key,
                         .last = mark.key,
                         .puts = mark.puts - before.puts,
                         .deletions = mark.deletions - before.deletions,
                         .bytes = mark.bytes - before.bytes});
    }
    before = std::move(mark);
  }
}

uint64_t BlobBytesIn(const rocksdb::UserCollectedProperties& properties, ByteView begin, ByteView end) {
  const auto property = properties.find(kBlobBytesProperty);
  if (property == properties.end()) return 0;
  uint64_t before = 0;
  uint64_t until = 0;
  Decoder in(property->second);
  while (!in.AtEnd()) {
    const ByteView key = in.LengthPrefixed();
    const uint64_t bytes = in.Varint();
    if (!in.ok()) return 0;
    if (key < begin) before = bytes;
    if (end.empty() || key < end) until = bytes;
  }
  return until > before ? until - before : 0;
}

}  // namespace orrery
