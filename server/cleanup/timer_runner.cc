#include "server/cleanup/timer_runner.h"

#include <algorithm>

#include "raft/region/store/store.h"
#include "runtime/base/probe.h"
#include "runtime/base/random.h"
#include "runtime/base/tunable_size.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/long_work.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/runtime.h"
#include "server/store/replica_rows.h"

namespace orrery {
namespace {

constexpr size_t kTimersAtOnce = 2048;
constexpr TunableSize kTimersPerVisit("size.server.cleanup.timers", 256);
constexpr size_t kTimerVisitsMax = 16;
constexpr uint64_t kTimerPutOffMs = 500;
constexpr size_t kWorkPerTimer = 8;

}  // namespace

TimerRunner::TimerRunner(Runtime& runtime, Store& store, CleanupTask& task)
    : runtime_(runtime), store_(store), task_(task), visits_(runtime.domain, "cleanup: visits", kTimerVisitsMax) {
  running_ = runtime_.domain.Spawn("cleanup: timers", [this] { Run(); });
}

void TimerRunner::Run() {
  while (true) {
    const std::vector<Bytes> keys = task_.due().FireTimers(task_.NowMs(), kTimersAtOnce);
    for (auto first = keys.begin(); first != keys.end();) {
      const Peer* const peer = store_.FindByKey(*first);
      if (peer == nullptr) {  // A replica that brings the key back is noted as unread.
        task_.due().EndTimer(*first++);
        continue;
      }
      const auto is_elsewhere = [peer](const Bytes& key) { return !peer->region().Contains(key); };
      const auto end = std::find_if(first + 1, first + kTimersPerVisit.Cap(keys.end() - first), is_elsewhere);
      visits_.Spawn({"visit", ++visits_begun_}, [this, part = std::vector<Bytes>(first, end)] { Visit(part); });
      first = end;
    }
    keys.size() < kTimersAtOnce ? runtime_.scheduler.SleepFor(kTick) : runtime_.scheduler.Yield();
  }
}

void TimerRunner::Visit(const std::vector<Bytes>& keys) {
  const std::optional<RegionSnapshot> state = AwaitState(keys);
  const Status removed = state ? RemoveDue(*state, keys) : Status::Ok();
  if (!removed.ok()) {
    const LogLevel level = ++failures_ % kCleanupFailuresPerWarning == 0 ? LogLevel::kWarn : LogLevel::kDebug;
    ORRERY_LOG(runtime_.log, level, "cleanup", "cannot remove the expired keys of region {}: {}",
               state->region().id.value(), removed.ToString());
  }
  const uint64_t now_ms = task_.NowMs();
  for (const Bytes& key : keys) {
    if (!state || !removed.ok()) task_.due().SetTimer(key, {.due_ms = now_ms + kTimerPutOffMs, .since_ms = now_ms});
    task_.due().EndTimer(key);
  }
}

std::optional<RegionSnapshot> TimerRunner::AwaitState(const std::vector<Bytes>& keys) {
  for (;; runtime_.scheduler.SleepFor(kCleanupApplyPoll)) {
    Peer* const peer = store_.FindByKey(keys.front());
    if (!HasRows(peer) || !peer->region().Contains(keys.front()) || !peer->region().Contains(keys.back())) {
      return std::nullopt;
    }
    // Meanwhile the timers are ahead of its state, so a visit would use them up for nothing.
    if (!peer->applies_in_portions()) return peer->Snapshot();
  }
}

/// While one of the keys is still due, the leader has probably not reached the others either. The sample varies, so
/// that a key which stays does not keep their timers.
Result<bool> TimerRunner::WaitForLeader(const RegionSnapshot& state, const std::vector<Bytes>& keys) {
  CleanupBatch sample{.state = state};
  const Bytes& sampled = keys[Hash64(keys.front(), task_.NowMs()) % keys.size()];
  ORRERY_RETURN_IF_ERROR(task_.Read(SpanOfPrefix(sampled), sample).status());
  read_rows_ += sample.rows;
  const uint64_t now_ms = task_.NowMs();
  if (sample.findings.empty() || !sample.findings[0].since_ms || sample.findings[0].due_ms > now_ms) return false;
  for (const Bytes& key : keys) {
    sample.findings[0].span = SpanOfPrefix(key);
    task_.NoteAgain(sample.findings[0], now_ms, false);
  }
  return true;
}

bool TimerRunner::Leads(const RegionSnapshot& state) const {
  const Peer* const peer = store_.Find(state.region().id);
  return peer != nullptr && peer->is_leader();
}

Status TimerRunner::RemoveDue(const RegionSnapshot& state, const std::vector<Bytes>& keys) {
  if (keys.size() > 1 && !Leads(state)) {
    ORRERY_ASSIGN_OR_RETURN(const bool waits, WaitForLeader(state, keys));
    if (waits) return Status::Ok();
  }
  CleanupBatch batch{.state = state};
  for (const Bytes& key : keys) {
    ORRERY_RETURN_IF_ERROR(task_.Read(SpanOfPrefix(key), batch).status());
    YieldAfterWork(kWorkPerTimer);
  }
  read_rows_ += batch.rows;
  const uint64_t now_ms = task_.NowMs();
  std::vector<Bytes> rows;
  for (const CleanupBatch::Finding& finding : batch.findings) {
    // A restore may have closed it.
    if (finding.due_ms <= now_ms && state.CheckOpen(finding.span.begin).ok()) rows.push_back(finding.span.begin);
    task_.NoteAgain(finding, now_ms, false);
  }
  if (rows.empty() || !Leads(state)) return Status::Ok();
  ORRERY_PROBE(runtime_.probes, "server.cleanup.timers");
  return task_.Remove(state, std::move(rows));
}

}  // namespace orrery
