#pragma once

#include <optional>
#include <utility>

#include "api/keys/keys.h"
#include "api/limits.h"
#include "api/region.h"

/// Internal helpers with which KvClient encodes its users' keys and ranges for stores. Nothing here suspends.
namespace orrery::raw_keys {

/// Encodes a range bound as stores receive it. A bound may be longer than any key, because a scan continues at its last
/// key plus a zero byte. Such a bound becomes the first possible key after it, or the end of the keyspace.
inline Bytes PlainBound(Keyspace keyspace, ByteView bound) {
  Bytes plain = PlainKey(KeyMode::kRaw, keyspace, bound.substr(0, kKeyBytesMax));
  if (bound.size() <= kKeyBytesMax) return plain;
  while (plain.back() == '\xff') plain.pop_back();
  plain.back() = static_cast<char>(static_cast<uint8_t>(plain.back()) + 1);
  return plain;
}

/// A range of raw keys in two encodings: as it is sent to stores, and as row keys for comparing with region bounds.
struct PlainRange {
  PlainRange(Keyspace keyspace, ByteView start, const std::optional<Bytes>& end)
      : first(PlainBound(keyspace, start)),
        behind(end ? PlainBound(keyspace, *end) : PlainKey(KeyMode::kRaw, Keyspace{keyspace.id + 1}, ByteView())),
        first_row(Memcomparable(first)),
        end_row(Memcomparable(behind)) {}

  /// Returns whether the range ends at or before the end of `region`.
  bool EndsIn(const Region& region) const { return region.end.empty() || region.end >= end_row; }

  Bytes first;
  Bytes behind;
  Bytes first_row;
  Bytes end_row;
};

/// Encodes a region boundary as the key at which a scan continues. The request must name that key, because the next
/// region may have been merged with the previous one. Returns `otherwise` if no merge can happen at `border`.
inline Bytes PlainBorder(const Bytes& border, Bytes otherwise) {
  const Result<RowKeyParts> parts = ParseRowKey(border);
  return MayMergeAt(border) ? PlainBound(parts->keyspace, parts->user_key) : std::move(otherwise);
}

}  // namespace orrery::raw_keys
