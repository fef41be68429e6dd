#include "server/redis/commands/dump/stream_payload.h"

#include <algorithm>
#include <map>
#include <set>

#include "server/redis/commands/dump/packs.h"
#include "server/redis/commands/streams/group.h"

// Entries lie in nodes: the ID that theirs are relative to, and a listpack. That begins with the numbers of live and
// deleted entries and with field names, which entries may refer to instead of repeating them.

namespace orrery {
namespace {

constexpr int64_t kEntryIsDeleted = 1;
constexpr int64_t kEntryHasSameFields = 2;
constexpr size_t kStreamIdBytes = 16;

void DumpStreamId(RdbWriter& out, const RedisStreamId& id) {
  out.Length(id.ms);
  out.Length(id.sequence);
}

RedisStreamId ReadStreamId(RdbReader& in) {
  const uint64_t ms = in.Length();
  return {.ms = ms, .sequence = in.Length()};
}

class StreamNodeWriter {
 public:
  void Add(const RedisStream::Entry& entry) {
    constexpr int64_t kNodeEntriesMax = 100;
    constexpr size_t kNodeBytesMax = 4096;
    std::vector<ByteView> fields;
    std::vector<ByteView> values;
    for (Decoder words(entry.words); !words.AtEnd() && words.ok();) {
      PushInSlices(fields, words.LengthPrefixed());
      PushInSlices(values, words.LengthPrefixed());
    }
    if (entries_++ == 0) Begin(entry.id, fields);
    const bool is_same = std::ranges::equal(fields, fields_);
    const int64_t count = std::ssize(fields);
    node_.AddInteger(is_same ? kEntryHasSameFields : 0);
    node_.AddInteger(static_cast<int64_t>(entry.id.ms - base_.ms));
    node_.AddInteger(static_cast<int64_t>(entry.id.sequence - base_.sequence));
    if (!is_same) node_.AddInteger(count);
    for (size_t i = 0; i < fields.size(); ++i) {
      if (!is_same) node_.Add(fields[i]);
      node_.Add(values[i]);
    }
    node_.AddInteger(is_same ? 3 + count : 4 + 2 * count);  // For reading backwards.
    if (entries_ == kNodeEntriesMax || node_.size() >= kNodeBytesMax) EndNode();
  }

  size_t size() const { return nodes_.size(); }

  void Finish(RdbWriter& out) {
    if (entries_ > 0) EndNode();
    out.Length(node_count_);
    out.Append(nodes_);
  }

 private:
  void Begin(const RedisStreamId& id, const std::vector<ByteView>& fields) {
    base_ = id;
    ClearInSlices(fields_);
    node_.AddInteger(std::ssize(fields));
    for (const ByteView field : fields) {
      node_.Add(field);
      PushInSlices(fields_, Bytes(field));
    }
    node_.AddInteger(0);
  }

  void EndNode() {
    ListpackWriter whole;
    whole.AddInteger(std::exchange(entries_, 0));
    whole.AddInteger(0);
    whole.Append(std::exchange(node_, {}));
    nodes_.String(OrderedStreamId(base_));
    nodes_.String(whole.Finish());
    ++node_count_;
  }

