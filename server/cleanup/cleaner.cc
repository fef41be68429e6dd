#include "server/cleanup/cleaner.h"

#include <algorithm>
#include <utility>

#include "raft/region/store/store.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/long_work.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/runtime.h"
#include "server/store/replica_rows.h"

namespace orrery {
namespace {

constexpr TunableDuration kCleanupRound("timeout.cleanup.round", seconds(2), milliseconds(100));
constexpr TunableDuration kOutlineInterval("timeout.cleanup.outline", seconds(10), milliseconds(100));
constexpr TunableDuration kAfterCleanupError("timeout.cleanup.after_error", seconds(5), milliseconds(50));
/// If less than this part of a batch was due, a pause follows that is so many times as long as reading it took.
constexpr size_t kPoorYieldPart = 8;
constexpr int kPausePerReading = 3;

}  // namespace

Cleaner::Cleaner(Runtime& runtime, Store& store, CleanupTask& task) : runtime_(runtime), store_(store), task_(task) {
  running_ = runtime_.domain.Spawn({"cleanup", Hash64(task.name())}, [this] { Run(); });
  if (task.has_timers()) timers_.emplace(runtime, store, task);
}

Duration Cleaner::backlog() const {
  Duration longest{};
  for (const auto& [region, pass] : passes_) longest = std::max(longest, runtime_.clock.Now() - pass.began);
  return longest;
}

void Cleaner::Run() {
  for (Instant next_outline = Instant::Min(), next_regular = Instant::Min();;) {
    const Instant began = runtime_.clock.Now();
    // Timers that have found no room become ready here.
    const Instant next_round = began + (timers_ ? TimerRunner::kTick : kCleanupRound.Get());
    if (const uint64_t now_ms = task_.NowMs(); now_ms != 0) {
      task_.due().Advance(now_ms);
      const bool is_regular = began >= next_regular;
      if (is_regular) next_regular = began + kCleanupRound.Get();
      if (is_regular || !task_.due().ready().spans().empty()) BeginPasses();
      // Legal: it only reads.
      if (is_regular && runtime_.probes.Buggify("server.cleanup.audit", 0.5)) Audit();
    }
    while (ContinuePasses() && runtime_.clock.Now() < next_round) runtime_.scheduler.Yield();
    if (runtime_.clock.Now() >= next_outline) {
      next_outline = runtime_.clock.Now() + kOutlineInterval.Get();
      FinishKeysOfOtherStores();
      task_.due().ShrinkOutline();
      if (DueRanges* const notes = task_.remembered()) notes->ShrinkOutline();
    }
    runtime_.scheduler.SleepUntil(next_round);
  }
}

void Cleaner::BeginPasses() {
  for (const auto& [region, peer] : store_.peers()) {
    if (!HasRows(peer.get())) continue;
    const std::optional<KeySpan> keys = task_.ScopeIn(peer->region().begin, peer->region().end);
    if (!keys) continue;
    task_.OnReplica(*keys);
    const KeySpan border{.begin = keys->begin, .end = std::min(task_.EndOfBorder(*keys), keys->end)};
    if (peer->is_leader() && left_to_leaders_.FirstIn(*keys)) {
      ORRERY_PROBE(runtime_.probes, "server.cleanup.taken_over");
      left_to_leaders_.Remove(*keys);
      if (!border.empty()) task_.due().Note(border, 0);
      task_.CheckAgainNow(*keys);
    } else if (!peer->is_leader() && !border.empty() && task_.due().ready().FirstIn(border)) {
      // The leader may learn minutes later that these rows are due. Until then, each check would wake another region.
      left_to_leaders_.Add(*keys);
      task_.due().Finish(border);
    }
    if (task_.due().ready().FirstIn(*keys)) passes_.try_emplace(region, Pass{.began = runtime_.clock.Now()});
  }
}

/// They would stay ready for ever, and blur the outline. A replica that brings them later is noted as unread.
void Cleaner::FinishKeysOfOtherStores() {
  SpanSet elsewhere = task_.due().ready();
  for (const auto& [region, peer] : store_.peers()) {
    // One that installs a snapshot may have its rows already, and not yet its range.
    if (elsewhere.spans().empty() || peer->installing()) return;
    if (region == kPdRegion || !peer->initialised()) continue;
    if (const std::optional<KeySpan> keys = task_.ScopeIn(peer->region().begin, peer->region().end)) {
      elsewhere.Remove(*keys);
    }
  }
  for (const auto& [begin, end] : elsewhere.spans()) task_.due().Finish({.begin = begin, .end = end});
}

bool Cleaner::ContinuePasses() {
  bool has_worked = false;
  for (auto at = passes_.begin(); at != passes_.end();) {
    const RegionId region = at->first;
    Pass& pass = at->second;
    const bool may_work = runtime_.clock.Now() >= pass.not_before;
    const Result<bool> goes_on = may_work ? Clean(region, pass) : Result<bool>(true);
    has_worked |= may_work;
    if (!goes_on.ok()) {
      pass.not_before = runtime_.clock.Now() + kAfterCleanupError.Get();
      const LogLevel level = ++pass.failures % kCleanupFailuresPerWarning == 0 ? LogLevel::kWarn : LogLevel::kDebug;
      ORRERY_LOG(runtime_.log, level, "cleanup", "cannot clean up region {} ({}): {}", region.value(), name(),
                 goes_on.status().ToString());
    }
    at = goes_on.ok() && !*goes_on ? passes_.erase(at) : std::next(at);
  }
  return has_worked;
}

void Cleaner::Audit() {
  const auto is_in_scope = [this](const auto& replica) {
    const Peer* const peer = replica.second.get();
    return HasRows(peer) && !peer->applies_in_portions() &&
           task_.scope().Overlaps(peer->region().begin, peer->region().end);
  };
  const auto next = std::find_if(store_.peers().upper_bound(audited_), store_.peers().end(), is_in_scope);
  audited_ = next == store_.peers().end() ? RegionId() : next->first;
  if (!audited_.valid()) return;
  const RegionSnapshot state = next->second->Snapshot();
  const SpanSet notes = task_.due().AllNoted();
  std::optional<KeySpan> keys = task_.ScopeIn(state.region().begin, state.region().end);
  // The border has just been noted, and judging its rows would keep the region of their record awake.
  if (keys) keys->begin = task_.EndOfBorder(*keys);
  CleanupBatch batch{.state = state};
  if (!keys || keys->begin >= keys->end || !task_.Read(*keys, batch).ok()) return;
  for (const CleanupBatch::Finding& finding : batch.findings) {
    ORRERY_PROBE(runtime_.probes, "server.cleanup.audited");
    ORRERY_ASSERT_THAT(notes.Contains(finding.span.begin),
                       fmt::format("cleanup ({}) has forgotten the row {}", name(), Printable(finding.span.begin)));
  }
}

Result<bool> Cleaner::Clean(RegionId region, Pass& pass) {
  Peer* const peer = store_.Find(region);
  if (!HasRows(peer)) return false;
  if (peer->applies_in_portions()) {
    // The notes are ahead of its state, so a visit would use them up for nothing.
    pass.not_before = runtime_.clock.Now() + kCleanupApplyPoll;
    return true;
  }
  const bool is_leader = peer->is_leader();
  const RegionSnapshot state = peer->Snapshot();
  std::optional<KeySpan> rest = task_.ScopeIn(std::max(state.region().begin, pass.from), state.region().end);
  if (!rest || rest->empty()) return false;
  KeySpan visited{.begin = rest->begin, .end = rest->end};
  DueRanges& due = task_.due();
  CleanupBatch batch{.state = state};
  const Instant began = runtime_.clock.Now();
  while (const std::optional<KeySpan> span = due.ready().FirstIn(*rest)) {
    if (batch.is_full()) {
      visited.end = rest->begin;
      break;
    }
    ORRERY_ASSIGN_OR_RETURN(rest->begin, task_.Read(*span, batch));
    ORRERY_ASSERT(span->begin < rest->begin && rest->begin <= span->end);
    ++batch.weight;
  }
  const Duration reading = runtime_.clock.Now() - began;
  read_rows_ += batch.rows;
  std::vector<Bytes> rows;
  for (const CleanupBatch::Finding& finding : batch.findings) {
    task_.NoteAgain(finding, due.now_ms(), due.IsUnread(finding.span));
    // A restore may have closed it.
    if (finding.due_ms <= due.now_ms() && state.CheckOpen(finding.span.begin).ok()) rows.push_back(finding.span.begin);
    YieldAfterWork();
  }
  const bool is_poor = rows.size() * kPoorYieldPart < batch.rows;
  if (!is_leader && !rows.empty()) left_to_leaders_.Add(*task_.ScopeIn(state.region().begin, state.region().end));
  if (is_leader && !rows.empty()) ORRERY_RETURN_IF_ERROR(task_.Remove(state, std::move(rows)));
  ORRERY_PROBE(runtime_.probes, "server.cleanup.portion");
  due.Finish(visited);
  pass.from = visited.end;
  if (visited.end < rest->end && !batch.findings.empty() && visited.end < batch.findings.back().span.end) {
    // The rest of a large collection waits for the keys behind it, which may have timers that nobody knows of yet.
    pass.from = batch.findings.back().span.end;
    pass.has_skipped = true;
  }
  if (is_poor) runtime_.scheduler.SleepFor(std::min(reading * kPausePerReading, kCleanupRound.Get()));
  if (pass.from < rest->end) return true;
  pass.from.clear();
  return std::exchange(pass.has_skipped, false);
}

}  // namespace orrery
