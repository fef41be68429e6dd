#include "embedded/rows.h"

#include <algorithm>
#include <utility>

#include "api/keys/keys.h"
#include "embedded/layout.h"
#include "runtime/fiber/long_work.h"

namespace orrery::embedded {
namespace {

/// Behind every version of a key, whose keys end with eight bytes.
constexpr ByteView kBehindVersions = "\xff\xff\xff\xff\xff\xff\xff\xff\xff";

/// What the key held at a moment that is past.
Result<std::optional<Bytes>> ReadPastRow(EngineReader& reader, Timestamp at, ByteView key) {
  ORRERY_ASSIGN_OR_RETURN(std::optional<Bytes> newest, reader.Get(ColumnFamily::kData, key));
  if (newest) {
    ORRERY_ASSIGN_OR_RETURN(const Row row, DecodeRow(*newest));
    if (row.commit <= at) return newest;
  }
  // The first that was replaced after `at` was there then, unless it came later.
  const Bytes first = Memcomparable(key);
  const std::unique_ptr<EngineIterator> versions =
      reader.NewIterator({ColumnFamily::kWrite, first, first + Bytes(kBehindVersions)});
  versions->SeekForPrev(VersionKey(key, at.Next()));
  ORRERY_RETURN_IF_ERROR(versions->status());
  if (!versions->Valid()) return std::optional<Bytes>();
  ORRERY_ASSIGN_OR_RETURN(const Row row, DecodeRow(versions->value()));
  if (row.commit > at) return std::optional<Bytes>();
  return std::optional<Bytes>(versions->value());
}

/// Skips what has expired. The state's newest rows are those of the moment.
class PresentWalk final : public EngineIterator {
 public:
  PresentWalk(EngineReader& reader, Timestamp at, const Bounds& bounds)
      : at_(at), rows_(reader.NewIterator({ColumnFamily::kData, bounds.begin, bounds.end})) {}

  void SeekToFirst() override {
    rows_->SeekToFirst();
    Settle(&EngineIterator::Next);
  }
  void SeekToLast() override {
    rows_->SeekToLast();
    Settle(&EngineIterator::Prev);
  }
  void Seek(ByteView key) override {
    rows_->Seek(key);
    Settle(&EngineIterator::Next);
  }
  void SeekForPrev(ByteView key) override {
    rows_->SeekForPrev(key);
    Settle(&EngineIterator::Prev);
  }
  void Next() override {
    rows_->Next();
    Settle(&EngineIterator::Next);
  }
  void Prev() override {
    rows_->Prev();
    Settle(&EngineIterator::Prev);
  }
  bool Valid() const override { return status_.ok() && rows_->Valid(); }
  ByteView key() const override { return rows_->key(); }
  ByteView value() const override { return row_.value; }
  Status status() const override { return status_.ok() ? rows_->status() : status_; }

 private:
  void Settle(void (EngineIterator::*onwards)()) {
    for (; rows_->Valid(); (rows_.get()->*onwards)()) {
      YieldAfterWork();
      const Result<Row> row = DecodeRow(rows_->value());
      if (!row.ok()) {
        status_ = row.status();
        return;
      }
      row_ = *row;
      if (!row_.ExpiredAt(at_)) return;
    }
  }

  const Timestamp at_;
  std::unique_ptr<EngineIterator> rows_;
  Row row_;
  Status status_;
};

/// Walks the keys that are or were there, and asks for each what it held then: rare, so simple rather than quick.
class PastWalk final : public EngineIterator {
 public:
  PastWalk(EngineReader& reader, Timestamp at, const Bounds& bounds)
      : reader_(reader),
        at_(at),
        rows_(reader.NewIterator({ColumnFamily::kData, bounds.begin, bounds.end})),
        versions_(reader.NewIterator({ColumnFamily::kWrite, Memcomparable(bounds.begin),
                                      bounds.end.empty() ? Bytes() : Memcomparable(bounds.end)})) {}

