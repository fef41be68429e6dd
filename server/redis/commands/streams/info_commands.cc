#include <algorithm>

#include "server/redis/commands/arguments.h"
#include "server/redis/commands/streams/group_commands.h"
#include "server/redis/commands/streams/progress.h"
#include "server/redis/commands/streams/stream_reads.h"
#include "server/redis/commands/subcommands.h"

// XINFO. Word 2 is the key.

namespace orrery {
namespace {

/// Of each list in the reply of XINFO STREAM FULL.
constexpr uint32_t kFullInfoCount = 10;

Result<RedisStream> StreamOfXinfo(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisStream> stream, RedisStream::Find(call, 2));
  if (!stream) return RedisError("ERR no such key");
  return *std::move(stream);
}

/// Three fields.
Status ReplyGroupPosition(RespWriter& reply, RedisStream& stream, const RedisGroup::Position& position) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<int64_t> lag, RedisGroupLag(stream, position));
  reply.Field("last-delivered-id", StreamIdText(position.last_delivered));
  reply.Bulk("entries-read");
  position.entries_read ? reply.Integer(static_cast<int64_t>(*position.entries_read)) : reply.Null();
  reply.Bulk("lag");
  lag ? reply.Integer(*lag) : reply.Null();
  return Status::Ok();
}

Status DescribeConsumers(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(RedisStream stream, StreamOfXinfo(call));
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisGroup> group, RedisGroup::Find(stream, call[3]));
  if (!group) return RedisNoGroupInStream(call[2], call[3]);
  ORRERY_ASSIGN_OR_RETURN(const uint64_t now_ms, call.transaction.NowMs());
  ORRERY_ASSIGN_OR_RETURN(std::vector<RedisConsumer> consumers, group->Consumers());
  const TrashOnExit free_consumers(call.trash(), consumers);
  call.reply.Array(consumers.size());
  for (const RedisConsumer& consumer : consumers) {
    call.reply.Map(3);
    call.reply.Field("name", consumer.name);
    call.reply.Field("pending", consumer.pending.size());
    call.reply.Field("idle", RedisIdleMs(consumer.seen_ms, now_ms));
  }
  return Status::Ok();
}

Status DescribeGroups(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(RedisStream stream, StreamOfXinfo(call));
  ORRERY_ASSIGN_OR_RETURN(std::vector<RedisGroup> groups, RedisGroup::All(stream));
  const TrashOnExit free_groups(call.trash(), groups);
  call.reply.Array(groups.size());
  for (RedisGroup& group : groups) {
    call.reply.Map(6);
    call.reply.Field("name", group.name());
    call.reply.Field("consumers", group.consumer_count());
    call.reply.Field("pending", group.pending_count());
    ORRERY_RETURN_IF_ERROR(ReplyGroupPosition(call.reply, stream, group.position()));
  }
  return Status::Ok();
}

/// Two fields, about the pending entries of a consumer, or of the whole group if it is null.
Status ReplyPendingFields(RespWriter& reply, RedisGroup& group, RedisConsumer* consumer, uint32_t count) {
  reply.Field("pel-count", consumer == nullptr ? group.pending_count() : consumer->pending.size());
  RedisReplyItems items(reply);
  const auto list = [&](std::vector<RedisPending>& page) -> Result<bool> {
    for (const RedisPending& pending : page) {
      RespWriter& item = items.Add();
      item.Array(consumer == nullptr ? 4 : 3);
      item.Bulk(StreamIdText(pending.id));
      if (consumer == nullptr) item.Bulk(pending.consumer);
      item.Integer(static_cast<int64_t>(pending.delivered_ms));
      item.Integer(static_cast<int64_t>(pending.deliveries));
    }
    return !items.full();
  };
  ORRERY_RETURN_IF_ERROR(group.VisitPending({.limit = count}, consumer, kRedisRowsPerRead, list));
  reply.Bulk("pending");
  ORRERY_RETURN_IF_ERROR(items.MoveTo(reply));
  return reply.full() ? RedisReplyTooLarge(reply) : Status::Ok();
}

