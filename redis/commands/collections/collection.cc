#include "redis/commands/collections/collection.h"

#include <algorithm>

#include "redis/commands/arguments.h"
#include "redis/commands/long_reply.h"
#include "redis/commands/scan.h"
#include "redis/commands/shared.h"
#include "redis/data/glob.h"

namespace orrery {
namespace {

/// The stored key at which a scan goes on. `position`: the length of what all rows began with, then the rest of a key.
Bytes ResumeAt(const RedisCollection& collection, ByteView position) {
  const size_t prefix = collection.Rows().size();
  const uint64_t old_prefix = NumberOf(position);
  position.remove_prefix(std::min(position.size(), sizeof(uint64_t)));
  // Under a name of another length stems end elsewhere, and only the order up to the shorter one is the same.
  const uint64_t longer = std::max<uint64_t>(prefix, old_prefix);
  if (prefix != old_prefix && longer < kRedisStemBytes) position = position.substr(0, kRedisStemBytes - longer);
  return collection.Row(position);
}

}  // namespace

Result<std::optional<RedisCollection>> RedisCollection::Find(RedisCall& call, size_t index, RedisType type) {
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisRecord> record, call.Find(index, type));
  if (!record) return std::optional<RedisCollection>();
  return std::optional(RedisCollection(call, call.Place(index), *std::move(record)));
}

Result<RedisCollection> RedisCollection::FindOrMake(RedisCall& call, size_t index, RedisType type) {
  return FindOrMake(call, call.Place(index), type);
}

Result<RedisCollection> RedisCollection::FindOrMake(RedisCall& call, const Bytes& place, RedisType type) {
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisRecord> record, call.transaction.Find(place));
  if (record && record->type != type) return RedisWrongType();
  if (record) return RedisCollection(call, place, *std::move(record));
  ORRERY_ASSIGN_OR_RETURN(const Timestamp start, call.transaction.Start());
  return RedisCollection(call, place, {.type = type, .incarnation = start.value()});
}

Result<RedisCollection> RedisCollection::Replace(RedisCall& call, const Bytes& place, RedisType type) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisRecord> old, call.transaction.Find(place));
  if (old) ORRERY_RETURN_IF_ERROR(call.transaction.Remove(place, *old));
  ORRERY_ASSIGN_OR_RETURN(const Timestamp start, call.transaction.Start());
  return RedisCollection(call, place, {.type = type, .incarnation = start.value()});
}

Result<std::optional<Bytes>> RedisCollection::Get(ByteView member) const {
  return GetMemberRow(call_->transaction, Row(member));
}

Result<std::map<Bytes, Bytes>> RedisCollection::GetMany(const std::vector<Bytes>& members) const {
  return GetMemberRows(call_->transaction, Rows(), members);
}

Status RedisCollection::Save(uint64_t count, uint64_t first) {
  record_.count = count;
  record_.first = first;
  return count == 0 ? call_->transaction.Remove(place_, record_) : call_->transaction.Put(place_, record_);
}

Status RedisCollection::SaveAdded(uint64_t count, uint64_t new_rows) {
  // A collection that stays small loses as many rows as it gains. Removals do not pay for the move, because they must
  // succeed on a full disk.
  constexpr uint64_t kMovedRowsMax = 512;
  constexpr size_t kMovedBytesMax = size_t{256} << 10;
  constexpr uint64_t kNewRowsPerMove = 512;
  constexpr uint64_t kNewRowsPerMovedRow = 16;
  RedisTransaction& transaction = call_->transaction;
  ORRERY_ASSIGN_OR_RETURN(const Timestamp start, transaction.Start());
  if (new_rows == 0 || count > kMovedRowsMax || record_.incarnation == start.value() ||
      call_->shared.draws.Below(kNewRowsPerMove + kNewRowsPerMovedRow * record_.count) >= new_rows) {
    return Save(count);
  }
  RedisRange range = Range();
  range.limit = kMovedRowsMax + 1;
  range.bytes_enough = kMovedBytesMax;
  ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> rows, transaction.Scan(range));
  if (!ReachedEnd(range, rows)) return Save(count);
  record_.incarnation = start.value();
  for (KeyValue& row : rows) {
    ORRERY_RETURN_IF_ERROR(ExpandRow(row));
    const ByteView member = ByteView(row.key).substr(range.begin.size());
    if (type() == RedisType::kSortedSet) {
      ORRERY_RETURN_IF_ERROR(PutMemberRow(transaction, Row(row.value, kRedisScore).append(member), kRedisMember));
    }
    ORRERY_RETURN_IF_ERROR(Put(member, std::move(row.value)));
  }
  return Save(count);
}

