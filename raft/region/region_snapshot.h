#pragma once

#include <memory>
#include <optional>

#include "api/fence.h"
#include "api/region.h"
#include "storage/engine.h"

namespace orrery {

/// One state of one region on this store: the only way to read replicated data. What it answers is the state as of
/// applied() of the region as it was then; keys outside of it are refused. Pins that state until it is destroyed.
class RegionSnapshot {
 public:
  RegionSnapshot(Region region, LogIndex applied, std::unique_ptr<EngineSnapshot> state)
      : RegionSnapshot(std::make_shared<const Region>(std::move(region)), applied, std::move(state)) {}
  RegionSnapshot(std::shared_ptr<const Region> region, LogIndex applied, std::unique_ptr<EngineSnapshot> state,
                 std::shared_ptr<const Fences> fences = nullptr)
      : region_(std::move(region)), applied_(applied), state_(std::move(state)), fences_(std::move(fences)) {}

  const Region& region() const { return *region_; }
  LogIndex applied() const { return applied_; }

  /// Null if the region never had any.
  const Fences* fences() const { return fences_.get(); }
  /// As Fences::CheckOpen. Whoever reads for a client asks first: a closed range may hold half of a restore.
  Status CheckOpen(ByteView row_key) const { return fences_ ? fences_->CheckOpen(row_key) : Status::Ok(); }
  Status CheckOpen(ByteView begin, ByteView end, uint64_t except_job = 0) const {
    return fences_ ? fences_->CheckOpen(begin, end, except_job) : Status::Ok();
  }
  /// As Fences::CheckKeyspace. Whoever answers a client with what a keyspace holds asks this, too.
  Status CheckKeyspace(ByteView row_key) const { return fences_ ? fences_->CheckKeyspace(row_key) : Status::Ok(); }
  /// Both checks for one row.
  Status CheckReadable(ByteView row_key) const {
    ORRERY_RETURN_IF_ERROR(CheckKeyspace(row_key));
    return CheckOpen(row_key);
  }

  /// The row, or nullopt if there is none. Requires: the region holds `row_key`. Suspends when it is not in memory.
  Result<std::optional<Bytes>> Get(ColumnFamily family, ByteView row_key) const;
  /// Never suspends; no value in the outer optional: only Get can tell.
  std::optional<Result<std::optional<Bytes>>> TryGet(ColumnFamily family, ByteView row_key) const;
  /// Walks the rows of [begin, end) that lie in the region; an empty `end` is "to the region's end". Dies before this.
  /// `at`, and the rules for bounds and direction, are those of EngineSnapshot::NewScan.
  std::unique_ptr<EngineIterator> Scan(ColumnFamily family, ByteView begin, ByteView end, uint64_t at = 0) const;
  /// As Scan of ColumnFamily::kWrite, with the rules of EngineSnapshot::NewRecentScan.
  std::unique_ptr<EngineIterator> ScanRecent(ByteView begin, ByteView end, uint64_t after) const;
  /// As EngineSnapshot::Sample, for the whole region. The result dies before this. Suspends.
  Result<SampledRange> Sample(ColumnFamily family) const;
  /// Walks versions between any bounds. Requires: the region holds both. Dies before this.
  std::unique_ptr<EngineIterator> Versions(Bytes begin, Bytes end) const;
  /// As EngineSnapshot::GetNewest. Requires: the region holds `row_key`. Suspends when it is not in memory.
  Result<std::optional<EngineVersion>> GetNewest(ByteView row_key) const;
  /// As EngineSnapshot::TryGetNewestUnlocked. Requires: the region holds `row_key`. Never suspends.
  const CachedKey* TryGetNewestUnlocked(ByteView row_key) const;
  /// As EngineSnapshot::CacheLongValue.
  void CacheLongValue(ByteView row_key, uint64_t at, ByteView value) const {
    state_->CacheLongValue(row_key, at, value);
  }

 private:
  std::shared_ptr<const Region> region_;
  LogIndex applied_;
  std::unique_ptr<EngineSnapshot> state_;
  std::shared_ptr<const Fences> fences_;
};

}  // namespace orrery
