#include <algorithm>

#include "server/redis/commands/arguments.h"
#include "server/redis/commands/streams/group.h"
#include "server/redis/commands/streams/group_commands.h"
#include "server/redis/commands/streams/stream_reads.h"

// XPENDING.

namespace orrery {
namespace {

/// The extended form: [IDLE ms] first last count [consumer].
struct PendingFilter {
  int64_t idle_min_ms = 0;
  RedisStreamQuery range;
  int64_t count = 0;
  const Bytes* consumer = nullptr;
};

Result<PendingFilter> ParsePendingFilter(const RedisCall& call) {
  if (call.size() < 6 || call.size() > 9) return RedisSyntaxError();
  PendingFilter filter;
  size_t at = 3;
  if (IsWord(call[at], "IDLE")) {
    ORRERY_ASSIGN_OR_RETURN(const int64_t idle_ms, RequireInteger(call[at + 1]));
    if (call.size() < 8) return RedisSyntaxError();
    filter.idle_min_ms = std::max<int64_t>(idle_ms, 0);
    at += 2;
  }
  ORRERY_ASSIGN_OR_RETURN(filter.count, RequireInteger(call[at + 2]));
  ORRERY_ASSIGN_OR_RETURN(filter.range.first, ParseStreamRangeEnd(call[at], false));
  ORRERY_ASSIGN_OR_RETURN(filter.range.last, ParseStreamRangeEnd(call[at + 1], true));
  if (at + 3 < call.size()) filter.consumer = &call[at + 3];
  return filter;
}

Status ReplyPendingSummary(RedisCall& call, RedisGroup& group) {
  call.reply.Array(4);
  call.reply.Integer(static_cast<int64_t>(group.pending_count()));
  for (const bool reverse : {false, true}) {
    ORRERY_ASSIGN_OR_RETURN(const auto end, group.ListPending({.limit = 1, .reverse = reverse}));
    end.empty() ? call.reply.Null() : call.reply.Bulk(StreamIdText(end.front().id));
  }
  if (group.pending_count() == 0) {
    call.reply.NullArray();
    return Status::Ok();
  }
  ORRERY_ASSIGN_OR_RETURN(std::vector<RedisConsumer> consumers, group.Consumers());
  const TrashOnExit free_consumers(call.trash(), consumers);
  RedisReplyItems items(call.reply);
  for (const RedisConsumer& consumer : consumers) {
    YieldAfterWork();
    if (consumer.pending.size() == 0) continue;
    RespWriter& reply = items.Add();
    reply.Array(2);
    reply.Bulk(consumer.name);
    reply.Bulk(std::to_string(consumer.pending.size()));
  }
  return items.MoveTo(call.reply);
}

Status ReplyPendingEntries(RedisCall& call, RedisGroup& group, const PendingFilter& filter) {
  ORRERY_ASSIGN_OR_RETURN(const uint64_t now_ms, call.transaction.NowMs());
  RedisConsumer* consumer = nullptr;
  if (filter.consumer != nullptr) {
    ORRERY_ASSIGN_OR_RETURN(consumer, group.FindConsumer(*filter.consumer));
  }
  RedisReplyItems items(call.reply);
  if (filter.count <= 0 || (filter.consumer != nullptr && consumer == nullptr)) return items.MoveTo(call.reply);
  const auto list = [&](std::vector<RedisPending>& page) -> Result<bool> {
    for (const RedisPending& pending : page) {
      const auto idle_ms = static_cast<int64_t>(RedisIdleMs(pending.delivered_ms, now_ms));
      if (idle_ms < filter.idle_min_ms) continue;
      RespWriter& reply = items.Add();
      reply.Array(4);
      reply.Bulk(StreamIdText(pending.id));
      reply.Bulk(pending.consumer);
      reply.Integer(idle_ms);
      reply.Integer(static_cast<int64_t>(pending.deliveries));
      if (items.count() == static_cast<uint64_t>(filter.count)) return false;
    }
    return !items.full();
  };
  const int64_t wanted = filter.idle_min_ms > 0 ? INT64_MAX : filter.count;
  const auto page_size = static_cast<uint32_t>(std::min<int64_t>(wanted, kRedisRowsPerRead));
  ORRERY_RETURN_IF_ERROR(group.VisitPending(filter.range, consumer, page_size, list));
  return items.MoveTo(call.reply);
}

}  // namespace

Status RunXpending(RedisCall& call) {
  std::optional<PendingFilter> filter;
  if (call.size() > 3) {
    ORRERY_ASSIGN_OR_RETURN(filter, ParsePendingFilter(call));
  }
  std::optional<RedisStream> stream;
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisGroup> group,
                          RedisGroup::Find(call, 1, stream, call[2], filter ? filter->consumer : nullptr));
  if (!group) return RedisError(RedisNoGroupText(call[1], call[2]));
  return filter ? ReplyPendingEntries(call, *group, *filter) : ReplyPendingSummary(call, *group);
}

}  // namespace orrery
