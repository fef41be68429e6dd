#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <span>
#include <vector>

#include "runtime/base/ids.h"
#include "runtime/base/status.h"
#include "runtime/base/time.h"
#include "runtime/fiber/timer.h"
#include "runtime/rpc/rpc_server.h"
#include "server/redis/data/key_digest.h"

namespace orrery {

struct Runtime;

/// A request for pushes is answered after this long even if there are none.
inline constexpr Duration kRedisPushHeartbeat = seconds(2);

/// A part of a push log. As a request it has no keys, and its position is that of the last reply.
struct RedisPushes {
  uint64_t log = 0;       ///< Drawn at each start of the process; 0: unknown.
  uint64_t position = 0;  ///< How many keys were appended up to the end of this part.
  bool missed = false;    ///< The log does not reach back to the requested position: any key may have been pushed to.
  std::vector<RedisDigest> keys = {};

  Bytes Encode() const;
  /// kCorruption.
  static Result<RedisPushes> Decode(ByteView bytes);
};

/// An in-memory log of the latest keys at which this store has written a list, sorted set or stream. Stores with
/// blocked clients follow it (push_follower.h). A request is held until the log grows past its position, so a lost
/// reply loses nothing. Never suspends.
class RedisPushLog {
 public:
  /// Serves from now on. `runtime` outlives it, and `server` handles no request after its end.
  RedisPushLog(Runtime& runtime, RpcServer& server);

  /// After the commit.
  void Append(std::span<const RedisDigest> keys);
  /// Answers the requests that are held, which would delay a shutdown.
  void AnswerAll();
  /// At most one for each node, and 4,096 in all.
  size_t held_requests() const { return held_.size(); }

 private:
  struct HeldRequest {
    uint64_t position = 0;
    Responder responder;
  };

  void Receive(NodeId from, ByteView bytes, Responder responder);
  Bytes Since(uint64_t log, uint64_t position) const;

  Runtime& runtime_;
  const uint64_t id_;
  std::deque<RedisDigest> keys_;
  uint64_t end_ = 0;
  std::map<NodeId, HeldRequest> held_;
  Timer heartbeat_;
};

}  // namespace orrery
