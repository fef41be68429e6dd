#include "server/redis/commands/collections/collection.h"

#include <algorithm>

#include "runtime/base/tunable_size.h"
#include "server/redis/commands/arguments.h"
#include "server/redis/commands/long_reply.h"
#include "server/redis/commands/scan.h"
#include "server/redis/commands/shared.h"
#include "server/redis/data/glob.h"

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

/// Of full rows.
Status DropExpiredFields(RedisCall& call, RedisCollection& hash, std::vector<KeyValue>& rows) {
  ORRERY_ASSIGN_OR_RETURN(const uint64_t now_ms, call.transaction.NowMs());
  std::vector<KeyValue> alive;
  for (size_t first = 0; first < rows.size(); first += kRedisRowsPerRead) {
    const auto some = std::span(rows).subspan(first, std::min(kRedisRowsPerRead, rows.size() - first));
    std::vector<Bytes> fields;
    for (const KeyValue& row : some) PushInSlices(fields, hash.MemberOf(row.key));
    ORRERY_ASSIGN_OR_RETURN(const auto expiries, hash.expiries().Of(fields));
    for (size_t i = 0; i < some.size(); ++i) {
      const auto expiry = expiries.find(fields[i]);
      if (expiry == expiries.end() || expiry->second > now_ms) PushInSlices(alive, std::move(some[i]));
    }
  }
  rows.swap(alive);
  return Status::Ok();
}

}  // namespace

Result<std::optional<RedisCollection>> RedisCollection::Find(RedisCall& call, size_t index, RedisType type) {
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisRecord> record, call.Find(index, type));
  if (!record) return std::optional<RedisCollection>();
  return std::optional(RedisCollection(call, call.Place(index), *std::move(record)));
}

Result<RedisCollection> RedisCollection::FindOrMake(RedisCall& call, size_t index, RedisType type) {
  const Bytes place = call.Place(index);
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

Result<RedisFieldExpiries::ByField> RedisCollection::Expired() const {
  if (record_.expiring == 0) return RedisFieldExpiries::ByField();
  RedisRecord unchanged = record_;
  return RedisFieldExpiries(call_->transaction, place_, unchanged).Passed();
}

std::vector<RedisRange> RedisCollection::PartsOf(RedisRange range) const {
  std::vector<RedisRange> parts;
  const auto add = [&](const Bytes& end) {
    if (range.begin >= end) return;
    parts.push_back(range);
    parts.back().end = end;
  };
  const Bytes rows = Rows(kRedisScore);
  for (const RedisGap& gap : gaps().all()) {
    add(std::min(rows + gap.begin, range.end));
    range.begin = std::max(rows + gap.end, range.begin);
  }
  add(range.end);
  if (range.reverse) std::reverse(parts.begin(), parts.end());
  return parts;
}

RedisSelection RedisCollection::KeysOnly(RedisSelection rows, size_t member_bytes) const {
  rows.sorted = !HasRoomFor(member_bytes);
  for (RedisRange& part : rows.parts) part.keys_only = !rows.sorted;
  return rows;
}

RedisRankIndex RedisCollection::OpenIndex(uint64_t count) const {
  return {call_->transaction, Rows(kRedisIndex), record_.has_index, count};
}

Status RedisCollection::SkipBuckets(RedisRankIndex& index, char kind, uint64_t count, RedisRange& range,
                                    uint64_t& skip) const {
  constexpr TunableSize kRowsWalked("size.redis.rank_index", 32);
  if (!index.is_stored() || !kRowsWalked.ReachedBy(skip)) return Status::Ok();
  const uint64_t rank = range.reverse ? count - 1 - skip : skip;
  ORRERY_ASSIGN_OR_RETURN(const RedisRankIndex::Bucket bucket, index.FindRank(rank));
  if (!range.reverse) range.begin = std::max(range.begin, Row(bucket.begin, kind));
  if (range.reverse && bucket.end) range.end = std::min(range.end, Row(*bucket.end, kind));
  skip = range.reverse ? bucket.before + bucket.count - 1 - rank : rank - bucket.before;
  return Status::Ok();
}

Status RedisCollection::SaveIndex(RedisRankIndex& index, const RedisRange& all, char kind, uint64_t count) {
  // Of a bucket that was too large before the command.
  constexpr uint64_t kCutBuckets = 16;
  if (!index.is_stored() && (!HasRoomFor(sizeof(uint64_t)) || !call_->shared.HasVersion3())) return Status::Ok();
  const uint64_t added = count - std::min(count, record_.count);
  const size_t prefix = Rows(kind).size();
  const auto cut = [&](const RedisRankIndex::Bucket& bucket,
                       uint64_t rows) -> Result<std::vector<RedisRankIndex::Cut>> {
    const RedisRange range{.begin = std::max(all.begin, Row(bucket.begin, kind)),
                           .end = bucket.end ? std::min(all.end, Row(*bucket.end, kind)) : all.end,
                           .keys_only = true};
    const RedisSelection some{.parts = PartsOf(range),
                              .limit = std::min(bucket.count - rows / 2, added + kCutBuckets * rows + 1)};
    std::vector<RedisRankIndex::Cut> cuts;
    uint64_t seen = 0;
    Bytes last;
    ORRERY_RETURN_IF_ERROR(WalkRows(*call_, some, [&](KeyValue& row) {
      if (seen >= (cuts.empty() ? 0 : cuts.back().before) + rows) {
        // Only stems are in order.
        const auto common = static_cast<size_t>(std::ranges::mismatch(last, row.key).in1 - last.begin());
        if (common < kRedisStemBytes) PushInSlices(cuts, {row.key.substr(prefix, common + 1 - prefix), seen});
      }
      ++seen;
      last = std::move(row.key);
      return true;
    }));
    return cuts;
  };
  ORRERY_RETURN_IF_ERROR(index.Save(cut));
  record_.has_index = index.is_stored();
  if (record_.has_index && call_->shared.probes != nullptr)
    ORRERY_PROBE(*call_->shared.probes, "redis.rank_index.saved");
  return Status::Ok();
}

Status RedisCollection::Save(uint64_t count, uint64_t first, uint64_t end) {
  record_.end = end;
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
  if (new_rows == 0 || count > kMovedRowsMax || record_.expiring != 0 || record_.incarnation == start.value() ||
      call_->shared.draws.Below(kNewRowsPerMove + kNewRowsPerMovedRow * record_.count) >= new_rows) {
    return Save(count);
  }
  RedisRange range = Range();
  range.limit = kMovedRowsMax + 1;
  range.bytes_enough = kMovedBytesMax;
  ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> rows, transaction.Scan(range));
  if (!ReachedEnd(range, rows)) return Save(count);
  record_.incarnation = start.value();
  record_.has_index = false;  // The next change makes a new one.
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

RedisType CollectionTypeOf(const RedisCommand& command) {
  switch (command.name.front()) {
    case 'h': return RedisType::kHash;
    case 'l': return RedisType::kList;
    case 's': return RedisType::kSet;
    case 'x': return RedisType::kStream;
    case 'z': return RedisType::kSortedSet;
    default: ORRERY_UNREACHABLE("a command for collections");
  }
}

Status TellSize(RedisCall& call) {
  const RedisType type = CollectionTypeOf(call.command);
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisCollection> found, RedisCollection::Find(call, 1, type));
  ORRERY_ASSIGN_OR_RETURN(auto expired, found ? found->Expired() : RedisFieldExpiries::ByField());
  const TrashOnExit free_expired(call.trash(), expired);
  return call.ReplyInteger(found ? static_cast<int64_t>(found->size() - expired.size()) : 0);
}

