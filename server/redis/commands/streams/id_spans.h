#pragma once

#include <cstdint>
#include <vector>

#include "server/redis/commands/streams/stream_ids.h"

namespace orrery {

/// Tracks the spans of stream IDs in which a pending list has rows. A scan steps over every removed row until garbage
/// collection drops it, and nearly all rows of a pending list are removed ones, so scans keep to these spans. They are
/// derived from Add() and Remove() alone, without reading a row. Nothing here suspends.
class RedisIdSpans {
 public:
  /// A range of stream IDs that is read with one scan.
  struct Part {
    RedisStreamId first;
    RedisStreamId last;
    uint64_t live_max = 0;  ///< It has no more rows than this.
  };

  /// How many IDs are in the list.
  uint64_t size() const;
  /// False: `id` is not in the list.
  bool MayContain(const RedisStreamId& id) const;
  /// Covers the IDs of the list from `first` to `last`, in order.
  std::vector<Part> PartsOf(const RedisStreamId& first, const RedisStreamId& last) const;

  /// Requires: `id` is not in the list.
  void Add(const RedisStreamId& id);
  /// Requires: `id` is in the list.
  void Remove(const RedisStreamId& id);
  /// Notes that `found` is the least ID of the list from `from` on.
  void NoteFirst(const RedisStreamId& from, const RedisStreamId& found);

  void Encode(Encoder& encoder) const;
  /// kCorruption: these are no spans.
  static Result<RedisIdSpans> Decode(Decoder& decoder);

 private:
  struct Span {
    RedisStreamId first;
    RedisStreamId last;
    uint64_t live = 0;           ///< Exact, and at least 1.
    uint64_t rows = 0;           ///< An estimate, of live and removed ones.
    uint64_t removed_after = 0;  ///< An estimate, of the rows up to the next span.
  };

  /// Of the first span that does not end before `id`.
  size_t IndexOf(const RedisStreamId& id) const;
  void MergeCheapestPair();

  std::vector<Span> spans_;  ///< Sorted and disjoint.
};

}  // namespace orrery
