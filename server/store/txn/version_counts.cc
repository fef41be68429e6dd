#include "server/store/txn/version_counts.h"

#include <algorithm>
#include <functional>

#include "runtime/base/tunable_size.h"

namespace orrery {
namespace {

constexpr ByteView kFirstCountedKey = "x";
constexpr ByteView kBehindCountedKeys = "y";
constexpr uint64_t kRowsPerVersion = 10;
constexpr TunableSize kUnpaidRowsPerRetention("size.server.garbage.unpaid_rows", 4096);
constexpr Duration kUnpaidSearchAfterMax = hours(24);
constexpr int64_t kBucketsPerRetention = 8;
constexpr size_t kBucketsMax = 32;
/// Each split and merge of the same keys may double a count.
constexpr uint64_t kVersionCountMax = uint64_t{1} << 40;
constexpr TunableSize kCountedSpansMax("size.server.garbage.outline_spans", 64);
constexpr size_t kCountedKeyBytes = 64;
/// A search with more credit reads all rows in one walk, instead of looking up the old versions of each written key.
constexpr uint64_t kSparseCreditMax = 4096 * kRowsPerVersion;

uint64_t CappedSum(uint64_t a, uint64_t b) {
  return std::min(a + b, kVersionCountMax);
}

}  // namespace

void RangeVersions::Count(Timestamp at, uint64_t count, Duration retention) {
  LowerFloor(at == Timestamp() ? at : at.Previous());
  const auto slot_ms = static_cast<uint64_t>(retention / milliseconds(kBucketsPerRetention)) + 1;
  const uint64_t slot = PhysicalMs(at) / slot_ms;
  auto bucket = std::ranges::lower_bound(young_, slot, {}, &Bucket::slot);
  if (bucket == young_.end() || bucket->slot != slot) bucket = young_.insert(bucket, {.slot = slot});
  bucket->newest = std::max(bucket->newest, at);
  bucket->count = CappedSum(bucket->count, count);
  if (young_.size() <= kBucketsMax) return;
  // A hold keeps the safe point back. Every second bucket joins the next one.
  for (size_t i = 0; i + 2 < young_.size(); ++i) {
    young_[i + 1].count = CappedSum(young_[i + 1].count, young_[i].count);
    young_.erase(young_.begin() + static_cast<ptrdiff_t>(i));
  }
}

void RangeVersions::LowerFloor(Timestamp floor) {
  floor_ = std::min(floor_, floor);
  if (search_) search_->floor = std::min(search_->floor, floor);
}

void RangeVersions::Forget(Timestamp floor) {
  is_unknown_ = true;
  LowerFloor(floor);
}

void RangeVersions::RaiseFloor(Timestamp removable) {
  if (is_clean()) floor_ = std::max(floor_, removable);
}

void RangeVersions::FallDue(Instant since, uint64_t credit) {
  due_since_ = std::min(due_since_.value_or(since), since);
  credit_ = CappedSum(credit_, credit);
}

void RangeVersions::Inherit(const RangeVersions& other, Duration retention) {
  for (const Bucket& bucket : other.young_) Count(bucket.newest, bucket.count, retention);
  LowerFloor(other.floor_);
  is_unknown_ |= other.is_unknown_ || (other.search_ && other.search_->recounts);
  credit_ = CappedSum(credit_, other.credit_);
  if (other.due_since_) FallDue(*other.due_since_, 0);
  if (other.search_) FallDue(other.search_->since, other.search_->rows);
}

void RangeVersions::OnRemovable(Timestamp removable, Instant now) {
  for (; !young_.empty() && young_.front().newest <= removable; young_.erase(young_.begin())) {
    FallDue(now, young_.front().count * kRowsPerVersion);
  }
  if (search_ && search_->position.empty()) due_since_.reset();  // It has read nothing yet, so it will meet them.
  if (!is_unknown_ && (search_ || !due_since_)) return;
  search_ = Search{.since = due_since_.value_or(now), .recounts = std::exchange(is_unknown_, false)};
  search_->is_sparse = credit_ <= kSparseCreditMax;
  search_->floor = removable;
  due_since_.reset();
}

uint64_t RangeVersions::Allowance(Instant now, Duration retention) const {
  if (!search_) return 0;
  const Duration waited = now - search_->since;
  if (search_->recounts || waited >= kUnpaidSearchAfterMax) return UINT64_MAX;
  const auto retentions = static_cast<uint64_t>(waited / std::max<Duration>(retention, milliseconds(1)));
  const uint64_t unpaid = (retentions + 1) * kUnpaidRowsPerRetention.Get();
  return credit_ + (unpaid > std::max(rows_, search_->rows) ? unpaid - search_->rows : 0);
}

void RangeVersions::OnSearched(Bytes position, uint64_t kept_rows) {
  credit_ -= std::min(credit_, kept_rows);
  search_->rows += kept_rows;
  search_->position = std::move(position);
  if (!search_->position.empty()) return;
  rows_ = search_->rows;
  floor_ = std::max(floor_, search_->floor);
  search_.reset();
  if (!due_since_) credit_ = 0;
}

uint64_t RangeVersions::young() const {
  uint64_t count = 0;
  for (const Bucket& bucket : young_) count += bucket.count;
  return count;
}

VersionCounts::VersionCounts(Duration retention) : retention_(retention) {
  ranges_.try_emplace(Bytes(kFirstCountedKey));
}

std::optional<KeySpan> VersionCounts::KeysIn(const Bytes& begin, const Bytes& end) {
  KeySpan keys{.begin = Bytes(std::max<ByteView>(begin, kFirstCountedKey)),
               .end = Bytes(end.empty() ? kBehindCountedKeys : std::min<ByteView>(end, kBehindCountedKeys))};
  return keys.empty() ? std::nullopt : std::optional(std::move(keys));
}

ByteView VersionCounts::EndOf(Ranges::const_iterator range) const {
  return ++range == ranges_.end() ? kBehindCountedKeys : ByteView(range->first);
}

void VersionCounts::AddToOutline(Ranges::const_iterator range) {
  const KeySpan span = ShortenedSpan(range->first, EndOf(range), kCountedKeyBytes);
  if (outline_.Covers(span)) return;
  outline_.Add(span);
  if (kCountedSpansMax.ReachedBy(outline_.spans().size())) outline_.Coarsen();
  outline_changed_ = true;
}

void VersionCounts::Count(ByteView key, Timestamp at, uint64_t count) {
  if (count == 0 || !key.starts_with(kFirstCountedKey)) return;
  const auto range = std::prev(ranges_.upper_bound(key));
  if (range->second.is_clean()) AddToOutline(range);
  outline_changed_ |= at <= range->second.floor();
  range->second.Count(at, count, retention_);
}

void VersionCounts::Forget(const Bytes& begin, const Bytes& end) {
  const std::optional<KeySpan> keys = KeysIn(begin, end);
  if (!keys) return;
  const auto behind = ranges_.lower_bound(keys->end);
  for (auto range = std::prev(ranges_.upper_bound(keys->begin)); range != behind; ++range) {
    AddToOutline(range);
    outline_changed_ |= range->second.floor() != Timestamp();
    range->second.Forget();
  }
}

void VersionCounts::RaiseFloors(Timestamp removable) {
  for (auto& [begin, versions] : ranges_) versions.RaiseFloor(removable);
  // Stored floors may be too low, which only makes the next run read more.
  if (milliseconds(PhysicalMs(removable)) < milliseconds(PhysicalMs(floors_stored_at_)) + retention_) return;
  floors_stored_at_ = removable;
  outline_changed_ |= !outline_.spans().empty();
}

std::vector<VersionCounts::Floor> VersionCounts::Floors() const {
  const auto step_before = [](Ranges::const_iterator range) {
    const uint64_t a = range->second.floor().value();
    const uint64_t b = std::prev(range)->second.floor().value();
    return a > b ? a - b : b - a;
  };
  // Neighbours are joined unless the step between their floors is among the largest.
  std::vector<uint64_t> steps;
  for (auto range = std::next(ranges_.begin()); range != ranges_.end(); ++range) steps.push_back(step_before(range));
  std::ranges::sort(steps, std::greater());
  const size_t spans_max = kCountedSpansMax.Get();
  const uint64_t joined_step_max = steps.size() < spans_max ? 0 : steps[spans_max - 1];
  std::vector<Floor> floors;
  for (auto range = ranges_.begin(); range != ranges_.end(); ++range) {
    const Floor own{ShortenedSpan(range->first, EndOf(range), kCountedKeyBytes), range->second.floor()};
    if (floors.empty() || step_before(range) > joined_step_max) floors.push_back(own);
    floors.back().keys.end = own.keys.end;
    floors.back().at = std::min(floors.back().at, own.at);
  }
  return floors;
}

void VersionCounts::Restore(const std::vector<KeySpan>& outline, const std::vector<Floor>& floors) {
  for (auto range = ranges_.begin(); range != ranges_.end(); ++range) {
    const auto overlaps = [&](const KeySpan& keys) { return keys.Overlaps(range->first, EndOf(range)); };
    std::optional<Timestamp> least;
    for (const Floor& floor : floors) {
      if (overlaps(floor.keys)) least = std::min(least.value_or(floor.at), floor.at);
    }
    range->second = RangeVersions(least.value_or(Timestamp()));
    if (std::ranges::none_of(outline, overlaps)) continue;
    AddToOutline(range);
    range->second.Forget(range->second.floor());
  }
}

RangeVersions* VersionCounts::Find(const KeySpan& keys) {
  const auto range = ranges_.find(keys.begin);
  return range != ranges_.end() && EndOf(range) == keys.end ? &range->second : nullptr;
}

/// Nobody knows in which part of a range its versions lie, so each part gets them all.
RangeVersions VersionCounts::TakeFor(const KeySpan& keys) {
  if (RangeVersions* const same = Find(keys)) return std::move(*same);
  RangeVersions versions(Timestamp(UINT64_MAX));
  const auto behind = ranges_.lower_bound(keys.end);
  for (auto range = std::prev(ranges_.upper_bound(keys.begin)); range != behind; ++range) {
    // No stored floor may stay above that of its range, because Count would not report versions between the two.
    outline_changed_ |= range->second.floor() != std::prev(behind)->second.floor();
    versions.Inherit(range->second, retention_);
  }
  return versions;
}

void VersionCounts::Align(std::vector<KeySpan> replicas, bool all) {
  std::ranges::sort(replicas, {}, &KeySpan::begin);
  Ranges aligned;
  Bytes covered(kFirstCountedKey);
  const auto add_gap = [&](ByteView end) {
    if (covered >= end) return;
    const RangeVersions gap = TakeFor({covered, Bytes(end)});
    aligned.try_emplace(covered, all ? RangeVersions(gap.floor()) : gap);
  };
  for (const KeySpan& keys : replicas) {
    if (keys.begin < covered) continue;  // While a snapshot is installed, one of the two is about to go.
    add_gap(keys.begin);
    aligned.try_emplace(keys.begin, TakeFor(keys));
    covered = keys.end;
  }
  add_gap(kBehindCountedKeys);
  ranges_ = std::move(aligned);

  const SpanSet before = std::exchange(outline_, {});
  const bool had_changed = outline_changed_;
  for (auto range = ranges_.cbegin(); range != ranges_.cend(); ++range) {
    if (!range->second.is_clean()) AddToOutline(range);
  }
  outline_changed_ = had_changed || outline_.spans() != before.spans();
}

}  // namespace orrery
