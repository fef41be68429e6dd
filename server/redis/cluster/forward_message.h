#pragma once

#include <cstdint>

#include "runtime/base/bytes.h"
#include "runtime/base/time.h"
#include "server/redis/data/storage.h"

/// The messages of RedisMethod::kForward, with which one store has another run a transaction for its clients. The
/// receiver commits only with the sender's permission, so the sender can withdraw until then, and can look up the
/// outcome afterwards. The work and its result are opaque here. Nothing suspends.
namespace orrery {

/// A sender repeats its request so often while it waits.
inline constexpr Duration kRedisForwardPoll = milliseconds(500);
/// How long it asks in vain for a result that it cannot look up.
inline constexpr Duration kRedisForwardSilenceMax = seconds(3);

/// Identifies one attempt to commit, or one part of a reply.
struct RedisForwardAttempt {
  uint64_t run = 0;     ///< Drawn when the work arrives, which it may do twice. 0: none.
  uint64_t number = 0;  ///< From 1. With a commit: the earlier ones of this run had no effect.
  bool operator==(const RedisForwardAttempt&) const = default;
};

/// A request that submits a forwarded transaction, polls it, or permits its commit.
struct RedisForwardRequest {
  uint64_t id = 0;  ///< The same in all requests about one work.
  RedisForwardAttempt permits = {};
  ByteView work = {};  ///< Only in the first request.

  Bytes Encode() const;
  /// kCorruption. `work` points into `bytes`.
  static Result<RedisForwardRequest> Decode(ByteView bytes);
};

/// The state of a forwarded transaction, as the store that runs it reports it.
struct RedisForwardReply {
  enum class Verdict : uint8_t {
    kDone = 1,
    kRunning = 2,    ///< Ask again.
    kPrepared = 3,   ///< It waits for permission.
    kDeclined = 4,   ///< This run has had no effect, and never will.
    kForgotten = 5,  ///< It does not run there now.
    kPart = 6,       ///< It waits until the sender has confirmed a part of the reply, as it would permit a commit.
  };
  Verdict verdict = Verdict::kForgotten;
  RedisForwardAttempt attempt = {};
  RedisCommitId commit = {};  ///< With kPrepared.
  /// With kDone. With kPrepared: what it will be after the commit; empty if that does not follow from the commit.
  /// With kPart: the offset in the reply as a varint, and the bytes from there on.
  ByteView result = {};

  Bytes Encode() const;
  /// kCorruption. `result` points into `bytes`.
  static Result<RedisForwardReply> Decode(ByteView bytes);
};

}  // namespace orrery
