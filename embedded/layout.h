#pragma once

#include <cstdint>

#include "api/timestamp.h"
#include "runtime/base/bytes.h"

/// What stands in the engine of an embedded database. Stored: layouts are frozen by golden tests.
///
///   family  key                                  value
///   data    the user's key                       row: what the key holds now
///   write   memcomparable key, ~until:u64        row: what it held until the commit at `until`
///   meta    "u/expiry/" ms:u64 key               nothing: the key may have expired by then
///           "u/replaced/" until:u64 key          nothing: there is a version of that name
///           "u/newest"                           the last commit's timestamp
///           "u/kept_since"                       from when on all versions are there; the largest number: none is kept
///
///   row     := commit:u64 payload        payload := expires_ms:varint value
///
/// Numbers in keys are big-endian, `~until` inverted: later versions come first. See docs/internals/decisions/0013.
namespace orrery::embedded {

inline constexpr ByteView kNewestKey = "u/newest";
inline constexpr ByteView kKeptSinceKey = "u/kept_since";
inline constexpr ByteView kExpiryMarks = "u/expiry/";
inline constexpr ByteView kReplacedMarks = "u/replaced/";

/// A row taken apart; points into it.
struct Row {
  Timestamp commit;
  uint64_t expires_ms = 0;  ///< Since 1970; 0: never.
  ByteView value;

  bool ExpiredAt(Timestamp at) const { return expires_ms != 0 && expires_ms <= PhysicalMs(at); }
};

/// What a put brings along; the writer sets the commit in front of it.
Bytes EncodePayload(uint64_t expires_ms, ByteView value);
Bytes EncodeRow(Timestamp commit, ByteView payload);
/// kCorruption if malformed.
Result<Row> DecodeRow(ByteView bytes);
/// The same without a commit. Requires: EncodePayload made it.
Row RowOfPayload(ByteView payload);

/// Where stands what `key` held until `until`.
Bytes VersionKey(ByteView key, Timestamp until);
struct VersionKeyParts {
  Bytes key;
  Timestamp until;
};
/// kCorruption if it is none.
Result<VersionKeyParts> ParseVersionKey(ByteView bytes);

/// What has to be looked at when its time comes: marks of a kind stand in the order of `when`.
Bytes MarkKey(ByteView kind, uint64_t when, ByteView key);
struct MarkKeyParts {
  uint64_t when = 0;
  ByteView key;  ///< Points into it.
};
/// Requires: it begins with `kind`. kCorruption if malformed.
Result<MarkKeyParts> ParseMarkKey(ByteView kind, ByteView bytes);

Bytes EncodeTimestamp(Timestamp timestamp);
Result<Timestamp> DecodeTimestamp(ByteView bytes);

}  // namespace orrery::embedded
