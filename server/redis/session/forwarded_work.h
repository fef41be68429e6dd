#pragma once

#include <cstdint>
#include <vector>

#include "server/redis/commands/command_table.h"
#include "server/redis/session/work.h"

/// Encodes the work that is forwarded to another store, and the outcome that comes back. Nothing suspends.
namespace orrery {

/// Of the commands. Larger ones run at the client's own store.
inline constexpr size_t kRedisForwardedBytesMax = size_t{1} << 20;

/// `rights_revision`: Authority::Revision() of the sender; 0 if access control is off.
Bytes EncodeRedisWork(const RedisWork& work, int protocol, uint64_t rights_revision);

/// Decoded work from another store. It owns everything that `work` points to, except for the client's name.
struct RedisReceivedWork {
  RedisWork work;
  int protocol = 2;
  uint64_t rights_revision = 0;
  std::vector<RedisOrder> orders;
  RedisVersions watched;
};
/// False: it is malformed, of another version, or has an unknown command. `bytes` outlives `received`, which must not
/// be moved afterwards.
bool DecodeRedisWork(ByteView bytes, const RedisCommandTable& commands, RedisReceivedWork& received);

/// It carries the reply from byte `sent` on; the earlier bytes have gone in parts. Requires: kEnded or kRunAlone.
Bytes EncodeRedisOutcome(const RedisOutcome& outcome, const RespWriter& reply, size_t sent);
/// Completes the reply, whose parts have been appended from `begin` on. Its status is kUnknownOutcome if `bytes` is
/// malformed. May yield.
RedisOutcome DecodeRedisOutcome(ByteView bytes, const RedisCommandTable& commands, RespWriter& reply, size_t begin);

}  // namespace orrery
