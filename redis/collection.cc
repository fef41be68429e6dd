#include "redis/collection.h"

#include <algorithm>

#include "redis/arguments.h"
#include "redis/long_reply.h"
#include "redis/scan.h"
#include "redis/shared.h"

namespace orrery {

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
  return call_->transaction.GetRow(Row(member));
}

Result<std::map<Bytes, Bytes>> RedisCollection::GetMany(const std::vector<Bytes>& members) const {
  std::vector<Bytes> rows;
  for (const Bytes& member : members) {
    rows.push_back(Row(member));
    YieldAfterWork(WorkOfBytes(rows.back().size()));
  }
  ORRERY_ASSIGN_OR_RETURN(auto found, call_->transaction.GetRows(rows));
  std::map<Bytes, Bytes> values;
  for (auto& [row, value] : found) values.emplace(MemberOf(row), std::move(value));
  return values;
}

Status RedisCollection::Save(uint64_t count, uint64_t first) {
  record_.count = count;
  record_.first = first;
  return count == 0 ? call_->transaction.Remove(place_, record_) : call_->transaction.Put(place_, record_);
}

Result<std::vector<KeyValue>> DrawRows(RedisCall& call, const RedisCollection& collection, uint64_t count) {
  RedisRange range = collection.Range();
  range.limit =
      static_cast<uint32_t>(std::min<uint64_t>({std::max(count, kRedisDrawnFrom), collection.size(), UINT32_MAX}));
  ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> rows, call.transaction.Scan(range));
  const size_t drawn = std::min<uint64_t>(count, rows.size());
  for (size_t i = 0; i < drawn; ++i) {
    std::swap(rows[i], rows[i + call.shared.draws.Below(rows.size() - i)]);
    YieldAfterWork();
  }
  rows.resize(drawn);
  return rows;
}

Status TellSize(RedisCall& call, RedisType type) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisCollection> found, RedisCollection::Find(call, 1, type));
  call.reply.Integer(found ? static_cast<int64_t>(found->size()) : 0);
  return Status::Ok();
}

Status RemoveMembers(RedisCall& call, RedisType type) {
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisCollection> collection, RedisCollection::Find(call, 1, type));
  uint64_t removed = 0;
  for (size_t first = 2; collection && first < call.size(); first += kRedisRowsPerRead) {
    ORRERY_ASSIGN_OR_RETURN(const auto found, collection->GetMany(call.Batch(first)));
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
    if (!scan.position.empty()) range.begin = found->Row(scan.position.substr(scope.size()));
    range.bytes_enough = kScanBytesMax;
    ORRERY_ASSIGN_OR_RETURN(rows, call.transaction.Scan(range));
    more = !ReachedEnd(range, rows);
  }
  const Bytes last = more ? scope + found->MemberOf(rows.back().key) : Bytes();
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
