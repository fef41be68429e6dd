#include "server/redis/commands/collections/sorted_set.h"

#include <algorithm>

#include "runtime/base/tunable_size.h"
#include "server/redis/commands/shared.h"

namespace orrery {
namespace {

using Entry = RedisSortedSet::Entry;

/// After so many rows that were erased one by one somebody looks which are the first and the last now: to do so each
/// time would cost more than it spares.
constexpr uint64_t kLookEvery = 32;

void BeginEntries(RespWriter& reply, size_t count, bool scores) {
  reply.Array(scores && reply.protocol() != 3 ? count * 2 : count);
}

void TellEntry(RespWriter& reply, const Entry& entry, bool scores) {
  if (scores && reply.protocol() == 3) reply.Array(2);
  reply.Bulk(entry.member);
  if (scores) reply.Double(entry.score);
}

}  // namespace

Result<std::optional<RedisSortedSet>> RedisSortedSet::Find(RedisCall& call, size_t index) {
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisCollection> rows,
                          RedisCollection::Find(call, index, RedisType::kSortedSet));
  if (!rows) return std::optional<RedisSortedSet>();
  return std::optional(RedisSortedSet(call, *std::move(rows)));
}

Result<RedisSortedSet> RedisSortedSet::FindOrMake(RedisCall& call, size_t index) {
  ORRERY_ASSIGN_OR_RETURN(RedisCollection rows, RedisCollection::FindOrMake(call, index, RedisType::kSortedSet));
  return RedisSortedSet(call, std::move(rows));
}

Result<RedisSortedSet> RedisSortedSet::Replace(RedisCall& call, const Bytes& place) {
  ORRERY_ASSIGN_OR_RETURN(RedisCollection rows, RedisCollection::Replace(call, place, RedisType::kSortedSet));
  return RedisSortedSet(call, std::move(rows));
}

Result<std::optional<double>> RedisSortedSet::ScoreOf(const Bytes& member) const {
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> score, rows_.Get(member));
  return score ? std::optional(orrery::ScoreOf(*score)) : std::nullopt;
}

Result<std::optional<double>> RedisSortedSet::ScoreOfWord(size_t index, size_t step) {
  constexpr size_t kWordsReadSingly = 8;
  if (call_->size() <= kWordsReadSingly) return ScoreOf((*call_)[index]);
  if (index >= ahead_end_) {
    const std::vector<Bytes> members = call_->Batch(index, step);
    ORRERY_ASSIGN_OR_RETURN(ahead_, rows_.GetMany(members));
    ahead_end_ = index + step * members.size();
  }
  const auto score = ahead_.find((*call_)[index]);
  return score == ahead_.end() ? std::nullopt : std::optional(orrery::ScoreOf(score->second));
}

Status RedisSortedSet::Set(const Bytes& member, std::optional<double> old, double score) {
  if (old == score) return Status::Ok();
  ++written_;
  if (ahead_end_ > 0) ahead_[member] = OrderedScore(score);
  if (old) {
    ORRERY_RETURN_IF_ERROR(EraseScore({.member = member, .score = *old}));
  } else {
    ++size_;
  }
  const Bytes position = ScorePlace({.member = member, .score = score});
  rows_.gaps().Fill(position);
  ORRERY_RETURN_IF_ERROR(index_.Add(position));
  ORRERY_RETURN_IF_ERROR(rows_.Put(member, OrderedScore(score)));
  return PutMemberRow(call_->transaction, rows_.Row(position, kRedisScore), kRedisMember);
}

Status RedisSortedSet::Erase(const Entry& entry) {
  --size_;
  ahead_.erase(entry.member);
  ORRERY_RETURN_IF_ERROR(rows_.Erase(entry.member));
  return EraseScore(entry);
}

Status RedisSortedSet::EraseScore(const Entry& entry) {
  ++erased_;
  last_erased_ = ScorePlace(entry);
  rows_.gaps().Clear(last_erased_, last_erased_ + '\0', 1);
  ORRERY_RETURN_IF_ERROR(index_.Remove(last_erased_));
  return EraseMemberRow(call_->transaction, ScoreRow(entry));
}

Status RedisSortedSet::Save() {
  if (erased_ > 0 && size_ > 0 && call_->shared.draws.Below(kLookEvery) < erased_) {
    ORRERY_RETURN_IF_ERROR(FindEnds());
  }
  if (size_ > 0) ORRERY_RETURN_IF_ERROR(rows_.SaveIndex(index_, Everything().range, kRedisScore, size_));
  return rows_.SaveAdded(size_, written_);
}

