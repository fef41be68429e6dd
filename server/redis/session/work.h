#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "server/redis/commands/command.h"

/// The input and output types of the executor (executor.h).
namespace orrery {

class RedisPopConsumer;

/// A command whose name and number of arguments have been validated.
struct RedisOrder {
  const RedisCommand* command = nullptr;
  RespCommand words;
  bool is_tracked = false;  ///< Its client may cache what it reads.

  bool IsCachedRead() const { return is_tracked && (command->flags & (kRedisWrites | kRedisScript)) != kRedisWrites; }
};

/// The progress of a command that may need several transactions. The fields mean the same as in RedisCall.
struct RedisProgress {
  std::optional<Duration> waits = {};
  bool goes_on = false;
  Bytes position = {};
};

/// The commands of one transaction, and all that they need to know about their client. Everything that it points to
/// must outlive it.
struct RedisWork {
  enum class Kind : uint8_t {
    kTogether = 1,  ///< Commands that may share a transaction with those of other clients.
    kAlone = 2,     ///< One step of one command.
    kQueued = 3,    ///< EXEC.
  };
  Kind kind = Kind::kTogether;
  std::span<const RedisOrder> orders = {};
  RedisChoices choices = {};
  RedisProgress progress = {};             ///< For kAlone: the outcome of its last step.
  const RedisVersions* watched = nullptr;  ///< For kQueued.
  RedisPublisherStamp stamp = {};
  std::string_view client_name = {};  ///< For the audit log.
  bool lists_keys = false;            ///< Whether RedisOutcome::keys is wanted.

  // These do not travel to another store.
  uint64_t client = 0;                   ///< The connection's number; 0 at another store.
  Instant arrived = {};                  ///< The commands were wanted until then at least.
  StoreId origin = {};                   ///< The store of the client, unless that is this one.
  bool is_far = false;                   ///< That store is so slow that other clients should not share its commits.
  bool has_room = false;                 ///< The reply may have any size. Others wait meanwhile.
  RedisOutlet* outlet = nullptr;         ///< For kAlone. Null: the reply is held until it is whole.
  RedisPopConsumer* consumer = nullptr;  ///< For kAlone. Null: a pop is final.
};

/// The result of executing a RedisWork, apart from its reply.
struct RedisOutcome {
  /// With all but kEnded the work has had no effect, has added nothing to the reply, and has to run again.
  enum class Verdict : uint8_t {
    kEnded,
    kRunAlone,   ///< It takes too long for a shared transaction.
    kLacksRoom,  ///< Its reply has to wait for memory.
    kNotHere,    ///< This store does not lead its keys.
  };
  /// A command that was answered with an error, while the others of its transaction went on.
  struct Failure {
    const RedisCommand* command = nullptr;
    Bytes kind = "ERR";  ///< The error's first word.
  };
  /// A message to publish once the transaction has taken effect.
  struct Message {
    size_t answer = 0;  ///< Where it belongs in the reply.
    RedisMessage message;
    bool counted = true;                  ///< The number of receivers goes into the reply.
    RedisChannels::Receipt receipt = {};  ///< Once it is sent, until `receivers` is known.
    uint64_t receivers = 0;
  };

  Verdict verdict = Verdict::kEnded;
  Status status = {};  ///< As of RedisService::Atomically. After an error, the reply has to be taken back.
  RedisProgress progress = {};
  std::optional<RedisChoices> choices = {};  ///< As the commands have left them. Nothing: they are unchanged.
  RedisTransaction::Lookups lookups = {};    ///< Of the commands that only read.
  std::vector<Failure> failed = {};
  RedisKeyUse keys = {};
  std::vector<Message> messages = {};  ///< Empty again once they have arrived.
};

}  // namespace orrery
