#include <algorithm>

#include "server/redis/commands/arguments.h"
#include "server/redis/commands/collections/collection.h"
#include "server/redis/commands/streams/group_commands.h"
#include "server/redis/commands/streams/stream_reads.h"

// Streams: entries with ids that grow. The commands of consumer groups have files of their own.

namespace orrery {
namespace {

/// What XTRIM and XADD leave.
struct Rest {
  std::optional<uint64_t> size_max;
  std::optional<RedisStreamId> oldest;
  uint32_t limit = UINT32_MAX;  ///< Of the entries that are removed.
};

/// The options of XADD and XTRIM.
struct StreamOptions {
  Rest rest;
  bool roughly = false;  ///< "~" allows for more to stay: see Trim.
  std::optional<int64_t> limit;
  bool only_old = false;
  size_t end = 2;  ///< The word behind them.
};

/// MAXLEN or MINID at word `options.end`, which moves to the threshold.
Status ParseThreshold(const RedisCall& call, StreamOptions& options) {
  if (options.rest.size_max || options.rest.oldest) {
    return RedisError("ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
  }
  size_t& at = options.end;
  const bool by_size = IsWord(call[at++], "MAXLEN");
  if (at + 1 < call.size() && (call[at] == "~" || call[at] == "=")) options.roughly = call[at++] == "~";
  if (!by_size) {
    ORRERY_ASSIGN_OR_RETURN(options.rest.oldest, ParseStreamId(call[at]));
    return Status::Ok();
  }
  ORRERY_ASSIGN_OR_RETURN(const int64_t size, RequireInteger(call[at]));
  if (size < 0) return RedisError("ERR The MAXLEN argument must be >= 0.");
  options.rest.size_max = static_cast<uint64_t>(size);
  return Status::Ok();
}

/// Up to the first word that is no option.
Result<StreamOptions> ParseStreamOptions(const RedisCall& call) {
  StreamOptions options;
  for (size_t& at = options.end; at < call.size(); ++at) {
    const bool has_value = at + 1 < call.size();
    if (has_value && (IsWord(call[at], "MAXLEN") || IsWord(call[at], "MINID"))) {
      ORRERY_RETURN_IF_ERROR(ParseThreshold(call, options));
    } else if (has_value && IsWord(call[at], "LIMIT")) {
      ORRERY_ASSIGN_OR_RETURN(options.limit, RequireInteger(call[++at]));
      if (*options.limit < 0) return RedisError("ERR The LIMIT argument must be >= 0.");
    } else if (call.command.name == "xadd" && IsWord(call[at], "NOMKSTREAM")) {
      options.only_old = true;
    } else {
      break;
    }
  }
  if (options.limit > 0) options.rest.limit = static_cast<uint32_t>(std::min<int64_t>(*options.limit, UINT32_MAX));
  return options;
}

Status CheckStreamOptions(const RedisCall& call, const StreamOptions& options) {
  if (!options.rest.size_max && !options.rest.oldest) {
    if (options.limit > 0) {
      return RedisError("ERR syntax error, LIMIT cannot be used without specifying a trimming strategy");
    }
    if (call.command.name == "xtrim")
      return RedisError("ERR syntax error, XTRIM must be called with a trimming strategy");
  }
  if (!options.limit || options.roughly) return Status::Ok();
  return RedisError("ERR syntax error, LIMIT cannot be used without the special ~ option");
}

Result<uint64_t> Trim(RedisStream& stream, const StreamOptions& options) {
  // A capped stream would otherwise pay one scan for each entry that is added.
  constexpr uint64_t kRoughStep = 100;
  const Rest& rest = options.rest;
  if (options.roughly && rest.size_max && *rest.size_max >= kRoughStep && stream.size() < *rest.size_max + kRoughStep) {
    return uint64_t{0};
  }
  if (rest.size_max) return stream.TrimTo(*rest.size_max, rest.limit);
  return rest.oldest ? stream.TrimTo(*rest.oldest, rest.limit) : Result<uint64_t>(0);
}

/// The ID that XADD is given.
struct WantedId {
  enum class Kind : uint8_t { kAny, kAnySequence, kExact };
  Kind kind = Kind::kAny;
  RedisStreamId id;
};

/// "*", "5-*" or a whole one.
Result<WantedId> ParseWantedId(ByteView text) {
  if (text == "*") return WantedId();
  const bool chooses = text.ends_with("-*") && text.find('-') == text.size() - 2;
  ORRERY_ASSIGN_OR_RETURN(const RedisStreamId id, ParseStreamId(chooses ? text.substr(0, text.size() - 2) : text));
  return WantedId{.kind = chooses ? WantedId::Kind::kAnySequence : WantedId::Kind::kExact, .id = id};
}

Result<RedisStreamId> NewId(RedisCall& call, const WantedId& wanted, const RedisStreamId& last) {
  if (last == kRedisStreamIdMax) {
    return RedisError("ERR The stream has exhausted the last possible ID, unable to add more items");
  }
  RedisStreamId id = wanted.id;
  if (wanted.kind == WantedId::Kind::kAny) {
    ORRERY_ASSIGN_OR_RETURN(id.ms, call.transaction.NowMs());
    return id > last ? id : NextStreamId(last);
  }
  const bool chooses = wanted.kind == WantedId::Kind::kAnySequence;
  if (chooses && id.ms == last.ms && last.sequence < UINT64_MAX) id = NextStreamId(last);
  if (id > last) return id;
  return RedisError("ERR The ID specified in XADD is equal or smaller than the target stream top item");
}

Status Add(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const StreamOptions options, ParseStreamOptions(call));
  ORRERY_ASSIGN_OR_RETURN(const WantedId wanted, ParseWantedId(options.end < call.size() ? call[options.end] : "*"));
  ORRERY_RETURN_IF_ERROR(CheckStreamOptions(call, options));
  const size_t at = options.end + 1;
  if (at >= call.size() || (call.size() - at) % 2 != 0) return RedisWrongCount(call.command);
  if (wanted.kind == WantedId::Kind::kExact && wanted.id == RedisStreamId()) {
    return RedisError("ERR The ID specified in XADD must be greater than 0-0");
  }
  ORRERY_ASSIGN_OR_RETURN(RedisStream stream, RedisStream::FindOrMake(call, 1));
  if (options.only_old && stream.is_new()) return call.ReplyNull();
  ORRERY_ASSIGN_OR_RETURN(const RedisStreamId added, NewId(call, wanted, stream.last()));
  ORRERY_RETURN_IF_ERROR(stream.Add(added, std::span(call.words).subspan(at)));
  ORRERY_RETURN_IF_ERROR(Trim(stream, options).status());
  call.reply.Bulk(StreamIdText(added));
  return stream.Save();
}

Status TrimAlone(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const StreamOptions options, ParseStreamOptions(call));
  if (options.end != call.size()) return RedisSyntaxError();
  ORRERY_RETURN_IF_ERROR(CheckStreamOptions(call, options));
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisStream> stream, RedisStream::Find(call, 1));
  uint64_t trimmed = 0;
  if (stream) {
    ORRERY_ASSIGN_OR_RETURN(trimmed, Trim(*stream, options));
  }
  call.reply.Integer(static_cast<int64_t>(trimmed));
  return trimmed == 0 ? Status::Ok() : stream->Save();
}

