#include <algorithm>
#include <charconv>

#include "redis/arguments.h"
#include "redis/stream.h"

// Streams: entries with ids that grow. Groups of consumers are not there.

namespace orrery {
namespace {

constexpr uint64_t kNumberMax = std::numeric_limits<uint64_t>::max();

Status InvalidId() {
  return RedisError("ERR Invalid stream ID specified as stream command argument");
}

std::optional<uint64_t> ParseNumber(ByteView text) {
  constexpr size_t kDigitsMax = 127;
  if (text.size() > kDigitsMax) return std::nullopt;
  YieldAfterWork();
  uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size() ? std::optional(number) : std::nullopt;
}

/// "5-3", or "5", which means 5-`sequence`.
Result<RedisStreamId> ParseId(ByteView text, uint64_t sequence) {
  const size_t dash = text.find('-');
  const std::optional<uint64_t> ms = ParseNumber(text.substr(0, dash));
  const std::optional<uint64_t> behind = dash == ByteView::npos ? sequence : ParseNumber(text.substr(dash + 1));
  if (!ms || !behind) return InvalidId();
  return RedisStreamId{.ms = *ms, .sequence = *behind};
}

RedisStreamId Next(const RedisStreamId& id) {
  return id.sequence == kNumberMax ? RedisStreamId{.ms = id.ms + 1} : RedisStreamId{id.ms, id.sequence + 1};
}

Bytes ToText(const RedisStreamId& id) {
  return std::to_string(id.ms) + "-" + std::to_string(id.sequence);
}

void TellEntries(RespWriter& reply, const std::vector<RedisStream::Entry>& entries) {
  reply.Array(entries.size());
  for (const RedisStream::Entry& entry : entries) {
    reply.Array(2);
    reply.Bulk(ToText(entry.id));
    reply.Array(entry.word_count);
    for (Decoder words(entry.words); !words.AtEnd() && !reply.full();) reply.Bulk(words.LengthPrefixed());
  }
}

/// What XTRIM and XADD leave.
struct Rest {
  std::optional<uint64_t> size_max;
  std::optional<RedisStreamId> oldest;
  uint32_t limit = UINT32_MAX;  ///< Of the entries that are removed.
};

/// MAXLEN or MINID and what belongs to it, from word `*at` on, which moves behind it. "~" allows for more to stay: here
/// only LIMIT makes use of that.
Result<Rest> ParseRest(const RedisCall& call, size_t* at) {
  Rest rest;
  const bool by_size = IsWord(call[*at], "MAXLEN");
  if (!by_size && !IsWord(call[*at], "MINID")) return rest;
  ++*at;
  const bool roughly = *at < call.size() && call[*at] == "~";
  if (roughly || (*at < call.size() && call[*at] == "=")) ++*at;
  if (*at == call.size()) return RedisSyntaxError();
  const Bytes& threshold = call[(*at)++];
  if (by_size) {
    const std::optional<int64_t> size = ParseInteger(threshold);
    if (!size) return RedisNotAnInteger();
    if (*size < 0) return RedisError("ERR The MAXLEN argument must be >= 0.");
    rest.size_max = static_cast<uint64_t>(*size);
  } else {
    ORRERY_ASSIGN_OR_RETURN(rest.oldest, ParseId(threshold, 0));
  }
  if (*at + 1 >= call.size() || !IsWord(call[*at], "LIMIT")) return rest;
  if (!roughly) return RedisError("ERR syntax error, LIMIT cannot be used without the special ~ option");
  const std::optional<int64_t> limit = ParseInteger(call[*at + 1]);
  if (!limit) return RedisNotAnInteger();
  if (*limit < 0) return RedisError("ERR The LIMIT argument must be >= 0.");
  if (*limit > 0) rest.limit = static_cast<uint32_t>(std::min<int64_t>(*limit, UINT32_MAX));
  *at += 2;
  return rest;
}

Result<uint64_t> Trim(RedisStream& stream, const Rest& rest) {
  if (rest.size_max) return stream.TrimTo(*rest.size_max, rest.limit);
  return rest.oldest ? stream.TrimTo(*rest.oldest, rest.limit) : Result<uint64_t>(0);
}

/// "*", "5-*" or a whole one.
Result<RedisStreamId> NewId(RedisCall& call, ByteView text, const RedisStreamId& last) {
  RedisStreamId id;
  const bool chooses = text.ends_with("-*") && text.find('-') == text.size() - 2;
  if (text != "*") {
    ORRERY_ASSIGN_OR_RETURN(id, ParseId(chooses ? text.substr(0, text.size() - 2) : text, 0));
    if (!chooses && id == RedisStreamId()) return RedisError("ERR The ID specified in XADD must be greater than 0-0");
  }
  if (last == RedisStreamId{kNumberMax, kNumberMax}) {
    return RedisError("ERR The stream has exhausted the last possible ID, unable to add more items");
  }
  if (text == "*") {
    ORRERY_ASSIGN_OR_RETURN(id.ms, call.transaction.NowMs());
    return id > last ? id : Next(last);
  }
  if (chooses && id.ms == last.ms && last.sequence < kNumberMax) id = Next(last);
  if (id > last) return id;
  return RedisError("ERR The ID specified in XADD is equal or smaller than the target stream top item");
}

Status Add(RedisCall& call) {
  size_t at = 2;
  bool only_old = IsWord(call[at], "NOMKSTREAM");
  if (only_old) ++at;
  ORRERY_ASSIGN_OR_RETURN(const Rest rest, ParseRest(call, &at));
  for (; at < call.size() && IsWord(call[at], "NOMKSTREAM"); ++at) only_old = true;
  const size_t id = at++;
  if (at >= call.size() || (call.size() - at) % 2 != 0) return RedisWrongCount(call.command);
  ORRERY_ASSIGN_OR_RETURN(RedisStream stream, RedisStream::FindOrMake(call, 1));
  if (only_old && stream.last() == RedisStreamId()) {
    call.reply.Null();
    return Status::Ok();
  }
  ORRERY_ASSIGN_OR_RETURN(const RedisStreamId added, NewId(call, call[id], stream.last()));
  ORRERY_RETURN_IF_ERROR(stream.Add(added, std::span(call.words).subspan(at)));
  ORRERY_RETURN_IF_ERROR(Trim(stream, rest).status());
  call.reply.Bulk(ToText(added));
  return stream.Save();
}

Status TrimAlone(RedisCall& call) {
  size_t at = 2;
  ORRERY_ASSIGN_OR_RETURN(const Rest rest, ParseRest(call, &at));
  if (at != call.size() || (!rest.size_max && !rest.oldest)) return RedisSyntaxError();
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisStream> stream, RedisStream::Find(call, 1));
  uint64_t trimmed = 0;
  if (stream) {
    ORRERY_ASSIGN_OR_RETURN(trimmed, Trim(*stream, rest));
  }
  call.reply.Integer(static_cast<int64_t>(trimmed));
  return trimmed == 0 ? Status::Ok() : stream->Save();
}

Status Length(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisStream> stream, RedisStream::Find(call, 1));
  call.reply.Integer(stream ? static_cast<int64_t>(stream->size()) : 0);
  return Status::Ok();
}

