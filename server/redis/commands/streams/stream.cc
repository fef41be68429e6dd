#include "server/redis/commands/streams/stream.h"

#include <algorithm>

#include "runtime/base/tunable_size.h"
#include "server/redis/commands/shared.h"

namespace orrery {
namespace {

constexpr std::string_view kRemovalsRow = "c";
/// After about so many entries that were deleted one by one, the lower bound on the IDs moves up to the oldest entry.
constexpr TunableSize kErasuresPerLookup("size.redis.stream_erasures", 32);

Result<Bytes> EncodeWords(std::span<const Bytes> words) {
  Bytes bytes;
  Encoder encoder(bytes);
  for (const Bytes& word : words) {
    if (bytes.size() > kValueBytesMax)
      return RedisError("ERR the stream entry exceeds the maximum size of a value, 8 MiB");
    encoder.LengthPrefixed(word);
    YieldAfterWork(WorkOfBytes(word.size()));
  }
  return bytes;
}

Result<size_t> CountEntryWords(ByteView bytes) {
  size_t words = 0;
  Decoder decoder(bytes);
  while (!decoder.AtEnd()) {
    static_cast<void>(decoder.LengthPrefixed());
    ++words;
    YieldAfterWork();
    if (!decoder.ok()) break;
  }
  ORRERY_RETURN_IF_ERROR(decoder.Finish("an entry of a Redis stream"));
  return words;
}

}  // namespace

Result<std::optional<RedisStream>> RedisStream::Find(RedisCall& call, size_t index) {
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisRecord> record, call.Find(index, RedisType::kStream));
  if (!record) return std::optional<RedisStream>();
  return std::optional(RedisStream(call, call.Place(index), *std::move(record), false));
}

Result<RedisStream> RedisStream::FindOrMake(RedisCall& call, size_t index) {
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisRecord> record, call.Find(index, RedisType::kStream));
  if (record) return RedisStream(call, call.Place(index), *std::move(record), false);
  ORRERY_ASSIGN_OR_RETURN(const Timestamp start, call.transaction.Start());
  return RedisStream(call, call.Place(index), {.type = RedisType::kStream, .incarnation = start.value()}, true);
}

Bytes RedisStream::Row(const RedisStreamId& id) const {
  return RedisRows(place_, record_.incarnation) + OrderedStreamId(id);
}

Bytes RedisStream::StateRow(ByteView name) const {
  return RedisRows(place_, record_.incarnation, kRedisScore).append(name);
}

RedisStreamId RedisStream::IdOf(const Bytes& row) const {
  return StreamIdOf(ByteView(row).substr(RedisRows(place_, record_.incarnation).size()));
}

Result<std::vector<RedisStream::Entry>> RedisStream::Entries(const Query& query) const {
  std::vector<Entry> entries;
  const RedisRange range{.begin = Row(std::max(query.first, record_.begin)),
                         .end = Row(std::min(query.last, record_.last)) + '\0',
                         .limit = query.limit,
                         .reverse = query.reverse};
  if (size() == 0 || range.end <= range.begin) return entries;
  ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> rows, call_->transaction.Scan(range));
  const TrashOnExit free_rows(call_->trash(), rows);
  for (KeyValue& row : rows) {
    ORRERY_ASSIGN_OR_RETURN(const size_t count, CountEntryWords(row.value));
    PushInSlices(entries, {.id = IdOf(row.key), .words = std::move(row.value), .word_count = count});
  }
  return entries;
}

Result<std::map<RedisStreamId, RedisStream::Entry>> RedisStream::EntriesAt(std::span<const RedisStreamId> ids) const {
  std::vector<Bytes> keys;
  for (const RedisStreamId& id : ids) keys.push_back(Row(id));
  ORRERY_ASSIGN_OR_RETURN(auto rows, call_->transaction.GetRows(keys));
  std::map<RedisStreamId, Entry> entries;
  for (auto& [key, words] : rows) {
    ORRERY_ASSIGN_OR_RETURN(const size_t count, CountEntryWords(words));
    const RedisStreamId id = IdOf(key);
    entries.emplace(id, Entry{.id = id, .words = std::move(words), .word_count = count});
  }
  return entries;
}

Result<RedisStreamId> RedisStream::FirstId() {
  if (size() == 0) return RedisStreamId();
  if (first_id_) return *first_id_;
  const RedisRange range{.begin = Row(record_.begin), .end = Row(record_.last) + '\0', .limit = 1, .keys_only = true};
  ORRERY_ASSIGN_OR_RETURN(const std::vector<KeyValue> rows, call_->transaction.Scan(range));
  first_id_ = rows.empty() ? RedisStreamId() : IdOf(rows.front().key);
  return *first_id_;
}

