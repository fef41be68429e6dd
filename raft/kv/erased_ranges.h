#pragma once

#include <vector>

#include "api/timestamp.h"
#include "runtime/base/key_span.h"

namespace orrery {

/// A range of transactional keys whose versions were removed by a range deletion.
struct ErasedRange {
  KeySpan keys;  ///< The row keys. The span always has an end.
  Timestamp at;  ///< A timestamp above the erased commits, and above all that change feeds had resolved there before.

  friend bool operator==(const ErasedRange&, const ErasedRange&) = default;
};

/// Appends the range as `begin:length-prefixed end:length-prefixed at:varint`.
void EncodeErasedRange(const ErasedRange& range, Encoder& encoder);
/// Fails with kCorruption if the range is malformed or empty.
Result<ErasedRange> DecodeErasedRange(Decoder& decoder);

/// The ranges of a region in which deletions removed versions, so that a change feed cannot reconstruct the changes. It
/// may name more keys and later times than were added, never fewer. It is replicated, and depends only on the region's
/// log. Pure.
class ErasedRanges {
 public:
  static constexpr size_t kRangesMax = 16;

  void Add(ErasedRange range);
  /// Drops the ranges that do not overlap [begin, end). An empty `end` is the end of all keys.
  void KeepWithin(ByteView begin, ByteView end);
  /// Drops the ranges that were erased at or before the safe point `safe`. No feed may resume below it.
  void DropUpTo(Timestamp safe);

  /// Returns the first range that overlaps `keys` and was erased after `from`; null if there is none. The pointer is
  /// valid until the next change.
  const ErasedRange* FirstAfter(const KeySpan& keys, Timestamp from) const;
  /// The ranges in key order. They do not overlap.
  const std::vector<ErasedRange>& ranges() const { return ranges_; }

  /// Concatenates the output of EncodeErasedRange for all ranges.
  Bytes Encode() const;
  /// kCorruption if malformed.
  static Result<ErasedRanges> Decode(ByteView bytes);
  friend bool operator==(const ErasedRanges&, const ErasedRanges&) = default;

 private:
  std::vector<ErasedRange> ranges_;
};

}  // namespace orrery
