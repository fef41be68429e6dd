#include <algorithm>
#include <cmath>
#include <map>

#include "server/redis/commands/arguments.h"
#include "server/redis/commands/collections/sorted_set.h"

// What several sorted sets have together, in common, or apart. Sets take part, too: their members have the score 1.

namespace orrery {
namespace {

using Entry = RedisSortedSet::Entry;
using Scores = std::map<Bytes, double>;

enum class Operation : uint8_t { kUnite, kIntersect, kSubtract };
enum class Aggregate : uint8_t { kSum, kMin, kMax };

struct Options {
  RedisKeyWords keys;
  std::vector<double> weights;  ///< One for each key.
  Aggregate aggregate = Aggregate::kSum;
  bool scores = false;
};

Result<Aggregate> ParseAggregate(ByteView word) {
  if (IsWord(word, "SUM")) return Aggregate::kSum;
  if (IsWord(word, "MIN")) return Aggregate::kMin;
  if (IsWord(word, "MAX")) return Aggregate::kMax;
  return RedisSyntaxError();
}

/// `counted_at`: the word that says how many keys there are.
Result<Options> ParseKeys(const RedisCall& call, size_t counted_at) {
  ORRERY_ASSIGN_OR_RETURN(const int64_t count, RequireInteger(call[counted_at]));
  if (count < 1) {
    return RedisError("ERR at least 1 input key is needed for '" + Bytes(call.command.name) + "' command");
  }
  Options options;
  ORRERY_ASSIGN_OR_RETURN(options.keys, ParseKeyWords(call, counted_at));
  options.weights.assign(static_cast<size_t>(count), 1);
  return options;
}

Result<Options> ParseOptions(const RedisCall& call, size_t counted_at, bool stores, bool subtracts) {
  ORRERY_ASSIGN_OR_RETURN(Options options, ParseKeys(call, counted_at));
  for (size_t i = options.keys.end; i < call.size(); ++i) {
    const size_t left = call.size() - i - 1;
    if (!subtracts && IsWord(call[i], "WEIGHTS") && left >= options.weights.size()) {
      for (double& weight : options.weights) {
        const std::optional<double> given = ParseDouble(call[++i]);
        if (!given) return RedisError("ERR weight value is not a float");
        weight = *given;
      }
    } else if (!subtracts && IsWord(call[i], "AGGREGATE") && left >= 1) {
      ORRERY_ASSIGN_OR_RETURN(options.aggregate, ParseAggregate(call[++i]));
    } else if (!stores && IsWord(call[i], "WITHSCORES")) {
      options.scores = true;
    } else {
      return RedisSyntaxError();
    }
  }
  return options;
}

Result<Scores> ScoresOf(RedisCall& call, size_t index) {
  Scores scores;
  ORRERY_ASSIGN_OR_RETURN(const std::optional<RedisRecord> record, call.transaction.Find(call.Place(index)));
  if (!record) return scores;
  if (record->type != RedisType::kSet && record->type != RedisType::kSortedSet) return RedisWrongType();
  const RedisRange range = RowsOf(call.Place(index), *record);
  ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> rows, ScanMemberRows(call.transaction, range));
  const TrashOnExit free_rows(call.trash(), rows);
  for (const KeyValue& row : rows) {
    const double score = record->type == RedisType::kSet ? 1 : ScoreOf(row.value);
    scores.emplace_hint(scores.end(), row.key.substr(range.begin.size()), score);
    YieldAfterWork(WorkOfBytes(row.key.size()));
  }
  return scores;
}

double Join(Aggregate aggregate, double a, double b) {
  if (aggregate == Aggregate::kMin) return std::min(a, b);
  if (aggregate == Aggregate::kMax) return std::max(a, b);
  return std::isnan(a + b) ? 0 : a + b;  // Of both infinities.
}

/// Takes `other` into `result`. `added_bytes` grows by the members that are new there.
void Combine(Operation operation, Aggregate aggregate, const Scores& other, Scores& result, size_t& added_bytes) {
  if (operation == Operation::kUnite) {
    for (const auto& [member, score] : other) {
      YieldAfterWork(WorkOfBytes(member.size()));
      const auto [at, is_new] = result.emplace(member, score);
      if (is_new) added_bytes += member.size();
      if (!is_new) at->second = Join(aggregate, at->second, score);
    }
    return;
  }
  if (operation == Operation::kSubtract && other.empty()) return;
  for (auto at = result.begin(); at != result.end();) {
    YieldAfterWork();
    const auto same = other.find(at->first);
    const bool stays = (same != other.end()) == (operation == Operation::kIntersect);
    if (stays && operation == Operation::kIntersect) at->second = Join(aggregate, at->second, same->second);
    at = stays ? std::next(at) : result.erase(at);
  }
}

/// Indexes of the inputs in the order in which Redis combines them, on which rounding and infinities depend: the
/// smallest first, unless they are subtracted.
Result<std::vector<size_t>> InputOrder(RedisCall& call, Operation operation, const Options& options) {
  std::vector<std::pair<uint64_t, size_t>> sizes;
  for (size_t i = 0; i < options.weights.size(); ++i) {
    std::optional<RedisRecord> record;
    if (operation != Operation::kSubtract) {
      ORRERY_ASSIGN_OR_RETURN(record, call.transaction.Find(call.Place(options.keys.begin + i)));
    }
    PushInSlices(sizes, {record ? record->count : 0, i});
  }
  SortInSlices(sizes);
  std::vector<size_t> order;
  for (const auto& [size, index] : sizes) PushInSlices(order, index);
  return order;
}

/// In the order of scores, and of members where these are the same.
Result<std::vector<Entry>> Collect(RedisCall& call, Operation operation, const Options& options) {
  Scores result;
  const TrashOnExit free_result(call.trash(), result);
  size_t added_bytes = 0;
  ORRERY_ASSIGN_OR_RETURN(const std::vector<size_t> order, InputOrder(call, operation, options));
  for (const size_t i : order) {
    const bool first = i == order.front();
    ORRERY_ASSIGN_OR_RETURN(Scores scores, ScoresOf(call, options.keys.begin + i));
    const TrashOnExit free_scores(call.trash(), scores);
    for (auto& [member, score] : scores) {
      YieldAfterWork();
      score *= options.weights[i];
      // Nothing times infinity. An intersection leaves that to Join().
      if (std::isnan(score) && (first || operation != Operation::kIntersect)) score = 0;
    }
    first ? result.swap(scores) : Combine(operation, options.aggregate, scores, result, added_bytes);
    ORRERY_RETURN_IF_ERROR(call.transaction.Hold(added_bytes));
  }
  std::vector<Entry> entries;
  entries.reserve(result.size());
  for (const auto& [member, score] : result) {
    entries.push_back({.member = member, .score = score});
    YieldAfterWork(WorkOfBytes(member.size()));
  }
  std::sort(entries.begin(), entries.end(), [](const Entry& a, const Entry& b) {
    YieldAfterWork();
    return a.score != b.score ? a.score < b.score : a.member < b.member;
  });
  return entries;
}

/// ZUNION, ZINTER and ZDIFF.
template <Operation kOperation>
Status Tell(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const Options options, ParseOptions(call, 1, false, kOperation == Operation::kSubtract));
  ORRERY_ASSIGN_OR_RETURN(std::vector<Entry> entries, Collect(call, kOperation, options));
  const TrashOnExit free_entries(call.trash(), entries);
  TellEntries(call.reply, entries, options.scores);
  return Status::Ok();
}

