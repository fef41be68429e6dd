#pragma once

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "api/protocol/resp/redis_visit.h"
#include "server/redis/data/memory_storage.h"

namespace orrery {

struct RedisShared;
struct RedisUser;

/// The commands of one transaction: those between MULTI and EXEC, or a single one. Names are in capitals.
struct RedisRequest {
  RedisCommands commands;
  int protocol = 2;                 ///< Of the connection: 2 or 3.
  bool scripted = false;            ///< A script sent them, so integer replies have passed through a double.
  size_t early = 0;                 ///< For Run(): so many of the commands came before cluster version 3.
  const RedisUser* user = nullptr;  ///< For CheckAsUser; null unless a restricted user sent them.
};

/// A reference Redis that runs the server's own command functions on rows in memory, without sessions, batches, retries
/// or a cluster.
///
/// A comparison with it finds faults in what lies around those functions: sessions, shared commits, retries, streamed
/// replies, the sweeper, the transaction client, regions and recovery. It cannot find a command that is wrong in the
/// same way on every storage, unless CheckRedisRows rejects its rows or RedisExpiryCheck its expiries. For other such
/// mistakes, there are server/redis/testing/transcripts and the independent model in redis_model.h. Tunable sizes have
/// their usual values here.
///
/// A copy has rows of its own. Times are the cluster's, in milliseconds since 1970. Functions may yield, and require
/// commands that are not the session's own (kRedisControl) and have a valid number of words.
class RedisReference {
 public:
  /// kSimple: as stores before cluster version 3.
  enum class Layout : uint8_t { kCurrent, kSimple };

  /// Every request starts in `database`.
  explicit RedisReference(uint32_t database, Layout layout = Layout::kCurrent);

  /// Executes the request and returns a reply for each command.
  std::vector<RedisAnswer> Run(const RedisRequest& request, uint64_t now_ms);
  /// Executes the request and describes the first of `replies` that it cannot have had; empty if there is none. Where
  /// the server chooses (SPOP, RANDOMKEY, ...RANDMEMBER, a page of a cursor), any existing elements are accepted.
  /// The MEMORY USAGE of a sorted set or of a stream with groups, which store hints, only has to be positive.
  /// A command that was refused an expiry of a field is executed as before cluster version 3.
  /// After a write, it also describes what CheckRedisRows finds.
  /// Requires: a reply for each command; in a scan, COUNT directly follows the cursor.
  std::string Check(const RedisRequest& request, const std::vector<RedisAnswer>& replies, uint64_t now_ms);
  /// All elements that such a choosing command could return, without their values.
  std::set<Bytes> Candidates(const RedisWords& words, uint64_t now_ms);

  /// Whether one of the commands may write.
  bool Writes(const RedisCommands& commands) const;
  /// The commands that a script may call.
  RedisCommands Scriptable(RedisCommands commands) const;
  /// The keys that the commands name.
  std::set<Bytes> KeysOf(const RedisCommands& commands) const;
  /// The times in (`after_ms`, `until_ms`] at which a key or a field expires. With `words`, only those that this
  /// command can notice.
  std::set<uint64_t> ExpiriesIn(uint64_t after_ms, uint64_t until_ms, const RedisWords& words = {}) const;
  /// What TYPE replies.
  Bytes TypeOf(const Bytes& key, uint64_t now_ms);
  uint32_t database() const { return database_; }
  const std::map<Bytes, Bytes>& rows() const { return storage_.rows(); }

 private:
  class Execution;

  uint32_t database_;
  Layout layout_;
  std::shared_ptr<RedisShared> shared_;
  RedisMemoryStorage storage_;
};

/// The elements in the reply to a choosing command, each with its value or score if the reply has those.
std::vector<RedisWords> ChosenElements(const RedisWords& words, const RedisAnswer& reply);
/// The index of the cursor among the words of SCAN, HSCAN, SSCAN or ZSCAN; 0 for any other command.
size_t CursorIndex(const RedisWords& words);
/// The command on one line, for reports.
std::string DescribeRedisWords(const RedisWords& words);

}  // namespace orrery
