#pragma once

#include <concepts>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "api/access/authority.h"
#include "api/limits.h"
#include "api/protocol/resp/resp_reader.h"
#include "api/protocol/resp/resp_writer.h"
#include "server/redis/data/channels.h"
#include "server/redis/data/errors.h"
#include "server/redis/data/redis_transaction.h"

namespace orrery {

class Permit;
class RedisOutlet;
struct RedisShared;
struct RedisCall;
struct RedisCommand;

/// The mode of CLIENT REPLY.
enum class RedisReplies : uint8_t { kOn, kOff, kSkipNext, kSkipThis };

/// What a command without a key covers (cluster_scopes.h).
enum class RedisScope : uint8_t {
  kCluster,      ///< The whole cluster. Clients send it to one node.
  kSlots,        ///< The keys of the node's slots.
  kConnections,  ///< The connections of the node.
  kRepeated,     ///< The whole cluster, but clients send it to every node. So a change that was already made succeeds.
};

/// What a connection has chosen.
struct RedisChoices {
  uint32_t database = 0;
  Bytes name = {};  ///< By CLIENT SETNAME.
  bool authenticated = false;
  Principal principal = {};  ///< Who it is, where access control is on.
  RedisReplies replies = RedisReplies::kOn;
  bool is_evictable = true;        ///< By CLIENT NO-EVICT.
  bool is_cluster_client = false;  ///< It has connected to redis.cluster_address.
};

/// Records a pop so that it can be undone if its client never confirms it.
class RedisPopRecorder {
 public:
  virtual ~RedisPopRecorder() = default;

  /// `element` was taken from the list that word `key` names. Writes in the call's transaction. Suspends.
  virtual Status Record(RedisCall& call, size_t key, bool left, const Bytes& element) = 0;
};

/// One attempt at one command.
struct RedisCall {
  const RedisCommand& command;
  const RespCommand& words;  ///< The command's name and its arguments.
  uint64_t client;           ///< The connection's number.
  RedisChoices& choices;
  RedisShared& shared;
  RedisTransaction& transaction;
  RespWriter& reply;
  RedisOutlet* outlet = nullptr;  ///< Null: the reply is held until it is whole.
  Permit* permit = nullptr;       ///< Null: access control is off, or the command uses no data.

  /// The answer says that there is nothing yet: it is to be given after so long (0: never) if there is nothing by then.
  std::optional<Duration> waits = {};
  /// There is more to do than one transaction should: run it again.
  bool goes_on = false;
  /// Where it stands, if it runs again.
  Bytes position = {};
  /// To be told once the transaction has taken effect. Unless it is a script, the answer is then how many have heard
  /// it.
  std::vector<RedisMessage> publishes = {};
  /// It has waited for its keys before: one that holds something else now is still waited for.
  bool has_waited = false;
  /// Not null if other clients' commands run in the same transaction, and wait for this one. One that takes too long
  /// for that sets it and returns an error: it runs again, alone.
  bool* needs_own_transaction = nullptr;
  RedisPopRecorder* consumer = nullptr;     ///< For kRedisRedelivers. Null: this pop is final.
  bool has_deleted_fields = false;          ///< HEXPIRE and its like were given a time that has passed.
  RedisScope scope = RedisScope::kCluster;  ///< Another one only if a cluster client itself has sent the command.

  /// Requires: there is such a word.
  const Bytes& operator[](size_t index) const { return words[index]; }
  size_t size() const { return words.size(); }
  Bytes Place(size_t index) const { return RedisPlace(choices.database, words[index]); }
  /// The places of every `step`-th word from `first` on. May yield.
  std::vector<Bytes> Places(size_t first, size_t step = 1) const;
  /// At most kRedisRowsPerRead words: every `step`-th from `first` on. May yield.
  std::vector<Bytes> Batch(size_t first, size_t step = 1) const;
  RedisTrash& trash() const { return transaction.trash(); }
  /// The record of the key that is this word. An error if it is of another type. A string has its whole value.
  Result<std::optional<RedisRecord>> Find(size_t index, RedisType type);
  /// As RedisString::Replace.
  Status PutString(const Bytes& place, RedisRecord record);
  /// Gives `record`, which is that of word 1, an expiry (0: none). Removes the key if that has passed.
  Status SetExpiry(RedisRecord& record, uint64_t expires_ms);

