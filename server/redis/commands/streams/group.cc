#include "server/redis/commands/streams/group.h"

#include <algorithm>

#include "runtime/base/span_set.h"
#include "runtime/base/tunable_size.h"
#include "server/redis/commands/arguments.h"
#include "server/redis/commands/collections/collection.h"

namespace orrery {
namespace {

// The first bytes of the names of state rows.
constexpr char kGroupRow = 'g';
constexpr char kConsumerRow = 'm';
constexpr char kOwnedRow = 'o';
constexpr char kPendingRow = 'p';

RedisRange RangeOfPrefix(const Bytes& prefix) {
  return {.begin = prefix, .end = SpanOfPrefix(prefix).end};
}

Result<RedisConsumer> DecodeConsumer(Bytes name, ByteView value) {
  Decoder decoder(value);
  RedisConsumer consumer{.name = std::move(name), .seen_ms = decoder.Varint()};
  ORRERY_ASSIGN_OR_RETURN(consumer.pending, RedisIdSpans::Decode(decoder));
  ORRERY_RETURN_IF_ERROR(decoder.Finish("a consumer of a Redis stream"));
  return consumer;
}

Result<RedisPending> DecodePending(ByteView id, ByteView value) {
  Decoder decoder(value);
  RedisPending entry{.id = StreamIdOf(id),
                     .consumer = Bytes(decoder.LengthPrefixed()),
                     .delivered_ms = decoder.Varint(),
                     .deliveries = decoder.Varint()};
  ORRERY_RETURN_IF_ERROR(decoder.Finish("a pending entry of a Redis stream"));
  return entry;
}

Status InconsistentGroup() {
  return Status(StatusCode::kCorruption, "the rows of a consumer group are inconsistent");
}

}  // namespace

std::string RedisNoGroupText(ByteView key, ByteView group) {
  return "NOGROUP No such key '" + EchoedWord(key) + "' or consumer group '" + EchoedWord(group) + "'";
}

Status RedisNoGroupInStream(ByteView key, ByteView group) {
  return RedisError("NOGROUP No such consumer group '" + EchoedWord(group) + "' for key name '" + EchoedWord(key) +
                    "'");
}

Result<RedisGroup> RedisGroup::Decode(RedisStream& stream, Bytes name, ByteView value) {
  RedisGroup group(stream, std::move(name));
  Decoder decoder(value);
  group.position_.last_delivered = DecodeStreamId(decoder);
  if (const uint64_t read = decoder.Varint(); read > 0) group.position_.entries_read = read - 1;
  group.consumer_count_ = decoder.Varint();
  ORRERY_ASSIGN_OR_RETURN(group.pending_, RedisIdSpans::Decode(decoder));
  ORRERY_RETURN_IF_ERROR(decoder.Finish("a consumer group of a Redis stream"));
  return group;
}

Result<std::optional<RedisGroup>> RedisGroup::Find(RedisStream& stream, const Bytes& name, const Bytes* expected) {
  std::vector<Bytes> keys = {stream.StateRow(kGroupRow + name)};
  if (expected != nullptr) keys.push_back(RedisGroup(stream, name).Rows(kConsumerRow) + *expected);
  ORRERY_ASSIGN_OR_RETURN(const auto rows, stream.ReadState(keys));
  if (!rows.contains(keys.front())) return std::optional<RedisGroup>();
  ORRERY_ASSIGN_OR_RETURN(RedisGroup group, Decode(stream, name, rows.at(keys.front())));
  if (expected != nullptr) {
    const auto consumer = rows.find(keys.back());
    ORRERY_RETURN_IF_ERROR(group.CacheConsumer(*expected, consumer == rows.end() ? nullptr : &consumer->second));
  }
  return std::optional(std::move(group));
}

Result<std::optional<RedisGroup>> RedisGroup::Find(RedisCall& call, size_t key, std::optional<RedisStream>& stream,
                                                   const Bytes& name, const Bytes* expected) {
  ORRERY_ASSIGN_OR_RETURN(stream, RedisStream::Find(call, key));
  return stream ? Find(*stream, name, expected) : std::optional<RedisGroup>();
}

Result<std::vector<RedisGroup>> RedisGroup::All(RedisStream& stream) {
  const Bytes prefix = stream.StateRow(Bytes(1, kGroupRow));
  ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> rows, stream.transaction().Scan(RangeOfPrefix(prefix)));
  const TrashOnExit free_rows(stream.transaction().trash(), rows);
  std::vector<RedisGroup> groups;
  for (const KeyValue& row : rows) {
    ORRERY_ASSIGN_OR_RETURN(RedisGroup group, Decode(stream, row.key.substr(prefix.size()), row.value));
    PushInSlices(groups, std::move(group));
  }
  return groups;
}

Bytes RedisGroup::Rows(char kind) const {
  Bytes rows = stream_->StateRow(Bytes(1, kind));
  Encoder(rows).LengthPrefixed(name_);
  return rows;
}

