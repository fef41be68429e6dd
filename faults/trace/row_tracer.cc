#include "faults/trace/row_tracer.h"

#include <fmt/core.h>

#include "api/keys/keys.h"
#include "faults/trace/key_text.h"
#include "raft/kv/raw_value.h"
#include "runtime/base/quote.h"
#include "txn/mvcc/version_key.h"

namespace orrery::faults {
namespace {

bool IsRawRow(ByteView key) {
  return key.starts_with(static_cast<char>(KeyMode::kRaw));
}

std::string WriteName(const WriteId& id) {
  return id.named() ? fmt::format("write {:x}#{}", id.session.random, id.number) : "unnamed write";
}

std::string RawChangeText(const RowChangeView& row) {
  if (!row.value) return "delete";
  const Result<RawValue> raw = DecodeRawValue(*row.value);
  const std::string put = "put " + TracedValue(raw.ok() ? raw->value : *row.value);
  return raw.ok() && raw->expires_s != 0 ? fmt::format("{}, expires at {}", put, raw->expires_s) : put;
}

std::string LockDetails(const txn::LockRecord& lock, ByteView row_key) {
  const Result<RowKeyParts> primary = ParseRowKey(lock.primary);
  std::string text =
      lock.primary == row_key ? "is primary" : "primary " + QuotedText(primary.ok() ? primary->user_key : lock.primary);
  text += fmt::format(", ttl {} ms", lock.ttl_ms);
  if (lock.for_update != Timestamp()) text += ", for_update_ts " + ToString(lock.for_update);
  if (lock.min_commit != Timestamp()) text += ", min_commit_ts " + ToString(lock.min_commit);
  return lock.async_commit ? text + ", async commit" : text;
}

}  // namespace

void RowTracer::OnCommand(const Region& region, LogPosition at, size_t place, ByteView bytes, StatusCode outcome) {
  const auto [first, is_new] = applied_.try_emplace({region.id, at.index, place}, at.term, outcome);
  if (!is_new && first->second == std::pair(at.term, outcome)) return;
  DataCommand command;
  if (!DecodeDataCommand(bytes, command).ok()) return;
  region_ = region.id;
  version_ = region.epoch.version;
  index_ = at.index;
  if (!is_new && first->second.first == at.term) {
    return report_(
        "replica-divergence",
        Placed(fmt::format("this replica applies {} with outcome {}, another did with {}", WriteName(command.id),
                           StatusCodeName(outcome), StatusCodeName(first->second.second))),
        "beside-data");
  }
  // Committed entries were lost, as when a lost majority is recovered: what the audit knows is void.
  if (!is_new) audit_.Exempt("", "");
  first->second = {at.term, outcome};
  if (command.kind == DataCommandKind::kGarbage) {
    Line("safe_point", [&] {
      return fmt::format("safe point {}, versions may be collected up to {}", command.garbage.safe.value(),
                         command.garbage.removed.value());
    });
    audit_.OnGarbagePoints(command.garbage, region.begin, region.end);
    ledger_.OnSafePoint(region.begin, region.end, command.garbage.safe);
  } else if (command.kind == DataCommandKind::kClock) {
    if (requests_ != nullptr) requests_->OnClock(command.clock_ms);
  } else if (command.kind == DataCommandKind::kFence) {
    for (const KeySpan& range : command.fence.ranges) audit_.Exempt(range.begin, range.end);
    Line("fence", [&] { return command.fence.ToString() + " " + FencePhaseName(command.fence.phase); });
  } else if (command.kind == DataCommandKind::kWrite && outcome == StatusCode::kOk) {
    if (!command.rows.empty()) ledger_.OnRowsChanged(region.id, at.term, at.index);
    TraceWrite(command);
  } else if (!command.rows.empty()) {
    Line("write", [&] {
      return fmt::format("{}: {} has no effect: {}", TracedKey(command.rows.front().key), WriteName(command.id),
                         StatusCodeName(outcome));
    });
  }
}

/// Long values come before the records that refer to them, and commit records before the locks that they end.
void RowTracer::TraceWrite(const DataCommand& command) {
  std::map<ByteView, const RowChangeView*> raw;  // Of several changes of one row, the last counts.
  for (const RowChangeView& row : command.rows) {
    if (IsRawRow(row.key)) {
      raw[row.key] = &row;
    } else if (row.family == ColumnFamily::kData && row.value) {
      audit_.OnLongValue(row.key, *row.value);
    }
  }
  for (const auto& [key, row] : raw) TraceRaw(command.id, *row);
  for (const RowChangeView& row : command.rows) {
    if (row.family == ColumnFamily::kWrite) TraceVersion(row);
  }
  for (const RowChangeView& row : command.rows) {
    if (row.family == ColumnFamily::kLock) TraceLock(row);
  }
  audit_.OnCommandEnd();
}

void RowTracer::TraceRaw(const WriteId& id, const RowChangeView& row) {
  Line("write", [&] { return fmt::format("{}: {}, {}", TracedKey(row.key), RawChangeText(row), WriteName(id)); });
  if (requests_ != nullptr) requests_->OnRawChange(id, row.key, row.value);
  if (!id.named()) return;
  ledger_.OnWrite(row.key, id, version_);
  if (!raw_writes_.emplace(id.session, id.number, row.key).second && !audit_.IsExempt(row.key)) {
    report_("write-repeated",
            Placed(fmt::format("{}: {} takes effect a second time", TracedKey(row.key), WriteName(id))), "");
  }
}

void RowTracer::TraceLock(const RowChangeView& row) {
  if (!row.value) {
    // The line of its commit or rollback has said that the lock ends.
    if (const txn::LockRecord* lock = audit_.UndecidedLock(row.key)) {
      Line("unlock", [&] {
        return fmt::format("{} start_ts {}: the {} lock is removed", TracedKey(row.key), lock->start.value(),
                           lock->prewritten() ? "prewritten" : "pessimistic");
      });
      if (requests_ != nullptr) requests_->OnRollback(row.key, lock->start);
    }
    answers_.OnUnlock(row.key);
    return audit_.OnUnlock(row.key);
  }
  const Result<txn::LockRecord> lock = txn::DecodeLock(*row.value);
  if (!lock.ok()) return;
  Line("lock", [&] {
    constexpr const char* kKinds[] = {"put", "delete", "lock only", "pessimistic"};
    const std::string change = lock->kind == txn::LockKind::kPut ? PutText(row.key, lock->start, lock->value)
                                                                 : kKinds[static_cast<size_t>(lock->kind)];
    return fmt::format("{} start_ts {}: {}, {}", TracedKey(row.key), lock->start.value(), change,
                       LockDetails(*lock, row.key));
  });
  audit_.OnLock(row.key, *lock);
  answers_.OnLock(row.key, *lock);
  ledger_.OnLock(row.key, lock->start);
  if (requests_ != nullptr) requests_->OnLock(row.key, *lock);
}

void RowTracer::TraceVersion(const RowChangeView& row) {
  const Result<txn::VersionKeyParts> parts = txn::ParseVersionKey(row.key);
  if (!parts.ok()) return;
  const auto describe = [&](const txn::CommitRecord& record) {
    const std::string subject = fmt::format("{} start_ts {}", TracedKey(parts->row_key), record.start.value());
    if (record.kind == txn::CommitKind::kRollback) return subject + ": rollback record";
    const std::string change = record.kind == txn::CommitKind::kPut
                                   ? PutText(parts->row_key, record.start, record.value)
                               : record.changes() ? "delete"
                                                  : "lock only";
    const std::string also = record.overlapped_rollback ? "; rolls back start_ts " + ToString(parts->at) : "";
    return fmt::format("{} commit_ts {}: {}{}", subject, parts->at.value(), change, also);
  };
  if (!row.value) {
    if (const txn::CommitRecord* record = audit_.RecordAt(parts->row_key, parts->at)) {
      Line("collect", [&] { return describe(*record); });
    }
    return audit_.OnRemoved(parts->row_key, parts->at);
  }
  const Result<txn::CommitRecord> record = txn::DecodeCommit(*row.value);
  if (!record.ok()) return;
  Line(record->kind == txn::CommitKind::kRollback ? "rollback" : "commit", [&] { return describe(*record); });
  if (requests_ != nullptr) requests_->OnRecord(parts->row_key, parts->at, *record);
  audit_.OnRecord(parts->row_key, parts->at, *record);
}

std::string RowTracer::PutText(ByteView row_key, Timestamp start, const std::optional<Bytes>& short_value) const {
  const Bytes* value = short_value ? &*short_value : audit_.LongValue(row_key, start);
  return value == nullptr ? "put" : "put " + TracedValue(*value);
}

std::string RowTracer::Placed(const std::string& text) const {
  return fmt::format("{} (region {} index {})", text, region_.value(), index_.value());
}

void RowTracer::Line(std::string_view kind, FunctionRef<std::string()> text) const {
  if (write_) write_(kind, Placed(text()));
}

}  // namespace orrery::faults
