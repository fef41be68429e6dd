#include "server/cleanup/cleanup_feed.h"

#include <utility>

namespace orrery {
namespace {

void EncodeOutline(const SpanSet& outline, Encoder& out) {
  out.Varint(outline.spans().size());
  for (const auto& [begin, end] : outline.spans()) out.LengthPrefixed(begin).LengthPrefixed(end);
}

/// Only what lies in the scope of `task`.
std::vector<KeySpan> DecodeOutline(Decoder& in, const CleanupTask& task) {
  std::vector<KeySpan> spans;
  for (uint64_t count = in.Varint(); count > 0 && in.ok(); --count) {
    const KeySpan stored{.begin = Bytes(in.LengthPrefixed()), .end = Bytes(in.LengthPrefixed())};
    std::optional<KeySpan> span = task.ScopeIn(stored.begin, stored.end);
    if (span && !span->empty()) spans.push_back(*std::move(span));
  }
  return spans;
}

void RestoreNotes(DueRanges& notes, const std::vector<KeySpan>& spans, uint64_t slot_ms) {
  for (const KeySpan& span : spans) notes.NoteAt(span, slot_ms);
  notes.ShrinkOutline();
}

/// False if `summary` says nothing of `task`.
bool RestoreTask(ByteView summary, CleanupTask& task) {
  for (Decoder in(summary); in.ok() && !in.AtEnd();) {
    const ByteView name = in.LengthPrefixed();
    const std::vector<KeySpan> due = DecodeOutline(in, task);
    const std::vector<KeySpan> remembered = DecodeOutline(in, task);
    if (!in.ok() || name != task.name()) continue;
    RestoreNotes(task.due(), due, DueRanges::kUnread);
    if (DueRanges* const notes = task.remembered()) RestoreNotes(*notes, remembered, DueRanges::kNever);
    return true;
  }
  return summary.empty();
}

}  // namespace

CleanupFeed::CleanupFeed(Engine& engine, std::vector<CleanupTask*> tasks)
    : engine_(engine), tasks_(std::move(tasks)), puts_(tasks_.size()) {
  const std::optional<Bytes> summary = engine_.Observe(this);
  for (CleanupTask* const task : tasks_) {
    if (!summary || !RestoreTask(*summary, *task)) task->due().NoteUnread(task->scope());
  }
}

void CleanupFeed::OnWrite(const WriteBatch& batch) {
  batch.ForEach([this](const WriteBatch::Change& change) {
    const bool has_data = change.family == ColumnFamily::kData || change.family == ColumnFamily::kWrite;
    if (!has_data || change.kind != WriteBatch::Kind::kPut) return;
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
  if (!has_changed) return std::nullopt;
  Bytes summary;
  Encoder out(summary);
  for (CleanupTask* const task : tasks_) {
    out.LengthPrefixed(task->name());
    EncodeOutline(task->due().outline(), out);
    EncodeOutline(task->remembered() == nullptr ? SpanSet() : task->remembered()->outline(), out);
  }
  return summary;
}

}  // namespace orrery
