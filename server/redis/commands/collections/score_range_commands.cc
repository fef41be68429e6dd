#include <algorithm>
#include <limits>

#include "server/redis/commands/arguments.h"
#include "server/redis/commands/collections/sorted_set.h"

// Parts of sorted sets: by place, by score, or by member where all scores are equal.

namespace orrery {
namespace {

using Entry = RedisSortedSet::Entry;

enum class By : uint8_t { kPlace, kScore, kMember };

/// What a part is asked for by, as the words say it: the end where the answer begins first.
struct Part {
  By by = By::kPlace;
  bool reverse = false;
  bool scores = false;
  int64_t skip = 0;
  int64_t limit = -1;  ///< Negative: all.
  Bytes from;
  Bytes to;
};

struct Edge {
  double score = 0;
  bool without = false;  ///< "(5": not this one itself.
};

Result<Edge> ParseEdge(ByteView text) {
  const bool without = text.starts_with('(');
  const std::optional<double> score = ParseLenientDouble(text.substr(without ? 1 : 0));
  if (!score) return RedisError("ERR min or max is not a float");
  return Edge{.score = *score, .without = without};
}

/// "-", "+", "[member" and "(member".
struct MemberEdge {
  std::optional<Bytes> member;  ///< nullopt: beyond all of them.
  bool without = false;
  bool last = false;  ///< "+".
};

Result<MemberEdge> ParseMemberEdge(ByteView text) {
  if (text == "-" || text == "+") return MemberEdge{.last = text == "+"};
  if (text.starts_with('[') || text.starts_with('(')) {
    return MemberEdge{.member = Bytes(text.substr(1)), .without = text.front() == '('};
  }
  return RedisError("ERR min or max not valid string range item");
}

/// Finds the set of which a part is asked for, which is word `index`. nullopt: nothing can be in the part. An error if
/// its ends make no sense, be the key there or not.
Result<std::optional<RedisSortedSet::Query>> QueryOf(RedisCall& call, size_t index, const Part& part,
                                                     std::optional<RedisSortedSet>& set) {
  const Bytes& low = part.reverse && part.by != By::kPlace ? part.to : part.from;
  const Bytes& high = part.reverse && part.by != By::kPlace ? part.from : part.to;
  std::optional<RedisSortedSet::Query> query;
  Slice places = {};
  if (part.by == By::kPlace) {
    ORRERY_ASSIGN_OR_RETURN(const int64_t first, RequireInteger(low));
    ORRERY_ASSIGN_OR_RETURN(const int64_t last, RequireInteger(high));
    ORRERY_ASSIGN_OR_RETURN(set, RedisSortedSet::Find(call, index));
    if (set) query = set->Everything();
    if (set) places = SliceOf(first, last, set->size());
  } else if (part.by == By::kScore) {
    ORRERY_ASSIGN_OR_RETURN(const Edge begin, ParseEdge(low));
    ORRERY_ASSIGN_OR_RETURN(const Edge end, ParseEdge(high));
    ORRERY_ASSIGN_OR_RETURN(set, RedisSortedSet::Find(call, index));
    if (set && begin.score <= end.score) query = set->Scores(begin.score, begin.without, end.score, end.without);
  } else {
    ORRERY_ASSIGN_OR_RETURN(const MemberEdge begin, ParseMemberEdge(low));
    ORRERY_ASSIGN_OR_RETURN(const MemberEdge end, ParseMemberEdge(high));
    ORRERY_ASSIGN_OR_RETURN(set, RedisSortedSet::Find(call, index));
    const bool is_empty = begin.last || (!end.member && !end.last);
    if (set && !is_empty) query = set->Members(begin.member, begin.without, end.member, end.without);
  }
  if (!query || query->range.end <= query->range.begin) return std::optional<RedisSortedSet::Query>();
  query->skip = part.by == By::kPlace ? places.begin : part.skip;
  query->limit = part.by == By::kPlace ? places.size()
                 : part.limit < 0      ? std::numeric_limits<int64_t>::max()
                                       : part.limit;
  query->range.reverse = part.reverse;
  return query;
}

/// The words behind the two ends. `named`: BYSCORE, BYLEX and REV may stand there, too.
Status ParseOptions(const RedisCall& call, size_t first, bool named, Part* part) {
  bool limited = false;
  for (size_t i = first; i < call.size(); ++i) {
    if (IsWord(call[i], "WITHSCORES")) {
      part->scores = true;
    } else if (IsWord(call[i], "LIMIT") && i + 2 < call.size()) {
      ORRERY_ASSIGN_OR_RETURN(part->skip, RequireInteger(call[i + 1]));
      ORRERY_ASSIGN_OR_RETURN(part->limit, RequireInteger(call[i + 2]));
      limited = true;
      i += 2;
    } else if (named && IsWord(call[i], "BYSCORE")) {
      part->by = By::kScore;
    } else if (named && IsWord(call[i], "BYLEX")) {
      part->by = By::kMember;
    } else if (named && IsWord(call[i], "REV")) {
      part->reverse = true;
    } else {
      return RedisSyntaxError();
    }
  }
  if (limited && part->by == By::kPlace) {
    return RedisError("ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
  }
  if (part->scores && part->by == By::kMember) {
    return RedisError("ERR syntax error, WITHSCORES not supported in combination with BYLEX");
  }
  return Status::Ok();
}

/// What the name of an older command says.
Part PartNamed(const RedisCall& call) {
  Part part{.from = call[2], .to = call[3]};
  part.reverse = call.command.name.starts_with("zrev");
  if (call.command.name.ends_with("score")) part.by = By::kScore;
  if (call.command.name.ends_with("lex")) part.by = By::kMember;
  return part;
}

/// ZRANGE, and the five that there were before it could do all.
Status Range(RedisCall& call) {
  Part part = PartNamed(call);
  ORRERY_RETURN_IF_ERROR(ParseOptions(call, 4, call.command.name == "zrange", &part));
  std::optional<RedisSortedSet> set;
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisSortedSet::Query> query, QueryOf(call, 1, part, set));
  if (query) return set->Tell(*query, part.scores);
  call.reply.Array(0);
  return Status::Ok();
}

Status StoreRange(RedisCall& call) {
  Part part{.from = call[3], .to = call[4]};
  ORRERY_RETURN_IF_ERROR(ParseOptions(call, 5, true, &part));
  if (part.scores) return RedisSyntaxError();
  std::optional<RedisSortedSet> source;
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisSortedSet::Query> query, QueryOf(call, 2, part, source));
  ORRERY_ASSIGN_OR_RETURN(std::vector<Entry> entries, query ? source->Entries(*query) : std::vector<Entry>());
  const TrashOnExit free_entries(call.trash(), entries);
  return StoreEntries(call, call.Place(1), entries);
}

/// ZCOUNT and ZLEXCOUNT.
Status CountRange(RedisCall& call) {
  Part part = PartNamed(call);
  part.by = call.command.name == "zcount" ? By::kScore : By::kMember;
  std::optional<RedisSortedSet> set;
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisSortedSet::Query> query, QueryOf(call, 1, part, set));
  uint64_t count = 0;
  if (query) {
    ORRERY_ASSIGN_OR_RETURN(count, set->Count(*query));
  }
  return call.ReplyInteger(count);
}

