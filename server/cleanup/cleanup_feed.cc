#include "server/cleanup/cleanup_feed.h"

#include <utility>

#include "api/keys/keys.h"
#include "server/cleanup/cleanup_summary.h"
#include "txn/mvcc/version_key.h"

namespace orrery {
namespace {

/// Release 0.3.0 stores the outline of its notes of versions under the same name, and with the same meaning.
constexpr ByteView kVersionsName = "versions";
/// A long value counts as a version for each so many bytes.
constexpr size_t kValueBytesPerVersion = 1024;

void RestoreNotes(const CleanupTask& task, DueRanges& notes, const std::vector<KeySpan>& spans, uint64_t slot_ms) {
  for (const KeySpan& stored : spans) {
    const std::optional<KeySpan> span = task.ScopeIn(stored.begin, stored.end);
    if (span && !span->empty()) notes.NoteAt(*span, slot_ms);
  }
  notes.ShrinkOutline();
}

}  // namespace

CleanupFeed::CleanupFeed(Engine& engine, std::vector<CleanupTask*> tasks, VersionCounts& versions)
    : engine_(engine), tasks_(std::move(tasks)), versions_(versions), puts_(tasks_.size()) {
  const std::optional<Bytes> summary = engine_.Observe(this);
  for (CleanupTask* const task : tasks_) {
    const StoredOutlines stored = FindOutlines(summary, task->name());
    RestoreNotes(*task, task->due(), stored.due, DueRanges::kUnread);
    if (DueRanges* const notes = task->remembered()) RestoreNotes(*task, *notes, stored.remembered, DueRanges::kNever);
  }
  versions_.Restore(FindOutlines(summary, kVersionsName).due, FindFloors(summary));
}

void CleanupFeed::OnWrite(const WriteBatch& batch) {
  batch.ForEach([this](const WriteBatch::Change& change) {
    const bool has_data = change.family == ColumnFamily::kData || change.family == ColumnFamily::kWrite;
    if (!has_data || change.kind != WriteBatch::Kind::kPut) return;
    if (change.key.starts_with(static_cast<char>(KeyMode::kTransactional))) {
      const Result<txn::VersionKeyParts> version = txn::ParseVersionKey(change.key);
      const size_t count = change.family == ColumnFamily::kWrite ? 1 : change.value.size() / kValueBytesPerVersion;
      if (version.ok()) versions_.Count(change.key, version->at, count);
    }
    for (size_t i = 0; i < tasks_.size(); ++i) {
      if (tasks_[i]->scope().Contains(change.key)) puts_[i].push_back(change);
    }
  });
  for (size_t i = 0; i < tasks_.size(); ++i) {
    if (!puts_[i].empty()) tasks_[i]->OnPuts(puts_[i]);
    puts_[i].clear();
  }
}

void CleanupFeed::OnImport(const KeyRange& range) {
  if (range.family == ColumnFamily::kWrite) versions_.Forget(range.begin, range.end);
  if (range.family != ColumnFamily::kData) return;
  for (CleanupTask* const task : tasks_) {
    if (const std::optional<KeySpan> keys = task->ScopeIn(range.begin, range.end)) task->due().NoteUnread(*keys);
  }
}

std::optional<Bytes> CleanupFeed::TakeSummary() {
  bool has_changed = !std::exchange(has_summarized_, true);
  for (CleanupTask* const task : tasks_) {
    has_changed |= task->due().TakeOutlineChange();
    if (DueRanges* const notes = task->remembered()) has_changed |= notes->TakeOutlineChange();
  }
  has_changed |= versions_.TakeOutlineChange();
  if (!has_changed) return std::nullopt;
  Bytes summary;
  for (CleanupTask* const task : tasks_) {
    const DueRanges* const remembered = task->remembered();
    AppendOutlines(task->name(), task->due().outline(), remembered == nullptr ? SpanSet() : remembered->outline(),
                   summary);
  }
  AppendOutlines(kVersionsName, versions_.outline(), SpanSet(), summary);
  for (const VersionCounts::Floor& floor : versions_.Floors()) AppendFloor(floor, summary);
  return summary;
}

}  // namespace orrery
