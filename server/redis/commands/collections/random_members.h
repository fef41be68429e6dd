#pragma once

#include <cstdint>
#include <vector>

#include "server/redis/commands/collections/collection.h"

namespace orrery {

/// Up to this size every member of a collection is equally likely; see RedisRowSampler for larger ones.
inline constexpr uint64_t kRedisExactDrawMembers = 16'384;

/// Random members of a hash, set or sorted set.
struct RedisDrawnRows {
  std::vector<KeyValue> rows;  ///< Full rows, each once.
  std::vector<size_t> order;   ///< For each draw, an index into `rows`.
};

/// Draws `count` times. Without `repeats` the members differ, and are all of them if there are no more. Suspends.
/// Errors as of the transaction; kInvalidArgument also if the rows exceed kRedisMemoryBytesMax.
Result<RedisDrawnRows> DrawRows(RedisCall& call, const RedisCollection& collection, uint64_t count, bool repeats);

}  // namespace orrery
