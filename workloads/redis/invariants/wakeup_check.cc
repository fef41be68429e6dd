#include "workloads/redis/invariants/wakeup_check.h"

#include <iterator>

#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

/// Together less than the two seconds after which a blocked client polls.
constexpr Duration kTimeToBlock = milliseconds(300);
constexpr Duration kTimeToWake = milliseconds(1200);

}  // namespace

Status CheckWakeups(Runtime& runtime, std::span<RedisVisit> pushers, std::span<RedisVisit> waiters, const Bytes& prefix,
                    Deadline deadline) {
  struct Exchange {
    RedisWords wait;
    RedisWords push;
  };
  const Deadline served = deadline.Earlier(Deadline::After(runtime.clock.Now(), kTimeToBlock + kTimeToWake));
  std::vector<Exchange> exchanges;
  for (RedisVisit& waiter : waiters) {
    const Bytes key = prefix + "/" + waiter.address();
    const Exchange kinds[] = {
        {.wait = {"BLPOP", key, "0"}, .push = {"RPUSH", key, "pushed"}},
        {.wait = {"BZPOPMIN", key, "0"}, .push = {"ZADD", key, "1", "pushed"}},
        {.wait = {"XREAD", "BLOCK", "0", "STREAMS", key, "0"}, .push = {"XADD", key, "*", "f", "pushed"}}};
    exchanges.push_back(kinds[exchanges.size() % std::size(kinds)]);
    ORRERY_RETURN_IF_ERROR(waiter.Send({exchanges.back().wait}, deadline));
  }
  runtime.scheduler.SleepFor(kTimeToBlock);
  for (size_t i = 0; i < waiters.size(); ++i) {
    ORRERY_RETURN_IF_ERROR(pushers[(i + 1) % pushers.size()].Send({exchanges[i].push}, deadline));
  }
  for (RedisVisit& pusher : pushers) {
    ORRERY_ASSIGN_OR_RETURN(const RedisAnswer pushed, pusher.TakeAnswer(deadline));
    ORRERY_RETURN_IF_ERROR(pushed.Outcome());
  }
  for (size_t i = 0; i < waiters.size(); ++i) {
    const Result<RedisAnswer> answer = waiters[i].TakeAnswer(served);
    const std::string who = exchanges[i].wait.front() + " at " + waiters[i].address();
    if (answer.code() == StatusCode::kUnknownOutcome || served.PassedAt(runtime.clock.Now())) {
      return Status(StatusCode::kTimeout, who + " was not woken by a push at another store");
    }
    ORRERY_RETURN_IF_ERROR(answer.ok() ? answer->Outcome() : answer.status());
    if (answer->ToString().find("pushed") == std::string::npos) {
      return Status(StatusCode::kCorruption, who + " returned " + answer->ToString());
    }
  }
  return Status::Ok();
}

}  // namespace orrery