  // These write the last value of the reply, and return Ok for the command to return. May yield.
  Status ReplyOk() const;
  Status ReplyNull() const;
  Status ReplyBulk(ByteView bytes) const;
  Status ReplyInteger(std::integral auto number) const {
    reply.Integer(static_cast<int64_t>(number));
    return Status::Ok();
  }
};

/// For a command with all its repetitions, or for one page of a long reply. Clients wait for seconds.
inline constexpr Duration kRedisPatience = seconds(10);

/// Carries a command out in its transaction and writes one answer. An error means that it changes nothing: of
/// kInvalidArgument the words are the answer. Suspends.
using RedisRun = Status (*)(RedisCall& call);

/// What else there is to know of a command. COMMAND tells it.
enum RedisFlag : uint32_t {
  kRedisWrites = 1,
  kRedisReads = 2,
  kRedisBlocks = 4,    ///< May wait for others.
  kRedisPushes = 8,    ///< Adds to a key that others may wait for.
  kRedisNoAuth = 16,   ///< Also for clients that have not said the password.
  kRedisControl = 32,  ///< Done by the session itself, outside of transactions.
  /// Needs nothing but the records of its keys and the members that the flags below name, and so may share a
  /// transaction with others (batches.h).
  kRedisRecords = 64,
  kRedisBlind = 128,  ///< Writes without having read, unless its options ask for it.
  // Which members of its first key it reads. They are prefetched; a wrong guess costs time only.
  kRedisMembers = 256,      ///< Every word after the key.
  kRedisFieldPairs = 512,   ///< The first word of each pair after the key.
  kRedisScorePairs = 1024,  ///< The second word of each pair that ends the command.
  kRedisPops = 2048,        ///< An end of a list. It shares a transaction only without a count.
  kRedisNoScript = 4096,    ///< Scripts may not call it. Nor may they call those with kRedisControl.
  kRedisScript = 8192,      ///< Runs a script.
  // What a command with kRedisBlocks waits for, unless it is a list.
  kRedisAwaitsSortedSet = 16384,
  kRedisAwaitsStream = 32768,
  kRedisRedelivers = 65536,  ///< A pop that can be undone if its client does not confirm it (redelivery.h).
  kRedisPublishes = 131072,
  kRedisKeyOptions = 262144,  ///< Its options may name further keys, which KeysIn() leaves out.
};

struct RedisCommand {
  std::string_view name;  ///< In small letters.
  /// How many words it takes; if negative, at least so many.
  int arity = 1;
  uint32_t flags = 0;
  RedisRun run = nullptr;  ///< Null: kRedisControl.
  // Where its keys stand: words from the first to the last (negative: from the end), so many apart. 0: it has none, or
  // they cannot be told like this.
  int first_key = 0;
  int last_key = 0;
  int key_step = 0;
  int counted_at = 0;  ///< If not 0: this word says how many more keys follow it.
  /// If not empty: behind this word, which is in capitals, stand keys and then as many other words.
  std::string_view halved_behind = {};

  bool TakesWords(size_t count) const {
    return arity >= 0 ? count == static_cast<size_t>(arity) : count >= static_cast<size_t>(-arity);
  }
  /// Whether it names keys, or may.
  bool TakesKeys() const { return first_key != 0 || counted_at != 0 || !halved_behind.empty(); }
  /// Indexes of those that stand among `words`. Requires: TakesWords(words.size()).
  std::vector<size_t> KeysIn(std::span<const Bytes> words) const;
};

// The commands of this folder, by what it works on.
std::span<const RedisCommand> RedisServerCommands();
std::span<const RedisCommand> RedisSessionCommands();
std::span<const RedisCommand> RedisKeyCommands();
std::span<const RedisCommand> RedisStringCommands();
std::span<const RedisCommand> RedisCounterCommands();
std::span<const RedisCommand> RedisCommonStringCommands();
std::span<const RedisCommand> RedisBitCommands();
std::span<const RedisCommand> RedisBitFieldCommands();
std::span<const RedisCommand> RedisHashCommands();
std::span<const RedisCommand> RedisSetCommands();
std::span<const RedisCommand> RedisListCommands();
std::span<const RedisCommand> RedisSortedSetCommands();
std::span<const RedisCommand> RedisScoreRangeCommands();
std::span<const RedisCommand> RedisSortedSetUnionCommands();
std::span<const RedisCommand> RedisRandomHashCommands();
std::span<const RedisCommand> RedisRandomSetCommands();
std::span<const RedisCommand> RedisRandomSortedSetCommands();
std::span<const RedisCommand> RedisSortCommands();
std::span<const RedisCommand> RedisStreamCommands();
std::span<const RedisCommand> RedisChannelCommands();
std::span<const RedisCommand> RedisTopologyCommands();
std::span<const RedisCommand> RedisHyperLogLogCommands();
std::span<const RedisCommand> RedisFieldExpiryCommands();
std::span<const RedisCommand> RedisGeoCommands();
std::span<const RedisCommand> RedisGeoSearchCommands();
std::span<const RedisCommand> RedisDumpCommands();
std::span<const RedisCommand> RedisRestoreCommands();
std::span<const RedisCommand> RedisObjectCommands();

// Errors, as of server/redis/data/errors.h.
Status RedisWrongCount(const RedisCommand& command);
Status RedisBadExpiry(const RedisCommand& command);

}  // namespace orrery