  void SeekToFirst() override {
    rows_->SeekToFirst();
    versions_->SeekToFirst();
    Settle(true);
  }
  void SeekToLast() override {
    rows_->SeekToLast();
    versions_->SeekToLast();
    Settle(false);
  }
  void Seek(ByteView key) override {
    Place(true, key);
    Settle(true);
  }
  void SeekForPrev(ByteView key) override {
    rows_->SeekForPrev(key);
    versions_->SeekForPrev(Memcomparable(key) + Bytes(kBehindVersions));
    Settle(false);
  }
  void Next() override {
    ORRERY_ASSERT(Valid());
    Place(true, key_ + '\0');
    Settle(true);
  }
  void Prev() override {
    ORRERY_ASSERT(Valid());
    Place(false, key_);
    Settle(false);
  }
  bool Valid() const override { return status_.ok() && row_.has_value(); }
  ByteView key() const override { return key_; }
  ByteView value() const override { return value_; }
  Status status() const override { return status_; }

 private:
  /// Forward: at `key` or behind it; else before it.
  void Place(bool forward, ByteView key) {
    if (forward) {
      rows_->Seek(key);
      versions_->Seek(Memcomparable(key));
      return;
    }
    rows_->SeekForPrev(key);
    if (rows_->Valid() && rows_->key() == key) rows_->Prev();
    versions_->SeekForPrev(Memcomparable(key));
  }

  Status Look(bool forward) {
    row_.reset();
    while (true) {
      ORRERY_RETURN_IF_ERROR(rows_->status());
      ORRERY_RETURN_IF_ERROR(versions_->status());
      if (!rows_->Valid() && !versions_->Valid()) return Status::Ok();
      std::optional<Bytes> candidate;
      if (rows_->Valid()) candidate = Bytes(rows_->key());
      if (versions_->Valid()) {
        ORRERY_ASSIGN_OR_RETURN(VersionKeyParts parts, ParseVersionKey(versions_->key()));
        if (!candidate || (forward ? parts.key < *candidate : parts.key > *candidate)) candidate = std::move(parts.key);
      }
      ORRERY_ASSIGN_OR_RETURN(row_, ReadPastRow(reader_, at_, *candidate));
      if (row_) {
        ORRERY_ASSIGN_OR_RETURN(const Row row, DecodeRow(*row_));
        if (!row.ExpiredAt(at_)) {
          key_ = *std::move(candidate);
          value_ = row.value;
          return Status::Ok();
        }
        row_.reset();
      }
      Place(forward, forward ? *candidate + '\0' : *candidate);
    }
  }
  void Settle(bool forward) { status_ = Look(forward); }

  EngineReader& reader_;
  const Timestamp at_;
  std::unique_ptr<EngineIterator> rows_;
  std::unique_ptr<EngineIterator> versions_;
  Bytes key_;
  std::optional<Bytes> row_;
  ByteView value_;
  Status status_;
};

/// `rows_` stands at the first row that is not before the present key, in the direction of the walk.
class WrittenWalk final : public EngineIterator {
 public:
  WrittenWalk(std::unique_ptr<EngineIterator> rows, const WriteBuffer& writes, const Bounds& bounds)
      : rows_(std::move(rows)), writes_(writes.writes()), bounds_(bounds) {}

