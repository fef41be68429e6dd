#include "redis/stream.h"

#include <algorithm>

namespace orrery {
namespace {

Result<Bytes> EncodeWords(std::span<const Bytes> words) {
  Bytes bytes;
  Encoder encoder(bytes);
  for (const Bytes& word : words) {
    if (bytes.size() > kValueBytesMax) return RedisError("ERR the stream entry exceeds the maximum size of a value");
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
  ORRERY_RETURN_IF_ERROR(decoder.Finish("an entry of a stream of Redis"));
  return words;
}

}  // namespace

Result<std::optional<RedisStream>> RedisStream::Find(RedisCall& call, size_t index) {
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisRecord> record, call.Find(index, RedisType::kStream));
  if (!record) return std::optional<RedisStream>();
  return std::optional(RedisStream(call, call.Place(index), *std::move(record)));
}

Result<RedisStream> RedisStream::FindOrMake(RedisCall& call, size_t index) {
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisRecord> record, call.Find(index, RedisType::kStream));
  if (record) return RedisStream(call, call.Place(index), *std::move(record));
  ORRERY_ASSIGN_OR_RETURN(const Timestamp start, call.transaction.Start());
  return RedisStream(call, call.Place(index), {.type = RedisType::kStream, .incarnation = start.value()});
}

Bytes RedisStream::Row(const RedisStreamId& id) const {
  return RedisRows(place_, record_.incarnation) + NumberBytes(id.ms) + NumberBytes(id.sequence);
}

RedisStreamId RedisStream::IdOf(const Bytes& row) const {
  const ByteView id = ByteView(row).substr(RedisRows(place_, record_.incarnation).size());
  return {.ms = NumberOf(id.substr(0, sizeof(uint64_t))),
          .sequence = NumberOf(id.substr(std::min(id.size(), sizeof(uint64_t))))};
}

Result<std::vector<RedisStream::Entry>> RedisStream::Entries(const Query& query) const {
  std::vector<Entry> entries;
  const RedisRange range{.begin = Row(std::max(query.first, record_.begin)),
                         .end = Row(std::min(query.last, record_.last)) + '\0',
                         .limit = query.limit,
                         .reverse = query.reverse};
  if (range.end <= range.begin) return entries;
  ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> rows, call_->transaction.Scan(range));
  const TrashOnExit free_rows(call_->trash(), rows);
  for (KeyValue& row : rows) {
    ORRERY_ASSIGN_OR_RETURN(const size_t count, CountEntryWords(row.value));
    PushInSlices(entries, {.id = IdOf(row.key), .words = std::move(row.value), .word_count = count});
  }
  return entries;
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
  --record_.count;
  ORRERY_RETURN_IF_ERROR(call_->transaction.EraseRow(row));
  return true;
}

Result<uint64_t> RedisStream::EraseOldest(RedisRange range) {
  range.keys_only = true;
  ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> rows, call_->transaction.Scan(range));
  const TrashOnExit free_rows(call_->trash(), rows);
  for (const KeyValue& row : rows) ORRERY_RETURN_IF_ERROR(call_->transaction.EraseRow(row.key));
  if (!rows.empty()) record_.begin = IdOf(rows.back().key);
  record_.count -= rows.size();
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