Status TellSize(RedisCall& call, RedisType type) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisCollection> found, RedisCollection::Find(call, 1, type));
  call.reply.Integer(found ? static_cast<int64_t>(found->size()) : 0);
  return Status::Ok();
}

Status RemoveMembers(RedisCall& call, RedisType type) {
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisCollection> collection, RedisCollection::Find(call, 1, type));
  uint64_t removed = 0;
  for (size_t first = 2; collection && first < call.size();) {
    const std::vector<Bytes> members = call.Batch(first);
    first += members.size();
    ORRERY_ASSIGN_OR_RETURN(const auto found, collection->GetMany(members));
    for (const auto& [member, value] : found) ORRERY_RETURN_IF_ERROR(collection->Erase(member));
    removed += found.size();
  }
  call.reply.Integer(static_cast<int64_t>(removed));
  return removed == 0 ? Status::Ok() : collection->Save(collection->size() - removed);
}

Status ScanCollection(RedisCall& call, RedisType type, size_t per_row,
                      FunctionRef<void(const Bytes& member, const Bytes& value)> tell) {
  // A cursor names a member, not a row: rows move when the collection is rebuilt, renamed or copied.
  const Bytes scope = "member:";
  ORRERY_ASSIGN_OR_RETURN(const RedisScan scan, ParseScan(call, 2, scope));
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisCollection> found, RedisCollection::Find(call, 1, type));
  std::vector<KeyValue> rows;
  bool more = false;
  if (found) {
    RedisRange range = found->Range();
    range.limit = scan.count;
    if (!scan.position.empty()) range.begin = ResumeAt(*found, ByteView(scan.position).substr(scope.size()));
    range.bytes_enough = kScanBytesMax;
    ORRERY_ASSIGN_OR_RETURN(rows, call.transaction.Scan(range));
    more = !ReachedEnd(range, rows);
  }
  const Bytes last = more ? scope + NumberBytes(found->Rows().size()) + found->MemberOf(rows.back().key) : Bytes();
  for (KeyValue& row : rows) ORRERY_RETURN_IF_ERROR(ExpandRow(row));
  std::erase_if(rows, [&](const KeyValue& row) { return !MatchesGlob(scan.pattern, found->MemberOf(row.key)); });
  call.reply.Array(2);
  call.reply.Bulk(more ? std::to_string(call.shared.cursors.Keep(last + '\0')) : "0");
  call.reply.Array(rows.size() * (scan.fields ? 1 : per_row));
  for (const KeyValue& row : rows) {
    scan.fields ? call.reply.Bulk(found->MemberOf(row.key)) : tell(found->MemberOf(row.key), row.value);
  }
  return Status::Ok();
}

Status TellCollection(RedisCall& call, RedisType type, void (RespWriter::*begin)(size_t),
                      FunctionRef<void(const Bytes& member, const Bytes& value)> tell) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisCollection> found, RedisCollection::Find(call, 1, type));
  RedisSelection all;
  if (found) all = {.parts = {found->Range()}, .limit = found->size(), .exact = true};
  return TellRows(
      call, std::move(all), [&](uint64_t count) { (call.reply.*begin)(count); },
      [&](const KeyValue& row) { tell(found->MemberOf(row.key), row.value); });
}

}  // namespace orrery
