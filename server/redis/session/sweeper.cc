#include "server/redis/session/sweeper.h"

#include <algorithm>

#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/base/tunable_size.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/runtime.h"
#include "server/redis/data/event_setting.h"
#include "server/redis/session/service.h"

namespace orrery {
namespace {

constexpr TunableSize kPortionRows("size.redis.swept_rows", 512);
constexpr TunableDuration kBetweenPasses("timeout.redis.sweep_interval", milliseconds(250), milliseconds(20));
/// After a portion of which less than this part was dead.
constexpr Duration kAfterPoorPortion = milliseconds(10);
constexpr size_t kPoorPart = 8;
constexpr TunableDuration kAfterError("timeout.redis.sweep_after_error", seconds(10), milliseconds(50));

bool HasWriter(RedisService& service, const Bytes& place) {
  const std::vector<Bytes> places = {place};
  return !RedisTurns::Turn(service.shared().turns, places)
              .Take(Deadline::After(service.runtime().clock.Now(), Duration(1)));
}

}  // namespace

RedisSweeper::RedisSweeper(RedisService& service)
    : service_(service), writes_(due_, [](ByteView place) { return Bytes(place); }) {
  due_.NoteUnread(RedisDataSpan());
}

void RedisSweeper::Start() {
  sweeping_ = service_.runtime().domain.Spawn("redis sweeper", [this] { Run(); });
}

void RedisSweeper::OnCommit(const std::vector<KeyValue>& changes) {
  RedisRowJudge judge;
  for (const auto& [row, head] : changes) {
    if (head.empty()) {
      writes_.OnReplaced(row);
    } else {
      writes_.OnPut(judge, row, head);
    }
    YieldAfterWork(WorkOfBytes(4 * row.size()));
  }
}

void RedisSweeper::Run() {
  Runtime& runtime = service_.runtime();
  const KeySpan all = RedisDataSpan();
  std::vector<Bytes> timers;
  for (Bytes from = all.begin;;) {
    if (timers.empty()) timers = due_.FireTimers(seen_ms_, kPortionRows.Get());
    Portion portion;
    const Status swept = service_.Atomically({}, [&](RedisTransaction& transaction) -> Status {
      ORRERY_ASSIGN_OR_RETURN(portion, Sweep(transaction, timers, from));
      return Status::Ok();
    });
    if (!swept.ok()) {
      ++counts_.failures;
      ORRERY_LOG(runtime.log, LogLevel::kWarn, "redis", "the sweeper cannot remove expired keys: {}", swept.ToString());
      runtime.scheduler.SleepFor(kAfterError.Get());
      continue;
    }
    counts_.Add(portion.removed);
    for (const Bytes& place : std::exchange(timers, {})) due_.EndTimer(place);
    if (!portion.visited.empty()) due_.Finish(portion.visited);
    from = portion.visited.end == all.end ? all.begin : portion.visited.end;
    if (portion.removed.has_more) continue;  // The hash has a timer again.
    if (portion.visited.end == all.end) {
      runtime.scheduler.SleepFor(kBetweenPasses.Get());
    } else if (portion.removed.rows * kPoorPart < portion.rows) {
      runtime.scheduler.SleepFor(kAfterPoorPortion);
    }
  }
}

Result<RedisSweeper::Portion> RedisSweeper::Sweep(RedisTransaction& transaction, const std::vector<Bytes>& timers,
                                                  const Bytes& from) {
  // A slot becomes ready before the snapshot is taken, which therefore has all that was noted in it.
  due_.Advance(seen_ms_);
  ORRERY_ASSIGN_OR_RETURN(const uint64_t now_ms, transaction.NowMs());
  if (std::exchange(seen_ms_, now_ms) == 0)
    return Status(StatusCode::kConflict, "the sweeper has just learned the time");
  Portion portion{.visited = {.begin = from, .end = from}};
  for (const Bytes& place : timers) ORRERY_RETURN_IF_ERROR(Visit(transaction, {place, place + '\0'}, portion).status());
  const Bytes end = RedisDataSpan().end;
  while (portion.visited.end < end && !kPortionRows.ReachedBy(portion.rows)) {
    const std::optional<KeySpan> span = due_.ready().FirstIn({.begin = portion.visited.end, .end = end});
    ORRERY_ASSIGN_OR_RETURN(portion.visited.end, span ? Visit(transaction, *span, portion) : end);
  }
  if (portion.dead.empty()) return portion;
  const std::vector<Bytes> dead(portion.dead.begin(), portion.dead.end());
  const RedisEventFlags flags = service_.shared().events->ForWriter();
  ORRERY_ASSIGN_OR_RETURN(portion.removed, EraseDeadRedisRows(transaction, dead, flags));
  return portion;
}

Result<Bytes> RedisSweeper::Visit(RedisTransaction& transaction, const KeySpan& span, Portion& portion) {
  using Verdict = RedisRowJudge::Verdict;
  const RedisRange range{
      .begin = span.begin, .end = span.end, .limit = kPortionRows.Cap(UINT32_MAX), .bytes_enough = kScanBytesMax};
  ORRERY_ASSIGN_OR_RETURN(const RedisTransaction::Heads heads, transaction.ScanHeads(range));
  portion.rows += std::max<size_t>(1, heads.rows.size());
  const auto read = [&transaction](const Bytes& place) { return transaction.GetRow(place); };
  RedisRowJudge judge;
  Bytes next;
  for (const auto& [row, value] : heads.rows) {
    YieldAfterWork(WorkOfBytes(4 * row.size()));
    if (row < next) continue;
    next = row + '\0';
    ORRERY_ASSIGN_OR_RETURN(const Verdict verdict, judge.Judge(row, value, read));
    writes_.OnRead(row, verdict);
    if (verdict.role == Verdict::Role::kForeign) {
      counts_.CountForeign(service_.runtime(), row);
    } else if (verdict.role == Verdict::Role::kMember && verdict.is_of_collection) {
      next = verdict.end;
    } else if (verdict.dead_at_ms <= seen_ms_ && !(verdict.is_of_collection && HasWriter(service_, row))) {
      portion.dead.insert(row);  // With a writer, each removal of expired fields would make its transaction begin anew.
    } else if (verdict.dead_at_ms != DueRanges::kNever) {
      due_.SetTimer(row, {std::max(verdict.dead_at_ms, seen_ms_ + 1), verdict.changed_ms});
    }
  }
  return heads.ended ? span.end : std::min(next, span.end);
}

}  // namespace orrery
