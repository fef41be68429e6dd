#include "raft/region/region_snapshot.h"

#include <algorithm>

#include "runtime/base/assert.h"
#include "runtime/fiber/long_work.h"

namespace orrery {
namespace {

constexpr size_t kPointReadUnits = 2;

Bytes EarlierEnd(ByteView a, ByteView b) {
  if (a.empty()) return Bytes(b);
  if (b.empty()) return Bytes(a);
  return Bytes(std::min(a, b));
}

KeyRange RangeWithin(const Region& region, ColumnFamily family, ByteView begin, ByteView end) {
  KeyRange range{
      .family = family, .begin = Bytes(std::max<ByteView>(begin, region.begin)), .end = EarlierEnd(end, region.end)};
  if (!range.end.empty() && range.end < range.begin) range.end = range.begin;
  return range;
}

}  // namespace

Result<std::optional<Bytes>> RegionSnapshot::Get(ColumnFamily family, ByteView row_key) const {
  ORRERY_ASSERT_THAT(region_->Contains(row_key), ToString(*region_));
  YieldAfterWork(kPointReadUnits);  // Rows that are in memory never make the reader wait.
  Result<std::optional<Bytes>> value = state_->Get(family, row_key);
  if (value.ok() && value->has_value()) CountWork(WorkOfBytes((*value)->size()));
  return value;
}

std::optional<Result<std::optional<Bytes>>> RegionSnapshot::TryGet(ColumnFamily family, ByteView row_key) const {
  ORRERY_ASSERT_THAT(region_->Contains(row_key), ToString(*region_));
  return state_->TryGet(family, row_key);
}

std::unique_ptr<EngineIterator> RegionSnapshot::Scan(ColumnFamily family, ByteView begin, ByteView end,
                                                     uint64_t at) const {
  return state_->NewScan(RangeWithin(*region_, family, begin, end), at);
}

std::unique_ptr<EngineIterator> RegionSnapshot::ScanRecent(ByteView begin, ByteView end, uint64_t after) const {
  if (after == 0) return Scan(ColumnFamily::kWrite, begin, end);
  return state_->NewRecentScan(RangeWithin(*region_, ColumnFamily::kWrite, begin, end), after);
}

Result<SampledRange> RegionSnapshot::Sample(ColumnFamily family) const {
  return state_->Sample(RangeWithin(*region_, family, "", ""));
}

std::unique_ptr<EngineIterator> RegionSnapshot::Versions(Bytes begin, Bytes end) const {
  ORRERY_ASSERT_THAT(region_->Contains(begin), ToString(*region_));
  return state_->NewIterator({.family = ColumnFamily::kWrite, .begin = std::move(begin), .end = std::move(end)});
}

Result<std::optional<EngineVersion>> RegionSnapshot::GetNewest(ByteView row_key) const {
  ORRERY_ASSERT_THAT(region_->Contains(row_key), ToString(*region_));
  YieldAfterWork();
  return state_->GetNewest(row_key);
}

const CachedKey* RegionSnapshot::TryGetNewestUnlocked(ByteView row_key) const {
  ORRERY_ASSERT_THAT(region_->Contains(row_key), ToString(*region_));
  return state_->TryGetNewestUnlocked(row_key);
}

}  // namespace orrery
