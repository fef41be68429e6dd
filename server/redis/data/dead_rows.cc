#include "server/redis/data/dead_rows.h"

#include <algorithm>
#include <vector>

#include "api/keys/txn_value.h"
#include "runtime/base/tunable_size.h"
#include "runtime/fiber/fiber.h"
#include "server/redis/data/field_expiries.h"
#include "server/redis/data/redis_transaction.h"

namespace orrery {
namespace {

using Role = RedisRowJudge::Verdict::Role;

/// The type, CHANGED and EXPIRES.
constexpr size_t kStringHeadBytes = 17;

/// The hash stays due while it has more. Returns how many fields it removed.
Result<uint64_t> EraseExpiredFields(RedisTransaction& transaction, const Bytes& place, RedisRecord record,
                                    uint64_t limit, RedisEventFlags flags) {
  const uint64_t before = record.count;
  const size_t savepoint = transaction.Save();
  const Status settled = RedisFieldExpiries(transaction, place, record).Settle(limit, flags);
  if (settled.code() == StatusCode::kCorruption) {  // Foreign rows must not keep the other keys.
    transaction.ReturnTo(savepoint);
    return uint64_t{0};
  }
  ORRERY_RETURN_IF_ERROR(settled);
  ORRERY_RETURN_IF_ERROR(record.count == 0 ? transaction.Remove(place, record) : transaction.Put(place, record));
  return before - record.count;
}

void AnnounceExpiry(RedisTransaction& transaction, const Bytes& place, bool is_by_fields, RedisEventFlags flags) {
  const auto add = [&](char kind, const char* name) {
    if (flags.Announces(kind)) transaction.AddEvent(place, kind, name);
  };
  if (!is_by_fields) return add(kRedisExpiryEvent, "expired");
  add(kRedisHashEvent, "hexpired");
  add(kRedisGenericEvent, "del");
}

}  // namespace

KeySpan RedisDataSpan() {
  return {.begin = RedisDatabase(0), .end = kRedisSweepKey};
}

std::optional<ByteView> RedisRecordPlace(ByteView row) {
  const std::optional<RedisPlaceParts> parts = ParseRedisPlace(row);
  if (!parts) return std::nullopt;
  const ByteView rest = parts->rest;
  const bool is_member = rest.size() > sizeof(uint64_t) && std::ranges::count(kRedisRowKinds, rest.front()) != 0;
  return rest.empty() || is_member ? std::optional(row.substr(0, row.size() - rest.size())) : std::nullopt;
}

ByteView RedisRecordHead(ByteView record) {
  return record.starts_with(static_cast<char>(RedisType::kString)) ? record.substr(0, kStringHeadBytes) : record;
}

void RedisRowJudge::Enter(ByteView place, std::optional<ByteView> record) {
  place_ = place;
  record_.reset();
  is_invalid_ = false;
  if (!record) return;
  Result<RedisRecord> decoded = DecodeRedisRecord(RedisRecordHead(*record));
  is_invalid_ = !decoded.ok();
  if (decoded.ok()) record_ = std::move(decoded).value();
}

Result<RedisRowJudge::Verdict> RedisRowJudge::Judge(ByteView row, ByteView value, ReadRecord read) {
  const std::optional<ByteView> place = RedisRecordPlace(row);
  const bool is_record = place == row;
  if (is_record) {
    Enter(row, value);
  } else if (place && *place != place_) {
    ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> record, read(Bytes(*place)));
    Enter(*place, record);
  }
  if (!place || is_invalid_) return Verdict{.end = is_record ? BehindRedisKey(place_) : Bytes(row) + '\0'};
  if (record_) {
    const bool is_collection = record_->has_rows();
    if (is_record) {
      return Verdict{.role = Role::kRecord,
                     .dead_at_ms = record_->changes_ms(),
                     .changed_ms = PhysicalMs(Timestamp(record_->changed)),
                     .is_of_collection = is_collection,
                     .is_new = !is_collection || record_->incarnation == record_->changed};
    }
    const char kind = row[place_.size()];
    if (is_collection && NumberOf(row.substr(place_.size() + 1)) == record_->incarnation) {
      return Verdict{.role = Role::kMember,
                     .dead_at_ms = record_->ends_ms(),
                     .end = RedisRows(place_, record_->incarnation + 1, kind),
                     .is_of_collection = true};
    }
  }
  return Verdict{.role = Role::kMember,
                 .dead_at_ms = 0,
                 .end = SpanOfPrefix(row.substr(0, place_.size() + 1 + sizeof(uint64_t))).end};
}

