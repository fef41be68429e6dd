#include <algorithm>
#include <cmath>

#include "server/redis/commands/arguments.h"
#include "server/redis/commands/collections/sorted_set.h"

// Sorted sets: their members one by one. See score_range_commands.cc for parts of them.

namespace orrery {
namespace {

using Entry = RedisSortedSet::Entry;

/// What stands between ZADD's key and its scores.
struct AddOptions : RedisCondition {
  bool changed = false;
  bool increments = false;
  size_t first = 2;  ///< The first score.

  /// Whether a member that has `old` may get `score`.
  bool Allows(const std::optional<double>& old, double score) const {
    if (!old) return !only_old;
    return !only_new && !(greater && score <= *old) && !(less && score >= *old);
  }
};

Result<AddOptions> ParseAddOptions(const RedisCall& call) {
  AddOptions options;
  for (; options.first < call.size(); ++options.first) {
    if (IsWord(call[options.first], "CH")) {
      options.changed = true;
    } else if (IsWord(call[options.first], "INCR")) {
      options.increments = true;
    } else if (!options.Add(call[options.first])) {
      break;
    }
  }
  const size_t words = call.size() - options.first;
  if (words == 0 || words % 2 != 0) return RedisSyntaxError();
  if (options.only_new && options.only_old) {
    return RedisError("ERR XX and NX options at the same time are not compatible");
  }
  if ((options.greater && options.less) || (options.only_new && (options.greater || options.less))) {
    return RedisError("ERR GT, LT, and/or NX options at the same time are not compatible");
  }
  if (options.increments && words > 2) {
    return RedisError("ERR INCR option supports a single increment-element pair");
  }
  return options;
}

Status Add(RedisCall& call, const AddOptions& options) {
  for (size_t i = options.first; i < call.size(); i += 2) {
    if (!ParseDouble(call[i])) return RedisNotAFloat();
  }
  ORRERY_ASSIGN_OR_RETURN(RedisSortedSet set, RedisSortedSet::FindOrMake(call, 1));
  const int64_t size = set.size();
  int64_t changes = 0;
  std::optional<double> result;  // Of INCR.
  for (size_t i = options.first; i < call.size(); i += 2) {
    const Bytes& member = call[i + 1];
    ORRERY_ASSIGN_OR_RETURN(const std::optional<double> old, set.ScoreOfWord(i + 1, 2));
    double score = *ParseDouble(call[i]);
    if (options.increments) score += old.value_or(0);
    if (!options.Allows(old, score)) continue;
    if (std::isnan(score)) return RedisError("ERR resulting score is not a number (NaN)");
    result = score;
    if (old == score) continue;
    ++changes;
    ORRERY_RETURN_IF_ERROR(set.Set(member, old, score));
  }
  if (!options.increments) {
    call.reply.Integer(options.changed ? changes : set.size() - size);
  } else {
    result ? call.reply.Double(*result) : call.reply.Null();
  }
  return changes == 0 ? Status::Ok() : set.Save();
}

Status AddMany(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const AddOptions options, ParseAddOptions(call));
  return Add(call, options);
}

Status IncrementBy(RedisCall& call) {
  AddOptions options;
  options.increments = true;
  return Add(call, options);
}

Status Remove(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisSortedSet> set, RedisSortedSet::Find(call, 1));
  int64_t removed = 0;
  for (size_t i = 2; set && i < call.size(); ++i) {
    ORRERY_ASSIGN_OR_RETURN(const std::optional<double> score, set->ScoreOfWord(i, 1));
    if (!score) continue;
    ORRERY_RETURN_IF_ERROR(set->Erase({.member = call[i], .score = *score}));
    ++removed;
  }
  call.reply.Integer(removed);
  return removed == 0 ? Status::Ok() : set->Save();
}

/// ZSCORE and ZMSCORE.
Status Scores(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisSortedSet> set, RedisSortedSet::Find(call, 1));
  if (call.command.name == "zmscore") call.reply.Array(call.size() - 2);
  for (size_t i = 2; i < call.size(); ++i) {
    std::optional<double> score;
    if (set) {
      ORRERY_ASSIGN_OR_RETURN(score, set->ScoreOfWord(i, 1));
    }
    score ? call.reply.Double(*score) : call.reply.Null();
  }
  return Status::Ok();
}

/// ZRANK and ZREVRANK.
Status Rank(RedisCall& call) {
  if (call.size() > 4) return RedisWrongCount(call.command);
  const bool with_score = call.size() == 4;
  if (with_score && !IsWord(call[3], "WITHSCORE")) return RedisSyntaxError();
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisSortedSet> set, RedisSortedSet::Find(call, 1));
  std::optional<double> score;
  if (set) {
    ORRERY_ASSIGN_OR_RETURN(score, set->ScoreOf(call[2]));
  }
  if (!score) {
    with_score ? call.reply.NullArray() : call.reply.Null();
    return Status::Ok();
  }
  ORRERY_ASSIGN_OR_RETURN(const int64_t rank, set->RankOf({.member = call[2], .score = *score}));
  if (with_score) call.reply.Array(2);
  call.reply.Integer(call.command.name == "zrank" ? rank : set->size() - 1 - rank);
  if (with_score) call.reply.Double(*score);
  return Status::Ok();
}