Status ReplyFullGroup(RedisCall& call, RedisStream& stream, RedisGroup& group, uint32_t count) {
  call.reply.Map(7);
  call.reply.Field("name", group.name());
  ORRERY_RETURN_IF_ERROR(ReplyGroupPosition(call.reply, stream, group.position()));
  ORRERY_RETURN_IF_ERROR(ReplyPendingFields(call.reply, group, nullptr, count));
  ORRERY_ASSIGN_OR_RETURN(std::vector<RedisConsumer> consumers, group.Consumers());
  const TrashOnExit free_consumers(call.trash(), consumers);
  call.reply.Bulk("consumers");
  call.reply.Array(consumers.size());
  for (RedisConsumer& consumer : consumers) {
    call.reply.Map(4);
    call.reply.Field("name", consumer.name);
    call.reply.Field("seen-time", consumer.seen_ms);
    ORRERY_RETURN_IF_ERROR(ReplyPendingFields(call.reply, group, &consumer, count));
  }
  return Status::Ok();
}

/// Seven fields.
Status ReplyStreamCounters(RespWriter& reply, RedisStream& stream) {
  ORRERY_ASSIGN_OR_RETURN(const RedisStream::Counters counters, stream.ReadCounters());
  ORRERY_ASSIGN_OR_RETURN(const RedisStreamId first, stream.FirstId());
  reply.Field("length", stream.size());
  // There is no such tree, but clients expect the fields.
  reply.Field("radix-tree-keys", 0);
  reply.Field("radix-tree-nodes", 0);
  reply.Field("last-generated-id", StreamIdText(stream.last()));
  reply.Field("max-deleted-entry-id", StreamIdText(counters.max_deleted));
  reply.Field("entries-added", counters.added);
  reply.Field("recorded-first-entry-id", StreamIdText(first));
  return Status::Ok();
}

/// FULL [COUNT n]: how long each list may be.
Result<uint32_t> ParseFullInfoCount(const RedisCall& call) {
  const bool counted = call.size() == 6 && IsWord(call[4], "COUNT");
  if (!IsWord(call[3], "FULL") || (call.size() != 4 && !counted)) return RedisBadSubcommand(call);
  const std::optional<int64_t> count = counted ? ParseInteger(call[5]) : -1;
  if (!count) return RedisNotAnInteger();
  if (*count < 0) return kFullInfoCount;
  return *count == 0 ? UINT32_MAX : static_cast<uint32_t>(std::min<int64_t>(*count, UINT32_MAX));
}

Status DescribeStream(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(RedisStream stream, StreamOfXinfo(call));
  const bool full = call.size() > 3;
  ORRERY_ASSIGN_OR_RETURN(const uint32_t count, full ? ParseFullInfoCount(call) : Result<uint32_t>(1));
  ORRERY_ASSIGN_OR_RETURN(std::vector<RedisGroup> groups, RedisGroup::All(stream));
  ORRERY_ASSIGN_OR_RETURN(std::vector<RedisStream::Entry> entries, stream.Entries({.limit = count}));
  const TrashOnExit free_lists(call.trash(), groups, entries);
  call.reply.Map(full ? 9 : 10);
  ORRERY_RETURN_IF_ERROR(ReplyStreamCounters(call.reply, stream));
  if (full) {
    call.reply.Bulk("entries");
    ReplyStreamEntries(call.reply, entries);
    call.reply.Bulk("groups");
    call.reply.Array(groups.size());
    for (RedisGroup& group : groups) ORRERY_RETURN_IF_ERROR(ReplyFullGroup(call, stream, group, count));
    return Status::Ok();
  }
  call.reply.Field("groups", groups.size());
  call.reply.Bulk("first-entry");
  entries.empty() ? call.reply.Null() : ReplyStreamEntry(call.reply, entries.front());
  if (stream.size() > 1) {
    ORRERY_ASSIGN_OR_RETURN(entries, stream.Entries({.limit = 1, .reverse = true}));
  }
  call.reply.Bulk("last-entry");
  entries.empty() ? call.reply.Null() : ReplyStreamEntry(call.reply, entries.front());
  return Status::Ok();
}

constexpr RedisSubcommand kXinfoSubcommands[] = {
    {"CONSUMERS", 4, DescribeConsumers, "key group", "Lists the consumers of a group."},
    {"GROUPS", 3, DescribeGroups, "key", "Lists the groups of a stream."},
    {"STREAM", -3, DescribeStream, "key [FULL [COUNT count]]", "Describes a stream; FULL adds entries and groups."},
};

}  // namespace

Status RunXinfo(RedisCall& call) {
  return RunRedisSubcommand(call, kXinfoSubcommands);
}

}  // namespace orrery
