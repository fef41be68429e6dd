#include "server/cleanup/cleanup_task.h"

#include <algorithm>

#include "runtime/base/tunable_size.h"
#include "runtime/fiber/long_work.h"

namespace orrery {
namespace {

constexpr TunableSize kCleanupBatchWeight("size.server.cleanup.rows", 1024);
constexpr size_t kBytesPerWeight = 2048;
constexpr uint64_t kCheckAgainMs = 30'000;
/// A row with a timer is checked again after this part of the time for which it has been due, but no sooner than this.
constexpr uint64_t kOverduePerCheck = 16;
constexpr uint64_t kCheckTimerAgainMs = 1000;

}  // namespace

std::unique_ptr<EngineIterator> CleanupBatch::Scan(ColumnFamily family, const KeySpan& span) const {
  std::unique_ptr<EngineIterator> row = state.Scan(family, span.begin, span.end);
  row->BypassCache();
  row->SeekToFirst();
  return row;
}

void CleanupBatch::Count(size_t bytes) {
  ++rows;
  weight += 1 + bytes / kBytesPerWeight;
  YieldAfterWork(1 + WorkOfBytes(bytes));
}

bool CleanupBatch::is_full() const {
  return kCleanupBatchWeight.ReachedBy(weight);
}

uint64_t CleanupTask::CheckAgainAtMs() const {
  return due_.now_ms() + kCheckAgainMs;
}

void CleanupTask::NoteAgain(const CleanupBatch::Finding& finding, uint64_t now_ms, bool was_unread) {
  const bool is_due = finding.due_ms <= now_ms;
  if (finding.since_ms && is_due) {
    const uint64_t wait_ms =
        std::clamp((now_ms - finding.due_ms) / kOverduePerCheck, kCheckTimerAgainMs, kCheckAgainMs);
    due_.SetTimer(finding.span.begin, {.due_ms = now_ms + wait_ms, .since_ms = now_ms});
  } else if (finding.since_ms) {
    due_.SetTimer(finding.span.begin, {.due_ms = finding.due_ms, .since_ms = *finding.since_ms});
  } else if (is_due) {
    due_.Note(finding.span, CheckAgainAtMs());
  } else if (was_unread) {
    due_.Note(finding.span, finding.due_ms);
  }
}

std::optional<KeySpan> CleanupTask::ScopeIn(const Bytes& begin, const Bytes& end) const {
  if (!scope_.Overlaps(begin, end)) return std::nullopt;
  return KeySpan{.begin = std::max(begin, scope_.begin), .end = end.empty() ? scope_.end : std::min(end, scope_.end)};
}

}  // namespace orrery
