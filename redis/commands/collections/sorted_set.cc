#include "redis/commands/collections/sorted_set.h"

#include <algorithm>
#include <iterator>

#include "redis/commands/shared.h"
#include "runtime/base/tunable_size.h"

namespace orrery {

using Entry = RedisSortedSet::Entry;

namespace {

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
  rows_.gaps().Fill(ScorePlace({.member = member, .score = score}));
  ORRERY_RETURN_IF_ERROR(rows_.Put(member, OrderedScore(score)));
  return PutMemberRow(call_->transaction, ScoreRow({.member = member, .score = score}), kRedisMember);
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
  return EraseMemberRow(call_->transaction, ScoreRow(entry));
}

Status RedisSortedSet::Save() {
  if (erased_ > 0 && size_ > 0 && call_->shared.draws.Below(kLookEvery) < erased_) {
    ORRERY_RETURN_IF_ERROR(FindEnds());
  }
  return rows_.SaveAdded(size_, written_);
}

Status RedisSortedSet::FindEnds() {
  constexpr TunableSize kAtOnce("size.redis.sorted_set_ends", 1024);
  const size_t prefix = rows_.Rows(kRedisScore).size();
  for (const bool reverse : {false, true}) {
    RedisRange range = Everything().range;
    range.reverse = reverse;
    range.keys_only = true;
    range.limit = static_cast<uint32_t>(kAtOnce.Cap(erased_ + 1));  // Erased ones are sent along, too.
    ORRERY_ASSIGN_OR_RETURN(const std::vector<KeyValue> rows, Scan(range));
    if (rows.empty()) continue;
    Bytes row = rows.front().key;
    if (row.size() > kRedisStemBytes && prefix + sizeof(double) <= kRedisStemBytes) {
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

std::vector<RedisRange> RedisSortedSet::PartsOf(RedisRange range) const {
  std::vector<RedisRange> parts;
  const auto add = [&](const Bytes& end) {
    if (range.begin >= end) return;
    parts.push_back(range);
    parts.back().end = end;
  };
  const Bytes rows = rows_.Rows(kRedisScore);
  for (const RedisGap& gap : rows_.gaps().all()) {
    add(std::min(rows + gap.begin, range.end));
    range.begin = std::max(rows + gap.end, range.begin);
  }
  add(range.end);
  if (range.reverse) std::reverse(parts.begin(), parts.end());
  return parts;
}

Result<std::vector<KeyValue>> RedisSortedSet::Scan(const RedisRange& range) const {
  std::vector<KeyValue> found;
  for (RedisRange& part : PartsOf(range)) {
    part.limit = range.limit - static_cast<uint32_t>(found.size());
    if (part.limit == 0) break;
    ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> some, call_->transaction.Scan(part));
    const TrashOnExit free_some(call_->trash(), some);
    for (KeyValue& row : some) PushInSlices(found, std::move(row));
  }
  return found;
}

Result<std::vector<Entry>> RedisSortedSet::Entries(const Query& query) const {
  std::vector<Entry> entries;
  ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> rows, CollectRows(*call_, Select(query)));
  const TrashOnExit free_rows(call_->trash(), rows);
  for (KeyValue& row : rows) {
    CountWork(WorkOfBytes(row.key.size()));
    PushInSlices(entries, EntryOf(std::exchange(row, {}), query.by_member));
  }
  return entries;
}

Entry RedisSortedSet::EntryOf(const KeyValue& row, bool by_member) const {
  Bytes rest = rows_.MemberOf(row.key);
  if (by_member) return {.member = std::move(rest), .score = orrery::ScoreOf(row.value)};
  return {.member = rest.substr(std::min(rest.size(), sizeof(double))), .score = orrery::ScoreOf(rest)};
}

RedisSelection RedisSortedSet::Select(const Query& query) const {
  if (query.limit <= 0 || query.skip < 0 || query.skip >= size()) return {};
  const RedisRange all = Everything().range;
  return {.parts = PartsOf(query.range),
          .skip = static_cast<uint64_t>(query.skip),
          .limit = static_cast<uint64_t>(std::min(query.limit, size() - query.skip)),
          .exact = query.range.begin == all.begin && query.range.end == all.end,
          .sorted = true};
}

Status RedisSortedSet::Tell(const Query& query, bool scores) const {
  return TellRows(
      *call_, Select(query), [&](uint64_t count) { BeginEntries(call_->reply, count, scores); },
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
  const RedisRange range{.begin = Everything().range.begin, .end = ScoreRow(entry), .keys_only = true};
  ORRERY_ASSIGN_OR_RETURN(const uint64_t before, Count({.range = range}));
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
