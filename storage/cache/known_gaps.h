#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "runtime/base/bytes.h"
#include "runtime/base/key_span.h"

namespace orrery {

/// A cache of gaps: ranges of one column family in which a scan finds nothing. Later scans skip the tombstones and dead
/// versions there (docs/internals/decisions/0015-read-caches.md). Its size is bounded, so any gap may be forgotten.
///
/// Engine states are numbered by an increasing *sequence*. A gap is valid for all states from some sequence on, because
/// the key of every later put is removed from it. Used on the event loop only; nothing here suspends.
class KnownGaps {
 public:
  /// An engine state and a read timestamp. It describes a reader, or the oldest reader for which a gap is valid.
  struct View {
    uint64_t sequence = 0;
    /// The read timestamp. A gap with 0 has no rows at all. Other gaps may hold rows that are dead from `at` on.
    uint64_t at = 0;
  };

  /// Keys that differ only in their last `version_bytes` are versions of one key. No gap may begin or end between two
  /// of them. The gaps and the record of recent puts may each take `bytes_max` of memory.
  KnownGaps(size_t bytes_max, size_t version_bytes) : bytes_max_(bytes_max), version_bytes_(version_bytes) {}

  /// Every change to the column family must be reported here, with the sequence of the first state that shows it.
  void OnPut(ByteView key, uint64_t sequence);
  void OnDelete(ByteView key, uint64_t sequence);
  void OnReplaced(const KeySpan& span, uint64_t sequence);

  /// Registers a scan that may call Learn. While any is registered, puts are recorded, so that Learn can accept a gap
  /// that was found in an older state.
  void AddLearner() { ++learners_; }
  void RemoveLearner();
  /// Records that `view` finds nothing in `span`. Does nothing unless all puts since that state were recorded.
  void Learn(const KeySpan& span, View view);
  /// Whether a gap overlaps or adjoins `span`.
  bool Touches(const KeySpan& span) const;

  /// These return the first or last part of `span` that lies in no gap valid for `view`; nullopt if there is none. They
  /// raise `jumped_at` to the greatest timestamp of the gaps that were skipped to reach that part.
  std::optional<KeySpan> FirstStretch(KeySpan span, View view, uint64_t& jumped_at);
  std::optional<KeySpan> LastStretch(KeySpan span, View view, uint64_t& jumped_at);

  size_t bytes() const { return bytes_; }

 private:
  struct Gap {
    Bytes end;
    View from;
    uint64_t used = 0;  ///< The value of `uses_` when the gap was last used. The smallest are evicted first.
  };
  using Gaps = std::map<Bytes, Gap, std::less<>>;

  Gaps::iterator FirstEndingAfter(ByteView key);
  void Add(Bytes begin, Gap gap);
  Gaps::iterator Erase(Gaps::iterator gap);
  void Cut(ByteView begin, ByteView end);
  void CutKey(ByteView key);
  void Fill(const KeySpan& span, View view);
  void JoinOlder(Gaps::iterator first, size_t count);
  void Shrink();

  const size_t bytes_max_;
  const size_t version_bytes_;
  Gaps gaps_;  ///< The gaps by their first key. They do not overlap.
  size_t bytes_ = 0;
  uint64_t uses_ = 0;
  int learners_ = 0;
  /// The sequence of each key's last put, for all puts after the sequence `recent_from_`.
  std::map<Bytes, uint64_t, std::less<>> recent_puts_;
  size_t recent_bytes_ = 0;
  uint64_t recent_from_ = 0;
};

}  // namespace orrery