  void SeekToFirst() override {
    rows_->SeekToFirst();
    GoForward(writes_.lower_bound(bounds_.begin));
  }
  void SeekToLast() override {
    rows_->SeekToLast();
    GoBackward(WritesBefore(bounds_.end));
  }
  void Seek(ByteView key) override {
    rows_->Seek(key);
    GoForward(writes_.lower_bound(std::max(Bytes(key), bounds_.begin)));
  }
  void SeekForPrev(ByteView key) override {
    if (!bounds_.end.empty() && key >= bounds_.end) return SeekToLast();
    rows_->SeekForPrev(key);
    GoBackward(writes_.upper_bound(Bytes(key)));
  }
  void Next() override {
    ORRERY_ASSERT(valid_);
    if (!forward_) rows_->Seek(key_);
    if (rows_->Valid() && rows_->key() == key_) rows_->Next();
    GoForward(writes_.upper_bound(key_));
  }
  void Prev() override {
    ORRERY_ASSERT(valid_);
    if (forward_) rows_->SeekForPrev(key_);
    if (rows_->Valid() && rows_->key() == key_) rows_->Prev();
    GoBackward(writes_.lower_bound(key_));
  }
  bool Valid() const override { return valid_; }
  ByteView key() const override { return key_; }
  ByteView value() const override { return value_; }
  Status status() const override { return rows_->status(); }

 private:
  using Place = WriteBuffer::Map::const_iterator;

  Place WritesBefore(const Bytes& end) const { return end.empty() ? writes_.end() : writes_.lower_bound(end); }

  void GoForward(Place write) {
    forward_ = true;
    for (; write != writes_.end() && (bounds_.end.empty() || write->first < bounds_.end); ++write) {
      if (Takes(write->first, write->second, rows_->Valid() && rows_->key() < write->first)) return;
    }
    TakeRow();
  }
  /// From the write before `behind` on.
  void GoBackward(Place behind) {
    forward_ = false;
    for (auto write = std::reverse_iterator(behind); write != writes_.rend() && write->first >= bounds_.begin;
         ++write) {
      if (Takes(write->first, write->second, rows_->Valid() && rows_->key() > write->first)) return;
    }
    TakeRow();
  }
  /// Whether the walk has come to a stop at this write or before it.
  bool Takes(const Bytes& key, const BufferedWrite& write, bool row_first) {
    YieldAfterWork();
    if (row_first || !rows_->status().ok()) {
      TakeRow();
      return true;
    }
    const bool puts = write.kind == BufferedWrite::Kind::kPut;
    if (!puts && write.kind != BufferedWrite::Kind::kErase) return false;  // It changes nothing.
    if (rows_->Valid() && rows_->key() == key) forward_ ? rows_->Next() : rows_->Prev();
    if (!puts) return false;
    valid_ = true;
    key_ = key;
    value_ = Bytes(RowOfPayload(write.value).value);
    return true;
  }
  void TakeRow() {
    valid_ = rows_->Valid();
    if (!valid_) return;
    key_ = Bytes(rows_->key());
    value_ = Bytes(rows_->value());
  }

  std::unique_ptr<EngineIterator> rows_;
  const WriteBuffer::Map& writes_;
  const Bounds bounds_;
  bool forward_ = true;
  bool valid_ = false;
  Bytes key_;
  Bytes value_;
};

}  // namespace

Result<std::optional<Bytes>> ReadValue(EngineReader& reader, const Moment& moment, ByteView key) {
  ORRERY_ASSIGN_OR_RETURN(std::optional<Bytes> bytes,
                          moment.past() ? ReadPastRow(reader, moment.at, key) : reader.Get(ColumnFamily::kData, key));
  if (!bytes) return bytes;
  ORRERY_ASSIGN_OR_RETURN(const Row row, DecodeRow(*bytes));
  if (row.ExpiredAt(moment.at)) return std::optional<Bytes>();
  bytes->erase(0, static_cast<size_t>(row.value.data() - bytes->data()));
  return bytes;
}

std::unique_ptr<EngineIterator> WalkRows(EngineReader& reader, const Moment& moment, const Bounds& bounds) {
  if (moment.past()) return std::make_unique<PastWalk>(reader, moment.at, bounds);
  return std::make_unique<PresentWalk>(reader, moment.at, bounds);
}

std::unique_ptr<EngineIterator> WalkWritten(std::unique_ptr<EngineIterator> rows, const WriteBuffer& writes,
                                            const Bounds& bounds) {
  return std::make_unique<WrittenWalk>(std::move(rows), writes, bounds);
}

}  // namespace orrery::embedded
