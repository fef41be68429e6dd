#pragma once

#include <doctest/doctest.h>

#include <span>

#include "server/redis/testing/memory_server.h"

namespace orrery::testing {

/// A test client that runs Redis commands on a RedisMemoryStorage. Command names must be in lowercase.
class RedisMemoryClient : public RedisMemoryServer {
 public:
  /// What is answered. It must not be an error.
  Bytes operator()(const RespCommand& words) {
    Bytes reply = Together({&words, 1});
    REQUIRE_MESSAGE(!reply.starts_with('-'), reply);
    return reply;
  }
  /// The answers of one transaction.
  Bytes Together(std::span<const RespCommand> commands) {
    RespWriter reply;
    RedisTransaction transaction(storage, Deadline::Never());
    for (const RespCommand& words : commands) {
      RedisCall call = CallOf(words, transaction, reply);
      const size_t savepoint = transaction.Save();
      const size_t begin = reply.size();
      const Status status = call.command.run(call);
      if (status.ok()) continue;
      transaction.ReturnTo(savepoint);
      reply.ReturnTo(begin);
      reply.Error(RedisErrorWords(status));
    }
    REQUIRE(transaction.Commit().ok());
    return reply.out();
  }
};

}  // namespace orrery::testing
