#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <unordered_map>
#include <vector>

#include "runtime/base/bytes.h"
#include "runtime/base/random.h"
#include "storage/engine.h"

namespace orrery {

/// The newest version of recently read keys of ColumnFamily::kWrite, kept up to date by every write, so that a point
/// read needs no iterator (docs/internals/decisions/0015-read-caches.md). Sequences are those of KnownGaps. Used on the
/// event loop only; nothing here suspends.
class NewestVersions {
 public:
  explicit NewestVersions(size_t bytes_max);

  /// Every change of the family must be reported, with the first sequence that shows it. Keys have their version.
  void OnPut(ByteView key, ByteView value, uint64_t sequence);
  void OnDelete(ByteView key, uint64_t sequence);
  /// A put into ColumnFamily::kLock.
  void OnLocked(ByteView row_key, uint64_t sequence);
  /// Any key may have changed.
  void OnReplaced(uint64_t sequence);

  /// What the state `sequence` holds, which may be no version; null if that is not known. Valid until the next call.
  const std::optional<EngineVersion>* Find(ByteView row_key, uint64_t sequence);
  /// As Find, but null if the key may be locked. `is_unlocked` tells that for the state, and is asked only if no
  /// earlier answer still holds. It must not change the cache.
  const CachedKey* FindUnlocked(ByteView row_key, uint64_t sequence, FunctionRef<bool()> is_unlocked);
  /// Notes what a read of that state has found, unless the key may have changed since.
  void Remember(ByteView row_key, const std::optional<EngineVersion>& version, uint64_t sequence);
  /// As EngineSnapshot::CacheLongValue. Values of more than a few KiB are not kept.
  void RememberLongValue(ByteView row_key, uint64_t at, ByteView value);

  /// Visits what Find would return for the present state, oldest entry first. `visit` must not change the cache.
  void ForEach(FunctionRef<void(ByteView row_key, const std::optional<EngineVersion>&)> visit) const;

  size_t bytes() const { return bytes_; }

 private:
  struct Entry {
    CachedKey cached;
    uint64_t since = 0;           ///< It is void if that is below `valid_from_`.
    uint64_t unlocked_since = 0;  ///< Likewise.
    bool was_read = false;
  };
  struct KeyHash {
    using is_transparent = void;
    size_t operator()(ByteView key) const { return Hash64(key); }
  };
  using Entries = std::unordered_map<Bytes, Entry, KeyHash, std::equal_to<>>;

  Entry* Valid(ByteView row_key, uint64_t sequence);
  uint64_t& LastWrite(ByteView row_key);
  /// Notes the write, and returns the key's entry if it has a valid one.
  Entry* Written(ByteView key, uint64_t sequence);
  void Evict();
  void Set(Entry& entry, std::optional<EngineVersion> version, uint64_t since);

  const size_t bytes_max_;
  size_t bytes_ = 0;
  Entries entries_;
  std::deque<Entries::value_type*> eviction_order_;
  std::vector<uint64_t> last_writes_;  ///< By hash of the key.
  uint64_t valid_from_ = 1;
};

}  // namespace orrery
