#include "server/redis/data/field_expiries.h"

#include <algorithm>

#include "api/limits.h"
#include "server/redis/data/member_rows.h"

namespace orrery {
namespace {

/// With these bytes of the field, a scan need not pass the erased rows of the fields that expired at the same time.
constexpr size_t kFirstFieldBytesMax = sizeof(uint64_t) + 32;

/// Shows `visit` at most `limit` rows of `range` in order, each without its first `prefix` bytes.
Status VisitTimeRows(RedisTransaction& transaction, const RedisRange& range, size_t prefix, uint64_t limit,
                     FunctionRef<Status(ByteView position)> visit) {
  for (RedisRowReader reader(transaction, range, RedisRowReader::Order::kSorted, limit); !reader.ended();) {
    ORRERY_ASSIGN_OR_RETURN(const std::vector<KeyValue> rows, reader.Next(kRedisRowsPerRead, kScanBytesMax));
    for (const KeyValue& row : rows) {
      if (row.key.size() >= prefix + sizeof(uint64_t)) ORRERY_RETURN_IF_ERROR(visit(ByteView(row.key).substr(prefix)));
    }
  }
  return Status::Ok();
}

}  // namespace

RedisRange RedisFieldExpiries::TimeRows(uint64_t until_ms) const {
  const uint64_t last_ms = std::min({until_ms, record_.last_field_ms, kRedisFieldExpiryMax});
  return {.begin = Rows(kRedisScore) + record_.first_field, .end = Rows(kRedisScore) + NumberBytes(last_ms + 1)};
}

Result<RedisFieldExpiries::ByField> RedisFieldExpiries::Of(const std::vector<Bytes>& fields) const {
  ByField found;
  if (record_.expiring == 0) return found;
  ORRERY_ASSIGN_OR_RETURN(const Timestamp start, transaction_.Start());
  ORRERY_ASSIGN_OR_RETURN(const auto rows, GetMemberRows(transaction_, Rows(kRedisIndex), fields));
  for (const auto& [field, value] : rows) {
    const uint64_t expires_ms = NumberOf(value);
    found.emplace(field, expires_ms);
    // Nobody else can see its own expiries pass before its commit.
    const bool is_own = value.ends_with(NumberBytes(start.value()));
    if (expires_ms > PhysicalMs(start) && !is_own) transaction_.CommitBefore(expires_ms);
    YieldAfterWork(WorkOfBytes(field.size()));
  }
  return found;
}

Result<RedisFieldExpiries::ByField> RedisFieldExpiries::Until(uint64_t until_ms, uint64_t limit) const {
  ByField found;
  if (record_.expiring == 0 || record_.first_field_ms() > until_ms) return found;
  const TrashOnExit free_found(transaction_.trash(), found);
  size_t bytes = 0;
  const auto keep = [&](ByteView position) {
    found.emplace(position.substr(sizeof(uint64_t)), NumberOf(position));
    bytes += position.size() + kRedisRowOverheadBytes;
    return transaction_.Hold(bytes);
  };
  ORRERY_RETURN_IF_ERROR(VisitTimeRows(transaction_, TimeRows(until_ms), Rows(kRedisScore).size(),
                                       std::min(limit, record_.expiring), keep));
  return found;
}

Result<RedisFieldExpiries::ByField> RedisFieldExpiries::Passed(uint64_t limit) const {
  if (record_.expiring == 0) return ByField();
  ORRERY_ASSIGN_OR_RETURN(const uint64_t now_ms, transaction_.NowMs());
  return Until(now_ms, limit);
}

Status RedisFieldExpiries::Change(const Bytes& field, uint64_t old_ms, uint64_t new_ms) {
  if (old_ms == new_ms) return Status::Ok();
  if (old_ms != 0) {
    ORRERY_RETURN_IF_ERROR(EraseMemberRow(transaction_, Rows(kRedisScore) + NumberBytes(old_ms) + field));
    if (record_.expiring > 0) --record_.expiring;  // Any transactional client may have written the row.
  }
  if (new_ms == 0) return EraseMemberRow(transaction_, Rows(kRedisIndex) + field);
  ORRERY_ASSIGN_OR_RETURN(const Timestamp start, transaction_.Start());
  const Bytes position = NumberBytes(new_ms) + field;
  const bool is_only = ++record_.expiring == 1;
  if (is_only || position < record_.first_field) record_.first_field = position.substr(0, kFirstFieldBytesMax);
  if (is_only || new_ms > record_.last_field_ms) record_.last_field_ms = new_ms;
  ORRERY_RETURN_IF_ERROR(PutMemberRow(transaction_, Rows(kRedisScore) + position, "1"));
  return PutMemberRow(transaction_, Rows(kRedisIndex) + field, NumberBytes(new_ms) + NumberBytes(start.value()));
}

Status RedisFieldExpiries::Settle(uint64_t limit, RedisEventFlags flags) {
  ORRERY_ASSIGN_OR_RETURN(ByField passed, Passed(limit));
  const TrashOnExit free_passed(transaction_.trash(), passed);
  for (const auto& [field, expires_ms] : passed) {
    ORRERY_RETURN_IF_ERROR(Change(field, expires_ms, 0));
    ORRERY_RETURN_IF_ERROR(EraseMemberRow(transaction_, Rows(kRedisRow) + field));
    --record_.count;
  }
  if (!passed.empty() && flags.Announces(kRedisHashEvent)) transaction_.AddEvent(place_, kRedisHashEvent, "hexpired");
  for (const bool reverse : {false, true}) {
    if (record_.expiring == 0) break;
    RedisRange range = TimeRows(UINT64_MAX);
    range.reverse = reverse;
    bool is_found = false;
    ORRERY_RETURN_IF_ERROR(VisitTimeRows(transaction_, range, Rows(kRedisScore).size(), 1, [&](ByteView position) {
      is_found = true;
      if (reverse) record_.last_field_ms = NumberOf(position);
      if (!reverse) record_.first_field = position.substr(0, kFirstFieldBytesMax);
      return Status::Ok();
    }));
    if (!is_found) record_.expiring = 0;  // Its record did not match its rows.
  }
  return Status::Ok();
}

}  // namespace orrery
