#pragma once

#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "server/redis/commands/collections/collection.h"
#include "server/redis/commands/long_reply.h"

namespace orrery {

/// A sorted set that one command works on: a row for each member with its score, and one for each score with its
/// member. Walks by score leave out the gaps that its record tells of, and a RedisRankIndex counts those rows.
class RedisSortedSet {
 public:
  struct Entry {
    Bytes member;
    double score = 0;
  };

  /// As RedisCollection's. All functions but size() suspend.
  static Result<std::optional<RedisSortedSet>> Find(RedisCall& call, size_t index);
  static Result<RedisSortedSet> FindOrMake(RedisCall& call, size_t index);
  static Result<RedisSortedSet> Replace(RedisCall& call, const Bytes& place);

  int64_t size() const { return static_cast<int64_t>(size_); }

  Result<std::optional<double>> ScoreOf(const Bytes& member) const;
  /// The score of the member that is word `index`, for a command that goes on to every `step`-th word after it: if
  /// those are many, their scores are read ahead in one request.
  Result<std::optional<double>> ScoreOfWord(size_t index, size_t step);
  /// In the place of `old`; nullopt: the member is new.
  Status Set(const Bytes& member, std::optional<double> old, double score);
  Status Erase(const Entry& entry);
  /// The last step of a change.
  Status Save();

  /// A part by score and then by member, or (`by_member`) by member alone, in either direction. `skip` entries are left
  /// out and at most `limit` returned.
  struct Query {
    RedisRange range;
    bool by_member = false;
    int64_t skip = 0;
    int64_t limit = INT64_MAX;
  };
  Result<std::vector<Entry>> Entries(const Query& query) const;
  /// Shows `visit` the same, for as long as it returns true, without holding them all.
  Status Visit(const Query& query, FunctionRef<Result<bool>(Entry entry)> visit) const;
  /// How many lie in its range.
  Result<uint64_t> Count(const Query& query) const;
  /// Answers with them as TellEntries does, without holding them all.
  Status Tell(const Query& query, bool scores) const;
  /// Erases what Entries() would return, and saves.
  Result<std::vector<Entry>> TakeOut(const Query& query);
  /// All of them, by score.
  Query Everything() const {
    return {.range = {.begin = rows_.Row(RedisGaps::Begin(), kRedisScore),
                      .end = rows_.Row(RedisGaps::End(), kRedisScore)}};
  }
  /// Scores from `low` to `high`, or those between them.
  Query Scores(double low, bool without_low, double high, bool without_high) const;
  /// Members from `low` to `high`; nullopt: from the first, or to the last.
  Query Members(const std::optional<Bytes>& low, bool without_low, const std::optional<Bytes>& high,
                bool without_high) const;
  /// How many come before it in the order of scores.
  Result<int64_t> RankOf(const Entry& entry) const;

 private:
  RedisSortedSet(RedisCall& call, RedisCollection rows)
      : call_(&call), rows_(std::move(rows)), size_(rows_.size()), index_(rows_.OpenIndex(size_)) {}
  /// Without what all of them begin with.
  static Bytes ScorePlace(const Entry& entry) { return OrderedScore(entry.score) + entry.member; }
  Bytes ScoreRow(const Entry& entry) const { return rows_.Row(ScorePlace(entry), kRedisScore); }
  Status EraseScore(const Entry& entry);
  Entry EntryOf(const KeyValue& row, bool by_member) const;
  Result<RedisSelection> Select(const Query& query) const;
  Result<uint64_t> CountByReading(Bytes begin, Bytes end) const;
  Result<uint64_t> CountByScore(const RedisRange& range) const;
  /// Nothing if they differ, or there is no index to profit from it.
  Result<std::optional<Bytes>> CommonScore() const;
  Status FindEnds();

  RedisCall* call_;
  RedisCollection rows_;
  uint64_t size_;
  mutable RedisRankIndex index_;  ///< It keeps the nodes that it has read.
  std::map<Bytes, Bytes> ahead_;  ///< Stored scores of the words that were read ahead, kept up to date.
  size_t ahead_end_ = 0;          ///< The first word that was not.
  // Of rows by score.
  uint64_t written_ = 0;
  uint64_t erased_ = 0;  ///< Those of which nobody knows whether they were the first or the last.
  Bytes last_erased_;    ///< Without what all of them begin with.
};

/// Puts a sorted set with these members in a key's place, or nothing if there are none, and answers how many. Suspends.
Status StoreEntries(RedisCall& call, const Bytes& place, const std::vector<RedisSortedSet::Entry>& entries);
/// Writes members, and their scores if these are wanted: in pairs where the protocol has them.
void TellEntries(RespWriter& reply, const std::vector<RedisSortedSet::Entry>& entries, bool scores);

}  // namespace orrery
