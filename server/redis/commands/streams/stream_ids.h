#pragma once

#include <cstdint>

#include "server/redis/data/layout.h"

/// The IDs of stream entries, as clients write them and as they are stored.
namespace orrery {

inline constexpr RedisStreamId kRedisStreamIdMax = {UINT64_MAX, UINT64_MAX};

/// A range of stream IDs from `first` to `last` inclusive, with a limit and a direction.
struct RedisStreamQuery {
  RedisStreamId first;
  RedisStreamId last = kRedisStreamIdMax;
  uint32_t limit = UINT32_MAX;  ///< At least 1.
  bool reverse = false;
};

/// Requires: `id` is less than kRedisStreamIdMax.
RedisStreamId NextStreamId(const RedisStreamId& id);
/// "5-3".
Bytes StreamIdText(const RedisStreamId& id);

// Parsers fail with kInvalidArgument and Redis' error text, and may yield.

/// "5-3", or "5", which means 5-`sequence`.
Result<RedisStreamId> ParseStreamId(ByteView text, uint64_t sequence = 0);
/// As ParseStreamId, but also "-" and "+" for the least and the greatest ID.
Result<RedisStreamId> ParseStreamBound(ByteView text, uint64_t sequence = 0);
/// An end of a range: a bound, or "(" and an ID that is left out.
Result<RedisStreamId> ParseStreamRangeEnd(ByteView text, bool is_last);

/// Sixteen bytes that compare as the IDs do.
Bytes OrderedStreamId(const RedisStreamId& id);
/// A part that is missing reads as 0.
RedisStreamId StreamIdOf(ByteView ordered);

/// The compact form, for values.
void EncodeStreamId(Encoder& encoder, const RedisStreamId& id);
RedisStreamId DecodeStreamId(Decoder& decoder);

}  // namespace orrery