Status Delete(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisStream> stream, RedisStream::Find(call, 1));
  int64_t deleted = 0;
  for (size_t i = 2; stream && i < call.size(); ++i) {
    ORRERY_ASSIGN_OR_RETURN(const RedisStreamId id, ParseStreamId(call[i]));
    ORRERY_ASSIGN_OR_RETURN(const bool was_there, stream->Erase(id));
    if (was_there) ++deleted;
  }
  call.reply.Integer(deleted);
  return deleted == 0 ? Status::Ok() : stream->Save();
}

/// What XSETID is given.
struct StreamReset {
  RedisStreamId last;
  std::optional<uint64_t> added;
  RedisStreamId max_deleted;  ///< 0-0: it stays.
};

Result<StreamReset> ParseStreamReset(const RedisCall& call) {
  StreamReset reset;
  ORRERY_ASSIGN_OR_RETURN(reset.last, ParseStreamId(call[2]));
  for (size_t at = 3; at < call.size(); at += 2) {
    if (at + 1 == call.size()) return RedisSyntaxError();
    if (IsWord(call[at], "ENTRIESADDED")) {
      ORRERY_ASSIGN_OR_RETURN(const int64_t added, RequireInteger(call[at + 1]));
      if (added < 0) return RedisError("ERR entries_added must be positive");
      reset.added = static_cast<uint64_t>(added);
    } else if (IsWord(call[at], "MAXDELETEDID")) {
      ORRERY_ASSIGN_OR_RETURN(reset.max_deleted, ParseStreamId(call[at + 1]));
      if (reset.last < reset.max_deleted) {
        return RedisError("ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
      }
    } else {
      return RedisSyntaxError();
    }
  }
  return reset;
}

Status SetLastId(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const StreamReset reset, ParseStreamReset(call));
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisStream> stream, RedisStream::Find(call, 1));
  if (!stream) return RedisError("ERR no such key");
  ORRERY_ASSIGN_OR_RETURN(RedisStream::Counters counters, stream->ReadCounters());
  if (reset.last < stream->last()) {
    ORRERY_ASSIGN_OR_RETURN(const auto greater, stream->Entries({.first = NextStreamId(reset.last), .limit = 1}));
    if (!greater.empty())
      return RedisError("ERR The ID specified in XSETID is smaller than the target stream top item");
  }
  if (reset.added && *reset.added < stream->size()) {
    return RedisError("ERR The entries_added specified in XSETID is smaller than the target stream length");
  }
  counters.added = reset.added.value_or(counters.added);
  if (reset.max_deleted != RedisStreamId()) counters.max_deleted = reset.max_deleted;
  stream->Reset(reset.last, counters);
  call.reply.Ok();
  return stream->Save();
}

