#pragma once

#include <optional>
#include <utility>

#include "api/keys/keys.h"
#include "api/limits.h"
#include "api/region.h"

/// How KvClient spells its users' keys and ranges for stores. Internal; nothing here suspends.
namespace orrery::raw_keys {

/// A bound may be longer than any key: a scan continues at its last key plus a zero byte. Stores are sent the first
/// possible key after such a bound, or the end of the keyspace.
inline Bytes PlainBound(Keyspace keyspace, ByteView bound) {
  Bytes plain = PlainKey(KeyMode::kRaw, keyspace, bound.substr(0, kKeyBytesMax));
  if (bound.size() <= kKeyBytesMax) return plain;
  while (plain.back() == '\xff') plain.pop_back();
  plain.back() = static_cast<char>(static_cast<uint8_t>(plain.back()) + 1);
  return plain;
}

/// A range as it is sent, and as regions are compared with it.
struct PlainRange {
  PlainRange(Keyspace keyspace, ByteView start, const std::optional<Bytes>& end)
      : first(PlainBound(keyspace, start)),
        behind(end ? PlainBound(keyspace, *end) : PlainKey(KeyMode::kRaw, Keyspace{keyspace.id + 1}, ByteView())),
        first_row(Memcomparable(first)),
        end_row(Memcomparable(behind)) {}

  /// Whether nothing of it lies behind `region`.
  bool EndsIn(const Region& region) const { return region.end.empty() || region.end >= end_row; }

  Bytes first;
  Bytes behind;
  Bytes first_row;
  Bytes end_row;
};

/// The first key of a region, as stores are sent it. The next region of a walk may have been merged with the last one,
/// so the request must say where to go on. `otherwise`: for borders at which no merge can happen.
inline Bytes PlainBorder(const Bytes& border, Bytes otherwise) {
  const Result<RowKeyParts> parts = ParseRowKey(border);
  return MayMergeAt(border) ? PlainBound(parts->keyspace, parts->user_key) : std::move(otherwise);
}

}  // namespace orrery::raw_keys
