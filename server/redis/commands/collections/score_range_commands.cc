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

/// An error if its ends make no sense, be the key there or not.
Status CheckEnds(const Part& part) {
  for (const Bytes& end : {part.from, part.to}) {
    if (part.by == By::kPlace && !ParseInteger(end)) return RedisNotAnInteger();
    if (part.by == By::kScore) ORRERY_RETURN_IF_ERROR(ParseEdge(end).status());
    if (part.by == By::kMember) ORRERY_RETURN_IF_ERROR(ParseMemberEdge(end).status());
  }
  return Status::Ok();
}

/// The set of which a part is asked for.
Result<std::optional<RedisSortedSet>> Find(RedisCall& call, size_t index, const Part& part) {
  ORRERY_RETURN_IF_ERROR(CheckEnds(part));
  return RedisSortedSet::Find(call, index);
}

/// nullopt: nothing can be in it.
Result<std::optional<RedisSortedSet::Query>> QueryOf(const std::optional<RedisSortedSet>& found, const Part& part) {
  using Query = std::optional<RedisSortedSet::Query>;
  if (!found) return Query();
  const RedisSortedSet& set = *found;
  const Bytes& low = part.reverse && part.by != By::kPlace ? part.to : part.from;
  const Bytes& high = part.reverse && part.by != By::kPlace ? part.from : part.to;
  Query query = set.Everything();
  if (part.by == By::kPlace) {
    const std::optional<int64_t> first = ParseInteger(low);
    const std::optional<int64_t> last = ParseInteger(high);
    if (!first || !last) return RedisNotAnInteger();
    const Slice slice = SliceOf(*first, *last, set.size());
    query->skip = slice.begin;
    query->limit = slice.size();
  } else if (part.by == By::kScore) {
    ORRERY_ASSIGN_OR_RETURN(const Edge begin, ParseEdge(low));
    ORRERY_ASSIGN_OR_RETURN(const Edge end, ParseEdge(high));
    if (begin.score > end.score) return Query();
    query = set.Scores(begin.score, begin.without, end.score, end.without);
  } else {
    ORRERY_ASSIGN_OR_RETURN(const MemberEdge begin, ParseMemberEdge(low));
    ORRERY_ASSIGN_OR_RETURN(const MemberEdge end, ParseMemberEdge(high));
    if (begin.last || (!end.member && !end.last)) return Query();
    query = set.Members(begin.member, begin.without, end.member, end.without);
  }
  if (part.by != By::kPlace) {
    query->skip = part.skip;
    query->limit = part.limit < 0 ? std::numeric_limits<int64_t>::max() : part.limit;
  }
  query->range.reverse = part.reverse;
  if (query->range.end <= query->range.begin) return Query();
  return query;
}

/// Of the key that is word 1. A missing one has the entries of an empty one.
Result<std::vector<Entry>> EntriesOf(const std::optional<RedisSortedSet>& set, const Part& part) {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisSortedSet::Query> query, QueryOf(set, part));
  if (!query || query->skip < 0) return std::vector<Entry>();
  return set->Entries(*query);
}

/// The words behind the two ends. `named`: BYSCORE, BYLEX and REV may stand there, too.
Status ParseOptions(const RedisCall& call, size_t first, bool named, Part* part) {
  bool limited = false;
  for (size_t i = first; i < call.size(); ++i) {
    if (IsWord(call[i], "WITHSCORES")) {
      part->scores = true;
    } else if (IsWord(call[i], "LIMIT") && i + 2 < call.size()) {
      const std::optional<int64_t> skip = ParseInteger(call[i + 1]);
      const std::optional<int64_t> limit = ParseInteger(call[i + 2]);
      if (!skip || !limit) return RedisNotAnInteger();
      part->skip = *skip;
      part->limit = *limit;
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
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisSortedSet> set, Find(call, 1, part));
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisSortedSet::Query> query, QueryOf(set, part));
  if (query) return set->Tell(*query, part.scores);
  call.reply.Array(0);
  return Status::Ok();
}

Status StoreRange(RedisCall& call) {
  Part part{.from = call[3], .to = call[4]};
  ORRERY_RETURN_IF_ERROR(ParseOptions(call, 5, true, &part));
  if (part.scores) return RedisSyntaxError();
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisSortedSet> source, Find(call, 2, part));
  ORRERY_ASSIGN_OR_RETURN(std::vector<Entry> entries, EntriesOf(source, part));
  const TrashOnExit free_entries(call.trash(), entries);
  return StoreEntries(call, call.Place(1), entries);
}

/// ZCOUNT and ZLEXCOUNT.
Status CountRange(RedisCall& call) {
  Part part = PartNamed(call);
  part.by = call.command.name == "zcount" ? By::kScore : By::kMember;
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisSortedSet> set, Find(call, 1, part));
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisSortedSet::Query> query, QueryOf(set, part));
  uint64_t count = 0;
  if (query) {
    ORRERY_ASSIGN_OR_RETURN(count, set->Count(*query));
  }
  call.reply.Integer(static_cast<int64_t>(count));
  return Status::Ok();
}

/// ZREMRANGEBYRANK, ZREMRANGEBYSCORE and ZREMRANGEBYLEX.
Status RemoveRange(RedisCall& call) {
  const Part part = PartNamed(call);
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisSortedSet> set, Find(call, 1, part));
  std::vector<Entry> removed;
  const TrashOnExit free_removed(call.trash(), removed);
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisSortedSet::Query> query, QueryOf(set, part));
  if (query) {
    ORRERY_ASSIGN_OR_RETURN(removed, set->TakeOut(*query));
  }
  call.reply.Integer(static_cast<int64_t>(removed.size()));
  return Status::Ok();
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