Status ScanCollection(RedisCall& call) {
  const RedisType type = CollectionTypeOf(call.command);
  // A cursor names a member, not a row: rows move when the collection is rebuilt, renamed or copied.
  const Bytes scope = "member:";
  ORRERY_ASSIGN_OR_RETURN(const RedisScan scan, ParseScan(call, 2, scope));
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisCollection> found, RedisCollection::Find(call, 1, type));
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
  if (found && found->has_expiries()) ORRERY_RETURN_IF_ERROR(DropExpiredFields(call, *found, rows));
  call.reply.Array(2);
  call.reply.Bulk(more ? std::to_string(call.shared.cursors.Keep(last + '\0')) : "0");
  const bool with_values = !scan.fields && type != RedisType::kSet;
  call.reply.Array(rows.size() * (with_values ? 2 : 1));
  for (const KeyValue& row : rows) {
    call.reply.Bulk(found->MemberOf(row.key));
    if (!with_values) continue;
    type == RedisType::kHash ? call.reply.Bulk(row.value) : call.reply.Bulk(FormatDouble(ScoreOf(row.value)));
  }
  return Status::Ok();
}

Status TellCollection(RedisCall& call) {
  const RedisType type = CollectionTypeOf(call.command);
  const bool with_members = call.command.name != "hvals";
  const bool with_values = call.command.name == "hvals" || call.command.name == "hgetall";
  const auto begin = with_members && with_values ? &RespWriter::Map
                     : type == RedisType::kSet   ? &RespWriter::Set
                                                 : &RespWriter::Array;
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisCollection> found, RedisCollection::Find(call, 1, type));
  RedisSelection all;
  if (found) all = {.parts = {found->Range()}, .limit = found->size(), .exact = true};
  ORRERY_ASSIGN_OR_RETURN(auto expired, found ? found->Expired() : RedisFieldExpiries::ByField());
  const TrashOnExit free_expired(call.trash(), expired);
  const uint64_t promised = all.parts.empty() ? 0 : all.limit - expired.size();
  uint64_t told = 0;
  const auto tell_if_alive = [&](const KeyValue& row) {
    const Bytes member = found->MemberOf(row.key);
    if (expired.contains(member) || ++told > promised) return;
    if (with_members) call.reply.Bulk(member);
    if (with_values) call.reply.Bulk(row.value);
  };
  ORRERY_RETURN_IF_ERROR(TellRows(
      call, std::move(all), [&](uint64_t) { (call.reply.*begin)(promised); }, tell_if_alive));
  return told == promised ? Status::Ok() : Status(StatusCode::kCorruption, "a hash has expiries without their fields");
}

}  // namespace orrery
