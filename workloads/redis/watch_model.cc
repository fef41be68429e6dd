#include "workloads/redis/watch_model.h"

#include <algorithm>

namespace orrery {
namespace {

/// Without the groups of a stream, whose changes do not fire WATCH.
std::vector<RedisAnswer> WatchedContents(RedisReference& state, const Bytes& key, uint64_t now_ms) {
  const bool is_stream = state.TypeOf(key, now_ms) == "stream";
  const RedisWords read = is_stream ? RedisWords{"XRANGE", key, "-", "+"} : RedisWords{"DUMP", key};
  return state.Run({.commands = {read, {"PEXPIRETIME", key}}}, now_ms);
}

}  // namespace

void WatchModel::OnWatch(const Bytes& key, const RedisReference& state, uint64_t from_ms, uint64_t until_ms) {
  if (watched_.contains(key)) return;
  Watched watched{.state = state, .first_type = {}, .last_type = {}};
  watched.first_type = watched.state.TypeOf(key, from_ms);
  watched.last_type = watched.state.TypeOf(key, until_ms);
  watched_.emplace(key, std::move(watched));
}

void WatchModel::OnCommands(const RedisCommands& commands, RedisReference& state, uint64_t now_ms) {
  for (auto& [key, watched] : watched_) {
    for (const RedisWords& words : commands) {
      watched.is_named |= std::ranges::count(words, key) > 0 && state.Writes({words});
    }
    if (!watched.is_named || watched.has_changed) continue;
    watched.has_changed = WatchedContents(watched.state, key, now_ms) != WatchedContents(state, key, now_ms);
  }
}

std::string WatchModel::JudgeExecution(RedisReference& state, uint64_t now_ms) const {
  for (const auto& [key, watched] : watched_) {
    const bool exists = state.TypeOf(key, now_ms) != "none";
    // WATCH does not fire if an absent key is created and then deleted.
    const bool fires =
        watched.first_type == "none" ? exists : watched.last_type != "none" && (watched.has_changed || !exists);
    if (fires) return "EXEC ran, although the watched key '" + Printable(key) + "' had changed";
  }
  return "";
}

std::string WatchModel::JudgeAbort(RedisReference& state, uint64_t until_ms) const {
  for (const auto& [key, watched] : watched_) {
    // The expired fields of a hash are removed at any later time, which fires WATCH.
    if (watched.is_named || watched.first_type == "hash" || watched.first_type != state.TypeOf(key, until_ms))
      return "";
  }
  return "EXEC was aborted, although no watched key had changed";
}

}  // namespace orrery
