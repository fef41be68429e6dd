#include <algorithm>

#include "server/redis/commands/streams/group_commands.h"
#include "server/redis/commands/streams/progress.h"
#include "server/redis/commands/streams/stream_reads.h"

// XREADGROUP and XACK.

namespace orrery {
namespace {

/// What a client that gave no COUNT gets at most once it has blocked, as in Redis.
constexpr uint32_t kBlockedReadCount = 1000;

/// One stream of an XREADGROUP.
struct GroupRead {
  RedisCall& call;
  const RedisStreamRead& options;
  const Bytes& key;
  RedisStream& stream;
  RedisGroup& group;

  const Bytes& consumer() const { return call[options.group + 1]; }
};

/// Makes `entries` pending. Those that are already, because XGROUP SETID went back, begin anew.
Status MakePending(const GroupRead& read, std::span<const RedisStream::Entry> entries, uint64_t now_ms) {
  std::vector<RedisStreamId> ids;
  for (const RedisStream::Entry& entry : entries) ids.push_back(entry.id);
  ORRERY_ASSIGN_OR_RETURN(const auto pending, read.group.FindPending(ids));
  for (const RedisStreamId& id : ids) {
    const auto old = pending.find(id);
    ORRERY_RETURN_IF_ERROR(read.group.PutPending({.id = id, .consumer = read.consumer(), .delivered_ms = now_ms},
                                                 old == pending.end() ? nullptr : &old->second));
  }
  return Status::Ok();
}

/// The ID ">". Writes nothing if there is no new entry, so that idle consumers cost no commits.
Status DeliverNew(const GroupRead& read, RedisReplyItems& streams) {
  RedisGroup::Position& position = read.group.position();
  if (position.last_delivered >= read.stream.last()) return Status::Ok();
  const uint32_t count =
      read.options.count == UINT32_MAX && read.call.has_waited ? kBlockedReadCount : read.options.count;
  ORRERY_ASSIGN_OR_RETURN(std::vector<RedisStream::Entry> entries,
                          read.stream.Entries({.first = NextStreamId(position.last_delivered), .limit = count}));
  const TrashOnExit free_entries(read.call.trash(), entries);
  if (entries.empty()) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(const RedisConsumer* consumer, read.group.UseConsumer(read.consumer()));
  for (const RedisStream::Entry& entry : entries) {
    ORRERY_RETURN_IF_ERROR(AdvanceRedisGroup(read.stream, position, entry.id));
    YieldAfterWork();
  }
  for (size_t i = 0; !read.options.no_ack && i < entries.size(); i += kRedisRowsPerRead) {
    const auto page = std::span(entries).subspan(i, std::min(kRedisRowsPerRead, entries.size() - i));
    ORRERY_RETURN_IF_ERROR(MakePending(read, page, consumer->seen_ms));
  }
  ReplyStreamEntries(streams.AddStream(read.key), entries);
  return read.group.Save();
}

/// Any other ID: the consumer's pending entries after it. A deleted one has no fields, and does not count as delivered.
Status DeliverAgain(const GroupRead& read, const RedisStreamId& after, RedisReplyItems& streams) {
  ORRERY_ASSIGN_OR_RETURN(RedisConsumer* const consumer, read.group.UseConsumer(read.consumer()));
  RedisReplyItems items(read.call.reply);
  const auto deliver = [&](std::vector<RedisPending>& page) -> Result<bool> {
    std::vector<RedisStreamId> ids;
    for (const RedisPending& pending : page) ids.push_back(pending.id);
    ORRERY_ASSIGN_OR_RETURN(const auto entries, read.stream.EntriesAt(ids));
    for (RedisPending& pending : page) {
      RespWriter& reply = items.Add();
      if (const auto entry = entries.find(pending.id); entry != entries.end()) {
        ReplyStreamEntry(reply, entry->second);
        pending.delivered_ms = consumer->seen_ms;
        pending.deliveries = RedisCappedCount(pending.deliveries + 1);
        ORRERY_RETURN_IF_ERROR(read.group.PutPending(pending, &pending));
      } else {
        reply.Array(2);
        reply.Bulk(StreamIdText(pending.id));
        reply.NullArray();
      }
    }
    return !items.full();
  };
  const RedisStreamQuery query{.first = NextStreamId(after), .limit = read.options.count};
  ORRERY_RETURN_IF_ERROR(read.group.VisitPending(query, consumer, kRedisRowsPerRead, deliver));
  ORRERY_RETURN_IF_ERROR(items.MoveTo(streams.AddStream(read.key)));
  return read.group.Save();
}

Status MissingGroupOfRead(const RedisCall& call, const Bytes& key, const Bytes& group, bool has_stream) {
  if (!call.has_waited) return RedisError(RedisNoGroupText(key, group) + " in XREADGROUP with GROUP option");
  return RedisError(has_stream ? "NOGROUP the consumer group this client was blocked on no longer exists"
                               : "UNBLOCKED the stream key no longer exists");
}

/// The greatest ID means the same as ">", as in Redis.
Result<RedisStreamId> ParseGroupReadId(ByteView text) {
  if (text == ">") return kRedisStreamIdMax;
  if (text != "$") return ParseStreamId(text);
  return RedisError(
      "ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by "
      "specifying a proper ID, or use the > ID to get new messages. The $ ID would just return an empty result set.");
}

}  // namespace

Status RunXreadgroup(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const RedisStreamRead options, ParseStreamRead(call));
  RedisReplyItems streams(call.reply);
  for (size_t key = options.keys; key < options.keys + options.key_count && !streams.full(); ++key) {
    std::optional<RedisStream> stream;
    ORRERY_ASSIGN_OR_RETURN(std::optional<RedisGroup> group,
                            RedisGroup::Find(call, key, stream, call[options.group], &call[options.group + 1]));
    if (!group) return MissingGroupOfRead(call, call[key], call[options.group], stream.has_value());
    ORRERY_ASSIGN_OR_RETURN(const RedisStreamId after, ParseGroupReadId(call[key + options.key_count]));
    const GroupRead read{.call = call, .options = options, .key = call[key], .stream = *stream, .group = *group};
    ORRERY_RETURN_IF_ERROR(after == kRedisStreamIdMax ? DeliverNew(read, streams) : DeliverAgain(read, after, streams));
  }
  return FinishStreamRead(call, options, streams);
}

Status RunXack(RedisCall& call) {
  std::optional<RedisStream> stream;
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisGroup> group, RedisGroup::Find(call, 1, stream, call[2]));
  size_t acknowledged = 0;
  for (size_t at = 3; group && at < call.size();) {
    std::vector<RedisStreamId> ids;
    for (const Bytes& word : call.Batch(at)) {
      ORRERY_ASSIGN_OR_RETURN(ids.emplace_back(), ParseStreamId(word));
    }
    at += ids.size();
    ORRERY_ASSIGN_OR_RETURN(const auto pending, group->FindPending(ids));
    for (const auto& [id, entry] : pending) ORRERY_RETURN_IF_ERROR(group->ErasePending(entry));
    acknowledged += pending.size();
  }
  call.reply.Integer(static_cast<int64_t>(acknowledged));
  return acknowledged == 0 ? Status::Ok() : group->Save();
}

}  // namespace orrery
