#pragma once

#include <vector>

#include "api/timestamp.h"
#include "runtime/base/key_span.h"

namespace orrery {

/// Transactional keys that lost their history by a range deletion.
struct ErasedRange {
  KeySpan keys;  ///< Row keys; it has an end.
  Timestamp at;  ///< Above the erased commits, and above all that feeds had resolved there before.

  friend bool operator==(const ErasedRange&, const ErasedRange&) = default;
};

///   range := begin:length-prefixed end:length-prefixed at:varint
void EncodeErasedRange(const ErasedRange& range, Encoder& encoder);
/// kCorruption if it is malformed or empty.
Result<ErasedRange> DecodeErasedRange(Decoder& decoder);

/// Where a change feed cannot learn from a region's versions what has happened. It may name more keys and later times
/// than were added, never fewer. Replicated, and a function of the region's log. Pure.
class ErasedRanges {
 public:
  static constexpr size_t kRangesMax = 16;

  void Add(ErasedRange range);
  /// An empty `end` is the end of all keys.
  void KeepWithin(ByteView begin, ByteView end);
  /// No feed may stand below the safe point, so none needs what was erased by then.
  void DropUpTo(Timestamp safe);

  /// The first that overlaps `keys` and was erased after `from`; null if there is none. Valid until the next change.
  const ErasedRange* FirstAfter(const KeySpan& keys, Timestamp from) const;
  /// Disjoint, in key order.
  const std::vector<ErasedRange>& ranges() const { return ranges_; }

  /// The ranges, one after the other.
  Bytes Encode() const;
  /// kCorruption if malformed.
  static Result<ErasedRanges> Decode(ByteView bytes);
  friend bool operator==(const ErasedRanges&, const ErasedRanges&) = default;

 private:
  std::vector<ErasedRange> ranges_;
};

}  // namespace orrery
