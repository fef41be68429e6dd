#pragma once

#include <cstdint>

#include "runtime/base/bytes.h"
#include "runtime/base/status.h"
#include "server/redis/data/slots.h"

namespace orrery {

struct RedisCall;

/// What SCAN and its like are asked for: a cursor, and behind it MATCH, COUNT and TYPE.
struct RedisScan {
  Bytes position;       ///< Where the cursor stands; empty: at the beginning.
  Bytes pattern = "*";  ///< MATCH
  uint32_t count = 10;  ///< COUNT
  Bytes type;           ///< TYPE; empty: any.
  bool fields = false;  ///< NOVALUES: of a hash, without what they hold.
  /// The node's slots when the scan began. It keeps them, so that it misses no key if they change.
  RedisSlots slots;
};
/// `cursor`: the word that is one. Its position must begin with `scope`, which tells kinds of scans apart.
/// kInvalidArgument with Redis' words.
Result<RedisScan> ParseScan(const RedisCall& call, size_t cursor, ByteView scope);
/// Returns a new cursor, from which ParseScan gets `position` and `slots`. Suspends.
uint64_t KeepScanCursor(const RedisCall& call, const Bytes& position, RedisSlots slots);

}  // namespace orrery