void RedisWriteWatch::OnPut(RedisRowJudge& judge, ByteView row, ByteView value) {
  const NoSuspendScope whole("writes are watched within their turn");
  // Commands write a member with its record. One that comes alone, as from a restore, may be an orphan.
  const auto unknown = [](const Bytes&) { return Result<std::optional<Bytes>>(std::optional<Bytes>()); };
  const RedisRowJudge::Verdict verdict = judge.Judge(row, value, unknown).value();
  const bool is_listed = verdict.is_new && OnReplaced(row);
  if (verdict.role == Role::kMember && verdict.is_of_collection) return;
  if (!verdict.is_new) {
    OnRead(row, verdict);
  } else if (!is_listed && verdict.is_of_collection) {
    collections_.NoteAt(SpanOfKey(row), DueRanges::kNever);
  }
  // A foreign row is visited once, to be counted.
  if (verdict.role != Role::kRecord) return due_.Note(SpanOf(row, verdict.end), 0);
  if (verdict.dead_at_ms != DueRanges::kNever) due_.SetTimer(key_of_(row), {verdict.dead_at_ms, verdict.changed_ms});
}

bool RedisWriteWatch::OnReplaced(ByteView place) {
  const bool is_listed = collections_.IsNoted(key_of_(place));
  if (is_listed || (due_.has_unread() && due_.IsUnread(SpanOfKey(place)))) due_.Note(SpanOfKey(place), 0);
  return is_listed;
}

void RedisWriteWatch::OnRead(ByteView row, const RedisRowJudge::Verdict& verdict) {
  // The members of an invalid record become orphans when it is removed.
  if (!verdict.is_of_collection && verdict.role != Role::kForeign) return;
  const std::optional<ByteView> place = verdict.role == Role::kRecord ? row : RedisRecordPlace(row);
  if (place && !collections_.IsNoted(key_of_(*place))) collections_.NoteAt(SpanOfKey(*place), DueRanges::kNever);
}

Result<RedisErased> EraseDeadRedisRows(RedisTransaction& transaction, std::span<const Bytes> rows,
                                       RedisEventFlags flags) {
  ORRERY_ASSIGN_OR_RETURN(const uint64_t now_ms, transaction.NowMs());
  transaction.AllowOnFullDisk();
  std::vector<Bytes> places;
  for (const Bytes& row : rows) {
    const std::optional<ByteView> place = RedisRecordPlace(row);
    if (place && (places.empty() || places.back() != *place)) places.emplace_back(*place);
  }
  ORRERY_ASSIGN_OR_RETURN(const auto records, transaction.GetHeads(places));
  const auto read = [&records](const Bytes& place) -> Result<std::optional<Bytes>> {
    const auto found = records.find(place);
    return found == records.end() ? std::nullopt : std::optional(found->second);
  };
  RedisRowJudge judge;
  RedisErased erased;
  const auto erase_if_dead = [&](const Bytes& row, ByteView value) -> Status {
    constexpr TunableSize kFieldsPerStep("size.redis.swept_fields", 4096);
    ORRERY_ASSIGN_OR_RETURN(const RedisRowJudge::Verdict verdict, judge.Judge(row, value, read));
    if (verdict.dead_at_ms > now_ms) return Status::Ok();
    if (verdict.role != Role::kRecord) {
      ++erased.rows;
      return transaction.EraseRow(row);
    }
    ORRERY_ASSIGN_OR_RETURN(const RedisRecord record, DecodeRedisRecord(RedisRecordHead(value)));
    if (record.ends_ms() > now_ms) {
      const uint64_t limit = 1 + kFieldsPerStep.Get() / records.size();
      ORRERY_ASSIGN_OR_RETURN(const uint64_t fields, EraseExpiredFields(transaction, row, record, limit, flags));
      erased.rows += fields;
      erased.has_more |= fields == limit;
      return Status::Ok();
    }
    ++erased.rows;
    ++erased.keys;
    ORRERY_RETURN_IF_ERROR(transaction.EraseRow(row));
    AnnounceExpiry(transaction, row, record.ends_ms() != record.expires_ms, flags);
    return Status::Ok();
  };
  // An expired record goes with any of its members: a command that began in time may still renew it, and must conflict.
  for (const auto& [place, record] : records) ORRERY_RETURN_IF_ERROR(erase_if_dead(place, record));
  for (const Bytes& row : rows) {
    if (RedisRecordPlace(row) != row) ORRERY_RETURN_IF_ERROR(erase_if_dead(row, {}));
  }
  return erased;
}

}  // namespace orrery