Status RedisSortedSet::FindEnds() {
  constexpr TunableSize kAtOnce("size.redis.sorted_set_ends", 1024);
  // Within a stem, the stored order does not tell on which side of a gap's end a row lies.
  if (!rows_.HasRoomFor(RedisGaps::kEndBytesMax)) return Status::Ok();
  const size_t prefix = rows_.Rows(kRedisScore).size();
  for (const bool reverse : {false, true}) {
    RedisRange range = Everything().range;
    range.reverse = reverse;
    range.keys_only = true;
    range.limit = static_cast<uint32_t>(kAtOnce.Cap(erased_ + 1));  // Erased ones are sent along, too.
    std::vector<KeyValue> rows;
    for (const RedisRange& part : rows_.PartsOf(range)) {
      ORRERY_ASSIGN_OR_RETURN(rows, call_->transaction.Scan(part));
      if (!rows.empty()) break;
    }
    if (rows.empty()) continue;
    Bytes row = rows.front().key;
    if (row.size() > kRedisStemBytes) {
      row.resize(kRedisStemBytes);  // Any row of this stem may be the outermost.
      if (reverse) row.resize(kKeyBytesMax, '\xff');
    }
    row.erase(0, prefix);
    const uint64_t removed = std::max(erased_, kLookEvery);
    // A gap need not reach farther than rows were erased: the next job of a queue comes right behind it.
    reverse ? rows_.gaps().Clear(std::max(row + '\0', last_erased_), RedisGaps::End(), removed)
            : rows_.gaps().Clear(RedisGaps::Begin(), std::min(row, last_erased_ + '\0'), removed);
  }
  return Status::Ok();
}

Result<std::vector<Entry>> RedisSortedSet::Entries(const Query& query) const {
  std::vector<Entry> entries;
  ORRERY_ASSIGN_OR_RETURN(const RedisSelection selection, Select(query));
  ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> rows, CollectRows(*call_, selection));
  const TrashOnExit free_rows(call_->trash(), rows);
  for (KeyValue& row : rows) {
    CountWork(WorkOfBytes(row.key.size()));
    PushInSlices(entries, EntryOf(std::exchange(row, {}), query.by_member));
  }
  return entries;
}

Status RedisSortedSet::Visit(const Query& query, FunctionRef<Result<bool>(Entry)> visit) const {
  ORRERY_ASSIGN_OR_RETURN(const RedisSelection selection, Select(query));
  return WalkRows(*call_, selection, [&](const KeyValue& row) { return visit(EntryOf(row, query.by_member)); });
}

Entry RedisSortedSet::EntryOf(const KeyValue& row, bool by_member) const {
  Bytes rest = rows_.MemberOf(row.key);
  if (by_member) return {.member = std::move(rest), .score = orrery::ScoreOf(row.value)};
  return {.member = rest.substr(std::min(rest.size(), sizeof(double))), .score = orrery::ScoreOf(rest)};
}

Result<RedisSelection> RedisSortedSet::Select(const Query& query) const {
  if (query.limit <= 0 || query.skip < 0 || query.skip >= size()) return RedisSelection();
  const RedisRange all = Everything().range;
  RedisRange range = query.range;
  auto skip = static_cast<uint64_t>(query.skip);
  const bool is_all = range.begin == all.begin && range.end == all.end;
  if (is_all) ORRERY_RETURN_IF_ERROR(rows_.SkipBuckets(index_, kRedisScore, size_, range, skip));
  return RedisSelection{.parts = rows_.PartsOf(std::move(range)),
                        .skip = skip,
                        .limit = static_cast<uint64_t>(std::min(query.limit, size() - query.skip)),
                        .exact = is_all,
                        .sorted = true};
}

Result<uint64_t> RedisSortedSet::CountByReading(Bytes begin, Bytes end) const {
  return CountRows(*call_,
                   {.parts = rows_.PartsOf({.begin = std::move(begin), .end = std::move(end)}), .limit = size_});
}

/// Reads only in the buckets of its two ends.
Result<uint64_t> RedisSortedSet::CountByScore(const RedisRange& range) const {
  const RedisRange all = Everything().range;
  const bool from_first = range.begin <= all.begin;
  const bool to_last = range.end >= all.end;
  if (from_first && to_last) return size_;
  ORRERY_ASSIGN_OR_RETURN(const auto low, index_.Find(rows_.MemberOf(range.begin)));
  ORRERY_ASSIGN_OR_RETURN(const auto high, index_.Find(rows_.MemberOf(range.end)));
  if (low.before == high.before || !low.end) return CountByReading(range.begin, range.end);
  ORRERY_ASSIGN_OR_RETURN(const uint64_t head,
                          from_first ? low.count : CountByReading(range.begin, rows_.Row(*low.end, kRedisScore)));
  ORRERY_ASSIGN_OR_RETURN(const uint64_t tail,
                          to_last ? high.count : CountByReading(rows_.Row(high.begin, kRedisScore), range.end));
  return head + (high.before - low.before - low.count) + tail;
}

