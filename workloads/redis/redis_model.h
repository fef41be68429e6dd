#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "api/protocol/resp/redis_visit.h"
#include "runtime/base/random.h"

namespace orrery {

/// Some of Redis' commands, over keys in memory: what a server should answer. It knows the commands that the functions
/// below make, APPEND and STRLEN. None meets a wrong type, and time stands still. Hashes and sets are told in the order
/// of their members, as Orrery does. A value.
class RedisModel {
 public:
  /// Carries it out. The answer is as of RedisAnswer::ToString.
  std::string Answer(const RedisWords& words);

 private:
  struct Value {
    Bytes text = {};
    std::deque<Bytes> elements = {};
    std::map<Bytes, int64_t> members = {};  ///< Of a hash, a set or a sorted set.
    int64_t expires_ms = -1;

    bool absent() const { return text.empty() && elements.empty() && members.empty(); }
  };

  // Each hands on to the next what it does not know.
  std::string OfKey(const RedisWords& words);
  std::string OfString(const RedisWords& words);
  std::string OfList(const RedisWords& words);
  std::string OfMembers(const RedisWords& words);
  std::string OfScores(const RedisWords& words);

  std::map<Bytes, Value> values_;
};

// A shelf is ten keys that begin with its name: two each of strings, hashes, sets, lists and sorted sets.

/// A few commands that read and write, most of them about keys of one type.
RedisCommands DrawShelfCommands(const Bytes& shelf, Random& random);
/// The same about its strings: such commands share transactions.
RedisCommands DrawStringCommands(const Bytes& shelf, Random& random);
/// The same about the members of one of its collections: some fill it, a read ends their transaction, and the others
/// change what was stored.
RedisCommands DrawMemberCommands(const Bytes& shelf, Random& random);
/// Commands that read each of its keys as a whole.
RedisCommands ShelfReads(const Bytes& shelf);

}  // namespace orrery