Status Delete(RedisCall& call) {
  std::vector<RedisStreamId> ids;
  for (size_t i = 2; i < call.size(); ++i) {
    ORRERY_ASSIGN_OR_RETURN(const RedisStreamId id, ParseId(call[i], 0));
    PushInSlices(ids, id);
  }
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisStream> stream, RedisStream::Find(call, 1));
  int64_t deleted = 0;
  for (const RedisStreamId& id : ids) {
    if (!stream) break;
    ORRERY_ASSIGN_OR_RETURN(const bool was_there, stream->Erase(id));
    if (was_there) ++deleted;
  }
  call.reply.Integer(deleted);
  return deleted == 0 ? Status::Ok() : stream->Save();
}

/// "-", "+", an id, or "(" and an id: then that one is left out.
Result<RedisStreamId> ParseEnd(ByteView text, bool is_last) {
  if (text == "-") return RedisStreamId();
  if (text == "+") return RedisStreamId{kNumberMax, kNumberMax};
  const bool without = text.starts_with('(');
  ORRERY_ASSIGN_OR_RETURN(const RedisStreamId id, ParseId(text.substr(without ? 1 : 0), is_last ? kNumberMax : 0));
  if (!without) return id;
  if (id == (is_last ? RedisStreamId() : RedisStreamId{kNumberMax, kNumberMax})) {
    return RedisError(is_last ? "ERR invalid end ID for the interval" : "ERR invalid start ID for the interval");
  }
  if (!is_last) return Next(id);
  return id.sequence == 0 ? RedisStreamId{id.ms - 1, kNumberMax} : RedisStreamId{id.ms, id.sequence - 1};
}

/// XRANGE and XREVRANGE.
Status Range(RedisCall& call) {
  RedisStream::Query query{.reverse = call.command.name == "xrevrange"};
  ORRERY_ASSIGN_OR_RETURN(query.first, ParseEnd(call[query.reverse ? 3 : 2], false));
  ORRERY_ASSIGN_OR_RETURN(query.last, ParseEnd(call[query.reverse ? 2 : 3], true));
  std::optional<int64_t> count;
  if (call.size() > 4) {
    if (call.size() != 6 || !IsWord(call[4], "COUNT")) return RedisSyntaxError();
    count = ParseInteger(call[5]);
    if (!count) return RedisNotAnInteger();
  }
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisStream> stream, RedisStream::Find(call, 1));
  std::vector<RedisStream::Entry> entries;
  const TrashOnExit free_entries(call.trash(), entries);
  if (stream && count.value_or(1) > 0) {
    if (count) query.limit = static_cast<uint32_t>(std::min<int64_t>(*count, query.limit));
    ORRERY_ASSIGN_OR_RETURN(entries, stream->Entries(query));
  }
  if (!stream || count.value_or(1) > 0) {
    TellEntries(call.reply, entries);
  } else {
    call.reply.NullArray();
  }
  return Status::Ok();
}