/// Takes up to `count` off one end.
Result<std::vector<Entry>> TakeOff(RedisSortedSet& set, bool lowest, int64_t count) {
  RedisSortedSet::Query query = set.Everything();
  query.range.reverse = !lowest;
  query.limit = count;
  ORRERY_ASSIGN_OR_RETURN(std::vector<Entry> entries, set.TakeOut(query));
  if (count > 0 && entries.empty()) return Status(StatusCode::kCorruption, "the rows of a sorted set are missing");
  return entries;
}

/// ZPOPMIN and ZPOPMAX.
Status Pop(RedisCall& call) {
  if (call.size() > 3) return RedisSyntaxError();
  ORRERY_ASSIGN_OR_RETURN(const int64_t count, ParsePopCount(call));
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisSortedSet> set, RedisSortedSet::Find(call, 1));
  std::vector<Entry> popped;
  const TrashOnExit free_popped(call.trash(), popped);
  if (set) {
    ORRERY_ASSIGN_OR_RETURN(popped, TakeOff(*set, call.command.name == "zpopmin", count));
  }
  if (call.size() == 3 || popped.empty()) {
    TellEntries(call.reply, popped, true);
    return Status::Ok();
  }
  call.reply.Array(2);
  call.reply.Bulk(popped.front().member);
  call.reply.Double(popped.front().score);
  return Status::Ok();
}

/// BZPOPMIN, BZPOPMAX, ZMPOP and BZMPOP: from the first set that has something.
Status PopMany(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const RedisPopMany asked, ParsePopMany(call, "MIN", "MAX"));
  for (size_t i = asked.keys.begin; i < asked.keys.end; ++i) {
    ORRERY_ASSIGN_OR_RETURN(std::optional<RedisSortedSet> set, RedisSortedSet::Find(call, i));
    if (!set) continue;
    ORRERY_ASSIGN_OR_RETURN(std::vector<Entry> popped, TakeOff(*set, asked.lowest, asked.count));
    const TrashOnExit free_popped(call.trash(), popped);
    call.reply.Array(asked.is_counted ? 2 : 3);
    call.reply.Bulk(call[i]);
    if (asked.is_counted) call.reply.Array(popped.size());
    for (const Entry& entry : popped) {
      if (asked.is_counted) call.reply.Array(2);
      call.reply.Bulk(entry.member);
      call.reply.Double(entry.score);
    }
    return Status::Ok();
  }
  call.reply.NullArray();
  call.waits = asked.patience;
  return Status::Ok();
}

constexpr uint32_t kPushes = kRedisWrites | kRedisPushes;
constexpr uint32_t kWaits = kRedisWrites | kRedisBlocks | kRedisAwaitsSortedSet;

constexpr RedisCommand kCommands[] = {
    {"bzmpop", -5, kWaits, PopMany, 0, 0, 0, 2},
    {"bzpopmax", -3, kWaits, PopMany, 1, -2, 1},
    {"bzpopmin", -3, kWaits, PopMany, 1, -2, 1},
    {"zadd", -4, kPushes | kRedisRecords | kRedisScorePairs, AddMany, 1, 1, 1},
    {"zcard", 2, kRedisReads | kRedisRecords, TellSize, 1, 1, 1},
    {"zincrby", 4, kPushes | kRedisRecords | kRedisScorePairs, IncrementBy, 1, 1, 1},
    {"zmscore", -3, kRedisReads | kRedisRecords | kRedisMembers, Scores, 1, 1, 1},
    {"zmpop", -4, kRedisWrites, PopMany, 0, 0, 0, 1},
    {"zpopmax", -2, kRedisWrites, Pop, 1, 1, 1},
    {"zpopmin", -2, kRedisWrites, Pop, 1, 1, 1},
    {"zrank", -3, kRedisReads, Rank, 1, 1, 1},
    {"zrem", -3, kRedisWrites | kRedisRecords | kRedisMembers, Remove, 1, 1, 1},
    {"zrevrank", -3, kRedisReads, Rank, 1, 1, 1},
    {"zscan", -3, kRedisReads, ScanCollection, 1, 1, 1},
    {"zscore", 3, kRedisReads | kRedisRecords | kRedisMembers, Scores, 1, 1, 1},
};

}  // namespace

std::span<const RedisCommand> RedisSortedSetCommands() {
  return kCommands;
}

}  // namespace orrery
