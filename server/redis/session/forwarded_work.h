#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "server/redis/commands/command.h"

/// One transaction of a session as it travels to another store, and what comes back. Nothing suspends.
namespace orrery {

/// Of the commands, and of their replies. Anything larger runs at the client's own store.
inline constexpr size_t kRedisForwardedBytesMax = size_t{1} << 20;
inline constexpr size_t kRedisForwardedReplyBytesMax = size_t{256} << 10;

struct RedisForwardedWork {
  enum class Kind : uint8_t {
    kTogether = 1,  ///< Commands that may share a transaction with those of other clients.
    kAlone = 2,     ///< One attempt at one command.
    kQueued = 3,    ///< EXEC.
  };
  Kind kind = Kind::kTogether;
  uint32_t database = 0;
  int protocol = 2;
  uint64_t rights_revision = 0;  ///< Authority::Revision() of the sender; 0: access control is off.
  Principal principal = {};
  std::string client = {};  ///< For the audit log.
  RedisPublisherStamp stamp = {};
  bool has_waited = false;
  Bytes position = {};
  std::map<Bytes, uint64_t> watched = {};
  std::vector<RespCommand> commands = {};

  /// The bytes of all but `commands`, which AppendCommand adds.
  Bytes EncodeHead() const;
  static void AppendCommand(const RespCommand& words, Bytes& out);
  /// kCorruption, also for another version.
  static Result<RedisForwardedWork> Decode(ByteView bytes);
};

struct RedisForwardedResult {
  Status status;
  bool needs_own_transaction = false;
  bool goes_on = false;
  std::optional<Duration> waits = {};
  ByteView position = {};
  uint64_t hits = 0;
  uint64_t misses = 0;
  std::vector<ByteView> failed = {};  ///< The names of the commands that were answered with an error.
  ByteView reply = {};

  Bytes Encode() const;
  /// kCorruption. The views point into `bytes`.
  static Result<RedisForwardedResult> Decode(ByteView bytes);
};

}  // namespace orrery
