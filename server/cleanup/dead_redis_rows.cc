#include "server/cleanup/dead_redis_rows.h"

#include <algorithm>
#include <vector>

#include "api/keys/keys.h"
#include "client/txn/region_caller.h"
#include "raft/kv/known_time.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"
#include "server/redis/data/redis_transaction.h"
#include "storage/cache/version_keys.h"
#include "txn/mvcc/records.h"
#include "txn/mvcc/scan.h"
#include "txn/mvcc/version_key.h"

namespace orrery {
namespace {

constexpr TunableDuration kRedisCleanupTimeout("timeout.cleanup.redis_rows", seconds(5), milliseconds(2));
constexpr Duration kTimeEstimateMargin = milliseconds(100);
constexpr Duration kTimeEstimateMax = seconds(10);
/// How often the members at the beginning of a region are compared with their record in another one.
constexpr uint64_t kBorderCheckMs = 300'000;
/// Beyond so many rows that do not matter, a seek is cheaper.
constexpr int kStepsPerSeek = 16;
/// Fewer rows are not divided after a conflict. They are checked again like any others.
constexpr size_t kDividedRowsMin = 16;
/// Transactions for the same rows in one visit, so that a large hash does not keep the others waiting.
constexpr int kRedisSweepStepsMax = 32;

/// Of a row key, with or without a version. Empty if it is malformed.
Bytes PlaceOfRow(ByteView row_key) {
  Result<RowKeyParts> parts = ParseRowKey(row_key);
  return parts.ok() ? std::move(parts->user_key) : Bytes();
}

/// The same for a key that a store has encoded, as a view into `buffer`, whose memory is used again.
ByteView PeekPlace(ByteView row_key, Bytes& buffer) {
  constexpr size_t kGroupBytes = 8;  // As in AppendMemcomparable.
  constexpr size_t kKeyspaceEnd = 4;
  buffer.clear();
  for (; row_key.size() > kGroupBytes; row_key.remove_prefix(kGroupBytes + 1)) {
    const size_t padding = std::min<size_t>(UINT8_MAX - static_cast<uint8_t>(row_key[kGroupBytes]), kGroupBytes);
    buffer.append(row_key.substr(0, kGroupBytes - padding));
    if (padding > 0) return ByteView(buffer).substr(std::min(buffer.size(), kKeyspaceEnd));
  }
  return {};
}

bool IsRecordPlace(ByteView place) {
  return RedisRecordPlace(place) == place;
}

/// A batch of several entries has the versions of a key as they sort, the newest first.
void VisitOldestVersionsFirst(std::span<const WriteBatch::Change> puts,
                              FunctionRef<void(const WriteBatch::Change&)> visit) {
  const auto is_older = [](const WriteBatch::Change& put, const WriteBatch::Change& before) {
    return put.family == before.family && put.key.size() >= kVersionBytes && before.key.size() == put.key.size() &&
           before.key.starts_with(WithoutVersion(put.key)) && before.key < put.key;
  };
  for (size_t first = 0, end = 0; first < puts.size(); first = end) {
    for (++end; end < puts.size() && is_older(puts[end], puts[end - 1]);) ++end;
    for (size_t i = end; i > first; --i) visit(puts[i - 1]);
  }
}

void SkipTo(EngineIterator& row, const Bytes& key) {
  for (int steps = 0; row.Valid() && row.key() < key; ++steps) steps < kStepsPerSeek ? row.Next() : row.Seek(key);
}

/// The head of the record that `put` has committed. Suspends.
Result<Bytes> CommittedHead(ByteView row_key, const txn::CommitRecord& put, CleanupBatch& batch) {
  if (put.value) return *put.value;
  const auto row = batch.Scan(ColumnFamily::kData, SpanOfPrefix(txn::VersionKey(row_key, put.start)));
  ORRERY_RETURN_IF_ERROR(row->status());
  if (!row->Valid()) return Status(StatusCode::kCorruption, "the value of " + Printable(row_key) + " is missing");
  batch.Count(row->value().size());
  return Bytes(RedisRecordHead(row->value()));
}

}  // namespace

DeadRedisRows::DeadRedisRows(Runtime& runtime, const KnownTime& time, std::unique_ptr<RedisStorage> storage)
    : CleanupTask("redis", {.begin = TxnRow(RedisDataSpan().begin), .end = TxnRow(RedisDataSpan().end)}),
      runtime_(runtime),
      time_(time),
      storage_(std::move(storage)),
      events_(runtime, *storage_),
      writes_(due(), [](ByteView key) { return TxnRow(key); }) {}

/// The store learns the time only with its heartbeats. An estimate that is too high costs a visit: removals judge
/// again.
uint64_t DeadRedisRows::NowMs() {
  const Instant now = runtime_.clock.Now();
  if (time_.ms() == 0 || time_.at() > now - kTimeEstimateMargin) return time_.ms();
  const Duration passed = std::min(now - kTimeEstimateMargin - time_.at(), kTimeEstimateMax);
  return time_.ms() + static_cast<uint64_t>(passed / milliseconds(1));
}

Deadline DeadRedisRows::Soon() const {
  return Deadline::After(runtime_.clock.Now(), kRedisCleanupTimeout.Get());
}

void DeadRedisRows::OnPuts(std::span<const WriteBatch::Change> puts) {
  events_.Refresh();
  RedisRowJudge committed;
  RedisRowJudge prewritten;
  VisitOldestVersionsFirst(puts, [&](const WriteBatch::Change& put) {
    const ByteView place = PeekPlace(put.key, key_buffer_);
    if (place.empty()) return;
    if (put.family == ColumnFamily::kData) {
      // A long value, which its commit will not repeat.
      if (IsRecordPlace(place)) writes_.OnPut(prewritten, place, put.value);
      return;
    }
    const Result<txn::CommitRecord> commit = txn::DecodeCommit(put.value);
    if (!commit.ok() || !commit->changes()) return;
    if (!commit->value && IsRecordPlace(place)) {
      writes_.OnReplaced(place);
    } else if (commit->kind == txn::CommitKind::kPut) {
      writes_.OnPut(committed, place, commit->value ? ByteView(*commit->value) : ByteView());
    }
  });
}

/// This store does not see the writes to a record that lies before the region.
void DeadRedisRows::OnReplica(const KeySpan& keys) {
  const Bytes end = EndOfBorder(keys);
  if (end == keys.begin) return;
  due().NoteAt({.begin = TxnRow(PlaceOfRow(keys.begin)), .end = end},
               (due().now_ms() / kBorderCheckMs + 1) * kBorderCheckMs);
}

Bytes DeadRedisRows::EndOfBorder(const KeySpan& keys) const {
  const Bytes first = PlaceOfRow(keys.begin);
  const std::optional<RedisPlaceParts> parts = ParseRedisPlace(first);
  if (!parts || parts->rest.empty()) return keys.begin;
  return TxnRow(BehindRedisKey(first.substr(0, first.size() - parts->rest.size())));
}

Result<std::optional<Bytes>> DeadRedisRows::ReadRecord(const RegionSnapshot& state, const Bytes& place) {
  if (const Bytes row_key = TxnRow(place); state.region().Contains(row_key)) {
    txn::ReadView newest{.at = txn::kNewest};
    newest.minds_locks = false;
    ORRERY_ASSIGN_OR_RETURN(const std::optional<txn::SeenRow> row, txn::ReadRow(state, newest, row_key));
    return row ? std::optional(Bytes(RedisRecordHead(row->value))) : std::nullopt;
  }
  ORRERY_PROBE(runtime_.probes, "server.cleanup.record_elsewhere");
  RedisTransaction transaction(*storage_, Soon());
  ORRERY_RETURN_IF_ERROR(transaction.Start().status());
  Result<std::optional<Bytes>> record = transaction.GetRow(place);
  transaction.Release();
  return record;
}

Result<Bytes> DeadRedisRows::Judge(RedisRowJudge& judge, const Bytes& place, ByteView value, CleanupBatch& batch) {
  using Verdict = RedisRowJudge::Verdict;
  const auto read = [&](const Bytes& record) { return ReadRecord(batch.state, record); };
  ORRERY_ASSIGN_OR_RETURN(const Verdict verdict, judge.Judge(place, value, read));
  writes_.OnRead(place, verdict);
  if (verdict.role == Verdict::Role::kForeign) counts_.CountForeign(runtime_, place);
  if (verdict.role == Verdict::Role::kMember && verdict.is_of_collection) return TxnRow(verdict.end);
  if (verdict.dead_at_ms != DueRanges::kNever) {
    if (!events_.known()) events_.Refresh();
    const bool is_record = verdict.role == Verdict::Role::kRecord;
    batch.findings.push_back({.span = is_record ? SpanOfPrefix(TxnRow(place)) : writes_.SpanOf(place, verdict.end),
                              .due_ms = verdict.dead_at_ms,
                              .since_ms = is_record ? std::optional(verdict.changed_ms) : std::nullopt});
  }
  return TxnRow(place + '\0');
}

Result<Bytes> DeadRedisRows::Read(const KeySpan& span, CleanupBatch& batch) {
  RedisRowJudge judge;
  Bytes next = span.begin;
  const std::unique_ptr<EngineIterator> row = batch.Scan(ColumnFamily::kWrite, span);
  while (row->Valid() && (next == span.begin || !batch.is_full())) {
    ORRERY_ASSIGN_OR_RETURN(const txn::VersionKeyParts version, txn::ParseVersionKey(row->key()));
    ORRERY_ASSIGN_OR_RETURN(const txn::CommitRecord commit, txn::DecodeCommit(row->value()));
    batch.Count(row->key().size());
    if (!commit.changes()) {
      row->Next();
      continue;
    }
    next = SpanOfPrefix(version.row_key).end;
    if (const Bytes place = PlaceOfRow(version.row_key); !place.empty() && commit.kind == txn::CommitKind::kPut) {
      Bytes head;
      if (IsRecordPlace(place)) {
        ORRERY_ASSIGN_OR_RETURN(head, CommittedHead(version.row_key, commit, batch));
      }
      ORRERY_ASSIGN_OR_RETURN(next, Judge(judge, place, head, batch));
    }
    SkipTo(*row, next);
  }
  ORRERY_RETURN_IF_ERROR(row->status());
  if (!row->Valid()) next = span.end;
  ORRERY_RETURN_IF_ERROR(NoteLockedRecords({.begin = span.begin, .end = next}, batch));
  return next;
}

/// Long records were noted when they were prewritten, so this visit may use up a note before its record is committed.
Status DeadRedisRows::NoteLockedRecords(const KeySpan& span, const CleanupBatch& batch) {
  const std::unique_ptr<EngineIterator> row = batch.Scan(ColumnFamily::kLock, span);
  for (; row->Valid(); row->Next()) {
    ORRERY_ASSIGN_OR_RETURN(const txn::LockRecord lock, txn::DecodeLock(row->value()));
    const Bytes place = PlaceOfRow(row->key());
    if (lock.kind != txn::LockKind::kPut || lock.value || !IsRecordPlace(place)) continue;
    due().NoteUnread(writes_.SpanOf(place, BehindRedisKey(place)));
  }
  return row->status();
}

/// A lock can hold a transaction up for seconds, so the rows that have one go last, in a transaction of their own.
Status DeadRedisRows::Remove(const RegionSnapshot& state, std::vector<Bytes> rows) {
  std::vector<Bytes> unlocked;
  std::vector<Bytes> locked;
  for (const Bytes& row : rows) {
    Bytes place = PlaceOfRow(row);
    if (place.size() > kKeyBytesMax) continue;  // Another client may have written longer keys than ours can.
    std::optional<Bytes> lock;
    if (IsRecordPlace(place)) {
      ORRERY_ASSIGN_OR_RETURN(lock, state.Get(ColumnFamily::kLock, row));
    }
    (lock ? locked : unlocked).push_back(std::move(place));
  }
  Status erased = unlocked.empty() ? Status::Ok() : Erase(unlocked);
  if (erased.ok() && !locked.empty()) erased = Erase(locked);
  if (!erased.ok()) ++counts_.failures;
  return erased;
}

/// Expired keys are often written again just now, and one of them must not keep the others.
Status DeadRedisRows::Erase(std::span<const Bytes> places) {
  int steps = 0;
  for (std::vector<std::span<const Bytes>> parts = {places}; !parts.empty();) {
    const std::span<const Bytes> part = parts.back();
    parts.pop_back();
    RedisTransaction transaction(*storage_, Soon());
    const Result<RedisErased> erased = EraseDeadRedisRows(transaction, part, events_.ForWriter());
    Status committed = erased.ok() ? transaction.Commit() : erased.status();
    transaction.Release();
    if (committed.ok()) {
      counts_.Add(*erased);
      if (erased->has_more && ++steps < kRedisSweepStepsMax) parts.push_back(part);
      if (erased->rows > 0) ORRERY_PROBE(runtime_.probes, "redis.swept");
    } else if (committed.code() != StatusCode::kConflict) {
      return committed;
    } else if (part.size() >= kDividedRowsMin) {
      parts.insert(parts.end(), {part.subspan(part.size() / 2), part.first(part.size() / 2)});
    }
  }
  return Status::Ok();
}

}  // namespace orrery
