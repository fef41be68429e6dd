#pragma once

#include <array>

#include "storage/cache/known_gaps.h"
#include "storage/cache/newest_versions.h"
#include "storage/write_batch.h"

namespace orrery {

/// What an engine remembers of its rows to make reads cheap, and the numbering of its states that keeps this correct.
/// Owned by the engine. Used on the event loop only; nothing here suspends.
class ReadCaches {
 public:
  /// Sized by the engine's block cache, of which they may take about a sixth.
  explicit ReadCaches(uint64_t block_cache_bytes);

  /// Call in the turn in which the batch becomes visible. Requires: it has no range deletions.
  void OnApplied(const WriteBatch& batch);
  /// Call once rows have entered the range in another way, before the range is read again.
  void OnReplaced(const KeyRange& range);

  /// Of the present state.
  uint64_t sequence() const { return sequence_; }
  /// Null for families that do not belong to regions.
  KnownGaps* gaps(ColumnFamily family);
  NewestVersions& newest() { return newest_; }
  size_t bytes() const;

 private:
  uint64_t sequence_ = 1;
  std::array<KnownGaps, kReplicatedFamilies.size()> gaps_;
  NewestVersions newest_;
};

}  // namespace orrery
