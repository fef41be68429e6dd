#include "txn/mvcc/long_value_cursor.h"

#include "runtime/base/tunable_size.h"

namespace orrery::txn {
namespace {

/// A walk pays from so many rows on.
constexpr uint32_t kWalkedRowsMin = 4;
constexpr TunableSize kValueStepsMax("size.txn.value_steps", 4);
/// Reading ahead would only copy larger values once more.
constexpr size_t kWalkedValueBytesMax = size_t{16} << 10;

}  // namespace

LongValueCursor::LongValueCursor(const RegionSnapshot& snapshot, ByteView begin, ByteView end, bool reverse,
                                 uint32_t rows_expected)
    : snapshot_(snapshot),
      begin_(begin),
      end_(end),
      reverse_(reverse),
      rows_expected_(rows_expected),
      lookups_left_(rows_expected < kWalkedRowsMin ? kWalkedRowsMin : 0) {}

bool LongValueCursor::Reach(ByteView row_key, Timestamp start) {
  if (rows_ == nullptr) {
    // No version is at timestamp zero, so that key lies behind all of this row.
    rows_ = reverse_ ? snapshot_.Scan(ColumnFamily::kData, begin_, VersionKey(row_key, Timestamp()))
                     : snapshot_.Scan(ColumnFamily::kData, row_key, end_);
    if (lookups_after_miss_ == 0) rows_->Expect(rows_expected_);
    reverse_ ? rows_->SeekToLast() : rows_->SeekToFirst();
  }
  const Bytes wanted = VersionKey(row_key, start);
  for (size_t steps = 0; rows_->Valid(); ++steps) {
    const int order = rows_->key().compare(wanted);
    if (order == 0) return true;
    if ((order > 0) != reverse_ || kValueStepsMax.ReachedBy(steps)) break;
    reverse_ ? rows_->Prev() : rows_->Next();
  }
  return false;
}

Result<Bytes> LongValueCursor::ValueOf(ByteView row_key, CommitRecord put) {
  if (put.value) return *std::move(put.value);
  if (lookups_left_ > 0) {
    --lookups_left_;
  } else if (Reach(row_key, put.start) && rows_->value().size() <= kWalkedValueBytesMax) {
    return Bytes(rows_->value());
  } else {
    rows_.reset();  // Its error, if it had one, may concern a row that the scan never needs.
    lookups_left_ = lookups_after_miss_ = 4 * lookups_after_miss_ + kWalkedRowsMin;
  }
  return MvccReader(snapshot_).ValueOf(row_key, std::move(put));
}

}  // namespace orrery::txn
