#pragma once

#include <cstdint>

#include "runtime/base/bytes.h"
#include "runtime/base/time.h"

/// RedisMethod::kForward: one store has another run a transaction of its clients. The work and its result are opaque
/// here. Nothing suspends.
namespace orrery {

/// A write runs only if it arrives within this time of being sent, so that it cannot overwrite later ones.
inline constexpr Duration kRedisForwardAgeMax = seconds(1);
/// A sender repeats its request so often while it waits.
inline constexpr Duration kRedisForwardPoll = seconds(1);
/// After so long without an answer the outcome is unknown. The receiver then no longer begins to commit.
inline constexpr Duration kRedisForwardSilenceMax = seconds(3);

/// A moment of one process.
struct RedisProcessTime {
  uint64_t boot = 0;  ///< Drawn at each start; 0: unknown.
  Duration uptime = {};
};

struct RedisForwardRequest {
  /// Drawn at each start of the sending process. 0: the work only reads, and the other numbers do not count.
  uint64_t sender = 0;
  /// A sender has one write at a time in each slot, with rising sequence numbers.
  uint64_t slot = 0;
  uint64_t sequence = 0;
  RedisProcessTime sent = {};  ///< Of the receiver, at or before the first sending.
  ByteView work = {};

  Bytes Encode() const;
  /// kCorruption. `work` points into `bytes`.
  static Result<RedisForwardRequest> Decode(ByteView bytes);
};

struct RedisForwardReply {
  enum class Verdict : uint8_t {
    kDone = 1,
    kRunning = 2,    ///< Ask again.
    kDeclined = 3,   ///< It has had no effect, and never will.
    kStale = 4,      ///< The same as far as this boot is concerned, because of its time.
    kForgotten = 5,  ///< Nobody knows.
  };
  Verdict verdict = Verdict::kDone;
  RedisProcessTime now = {};
  ByteView result = {};  ///< With kDone.

  Bytes Encode() const;
  /// kCorruption. `result` points into `bytes`.
  static Result<RedisForwardReply> Decode(ByteView bytes);
};

}  // namespace orrery
