#include "storage/cache/read_caches.h"

#include <algorithm>

#include "runtime/base/assert.h"
#include "storage/cache/version_keys.h"

namespace orrery {
namespace {

KnownGaps GapsFor(ColumnFamily family, uint64_t block_cache_bytes) {
  return {std::clamp<uint64_t>(block_cache_bytes / 128, 2 << 10, 4 << 20), VersionBytesOf(family)};
}

}  // namespace

ReadCaches::ReadCaches(uint64_t block_cache_bytes)
    : gaps_{GapsFor(kReplicatedFamilies[0], block_cache_bytes), GapsFor(kReplicatedFamilies[1], block_cache_bytes),
            GapsFor(kReplicatedFamilies[2], block_cache_bytes)},
      newest_(std::clamp<uint64_t>(block_cache_bytes / 8, 2 << 10, 256 << 20)) {}

KnownGaps* ReadCaches::gaps(ColumnFamily family) {
  const auto* const found = std::ranges::find(kReplicatedFamilies, family);
  return found == kReplicatedFamilies.end() ? nullptr : &gaps_[found - kReplicatedFamilies.begin()];
}

void ReadCaches::OnApplied(const WriteBatch& batch) {
  ORRERY_ASSERT(!batch.has_ranges());
  ++sequence_;
  batch.ForEach([this](const WriteBatch::Change& change) {
    KnownGaps* const known = gaps(change.family);
    if (known == nullptr) return;
    const bool is_put = change.kind == WriteBatch::Kind::kPut;
    is_put ? known->OnPut(change.key, sequence_) : known->OnDelete(change.key, sequence_);
    if (change.family == ColumnFamily::kLock && is_put) newest_.OnLocked(change.key, sequence_);
    if (change.family != ColumnFamily::kWrite) return;
    is_put ? newest_.OnPut(change.key, change.value, sequence_) : newest_.OnDelete(change.key, sequence_);
  });
}

void ReadCaches::OnReplaced(const KeyRange& range) {
  ++sequence_;
  if (KnownGaps* const known = gaps(range.family)) known->OnReplaced({range.begin, range.end}, sequence_);
  newest_.OnReplaced(sequence_);
}

size_t ReadCaches::bytes() const {
  size_t bytes = newest_.bytes();
  for (const KnownGaps& known : gaps_) bytes += known.bytes();
  return bytes;
}

}  // namespace orrery
