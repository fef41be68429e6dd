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
  /// `log` must outlive this object.
  RedisVisitLog(Log& log, std::string address) : log_(log), address_(std::move(address)) {}

  void OnCommand(const RedisWords& words);
  void OnReply(const Result<RedisAnswer>& reply);

 private:
  Log& log_;
  std::string address_;
  std::deque<std::string> unanswered_;
  /// False once replies no longer match commands one to one: after a subscription or CLIENT REPLY.
  bool in_step_ = true;
};

}  // namespace orrery
