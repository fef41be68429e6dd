#pragma once

#include <map>
#include <string>

#include "workloads/redis/reference.h"

namespace orrery {

/// Predicts whether the EXEC of one connection must run or must be aborted, from the contents of the keys that it
/// watches. Only that connection writes them. Times are the cluster's, in milliseconds since 1970. Functions that take
/// a reference only read it, and may yield.
class WatchModel {
 public:
  /// A WATCH of `key` ran between the two times. A key that is watched already stays as it was then.
  void OnWatch(const Bytes& key, const RedisReference& state, uint64_t from_ms, uint64_t until_ms);
  /// The commands have run, and have left `state` at `now_ms`.
  void OnCommands(const RedisCommands& commands, RedisReference& state, uint64_t now_ms);

  /// EXEC ran at `now_ms` on `state`. Describes why it must not have; empty if it may.
  std::string JudgeExecution(RedisReference& state, uint64_t now_ms) const;
  /// EXEC was aborted no later than `until_ms`. Describes why it must not have been; empty if it may.
  std::string JudgeAbort(RedisReference& state, uint64_t until_ms) const;

 private:
  struct Watched {
    RedisReference state;
    Bytes first_type;  ///< As TYPE replied at the earliest and the latest time of the WATCH.
    Bytes last_type;
    bool is_named = false;     ///< By a command that writes.
    bool has_changed = false;  ///< It has had other contents since.
  };

  std::map<Bytes, Watched> watched_;
};

}  // namespace orrery