Bytes RedisGroup::OwnedRows(const Bytes& consumer) const {
  Bytes rows = Rows(kOwnedRow);
  Encoder(rows).LengthPrefixed(consumer);
  return rows;
}

Status RedisGroup::CacheConsumer(const Bytes& name, const Bytes* value) {
  std::optional<RedisConsumer>& cached = consumers_[name];
  if (value == nullptr) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(cached, DecodeConsumer(name, *value));
  return Status::Ok();
}

Result<RedisConsumer*> RedisGroup::FindConsumer(const Bytes& name) {
  if (!consumers_.contains(name)) {
    ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> row, stream_->transaction().GetRow(Rows(kConsumerRow) + name));
    ORRERY_RETURN_IF_ERROR(CacheConsumer(name, row ? &*row : nullptr));
  }
  std::optional<RedisConsumer>& cached = consumers_.at(name);
  return cached ? &*cached : nullptr;
}

Result<std::vector<RedisConsumer>> RedisGroup::Consumers() const {
  std::vector<RedisConsumer> consumers;
  if (consumer_count_ == 0) return consumers;
  RedisRange range = RangeOfPrefix(Rows(kConsumerRow));
  range.limit = static_cast<uint32_t>(std::min<uint64_t>(consumer_count_, UINT32_MAX));
  ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> rows, stream_->transaction().Scan(range));
  const TrashOnExit free_rows(stream_->transaction().trash(), rows);
  for (const KeyValue& row : rows) {
    ORRERY_ASSIGN_OR_RETURN(RedisConsumer consumer, DecodeConsumer(row.key.substr(range.begin.size()), row.value));
    PushInSlices(consumers, std::move(consumer));
  }
  return consumers;
}

Result<RedisConsumer*> RedisGroup::UseConsumer(const Bytes& name) {
  ORRERY_ASSIGN_OR_RETURN(RedisConsumer * consumer, FindConsumer(name));
  if (consumer == nullptr) {
    ++consumer_count_;
    consumer = &consumers_[name].emplace(RedisConsumer{.name = name});
  }
  ORRERY_ASSIGN_OR_RETURN(consumer->seen_ms, stream_->transaction().NowMs());
  return consumer;
}

Result<uint64_t> RedisGroup::EraseConsumer(const Bytes& name) {
  ORRERY_ASSIGN_OR_RETURN(RedisConsumer* const consumer, FindConsumer(name));
  if (consumer == nullptr) return uint64_t{0};
  const uint64_t dropped = consumer->pending.size();
  const auto erase = [this](std::vector<RedisPending>& page) -> Result<bool> {
    for (const RedisPending& entry : page) ORRERY_RETURN_IF_ERROR(ErasePending(entry));
    return true;
  };
  ORRERY_RETURN_IF_ERROR(VisitPending({}, consumer, kRedisRowsPerRead, erase));
  --consumer_count_;
  consumers_.erase(name);
  ORRERY_RETURN_IF_ERROR(stream_->transaction().EraseRow(Rows(kConsumerRow) + name));
  return dropped;
}

Result<std::map<RedisStreamId, RedisPending>> RedisGroup::FindPending(std::span<const RedisStreamId> ids) const {
  const Bytes prefix = Rows(kPendingRow);
  std::vector<Bytes> keys;
  for (const RedisStreamId& id : ids) {
    if (pending_.MayContain(id)) keys.push_back(prefix + OrderedStreamId(id));
  }
  ORRERY_ASSIGN_OR_RETURN(const auto rows, stream_->transaction().GetRows(keys));
  std::map<RedisStreamId, RedisPending> found;
  for (const auto& [key, value] : rows) {
    ORRERY_ASSIGN_OR_RETURN(const RedisPending entry, DecodePending(ByteView(key).substr(prefix.size()), value));
    found.emplace(entry.id, entry);
    YieldAfterWork(WorkOfBytes(value.size()));
  }
  return found;
}

Result<std::vector<KeyValue>> RedisGroup::ScanSpans(const Bytes& rows, RedisIdSpans& spans,
                                                    const RedisStreamQuery& query) const {
  std::vector<RedisIdSpans::Part> parts = spans.PartsOf(query.first, query.last);
  if (query.reverse) std::ranges::reverse(parts);
  std::vector<KeyValue> found;
  for (size_t i = 0; i < parts.size() && found.size() < query.limit; ++i) {
    const RedisRange range{.begin = rows + OrderedStreamId(parts[i].first),
                           .end = rows + OrderedStreamId(parts[i].last) + '\0',
                           .limit = static_cast<uint32_t>(std::min(parts[i].live_max, query.limit - found.size())),
                           .reverse = query.reverse};
    ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> some, stream_->transaction().Scan(range));
    for (KeyValue& row : some) found.push_back({.key = row.key.substr(rows.size()), .value = std::move(row.value)});
  }
  if (!query.reverse && !found.empty()) spans.NoteFirst(query.first, StreamIdOf(found.front().key));
  return found;
}

