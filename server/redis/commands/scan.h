#pragma once

#include <cstdint>

#include "runtime/base/bytes.h"

namespace orrery {

struct RedisCall;

/// What SCAN and its like are asked for: a cursor, and behind it MATCH, COUNT and TYPE.
struct RedisScan {
  Bytes position;       ///< Where the cursor stands; empty: at the beginning.
  Bytes pattern = "*";  ///< MATCH
  uint32_t count = 10;  ///< COUNT
  Bytes type;           ///< TYPE; empty: any.
  bool fields = false;  ///< NOVALUES: of a hash, without what they hold.
};
/// `cursor`: the word that is one. Its position must begin with `scope`, which tells kinds of scans apart.
/// kInvalidArgument with Redis' words.
Result<RedisScan> ParseScan(const RedisCall& call, size_t cursor, ByteView scope);

}  // namespace orrery
