#pragma once

#include <deque>
#include <string>

#include "api/protocol/resp/redis_visit.h"
#include "runtime/log.h"

namespace orrery {

/// Writes a debug line for each reply on one Redis connection, with its command, shortened and without credentials.
/// Nothing suspends.
class RedisVisitLog {
 public:
  /// `log` outlives it.
  RedisVisitLog(Log& log, std::string address) : log_(log), address_(std::move(address)) {}

  void OnCommand(const RedisWords& words);
  void OnReply(const Result<RedisAnswer>& reply);

 private:
  Log& log_;
  std::string address_;
  std::deque<std::string> unanswered_;
  /// A subscriber's replies and a muted client's do not match its commands one to one.
  bool in_step_ = true;
};

}  // namespace orrery