Result<std::map<Bytes, Bytes>> RedisStream::ReadState(std::vector<Bytes> keys) {
  const Bytes removals_row = StateRow(kRemovalsRow);
  if (!removals_) keys.push_back(removals_row);
  ORRERY_ASSIGN_OR_RETURN(auto rows, call_->transaction.GetRows(keys));
  if (removals_) return rows;
  Removals removals;
  if (const auto row = rows.extract(removals_row)) {
    Decoder decoder(row.mapped());
    removals = {.count = decoder.Varint(), .max_deleted = DecodeStreamId(decoder)};
    ORRERY_RETURN_IF_ERROR(decoder.Finish("the counters of a Redis stream"));
  }
  removals_ = removals;
  return rows;
}

Result<RedisStream::Counters> RedisStream::ReadCounters() {
  if (!removals_) ORRERY_RETURN_IF_ERROR(ReadState({}).status());
  return Counters{.added = RedisCappedCount(removals_->count + size()), .max_deleted = removals_->max_deleted};
}

Status RedisStream::CountRemoved(uint64_t count, const RedisStreamId& deleted) {
  if (!removals_) ORRERY_RETURN_IF_ERROR(ReadState({}).status());
  record_.count -= count;
  removals_->count += count;
  removals_->max_deleted = std::max(removals_->max_deleted, deleted);
  removals_changed_ = true;
  first_id_.reset();
  return Status::Ok();
}

void RedisStream::Reset(const RedisStreamId& last, const Counters& counters) {
  record_.last = last;
  record_.begin = std::min(record_.begin, last);
  removals_ = {.count = counters.added - size(), .max_deleted = counters.max_deleted};
  removals_changed_ = true;
}

Status RedisStream::Save() {
  // Scans pass over deleted rows until those are collected, and a queue deletes nearly all of its rows.
  if (erased_ > 0 && (size() == 0 || call_->shared.draws.Below(kErasuresPerLookup.Get()) < erased_)) {
    ORRERY_ASSIGN_OR_RETURN(const RedisStreamId first, FirstId());
    record_.begin = size() == 0 ? record_.last : first;
  }
  if (removals_changed_) {
    Bytes bytes;
    Encoder encoder(bytes);
    EncodeStreamId(encoder.Varint(removals_->count), removals_->max_deleted);
    ORRERY_RETURN_IF_ERROR(call_->transaction.PutRow(StateRow(kRemovalsRow), std::move(bytes)));
  }
  return call_->transaction.Put(place_, record_);
}

Status RedisStream::SaveQuietly() {
  return is_new_ ? Save() : call_->transaction.PutRow(place_, EncodeRedisRecord(record_));
}

Status RedisStream::Add(const RedisStreamId& id, std::span<const Bytes> words) {
  ORRERY_ASSERT(id > record_.last);
  ORRERY_ASSIGN_OR_RETURN(Bytes encoded, EncodeWords(words));
  ++record_.count;
  record_.last = id;
  return call_->transaction.PutRow(Row(id), std::move(encoded));
}

Result<bool> RedisStream::Erase(const RedisStreamId& id) {
  const Bytes row = Row(id);
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> found, call_->transaction.GetRow(row));
  if (!found) return false;
  ++erased_;
  ORRERY_RETURN_IF_ERROR(CountRemoved(1, id));
  ORRERY_RETURN_IF_ERROR(call_->transaction.EraseRow(row));
  return true;
}

Result<uint64_t> RedisStream::EraseOldest(RedisRange range) {
  range.keys_only = true;
  ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> rows, call_->transaction.Scan(range));
  const TrashOnExit free_rows(call_->trash(), rows);
  for (const KeyValue& row : rows) ORRERY_RETURN_IF_ERROR(call_->transaction.EraseRow(row.key));
  if (rows.empty()) return uint64_t{0};
  record_.begin = IdOf(rows.back().key);
  ORRERY_RETURN_IF_ERROR(CountRemoved(rows.size(), RedisStreamId()));
  return rows.size();
}

Result<uint64_t> RedisStream::TrimTo(uint64_t size_max, uint32_t limit) {
  if (size() <= size_max) return uint64_t{0};
  const uint64_t excess = std::min<uint64_t>(size() - size_max, limit);
  return EraseOldest(
      {.begin = Row(record_.begin), .end = Row(record_.last) + '\0', .limit = static_cast<uint32_t>(excess)});
}

Result<uint64_t> RedisStream::TrimTo(const RedisStreamId& oldest, uint32_t limit) {
  if (oldest <= record_.begin) return uint64_t{0};
  return EraseOldest({.begin = Row(record_.begin), .end = Row(oldest), .limit = limit});
}

}  // namespace orrery