/// XRANGE and XREVRANGE.
Status Range(RedisCall& call) {
  RedisStream::Query query{.reverse = call.command.name == "xrevrange"};
  ORRERY_ASSIGN_OR_RETURN(query.first, ParseStreamRangeEnd(call[query.reverse ? 3 : 2], false));
  ORRERY_ASSIGN_OR_RETURN(query.last, ParseStreamRangeEnd(call[query.reverse ? 2 : 3], true));
  std::optional<int64_t> count;
  for (size_t at = 4; at < call.size(); at += 2) {
    if (at + 1 == call.size() || !IsWord(call[at], "COUNT")) return RedisSyntaxError();
    ORRERY_ASSIGN_OR_RETURN(count, RequireInteger(call[at + 1]));
  }
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisStream> stream, RedisStream::Find(call, 1));
  if (stream && count.value_or(1) <= 0) {
    call.reply.NullArray();
    return Status::Ok();
  }
  if (count) query.limit = static_cast<uint32_t>(std::min<int64_t>(*count, query.limit));
  ORRERY_ASSIGN_OR_RETURN(auto entries, stream ? stream->Entries(query) : std::vector<RedisStream::Entry>());
  const TrashOnExit free_entries(call.trash(), entries);
  ReplyStreamEntries(call.reply, entries);
  return Status::Ok();
}

/// XREAD: what came behind the given ids. "$": from now on, also if it has to wait.
Status Read(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const RedisStreamRead reading, ParseStreamRead(call));
  const bool begins = call.position.empty();  // The ids, as words, are kept there while it waits.
  Bytes kept;
  RedisReplyItems streams(call.reply);
  Decoder decoder(call.position);
  for (size_t i = 0; i < reading.key_count; ++i) {
    const size_t key = reading.keys + i;
    const Bytes& from = call[key + reading.key_count];
    ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisStream> stream, RedisStream::Find(call, key));
    RedisStreamId after = stream ? stream->last() : RedisStreamId();
    if (!begins) {
      after.ms = decoder.Fixed64();
      after.sequence = decoder.Fixed64();
    } else if (from == ">") {
      return RedisError(
          "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.");
    } else if (from != "$") {
      ORRERY_ASSIGN_OR_RETURN(after, ParseStreamId(from));
    }
    Encoder(kept).Fixed64(after.ms).Fixed64(after.sequence);
    if (!stream || stream->last() <= after) continue;
    ORRERY_ASSIGN_OR_RETURN(std::vector<RedisStream::Entry> entries,
                            stream->Entries({.first = NextStreamId(after), .limit = reading.count}));
    const TrashOnExit free_entries(call.trash(), entries);
    if (entries.empty()) continue;
    ReplyStreamEntries(streams.AddStream(call[key]), entries);
    if (streams.full()) break;
  }
  call.position = kept;
  return FinishStreamRead(call, reading, streams);
}

constexpr RedisCommand kCommands[] = {
    {"xack", -4, kRedisWrites, RunXack, 1, 1, 1},
    {"xadd", -5, kRedisWrites | kRedisPushes, Add, 1, 1, 1},
    {"xautoclaim", -6, kRedisWrites, RunXautoclaim, 1, 1, 1},
    {"xclaim", -6, kRedisWrites, RunXclaim, 1, 1, 1},
    {"xdel", -3, kRedisWrites, Delete, 1, 1, 1},
    {"xgroup", -2, kRedisWrites, RunXgroup, 2, 2, 1},
    {"xinfo", -2, kRedisReads, RunXinfo, 2, 2, 1},
    {"xlen", 2, kRedisReads, TellSize, 1, 1, 1},
    {"xpending", -3, kRedisReads, RunXpending, 1, 1, 1},
    {"xrange", -4, kRedisReads, Range, 1, 1, 1},
    {"xread", -4, kRedisReads | kRedisBlocks | kRedisAwaitsStream, Read, 0, 0, 0, 0, "STREAMS"},
    {"xreadgroup", -7, kRedisWrites | kRedisBlocks | kRedisAwaitsStream, RunXreadgroup, 0, 0, 0, 0, "STREAMS"},
    {"xrevrange", -4, kRedisReads, Range, 1, 1, 1},
    {"xsetid", -3, kRedisWrites, SetLastId, 1, 1, 1},
    {"xtrim", -4, kRedisWrites, TrimAlone, 1, 1, 1},
};

}  // namespace

std::span<const RedisCommand> RedisStreamCommands() {
  return kCommands;
}

}  // namespace orrery
