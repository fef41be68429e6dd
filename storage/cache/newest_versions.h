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

/// Caches the newest version of recently read keys of ColumnFamily::kWrite, so that a point read needs no iterator
/// (docs/internals/decisions/0015-read-caches.md). Every write updates it. A `sequence` is the number of an engine
/// state, as in KnownGaps. Used on the event loop only; nothing here suspends.
class NewestVersions {
 public:
  explicit NewestVersions(size_t bytes_max);

  /// Every change to the column family must be reported here, with the sequence of the first state that shows it. `key`
  /// includes the version suffix.
  void OnPut(ByteView key, ByteView value, uint64_t sequence);
  void OnDelete(ByteView key, uint64_t sequence);
  /// Reports a put into ColumnFamily::kLock, after which the key is no longer known to be unlocked.
  void OnLocked(ByteView row_key, uint64_t sequence);
  /// Reports that any key may have changed, which invalidates all entries.
  void OnReplaced(uint64_t sequence);

  /// Returns the key's newest version in the state `sequence`, or a pointer to nullopt if it has none. Returns null on
  /// a cache miss. The pointer is valid until the next call.
  const std::optional<EngineVersion>* Find(ByteView row_key, uint64_t sequence);
  /// Like Find, but also returns null if the key may be locked. `is_unlocked` looks that up in the state `sequence`. It
  /// is called only if no earlier answer is still valid, and must not change the cache.
  const CachedKey* FindUnlocked(ByteView row_key, uint64_t sequence, FunctionRef<bool()> is_unlocked);
  /// Caches what a read of the state `sequence` has found, unless the key may have changed since.
  void Remember(ByteView row_key, const std::optional<EngineVersion>& version, uint64_t sequence);
  /// Implements EngineSnapshot::CacheLongValue. Values of more than 2 KiB are not kept.
  void RememberLongValue(ByteView row_key, uint64_t at, ByteView value);

  /// Visits the entries that are valid for the current state, in eviction order. `visit` must not change the cache.
  void ForEach(FunctionRef<void(ByteView row_key, const std::optional<EngineVersion>&)> visit) const;

  size_t bytes() const { return bytes_; }

 private:
  struct Entry {
    CachedKey cached;
    /// The first sequence for which `cached` is valid. The entry is invalid if this is below `valid_from_`.
    uint64_t since = 0;
    /// The sequence from which the key is known to have no lock. It is ignored if it is below `valid_from_`.
    uint64_t unlocked_since = 0;
    bool was_read = false;
  };
  struct KeyHash {
    using is_transparent = void;
    size_t operator()(ByteView key) const { return Hash64(key); }
  };
  using Entries = std::unordered_map<Bytes, Entry, KeyHash, std::equal_to<>>;

  Entry* Valid(ByteView row_key, uint64_t sequence);
  uint64_t& LastWrite(ByteView row_key);
  /// Records a write to the versioned `key`. Returns the key's entry, or null if it has no valid one.
  Entry* Written(ByteView key, uint64_t sequence);
  void Evict();
  void Set(Entry& entry, std::optional<EngineVersion> version, uint64_t since);

  const size_t bytes_max_;
  size_t bytes_ = 0;
  Entries entries_;
  std::deque<Entries::value_type*> eviction_order_;
  std::vector<uint64_t> last_writes_;  ///< The sequence of the last write, indexed by a hash of the row key.
  uint64_t valid_from_ = 1;
};

}  // namespace orrery
