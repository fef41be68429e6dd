#include "server/redis/commands/streams/stream_reads.h"

#include <algorithm>

#include "server/redis/commands/arguments.h"

namespace orrery {
namespace {

Status OnlyForGroups(const std::string& option) {
  return RedisError("ERR The " + option + " option is only supported by XREADGROUP. You called XREAD instead.");
}

}  // namespace

Result<RedisStreamRead> ParseStreamRead(const RedisCall& call) {
  const bool for_group = call.command.name == "xreadgroup";
  RedisStreamRead read;
  for (size_t at = 1; at < call.size() && read.keys == 0; ++at) {
    const size_t following = call.size() - at - 1;
    if (following > 0 && IsWord(call[at], "COUNT")) {
      ORRERY_ASSIGN_OR_RETURN(const int64_t count, RequireInteger(call[++at]));
      read.count = count > 0 ? static_cast<uint32_t>(std::min<int64_t>(count, UINT32_MAX)) : UINT32_MAX;
    } else if (following > 0 && IsWord(call[at], "BLOCK")) {
      ORRERY_ASSIGN_OR_RETURN(read.block_timeout, ParseTimeoutMs(call[++at]));
    } else if (following > 0 && IsWord(call[at], "STREAMS")) {
      if (following % 2 != 0) {
        return RedisError("ERR Unbalanced XREAD list of streams: for each stream key an ID or '$' must be specified.");
      }
      read.keys = at + 1;
      read.key_count = following / 2;
    } else if (following > 1 && IsWord(call[at], "GROUP")) {
      if (!for_group) return OnlyForGroups("GROUP");
      read.group = at + 1;
      at += 2;
    } else if (IsWord(call[at], "NOACK")) {
      if (!for_group) return OnlyForGroups("NOACK");
      read.no_ack = true;
    } else {
      return RedisSyntaxError();
    }
  }
  if (read.keys == 0) return RedisSyntaxError();
  if (for_group && read.group == 0) return RedisError("ERR Missing GROUP option for XREADGROUP");
  return read;
}

RespWriter& RedisReplyItems::Add() {
  ++count_;
  return items_;
}

RespWriter& RedisReplyItems::AddStream(ByteView key) {
  if (items_.protocol() != 3) items_.Array(2);
  items_.Bulk(key);
  return Add();
}

Status RedisReplyItems::MoveTo(RespWriter& reply, bool as_map) {
  Status fits = full() ? RedisReplyTooLarge(items_) : Status::Ok();
  if (fits.ok() && reply.memory() != nullptr) fits = RedisMemoryError(reply.memory()->CheckBuffer(items_.size()));
  if (fits.ok()) {
    as_map ? reply.Map(count_) : reply.Array(count_);
    reply.Append(items_, 0, items_.size());
  }
  items_.Clear();
  return fits;
}

Status FinishStreamRead(RedisCall& call, const RedisStreamRead& read, RedisReplyItems& streams) {
  if (streams.count() > 0) return streams.MoveTo(call.reply, call.reply.protocol() == 3);
  call.reply.NullArray();
  call.waits = read.block_timeout;
  return Status::Ok();
}

void ReplyStreamEntry(RespWriter& reply, const RedisStream::Entry& entry) {
  reply.Array(2);
  reply.Bulk(StreamIdText(entry.id));
  reply.Array(entry.word_count);
  for (Decoder words(entry.words); !words.AtEnd() && !reply.full();) reply.Bulk(words.LengthPrefixed());
}

void ReplyStreamEntries(RespWriter& reply, const std::vector<RedisStream::Entry>& entries) {
  reply.Array(entries.size());
  for (const RedisStream::Entry& entry : entries) ReplyStreamEntry(reply, entry);
}

}  // namespace orrery