/// ZREMRANGEBYRANK, ZREMRANGEBYSCORE and ZREMRANGEBYLEX.
Status RemoveRange(RedisCall& call) {
  const Part part = PartNamed(call);
  std::optional<RedisSortedSet> set;
  std::vector<Entry> removed;
  const TrashOnExit free_removed(call.trash(), removed);
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisSortedSet::Query> query, QueryOf(call, 1, part, set));
  if (query) {
    ORRERY_ASSIGN_OR_RETURN(removed, set->TakeOut(*query));
  }
  return call.ReplyInteger(removed.size());
}

constexpr RedisCommand kCommands[] = {
    {"zcount", 4, kRedisReads, CountRange, 1, 1, 1},
    {"zlexcount", 4, kRedisReads, CountRange, 1, 1, 1},
    {"zrange", -4, kRedisReads, Range, 1, 1, 1},
    {"zrangebylex", -4, kRedisReads, Range, 1, 1, 1},
    {"zrangebyscore", -4, kRedisReads, Range, 1, 1, 1},
    {"zrangestore", -5, kRedisWrites | kRedisPushes, StoreRange, 1, 2, 1},
    {"zremrangebylex", 4, kRedisWrites, RemoveRange, 1, 1, 1},
    {"zremrangebyrank", 4, kRedisWrites, RemoveRange, 1, 1, 1},
    {"zremrangebyscore", 4, kRedisWrites, RemoveRange, 1, 1, 1},
    {"zrevrange", -4, kRedisReads, Range, 1, 1, 1},
    {"zrevrangebylex", -4, kRedisReads, Range, 1, 1, 1},
    {"zrevrangebyscore", -4, kRedisReads, Range, 1, 1, 1},
};

}  // namespace

std::span<const RedisCommand> RedisScoreRangeCommands() {
  return kCommands;
}

}  // namespace orrery
