#include "server/cleanup/old_versions.h"

#include <algorithm>

#include "txn/mvcc/records.h"
#include "txn/mvcc/version_key.h"

namespace orrery {
namespace {

constexpr uint64_t kSlotsPerRetention = 128;
constexpr uint64_t kVersionSlotMsMin = 64;
/// Slots are checked so many at a time, and only once the collector has had as long to remove their versions.
constexpr uint64_t kSlotsPerCheck = 64;

}  // namespace

OldVersions::OldVersions(Duration retention)
    : CleanupTask("versions", SpanOfPrefix("x")),
      slot_ms_(std::max(kVersionSlotMsMin, static_cast<uint64_t>(retention / milliseconds(1)) / kSlotsPerRetention)) {}

void OldVersions::OnRemovable(Timestamp removable) {
  removable_ms_ = std::max(removable_ms_, PhysicalMs(removable));
}

std::optional<Bytes> OldVersions::FirstCandidate(const Bytes& begin, const Bytes& end, Timestamp swept) {
  const std::optional<KeySpan> keys = ScopeIn(begin, end);
  return keys ? due().FirstNoted(*keys, SlotOf(PhysicalMs(swept)), removable_ms_) : std::nullopt;
}

uint64_t OldVersions::NowMs() {
  const uint64_t step_ms = slot_ms_ * kSlotsPerCheck;
  return (std::max<uint64_t>(removable_ms_ / step_ms, 1) - 1) * step_ms;
}

/// Never in a slot that the collector has passed.
void OldVersions::Note(const KeySpan& key, uint64_t commit_ms) {
  due().NoteAt(key, SlotOf(std::max(commit_ms, removable_ms_)));
}

void OldVersions::OnPuts(std::span<const WriteBatch::Change> puts) {
  for (const WriteBatch::Change& put : puts) {
    if (put.family != ColumnFamily::kWrite) continue;
    const Result<txn::VersionKeyParts> version = txn::ParseVersionKey(put.key);
    if (version.ok()) Note(SpanOfPrefix(version->row_key), PhysicalMs(version->at));
  }
}

void OldVersions::NoteAgain(const CleanupPortion::Finding& finding, bool /*was_unread*/) {
  Note(finding.span, finding.due_ms);
}

/// A version is a finding if it is no put, or hides an older one.
Result<Bytes> OldVersions::Read(const KeySpan& span, CleanupPortion& portion) {
  Bytes key;
  uint64_t newer_ms = 0;
  const auto add = [&](uint64_t commit_ms) {
    const uint64_t due_ms = SlotOf(std::max(commit_ms, removable_ms_));
    auto& findings = portion.findings;
    if (!findings.empty() && findings.back().due_ms == due_ms && findings.back().span.begin == key) return;
    findings.push_back({.span = SpanOfPrefix(key), .due_ms = due_ms});
  };
  const std::unique_ptr<EngineIterator> row = portion.Scan(ColumnFamily::kWrite, span);
  for (; row->Valid(); row->Next()) {
    ORRERY_ASSIGN_OR_RETURN(const txn::VersionKeyParts version, txn::ParseVersionKey(row->key()));
    if (version.row_key == key) {
      add(newer_ms);
    } else if (version.row_key > span.begin && portion.is_full()) {
      return Bytes(version.row_key);
    }
    portion.Count(row->key().size());
    key = version.row_key;
    newer_ms = PhysicalMs(version.at);
    ORRERY_ASSIGN_OR_RETURN(const txn::CommitRecord record, txn::DecodeCommit(row->value()));
    if (record.kind != txn::CommitKind::kPut) add(newer_ms);
  }
  ORRERY_RETURN_IF_ERROR(row->status());
  return span.end;
}

}  // namespace orrery
