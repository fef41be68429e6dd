#pragma once

#include <cstdint>

namespace orrery {

/// Continues RedisMethod of api/methods.h.
enum class RedisHintMethod : uint16_t {
  kContended = 193,
  kTakeTurn = 194,
  kEndTurn = 195,
  kPushes = 196,
};

}  // namespace orrery
