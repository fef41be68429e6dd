#pragma once

#include <cstdint>
#include <memory>

#include "runtime/base/status.h"
#include "server/redis/data/channels.h"

namespace orrery {

/// The wire formats of a relayed message. A store refuses an unknown format with kCorruption.
enum class RedisRelayFormat : uint8_t {
  kUnnumbered = 1,  ///< Of 0.1.0.
  kNumbered = 2,    ///< Of 0.2.0.
  /// Names a message that must be accepted first, and has the publisher's stamp. If it arrives again, its receivers
  /// are counted again.
  kChained = 3,
};

/// A published message on its way to another store. No function suspends.
struct RedisRelayMessage {
  RedisRelayFormat format = RedisRelayFormat::kNumbered;
  uint64_t sender = 0;                          ///< Drawn at each start of the process.
  uint64_t sequence = 0;                        ///< From 1. 0 in kUnnumbered.
  uint64_t after = 0;                           ///< Only in kChained: an earlier `sequence`, or 0.
  std::shared_ptr<const RedisMessage> message;  ///< Not null.

  Bytes Encode() const;
  /// kCorruption if it is malformed.
  static Result<RedisRelayMessage> Decode(ByteView bytes);
};

}  // namespace orrery
