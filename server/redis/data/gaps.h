#pragma once

#include <cstdint>
#include <vector>

#include "runtime/base/bytes.h"

namespace orrery {

/// A part of a sorted set's order by score in which no row lies. Ends are rows without what all of them begin with.
struct RedisGap {
  Bytes begin;
  Bytes end;             ///< Behind it.
  uint64_t removed = 0;  ///< About how many rows were there once.

  bool operator==(const RedisGap&) const = default;
};

/// Gaps that are worth knowing. Whoever walks over removed rows looks at each of them until they are collected, and of
/// a queue nearly all rows are removed ones. Gaps may be smaller than they could be, but never larger.
class RedisGaps {
 public:
  /// Ends are not longer, so that records stay small.
  static constexpr size_t kEndBytesMax = 40;

  /// Every row lies from here on, and before End().
  static Bytes Begin();
  static Bytes End();

  /// Whatever adds a row says so.
  void Fill(ByteView row);
  /// Nothing lies from `begin` up to `end` any more, where `removed` rows were.
  void Clear(ByteView begin, ByteView end, uint64_t removed);

  /// In order. They do not overlap.
  const std::vector<RedisGap>& all() const { return gaps_; }
  /// As they were read from a record.
  void Append(RedisGap gap) { gaps_.push_back(std::move(gap)); }

  bool operator==(const RedisGaps&) const = default;

 private:
  void Insert(RedisGap gap);
  void Forget();

  std::vector<RedisGap> gaps_;
};

}  // namespace orrery