/// What stands before and behind STREAMS.
struct Reading {
  uint32_t count = std::numeric_limits<uint32_t>::max();
  std::optional<Duration> patience;
  size_t keys = 0;       ///< The word that is the first of them.
  size_t key_count = 0;  ///< Behind them stand as many ids.
};

Result<Reading> ParseReading(const RedisCall& call) {
  Reading reading;
  size_t at = 1;
  for (; at + 1 < call.size() && !IsWord(call[at], "STREAMS"); at += 2) {
    const std::optional<int64_t> number = ParseInteger(call[at + 1]);
    if (IsWord(call[at], "COUNT")) {
      if (!number) return RedisNotAnInteger();
      if (*number > 0) reading.count = static_cast<uint32_t>(std::min<int64_t>(*number, reading.count));
    } else if (IsWord(call[at], "BLOCK")) {
      if (!number) return RedisError("ERR timeout is not an integer or out of range");
      if (*number < 0) return RedisError("ERR timeout is negative");
      // Nanoseconds cannot hold more than 292 years, which is as good as for ever.
      reading.patience = milliseconds(std::min<int64_t>(*number, Duration::max() / milliseconds(1)));
    } else {
      return RedisSyntaxError();
    }
  }
  if (at + 1 >= call.size()) return RedisSyntaxError();
  reading.keys = at + 1;
  reading.key_count = (call.size() - reading.keys) / 2;
  if ((call.size() - reading.keys) % 2 == 0) return reading;
  return RedisError(
      "ERR Unbalanced 'xread' list of streams: for each stream key an ID, '+', or '$' must be specified.");
}

/// XREAD: what came behind the given ids. "$": from now on, also if it has to wait.
Status Read(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const Reading reading, ParseReading(call));
  const bool begins = call.position.empty();  // The ids, as words, are kept there while it waits.
  Bytes kept;
  const bool maps = call.reply.protocol() == 3;
  size_t found = 0;
  RespWriter streams;  // Their number comes first, and is known last.
  Decoder decoder(call.position);
  for (size_t i = 0; i < reading.key_count; ++i) {
    const size_t key = reading.keys + i;
    const Bytes& from = call[key + reading.key_count];
    ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisStream> stream, RedisStream::Find(call, key));
    RedisStreamId after = stream ? stream->last() : RedisStreamId();
    if (!begins) {
      after.ms = decoder.Fixed64();
      after.sequence = decoder.Fixed64();
    } else if (from != "$") {
      ORRERY_ASSIGN_OR_RETURN(after, ParseId(from, 0));
    }
    Encoder(kept).Fixed64(after.ms).Fixed64(after.sequence);
    if (!stream || stream->last() <= after) continue;
    ORRERY_ASSIGN_OR_RETURN(std::vector<RedisStream::Entry> entries,
                            stream->Entries({.first = Next(after), .limit = reading.count}));
    const TrashOnExit free_entries(call.trash(), entries);
    if (entries.empty()) continue;
    ++found;
    if (!maps) streams.Array(2);
    streams.Bulk(call[key]);
    TellEntries(streams, entries);
    if (!streams.full()) continue;
    streams.Clear();
    return RedisReplyTooLarge();
  }
  call.position = kept;
  if (found == 0) {
    call.reply.NullArray();
    call.waits = reading.patience;
    return Status::Ok();
  }

  maps ? call.reply.Map(found) : call.reply.Array(found);
  call.reply.Append(streams, 0, streams.size());
  streams.Clear();
  return Status::Ok();
}

constexpr RedisCommand kCommands[] = {
    {"xadd", -5, kRedisWrites | kRedisPushes, Add, 1, 1, 1},
    {"xdel", -3, kRedisWrites, Delete, 1, 1, 1},
    {"xlen", 2, kRedisReads, Length, 1, 1, 1},
    {"xrange", -4, kRedisReads, Range, 1, 1, 1},
    {"xread", -4, kRedisReads | kRedisBlocks, Read, 0, 0, 0, 0, "STREAMS"},
    {"xrevrange", -4, kRedisReads, Range, 1, 1, 1},
    {"xtrim", -4, kRedisWrites, TrimAlone, 1, 1, 1},
};

}  // namespace

std::span<const RedisCommand> RedisStreamCommands() {
  return kCommands;
}

}  // namespace orrery
