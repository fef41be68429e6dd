#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "api/limits.h"
#include "runtime/base/bytes.h"
#include "runtime/base/random.h"

/// Stores name Redis keys to each other by digest, so that messages and tables stay small. Digests only carry hints: a
/// collision causes a needless wait or wakeup, never a wrong result. Nothing here suspends.
namespace orrery {

using RedisDigest = uint64_t;

/// `place`: RedisPlace. Part of the wire format.
inline RedisDigest RedisDigestOf(ByteView place) {
  return Hash64(place.substr(0, kKeyBytesMax));
}

/// Appends digests as the last field of a message.
inline void AppendRedisDigests(std::span<const RedisDigest> digests, Bytes& message) {
  for (const RedisDigest digest : digests) Encoder(message).Fixed64(digest);
}

/// Reads that field. With more than `count_max`, or a partial one, Decoder::Finish fails.
inline std::vector<RedisDigest> TakeRedisDigests(Decoder& decoder, size_t count_max) {
  std::vector<RedisDigest> digests;
  while (decoder.ok() && !decoder.AtEnd() && digests.size() < count_max) digests.push_back(decoder.Fixed64());
  return digests;
}

}  // namespace orrery
