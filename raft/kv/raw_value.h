#pragma once

#include <cstdint>

#include "runtime/base/bytes.h"

/// How the values of raw rows are stored, byte by byte as TiKV's API V2 does it:
///
///   stored := value [expires_s:u64, big-endian, if flag 1 is set] flags:u8
namespace orrery {

struct RawValue {
  ByteView value;
  /// Seconds since 1970 from which on the row counts as absent; 0: it never expires.
  uint64_t expires_s = 0;

  /// `clock_ms` is the clock of the region that holds the row: all replicas judge by it, and so does the next leader.
  bool ExpiredAt(uint64_t clock_ms) const { return expires_s != 0 && expires_s <= clock_ms / 1000; }
};

/// Makes a client's value the stored one, in place.
void AppendRawSuffix(uint64_t expires_s, Bytes& value);
Bytes EncodeRawValue(const RawValue& value);
/// kCorruption if `stored` is no raw value. The view points into it.
Result<RawValue> DecodeRawValue(ByteView stored);

}  // namespace orrery