  RdbWriter nodes_;
  uint64_t node_count_ = 0;
  ListpackWriter node_;  ///< Behind its two counts.
  int64_t entries_ = 0;
  RedisStreamId base_;
  std::vector<Bytes> fields_;
};

Status DumpStreamEntries(RedisStream& stream, RdbWriter& out) {
  constexpr uint32_t kEntriesPerRead = 64;
  StreamNodeWriter nodes;
  for (RedisStream::Query query{.first = {}, .limit = kEntriesPerRead};;) {
    ORRERY_ASSIGN_OR_RETURN(const std::vector<RedisStream::Entry> entries, stream.Entries(query));
    for (const RedisStream::Entry& entry : entries) nodes.Add(entry);
    ORRERY_RETURN_IF_ERROR(stream.transaction().Hold(2 * nodes.size()));
    if (entries.size() < query.limit || entries.back().id >= stream.last()) break;
    query.first = NextStreamId(entries.back().id);
  }
  nodes.Finish(out);
  return Status::Ok();
}

Status DumpGroup(RedisCall& call, RedisGroup& group, RdbWriter& out) {
  out.String(group.name());
  DumpStreamId(out, group.position().last_delivered);
  out.Length(group.position().entries_read.value_or(UINT64_MAX));
  out.Length(group.pending_count());
  std::map<Bytes, Bytes> owned;  // The IDs of each consumer.
  const TrashOnExit free_owned(call.trash(), owned);
  const auto dump_page = [&](std::vector<RedisPending>& page) -> Result<bool> {
    for (const RedisPending& entry : page) {
      owned[entry.consumer] += OrderedStreamId(entry.id);
      out.Raw(OrderedStreamId(entry.id));
      out.Fixed64(entry.delivered_ms);
      out.Length(entry.deliveries);
    }
    ORRERY_RETURN_IF_ERROR(call.transaction.Hold(2 * out.size()));
    return true;
  };
  ORRERY_RETURN_IF_ERROR(group.VisitPending({}, nullptr, kRedisRowsPerRead, dump_page));
  ORRERY_ASSIGN_OR_RETURN(std::vector<RedisConsumer> consumers, group.Consumers());
  const TrashOnExit free_consumers(call.trash(), consumers);
  out.Length(consumers.size());
  for (const RedisConsumer& consumer : consumers) {
    out.String(consumer.name);
    out.Fixed64(consumer.seen_ms);
    out.Length(owned[consumer.name].size() / kStreamIdBytes);
    out.Raw(owned[consumer.name]);
  }
  return Status::Ok();
}

Status RestoreStreamNode(RedisStream& stream, const RedisStreamId& base, ByteView listpack) {
  RdbPackReader node(RdbPack::kListpack, listpack);
  std::vector<Bytes> fields;
  std::vector<Bytes> words;
  const TrashOnExit free_words(stream.transaction().trash(), fields, words);
  const auto take = [&](std::vector<Bytes>& into) {
    PushInSlices(into, node.Next());
    return stream.transaction().Hold(2 * listpack.size() + (fields.size() + words.size()) * kRedisRowOverheadBytes);
  };
  int64_t live = node.NextInteger();
  node.NextInteger();
  for (int64_t left = node.NextInteger(); left > 0 && node.ok(); --left) ORRERY_RETURN_IF_ERROR(take(fields));
  node.NextInteger();
  while (!node.AtEnd()) {
    const int64_t flags = node.NextInteger();
    const uint64_t ms = base.ms + static_cast<uint64_t>(node.NextInteger());
    const RedisStreamId id{.ms = ms, .sequence = base.sequence + static_cast<uint64_t>(node.NextInteger())};
    const bool is_same = (flags & kEntryHasSameFields) != 0;
    const int64_t count = is_same ? std::ssize(fields) : node.NextInteger();
    const bool is_deleted = (flags & kEntryIsDeleted) != 0;
    ClearInSlices(words);
    for (int64_t i = 0; i < count && node.ok(); ++i) {
      // No limit of the transaction would bound the copying for deleted entries.
      if (is_same) PushInSlices(words, is_deleted ? Bytes() : fields[static_cast<size_t>(i)]);
      if (!is_same) ORRERY_RETURN_IF_ERROR(take(words));
      CountWork(WorkOfBytes(words.back().size()));
      ORRERY_RETURN_IF_ERROR(take(words));
    }
    node.NextInteger();
    if (is_deleted) continue;
    if (!node.ok() || words.empty() || id <= stream.last() || live-- <= 0) return RedisBadPayload();
    ORRERY_RETURN_IF_ERROR(stream.Add(id, words));
  }
  return node.ok() && live == 0 ? Status::Ok() : RedisBadPayload();
}

/// What Redis keeps for idempotent producers: two settings, the producers, and two counters.
Status SkipProducers(RdbReader& in) {
  for (const bool is_producers : {false, false, true, false, false}) {
    if (in.Length() != 0 && is_producers)
      return RedisError("ERR Bad data format: idempotent producers are not supported");
  }
  return Status::Ok();
}

/// Replies hold them as signed numbers.
bool AreCounts(std::initializer_list<uint64_t> numbers) {
  return std::max(numbers) <= INT64_MAX;
}

/// Moves the entries of each consumer from `unowned` to `owned`.
Status RestoreConsumers(RedisGroup& group, RdbType type, RdbReader& in, std::map<RedisStreamId, RedisPending>& unowned,
                        std::map<RedisStreamId, RedisPending>& owned, RedisTransaction& transaction) {
  size_t bytes = 0;
  for (uint64_t consumers = in.Length(); consumers > 0; --consumers) {
    ORRERY_ASSIGN_OR_RETURN(const Bytes name, in.String());
    const uint64_t before = group.consumer_count();
    ORRERY_ASSIGN_OR_RETURN(RedisConsumer* const consumer, group.UseConsumer(name));
    consumer->seen_ms = in.Fixed64();
    if (group.consumer_count() == before || !AreCounts({consumer->seen_ms})) return RedisBadPayload();
    if (type >= RdbType::kStreamWithActiveTimes) in.Fixed64();
    for (uint64_t left = in.Length(); left > 0; --left) {
      auto entry = unowned.extract(StreamIdOf(in.Raw(kStreamIdBytes)));
      if (entry.empty() || !in.ok()) return RedisBadPayload();
      entry.mapped().consumer = name;
      owned.insert(std::move(entry));
      ORRERY_RETURN_IF_ERROR(transaction.Hold(bytes += name.size() + kRedisRowOverheadBytes));
      YieldAfterWork(WorkOfBytes(name.size()));
    }
  }
  return Status::Ok();
}

Status RestoreGroup(RedisStream& stream, const Bytes& name, RdbType type, RdbReader& in) {
  RedisGroup group(stream, name);
  group.position().last_delivered = ReadStreamId(in);
  const uint64_t read = type == RdbType::kStream ? UINT64_MAX : in.Length();
  if (AreCounts({read})) group.position().entries_read = read;
  std::map<RedisStreamId, RedisPending> unowned;
  std::map<RedisStreamId, RedisPending> owned;
  const TrashOnExit free_pending(stream.transaction().trash(), unowned, owned);
  for (uint64_t left = in.Length(); left > 0; --left) {
    const RedisPending entry{.id = StreamIdOf(in.Raw(kStreamIdBytes)),
                             .consumer = {},
                             .delivered_ms = in.Fixed64(),
                             .deliveries = in.Length()};
    if (!in.ok() || !AreCounts({entry.delivered_ms, entry.deliveries}) || !unowned.emplace(entry.id, entry).second) {
      return RedisBadPayload();
    }
    ORRERY_RETURN_IF_ERROR(stream.transaction().Hold(unowned.size() * kRedisRowOverheadBytes));
  }
  ORRERY_RETURN_IF_ERROR(RestoreConsumers(group, type, in, unowned, owned, stream.transaction()));
  if (type == RdbType::kStreamWithReleases && in.Length() != 0) {
    return RedisError("ERR Bad data format: entries that were released by XNACK are not supported");
  }
  if (!unowned.empty()) return RedisBadPayload();
  for (const auto& [id, entry] : owned) ORRERY_RETURN_IF_ERROR(group.PutPending(entry, nullptr));
  return group.Save();
}

}  // namespace

Status DumpRedisStream(RedisCall& call, RdbWriter& out) {
  ORRERY_ASSIGN_OR_RETURN(RedisStream stream, RedisStream::FindOrMake(call, 1));
  ORRERY_RETURN_IF_ERROR(DumpStreamEntries(stream, out));
  ORRERY_ASSIGN_OR_RETURN(const RedisStreamId first, stream.FirstId());
  ORRERY_ASSIGN_OR_RETURN(const RedisStream::Counters counters, stream.ReadCounters());
  out.Length(stream.size());
  for (const RedisStreamId& id : {stream.last(), first, counters.max_deleted}) DumpStreamId(out, id);
  out.Length(counters.added);
  ORRERY_ASSIGN_OR_RETURN(std::vector<RedisGroup> groups, RedisGroup::All(stream));
  const TrashOnExit free_groups(call.trash(), groups);
  out.Length(groups.size());
  for (RedisGroup& group : groups) ORRERY_RETURN_IF_ERROR(DumpGroup(call, group, out));
  return Status::Ok();
}

Status RestoreRedisStream(RedisCall& call, RdbType type, RdbReader& in) {
  ORRERY_ASSIGN_OR_RETURN(RedisStream stream, RedisStream::FindOrMake(call, 1));
  for (uint64_t nodes = in.Length(); nodes > 0; --nodes) {
    ORRERY_ASSIGN_OR_RETURN(const Bytes base, in.String());
    ORRERY_ASSIGN_OR_RETURN(const Bytes listpack, in.String());
    if (base.size() != kStreamIdBytes) return RedisBadPayload();
    ORRERY_RETURN_IF_ERROR(RestoreStreamNode(stream, StreamIdOf(base), listpack));
  }
  const uint64_t size = in.Length();
  const RedisStreamId last = ReadStreamId(in);
  RedisStream::Counters counters{.added = size, .max_deleted = {}};
  if (type != RdbType::kStream) {
    ReadStreamId(in);  // Of the first entry.
    counters.max_deleted = ReadStreamId(in);
    counters.added = in.Length();
  }
  if (size != stream.size() || last < stream.last() || counters.added < size || !AreCounts({counters.added})) {
    return RedisBadPayload();
  }
  stream.Reset(last, counters);
  std::set<Bytes> names;
  const TrashOnExit free_names(call.trash(), names);
  for (uint64_t groups = in.Length(); groups > 0; --groups) {
    ORRERY_ASSIGN_OR_RETURN(const Bytes name, in.String());
    if (!names.insert(name).second) return RedisBadPayload();
    ORRERY_RETURN_IF_ERROR(RestoreGroup(stream, name, type, in));
  }
  if (type >= RdbType::kStreamWithProducers) ORRERY_RETURN_IF_ERROR(SkipProducers(in));
  return stream.Save();
}

}  // namespace orrery
