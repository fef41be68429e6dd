#pragma once

#include <array>

#include "storage/cache/known_gaps.h"
#include "storage/cache/newest_versions.h"
#include "storage/write_batch.h"

namespace orrery {

/// An engine's caches of gaps and newest versions, and the sequence that numbers its states to keep them correct. Owned
/// by the engine. Used on the event loop only; nothing here suspends.
class ReadCaches {
 public:
  /// The caches may take about a sixth of `block_cache_bytes`, the size of the engine's block cache.
  explicit ReadCaches(uint64_t block_cache_bytes);

  /// Call it in the event-loop iteration in which `batch` becomes visible. Requires: it has no range deletions.
  void OnApplied(const WriteBatch& batch);
  /// Call it after rows have entered `range` without a batch, as by an import, and before the range is read again.
  void OnReplaced(const KeyRange& range);

  /// The number of the engine's current state. It grows with every change.
  uint64_t sequence() const { return sequence_; }
  /// The known gaps of `family`; null if that column family holds no region data.
  KnownGaps* gaps(ColumnFamily family);
  NewestVersions& newest() { return newest_; }
  size_t bytes() const;

 private:
  uint64_t sequence_ = 1;
  std::array<KnownGaps, kReplicatedFamilies.size()> gaps_;
  NewestVersions newest_;
};

}  // namespace orrery
