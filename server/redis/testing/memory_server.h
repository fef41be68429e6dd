#pragma once

#include "server/redis/commands/shared.h"
#include "server/redis/data/memory_storage.h"
#include "server/redis/session/all_commands.h"

namespace orrery::testing {

/// What Redis commands need in order to run on a RedisMemoryStorage, for one client.
struct RedisMemoryServer {
  /// The call refers to its arguments and to this object. Requires: the command exists.
  RedisCall CallOf(const RespCommand& words, RedisTransaction& transaction, RespWriter& reply) {
    return {.command = *shared.commands.Find(words.front()),
            .words = words,
            .client = 1,
            .choices = choices,
            .shared = shared,
            .transaction = transaction,
            .reply = reply};
  }

  RedisMemoryStorage::ScanCost cost;
  RedisMemoryStorage storage{&cost};
  RedisShared shared{AllRedisCommands(), Random(1), "", "here"};
  RedisChoices choices;
};

}  // namespace orrery::testing
