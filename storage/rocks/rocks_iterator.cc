#include "storage/rocks/rocks_iterator.h"

#include <rocksdb/perf_context.h>

#include <algorithm>
#include <utility>

#include "runtime/base/probe.h"
#include "runtime/base/tunable_size.h"
#include "runtime/fiber/long_work.h"
#include "runtime/fiber/scheduler.h"
#include "storage/cache/version_keys.h"
#include "storage/rocks/rocks_options.h"

namespace orrery {
namespace {

constexpr TunableSize kFirstPortionRows("size.storage.first_rows", 16);
constexpr size_t kSeekWorkUnits = 4;
/// Longer walks go on in jobs, even if their rows are in memory.
constexpr int kPortionsOnLoop = 3;
constexpr Duration kSlowPortion = milliseconds(40);

/// Entries that this thread's iterators have passed, tombstones included.
uint64_t StepsOf(const rocksdb::PerfContext& counters) {
  return counters.internal_key_skipped_count + counters.internal_delete_skipped_count;
}

}  // namespace

RocksIterator::RocksIterator(RocksCore& core, KeyRange range, const rocksdb::Snapshot* snapshot)
    : core_(core), range_(std::move(range)), snapshot_(snapshot) {
  bounds_.start = ToSlice(range_.begin);
  bounds_.limit = ToSlice(range_.end);
  ++core_.open_iterators;
}

RocksIterator::~RocksIterator() {
  core_.Inline([&] { source_.reset(); });
  --core_.open_iterators;
}

Result<std::optional<EngineVersion>> RocksIterator::ReadNewest(RocksCore& core, const rocksdb::Snapshot* snapshot,
                                                               ByteView row_key) {
  // The prefix is taken from the key that is sought, so that needs a version: the one that sorts first.
  KeyRange versions{.family = ColumnFamily::kWrite,
                    .begin = Bytes(row_key.size() + kVersionBytes, '\0'),
                    .end = BehindVersions(row_key)};
  row_key.copy(versions.begin.data(), row_key.size());
  RocksIterator row(core, std::move(versions), snapshot);
  row.seeks_by_prefix_ = true;
  row.Expect(1);
  row.SeekToFirst();
  ORRERY_RETURN_IF_ERROR(row.status());
  if (!row.Valid()) return std::optional<EngineVersion>();
  return std::optional(EngineVersion{.at = TimestampOfVersion(row.key()), .value = Bytes(row.value())});
}

void RocksIterator::SeekToFirst() {
  Restart({.forward = true, .from = From::kEdge, .key = {}});
}

void RocksIterator::SeekToLast() {
  Restart({.forward = false, .from = From::kEdge, .key = {}});
}

void RocksIterator::Seek(ByteView key) {
  Restart({.forward = true, .from = From::kKey, .key = Bytes(key)});
}

void RocksIterator::SeekForPrev(ByteView key) {
  Restart({.forward = false, .from = From::kKey, .key = Bytes(key)});
}

void RocksIterator::Next() {
  ORRERY_ASSERT(Valid());
  if (!forward_) return Restart({.forward = true, .from = From::kBesideKey, .key = Bytes(key())});
  if (++at_ < rows_.size() || ended_) return;
  Refill({.forward = true, .from = From::kBesideKey, .key = LastKey()});
}

void RocksIterator::Prev() {
  ORRERY_ASSERT(Valid());
  if (forward_) return Restart({.forward = false, .from = From::kBesideKey, .key = Bytes(key())});
  if (++at_ < rows_.size() || ended_) return;
  Refill({.forward = false, .from = From::kBesideKey, .key = LastKey()});
}

ByteView RocksIterator::key() const {
  ORRERY_ASSERT(Valid());
  return KeyOf(rows_[at_]);
}

ByteView RocksIterator::value() const {
  ORRERY_ASSERT(Valid());
  const Row& row = rows_[at_];
  return ByteView(buffer_).substr(row.offset + row.key_bytes, row.value_bytes);
}

void RocksIterator::Expect(uint32_t rows) {
  rows_expected_ = rows;
}

/// What is still expected; beyond that, growing portions.
uint32_t RocksIterator::NextPortionRows() {
  const uint32_t most = core_.options.iterator_rows_max;
  if (rows_expected_ > 0) return std::min(rows_expected_, most);
  unexpected_rows_ = std::min(unexpected_rows_ == 0 ? kFirstPortionRows.Cap(most) : unexpected_rows_ * 4, most);
  return unexpected_rows_;
}

void RocksIterator::Restart(Start start) {
  ORRERY_ASSERT(start.forward || !filter_.skips);
  continues_ = false;
  unexpected_rows_ = 0;
  portions_ = 0;
  forward_ = start.forward;
  Refill(start);
}

void RocksIterator::Refill(const Start& start) {
  rows_.clear();
  buffer_.clear();
  at_ = 0;
  ended_ = false;
  portion_rows_ = NextPortionRows();
  rocks_status_ = rocksdb::Status::OK();
  // Legal: any block may have left the cache.
  const bool tries_memory = start.forward && source_ == nullptr && ++portions_ <= kPortionsOnLoop &&
                            !core_.runtime.probes.Buggify("storage.scan.not_in_memory", 0.3);
  const bool in_memory = tries_memory && FillFromMemory(start);
  // Legal: the job may wait behind others, while rows are written around the iterator. Only once, or a walk in small
  // portions would be a slow disk that never heals.
  if (!in_memory && !was_slow_ && core_.runtime.probes.Buggify("storage.scan.slow_portion", 0.05)) {
    was_slow_ = true;
    core_.runtime.scheduler.SleepFor(kSlowPortion);
  }
  if (!in_memory) core_.InReadJob([&] { Fill(start); });
  core_.read_steps += std::exchange(steps_, 0);
  if (std::exchange(filter_.has_skipped, false)) ORRERY_PROBE(core_.runtime.probes, "storage.scan.table_skipped");
  if (in_memory) YieldAfterWork(kSeekWorkUnits + rows_.size() + WorkOfBytes(buffer_.size()));
  rows_expected_ -= std::min(rows_expected_, static_cast<uint32_t>(rows_.size()));
  status_ = core_.ReadStatus(rocks_status_);
  if (status_.ok()) return;
  empty_spans_.clear();
  rows_.clear();  // What was gathered before the error is sound, but the walk has a hole behind it.
  ended_ = true;
}

std::unique_ptr<rocksdb::Iterator> RocksIterator::Make(rocksdb::ReadOptions read) {
  read.snapshot = snapshot_;
  read.fill_cache = fills_cache_;
  if (seeks_by_prefix_) {
    read.total_order_seek = false;
    read.prefix_same_as_start = true;
  }
  if (filter_.skips) {
    read.table_filter = [this](const rocksdb::TableProperties& table) {
      const bool is_skipped = filter_.skips(table);
      filter_.has_skipped |= is_skipped;
      return !is_skipped;
    };
  }
  if (!range_.begin.empty()) read.iterate_lower_bound = &bounds_.start;
  if (!range_.end.empty()) read.iterate_upper_bound = &bounds_.limit;
  return std::unique_ptr<rocksdb::Iterator>(core_.db->NewIterator(read, core_.Handle(range_.family)));
}

/// The first rows, if no disk has to be asked for them. False: it has. Most walks go over the versions of one key.
bool RocksIterator::FillFromMemory(const Start& start) {
  // Whoever has to pass over many deletions does so elsewhere.
  constexpr TunableSize kSkippedMax("size.storage.skipped_keys", 64);
  const auto take = [&] {
    rocksdb::ReadOptions read = WalkOptions();
    read.max_skippable_internal_keys = kSkippedMax.Get();
    const std::unique_ptr<rocksdb::Iterator> rows = Make(read);
    Take(*rows, start, false);
  };
  // Background work leaves the page cache to other threads, too.
  if (core_.TryInline(take, !fills_cache_) && rocks_status_.ok()) return true;
  rows_.clear();
  buffer_.clear();
  empty_spans_.clear();
  rocks_status_ = rocksdb::Status::OK();
  return false;
}

void RocksIterator::Position(rocksdb::Iterator& rows, const Start& start) {
  const rocksdb::Slice key = ToSlice(start.key);
  if (seeks_by_prefix_) return rows.Seek(bounds_.start);
  if (start.from == From::kEdge) return start.forward ? rows.SeekToFirst() : rows.SeekToLast();
  // A key outside of the bounds is as good as the bound itself, which RocksDB leaves to the caller.
  if (start.forward && start.key < range_.begin) return rows.SeekToFirst();
  if (!start.forward && !range_.end.empty() && start.key >= range_.end) return rows.SeekToLast();
  start.forward ? rows.Seek(key) : rows.SeekForPrev(key);
  if (start.from == From::kBesideKey && rows.Valid() && rows.key() == key) start.forward ? rows.Next() : rows.Prev();
}

void RocksIterator::Fill(const Start& start) {
  if (source_ == nullptr) source_ = Make(WalkOptions());
  Take(*source_, start, continues_);
  continues_ = !ended_ && looks_ahead_;
  if (!rocks_status_.ok()) source_.reset();
}

/// Between the last row that was taken and where `rows` stands.
void RocksIterator::AddEmptySpan(const rocksdb::Iterator& rows, const Start& start) {
  const ByteView taken = rows_.empty() ? ByteView(start.key) : KeyOf(rows_.back());
  const ByteView next = rows.Valid() ? ToView(rows.key()) : ByteView();
  const ByteView* low = start.from != From::kEdge || !rows_.empty() ? &taken : nullptr;
  const ByteView* high = rows.Valid() ? &next : nullptr;
  if (!start.forward) std::swap(low, high);
  // Only whole keys: an older state may have versions where this one has none, and a gap must not part them.
  const size_t version_bytes = VersionBytesOf(range_.family);
  KeySpan span{low ? BehindVersions(WithoutVersion(*low, version_bytes), version_bytes) : range_.begin,
               high ? Bytes(WithoutVersion(*high, version_bytes)) : range_.end};
  if (span.begin < span.end || (!high && span.end.empty())) empty_spans_.push_back(std::move(span));
}

void RocksIterator::Take(rocksdb::Iterator& rows, const Start& start, bool is_positioned) {
  const rocksdb::PerfContext& counters = *rocksdb::get_perf_context();
  uint64_t steps_before = StepsOf(counters);
  if (!is_positioned) Position(rows, start);
  while (true) {
    const uint64_t steps = StepsOf(counters) - steps_before;
    steps_before += steps;
    steps_ += std::max<uint64_t>(steps, 1);
    if (steps >= span_steps_) AddEmptySpan(rows, start);
    if (!rows.Valid() || rows_.size() >= portion_rows_ || buffer_.size() >= core_.options.iterator_bytes_max) break;
    const ByteView key = ToView(rows.key());
    const ByteView value = ToView(rows.value());
    rows_.push_back({buffer_.size(), key.size(), value.size()});
    buffer_.append(key).append(value);
    // Who wants one row does not pay for the tombstones behind it.
    looks_ahead_ = portion_rows_ > 1;
    if (!looks_ahead_) break;
    start.forward ? rows.Next() : rows.Prev();
  }
  rocks_status_ = rows.status();
  ended_ = !rows.Valid() || !rocks_status_.ok();
}

}  // namespace orrery
