#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "runtime/base/bytes.h"
#include "runtime/base/key_span.h"

namespace orrery {

/// Ranges of one column family in which a scan finds nothing, so that later scans need not walk the tombstones and dead
/// versions there (docs/internals/decisions/0015-read-caches.md). A bounded cache: any gap may be forgotten.
///
/// States of the engine are numbered by a growing *sequence*. A gap holds for all states from some sequence on, because
/// every later put is cut out of it. Used on the event loop only; nothing here suspends.
class KnownGaps {
 public:
  /// Who asks, or who a gap holds for at least.
  struct View {
    uint64_t sequence = 0;
    /// The read timestamp. A gap with 0 has no rows at all; any other may have rows that are dead from then on.
    uint64_t at = 0;
  };

  /// Keys that differ only in their last `version_bytes` are versions of one key. No gap may begin or end
  /// between two of them. `bytes_max` bounds the gaps, and again the recent puts.
  KnownGaps(size_t bytes_max, size_t version_bytes) : bytes_max_(bytes_max), version_bytes_(version_bytes) {}

  /// Every change of the family must be reported, with the first sequence that shows it.
  void OnPut(ByteView key, uint64_t sequence);
  void OnDelete(ByteView key, uint64_t sequence);
  void OnReplaced(const KeySpan& span, uint64_t sequence);

  /// While there are learners, puts are remembered, so that Learn can accept what an older state has shown.
  void AddLearner() { ++learners_; }
  void RemoveLearner();
  /// Notes that `view` finds nothing in `span`. Does nothing if the puts since that state are not all known.
  void Learn(const KeySpan& span, View view);
  /// Whether a gap overlaps or adjoins `span`.
  bool Touches(const KeySpan& span) const;

  /// The first or last part of `span` that is not in a gap for `view`; nullopt if there is none. `jumped_at` is raised
  /// to the timestamps of the gaps before that part.
  std::optional<KeySpan> FirstStretch(KeySpan span, View view, uint64_t& jumped_at);
  std::optional<KeySpan> LastStretch(KeySpan span, View view, uint64_t& jumped_at);

  size_t bytes() const { return bytes_; }

 private:
  struct Gap {
    Bytes end;
    View from;
    uint64_t used = 0;  ///< By `uses_`.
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
  Gaps gaps_;  ///< By their beginning. They do not overlap.
  size_t bytes_ = 0;
  uint64_t uses_ = 0;
  int learners_ = 0;
  std::map<Bytes, uint64_t, std::less<>> recent_puts_;  ///< All that came after `recent_from_`, with their sequence.
  size_t recent_bytes_ = 0;
  uint64_t recent_from_ = 0;
};

}  // namespace orrery
