#pragma once

#include <cstdint>

#include "runtime/base/bytes.h"
#include "runtime/base/key_span.h"

/// How a client's key becomes the key of a row and of a region's border: mode, keyspace, user key, as TiKV's API V2
/// lays them out, then encoded so that what is appended to it (a version) never mixes with other keys.
namespace orrery {

/// The first byte of every key: raw and transactional data never meet.
enum class KeyMode : char { kRaw = 'r', kTransactional = 'x' };

/// A tenant's part of the key space. 24 bits. Zero is the default one.
struct Keyspace {
  uint32_t id = 0;
  friend bool operator==(const Keyspace&, const Keyspace&) = default;
};
inline constexpr char kDefaultKeyspaceName[] = "DEFAULT";
inline constexpr uint32_t kKeyspaceMax = (uint32_t{1} << 24) - 1;
/// PD draws the numbers of new keyspaces from this range. It leaves out the low numbers, which clusters below version 5
/// count up, and as many at the top.
inline constexpr uint32_t kDrawnKeyspaceMin = uint32_t{1} << 16;
inline constexpr uint32_t kDrawnKeyspaceMax = kKeyspaceMax - kDrawnKeyspaceMin;

/// Mode, keyspace and user key one behind the other, not encoded: what clients of API V2 send. Requires: a keyspace of
/// at most kKeyspaceMax.
Bytes PlainKey(KeyMode mode, Keyspace keyspace, ByteView user_key);
/// The row (of raw data) or the start of the rows (of transactional data) of a user key.
Bytes RowKey(KeyMode mode, Keyspace keyspace, ByteView user_key);
void AppendRowKey(KeyMode mode, Keyspace keyspace, ByteView user_key, Bytes& out);

/// All rows of one mode in a keyspace. The span has an end. Requires: a keyspace of at most kKeyspaceMax.
KeySpan RowsOfKeyspace(KeyMode mode, Keyspace keyspace);
/// The keyspace that a row key or a border lies in. Missing bytes count as zeros.
Keyspace KeyspaceOfRow(ByteView row_key);

/// Appends `key` in groups of eight bytes, padded with zeros, each behind it with a byte that tells how many were
/// padded (255 minus that). Encoded keys compare as the keys do, and none is the start of another.
void AppendMemcomparable(ByteView key, Bytes& out);
Bytes Memcomparable(ByteView key);
/// Takes one encoded key off the front of `*in`. kCorruption if it is malformed.
Result<Bytes> TakeMemcomparable(ByteView* in);

/// A row key taken apart.
struct RowKeyParts {
  KeyMode mode = KeyMode::kRaw;
  Keyspace keyspace;
  Bytes user_key;
  ByteView rest;  ///< What stands behind the encoded key: a version, or nothing. Points into the row key.
};
/// kCorruption if `row_key` is none.
Result<RowKeyParts> ParseRowKey(ByteView row_key);

}  // namespace orrery