template <Operation kOperation>
Status Store(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const Options options, ParseOptions(call, 2, true, kOperation == Operation::kSubtract));
  ORRERY_ASSIGN_OR_RETURN(std::vector<Entry> entries, Collect(call, kOperation, options));
  const TrashOnExit free_entries(call.trash(), entries);
  return StoreEntries(call, call.Place(1), entries);
}

/// ZINTERCARD.
Status CountCommon(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const Options options, ParseKeys(call, 1));
  ORRERY_ASSIGN_OR_RETURN(const int64_t limit, ParseCountLimit(call, options.keys.end));
  ORRERY_ASSIGN_OR_RETURN(std::vector<Entry> entries, Collect(call, Operation::kIntersect, options));
  const TrashOnExit free_entries(call.trash(), entries);
  return call.ReplyInteger(std::min(limit, static_cast<int64_t>(entries.size())));
}

constexpr uint32_t kPushes = kRedisWrites | kRedisPushes;

constexpr RedisCommand kCommands[] = {
    {"zdiff", -3, kRedisReads, Tell<Operation::kSubtract>, 0, 0, 0, 1},
    {"zdiffstore", -4, kPushes, Store<Operation::kSubtract>, 1, 1, 1, 2},
    {"zinter", -3, kRedisReads, Tell<Operation::kIntersect>, 0, 0, 0, 1},
    {"zintercard", -3, kRedisReads, CountCommon, 0, 0, 0, 1},
    {"zinterstore", -4, kPushes, Store<Operation::kIntersect>, 1, 1, 1, 2},
    {"zunion", -3, kRedisReads, Tell<Operation::kUnite>, 0, 0, 0, 1},
    {"zunionstore", -4, kPushes, Store<Operation::kUnite>, 1, 1, 1, 2},
};

}  // namespace

std::span<const RedisCommand> RedisSortedSetUnionCommands() {
  return kCommands;
}

}  // namespace orrery