Result<std::vector<RedisPending>> RedisGroup::ListPending(const RedisStreamQuery& query, RedisConsumer* consumer) {
  std::vector<RedisPending> entries;
  if (consumer == nullptr) {
    ORRERY_ASSIGN_OR_RETURN(const auto rows, ScanSpans(Rows(kPendingRow), pending_, query));
    for (const KeyValue& row : rows) {
      ORRERY_ASSIGN_OR_RETURN(RedisPending entry, DecodePending(row.key, row.value));
      PushInSlices(entries, std::move(entry));
    }
    return entries;
  }
  ORRERY_ASSIGN_OR_RETURN(const auto rows, ScanSpans(OwnedRows(consumer->name), consumer->pending, query));
  std::vector<RedisStreamId> ids;
  for (const KeyValue& row : rows) ids.push_back(StreamIdOf(row.key));
  ORRERY_ASSIGN_OR_RETURN(auto found, FindPending(ids));
  if (found.size() != ids.size()) return InconsistentGroup();
  for (auto& [id, entry] : found) entries.push_back(std::move(entry));
  return entries;
}

Status RedisGroup::VisitPending(RedisStreamQuery query, RedisConsumer* consumer, uint32_t page_size,
                                FunctionRef<Result<bool>(std::vector<RedisPending>& page)> visit) {
  constexpr TunableSize kPendingPage("size.redis.pending_rows", kRedisRowsPerRead);
  for (uint32_t left = query.limit; left > 0; left -= query.limit) {
    query.limit = kPendingPage.Cap(std::min(left, page_size));
    ORRERY_ASSIGN_OR_RETURN(std::vector<RedisPending> page, ListPending(query, consumer));
    if (page.empty()) break;
    const bool ended = page.size() < query.limit || page.back().id >= query.last;
    if (!ended) query.first = NextStreamId(page.back().id);
    ORRERY_ASSIGN_OR_RETURN(const bool goes_on, visit(page));
    if (ended || !goes_on) break;
  }
  return Status::Ok();
}

Status RedisGroup::SetOwned(const RedisPending& entry, bool owned) {
  ORRERY_ASSIGN_OR_RETURN(RedisConsumer* const consumer, FindConsumer(entry.consumer));
  if (consumer == nullptr) return InconsistentGroup();
  owned ? consumer->pending.Add(entry.id) : consumer->pending.Remove(entry.id);
  const Bytes row = OwnedRows(entry.consumer) + OrderedStreamId(entry.id);
  return owned ? stream_->transaction().PutRow(row, kRedisMember) : stream_->transaction().EraseRow(row);
}

Status RedisGroup::PutPending(const RedisPending& entry, const RedisPending* old) {
  if (old == nullptr) pending_.Add(entry.id);
  if (old == nullptr || old->consumer != entry.consumer) {
    if (old != nullptr) ORRERY_RETURN_IF_ERROR(SetOwned(*old, false));
    ORRERY_RETURN_IF_ERROR(SetOwned(entry, true));
  }
  Bytes value;
  Encoder(value).LengthPrefixed(entry.consumer).Varint(entry.delivered_ms).Varint(entry.deliveries);
  return stream_->transaction().PutRow(Rows(kPendingRow) + OrderedStreamId(entry.id), std::move(value));
}

Status RedisGroup::ErasePending(const RedisPending& entry) {
  pending_.Remove(entry.id);
  ORRERY_RETURN_IF_ERROR(SetOwned(entry, false));
  return stream_->transaction().EraseRow(Rows(kPendingRow) + OrderedStreamId(entry.id));
}

Status RedisGroup::Save() {
  for (const auto& [name, consumer] : consumers_) {
    if (!consumer) continue;
    Bytes value;
    Encoder encoder(value);
    consumer->pending.Encode(encoder.Varint(consumer->seen_ms));
    ORRERY_RETURN_IF_ERROR(stream_->transaction().PutRow(Rows(kConsumerRow) + name, std::move(value)));
  }
  ClearInSlices(consumers_);
  Bytes value;
  Encoder encoder(value);
  EncodeStreamId(encoder, position_.last_delivered);
  encoder.Varint(position_.entries_read ? *position_.entries_read + 1 : 0).Varint(consumer_count_);
  pending_.Encode(encoder);
  ORRERY_RETURN_IF_ERROR(stream_->transaction().PutRow(stream_->StateRow(kGroupRow + name_), std::move(value)));
  return stream_->SaveQuietly();
}

Status RedisGroup::Destroy() {
  ORRERY_ASSIGN_OR_RETURN(std::vector<RedisConsumer> consumers, Consumers());
  const TrashOnExit free_consumers(stream_->transaction().trash(), consumers);
  for (const RedisConsumer& consumer : consumers) {
    consumers_[consumer.name] = consumer;
    ORRERY_RETURN_IF_ERROR(EraseConsumer(consumer.name).status());
  }
  ORRERY_RETURN_IF_ERROR(stream_->transaction().EraseRow(stream_->StateRow(kGroupRow + name_)));
  return stream_->Save();
}

}  // namespace orrery
