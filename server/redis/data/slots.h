#pragma once

#include <cstdint>

#include "runtime/base/bytes.h"

namespace orrery {

inline constexpr uint32_t kRedisSlots = 16384;

/// The slot of a key in Redis Cluster. May yield.
uint32_t RedisSlotOf(ByteView key);

/// A range of slots, both ends included. The default is all slots.
struct RedisSlots {
  uint32_t first = 0;
  uint32_t last = kRedisSlots - 1;

  bool operator==(const RedisSlots&) const = default;
  bool is_whole() const { return *this == RedisSlots(); }
  bool Has(uint32_t slot) const { return first <= slot && slot <= last; }
  /// May yield.
  bool HasKey(ByteView key) const { return is_whole() || Has(RedisSlotOf(key)); }
  /// This range's share of `total`. The shares of ranges that cover all slots add up to `total`.
  uint64_t ShareOf(uint64_t total) const { return total * (last + 1) / kRedisSlots - total * first / kRedisSlots; }
};

}  // namespace orrery