Result<std::optional<Bytes>> RedisSortedSet::CommonScore() const {
  std::optional<Bytes> common;
  for (const bool reverse : {false, true}) {
    if (!index_.is_stored()) break;
    Query outermost = Everything();
    outermost.range.reverse = reverse;
    outermost.limit = 1;
    ORRERY_ASSIGN_OR_RETURN(const std::vector<Entry> entries, Entries(outermost));
    if (entries.empty() || (common && *common != OrderedScore(entries.front().score))) return std::optional<Bytes>();
    common = OrderedScore(entries.front().score);
  }
  return common;
}

Result<uint64_t> RedisSortedSet::Count(const Query& query) const {
  if (!query.by_member) return CountByScore(query.range);
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> score, CommonScore());
  if (!score) return CountByReading(query.range.begin, query.range.end);
  const auto by_score = [&](const Bytes& row) { return rows_.Row(*score + rows_.MemberOf(row), kRedisScore); };
  const bool to_last = query.range.end == rows_.Range().end;
  return CountByScore(
      {.begin = by_score(query.range.begin), .end = to_last ? Everything().range.end : by_score(query.range.end)});
}

Status RedisSortedSet::Tell(const Query& query, bool scores) const {
  ORRERY_ASSIGN_OR_RETURN(RedisSelection selection, Select(query));
  return TellRows(
      *call_, std::move(selection), [&](uint64_t count) { BeginEntries(call_->reply, count, scores); },
      [&](const KeyValue& row) { TellEntry(call_->reply, EntryOf(row, query.by_member), scores); });
}

Result<std::vector<Entry>> RedisSortedSet::TakeOut(const Query& query) {
  const int64_t size_before = size();
  ORRERY_ASSIGN_OR_RETURN(std::vector<Entry> entries, Entries(query));
  if (entries.empty()) return entries;
  for (const Entry& entry : entries) ORRERY_RETURN_IF_ERROR(Erase(entry));
  if (!query.by_member) {
    // Nothing is left from the first of them to the last, nor from there to an end of the range that was reached.
    const auto count = static_cast<int64_t>(entries.size());
    const bool began = query.skip == 0;
    const bool ended = count < query.limit || query.skip + count == size_before;
    const bool reverse = query.range.reverse;
    const size_t prefix = rows_.Rows(kRedisScore).size();
    const Bytes low = (reverse ? ended : began) ? query.range.begin.substr(prefix)
                                                : ScorePlace(reverse ? entries.back() : entries.front());
    const Bytes high = (reverse ? began : ended) ? query.range.end.substr(prefix)
                                                 : ScorePlace(reverse ? entries.front() : entries.back()) + '\0';
    rows_.gaps().Clear(low, high, entries.size());
    erased_ = 0;
  }
  ORRERY_RETURN_IF_ERROR(Save());
  return entries;
}

RedisSortedSet::Query RedisSortedSet::Scores(double low, bool without_low, double high, bool without_high) const {
  // The next larger score, as it is stored, lies behind all members of this one.
  const auto edge = [this](double score, bool behind) {
    return rows_.Row(NumberBytes(NumberOf(OrderedScore(score)) + (behind ? 1 : 0)), kRedisScore);
  };
  return {.range = {.begin = edge(low, without_low), .end = edge(high, !without_high)}};
}

RedisSortedSet::Query RedisSortedSet::Members(const std::optional<Bytes>& low, bool without_low,
                                              const std::optional<Bytes>& high, bool without_high) const {
  Query query{.range = rows_.Range(), .by_member = true};
  const auto edge = [this](const Bytes& member, bool behind) { return rows_.Row(behind ? member + '\0' : member); };
  if (low) query.range.begin = edge(*low, without_low);
  if (high) query.range.end = edge(*high, !without_high);
  return query;
}

Result<int64_t> RedisSortedSet::RankOf(const Entry& entry) const {
  ORRERY_ASSIGN_OR_RETURN(const uint64_t before,
                          CountByScore({.begin = Everything().range.begin, .end = ScoreRow(entry)}));
  return static_cast<int64_t>(before);
}

Status StoreEntries(RedisCall& call, const Bytes& place, const std::vector<Entry>& entries) {
  ORRERY_ASSIGN_OR_RETURN(RedisSortedSet target, RedisSortedSet::Replace(call, place));
  for (const Entry& entry : entries) ORRERY_RETURN_IF_ERROR(target.Set(entry.member, std::nullopt, entry.score));
  call.reply.Integer(target.size());
  return entries.empty() ? Status::Ok() : target.Save();
}

void TellEntries(RespWriter& reply, const std::vector<Entry>& entries, bool scores) {
  BeginEntries(reply, entries.size(), scores);
  for (const Entry& entry : entries) TellEntry(reply, entry, scores);
}

}  // namespace orrery
