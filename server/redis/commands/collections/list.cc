#include "server/redis/commands/collections/list.h"

#include <algorithm>

#include "runtime/base/assert.h"
#include "runtime/base/tunable_size.h"
#include "server/redis/commands/shared.h"

namespace orrery {
namespace {

/// The first element of a new list has this place. There is room in both directions for longer than anybody pushes.
constexpr uint64_t kMiddle = uint64_t{1} << 63;
/// Enough for about a thousand insertions at one spot. Then the elements from there to an end are numbered anew.
constexpr size_t kPositionBytesMax = 136;

Status MissingElements() {
  return {StatusCode::kCorruption, "a list is missing elements"};
}

/// A short position between two; nothing if there is none of at most `bytes_max`.
std::optional<Bytes> PositionBetween(ByteView low, ByteView high, size_t bytes_max) {
  constexpr int kDigits = 256;
  const auto digit = [](ByteView number, size_t i) { return i < number.size() ? static_cast<uint8_t>(number[i]) : 0; };
  Bytes between;
  for (bool is_below_high = false; between.size() < bytes_max;) {
    const int from = digit(low, between.size());
    const int to = is_below_high ? kDigits : digit(high, between.size());
    between += static_cast<char>((from + to) / 2);
    is_below_high = to > from;
    if (to - from <= 1) continue;
    between.resize(std::max(between.size(), sizeof(uint64_t)));
    return between;
  }
  return std::nullopt;
}

}  // namespace

using Elements = RedisList::Elements;

RedisList::RedisList(RedisCall& call, RedisCollection rows)
    : call_(&call),
      rows_(std::move(rows)),
      size_(rows_.size()),
      first_(rows_.empty() ? kMiddle : rows_.first()),
      end_(rows_.end() != 0 ? rows_.end() : first_ + size_) {
  if (rows_.end() != 0) index_ = rows_.OpenIndex(size_);
}

Result<std::optional<RedisList>> RedisList::Find(RedisCall& call, size_t index) {
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisCollection> rows, RedisCollection::Find(call, index, RedisType::kList));
  if (!rows) return std::optional<RedisList>();
  return std::optional(RedisList(call, *std::move(rows)));
}

Result<RedisList> RedisList::FindOrMake(RedisCall& call, size_t index) {
  ORRERY_ASSIGN_OR_RETURN(RedisCollection rows, RedisCollection::FindOrMake(call, index, RedisType::kList));
  return RedisList(call, std::move(rows));
}

Result<RedisList> RedisList::Replace(RedisCall& call, const Bytes& place) {
  ORRERY_ASSIGN_OR_RETURN(RedisCollection rows, RedisCollection::Replace(call, place, RedisType::kList));
  return RedisList(call, std::move(rows));
}

RedisRange RedisList::Bounds(bool from_left) const {
  return {.begin = rows_.Row(NumberBytes(first_)), .end = rows_.Row(NumberBytes(end_)), .reverse = !from_left};
}

Result<Bytes> RedisList::PositionOf(int64_t index) {
  ORRERY_ASSERT(0 <= index && index < size());
  if (!index_) return NumberBytes(first_ + static_cast<uint64_t>(index));
  const bool from_left = index < size() - index;
  RedisSelection one{
      .parts = {Bounds(from_left)}, .skip = static_cast<uint64_t>(from_left ? index : size() - 1 - index), .limit = 1};
  ORRERY_RETURN_IF_ERROR(rows_.SkipBuckets(*index_, kRedisRow, size_, one.parts.front(), one.skip));
  std::optional<Bytes> position;
  ORRERY_RETURN_IF_ERROR(WalkRows(*call_, rows_.KeysOnly(std::move(one), kPositionBytesMax), [&](KeyValue& row) {
    position = rows_.MemberOf(row.key);
    return true;
  }));
  return position ? Result(*std::move(position)) : MissingElements();
}

Result<Bytes> RedisList::At(int64_t index) {
  ORRERY_ASSIGN_OR_RETURN(const Bytes position, PositionOf(index));
  ORRERY_ASSIGN_OR_RETURN(std::optional<Bytes> element, rows_.Get(position));
  if (element) return *std::move(element);
  return Status(StatusCode::kCorruption,
                "a list is missing the element at position " + std::to_string(NumberOf(position)));
}

Status RedisList::Set(int64_t index, Bytes element) {
  ORRERY_ASSIGN_OR_RETURN(const Bytes position, PositionOf(index));
  return rows_.Put(position, std::move(element));
}

Result<RedisSelection> RedisList::Select(const Slice& slice) {
  ORRERY_ASSERT(0 <= slice.begin && slice.begin <= slice.end && slice.end <= size());
  if (slice.size() == 0) return RedisSelection{.limit = 0, .exact = true};
  RedisRange range = Bounds(true);
  if (slice.begin > 0) {
    ORRERY_ASSIGN_OR_RETURN(const Bytes first, PositionOf(slice.begin));
    range.begin = rows_.Row(first);
  }
  if (!index_) range.end = rows_.Row(NumberBytes(first_ + static_cast<uint64_t>(slice.end)));
  return RedisSelection{.parts = {range}, .limit = static_cast<uint64_t>(slice.size()), .exact = true, .sorted = true};
}

Result<Elements> RedisList::Range(const Slice& slice) {
  Elements elements;
  if (slice.size() == 1) {
    ORRERY_ASSIGN_OR_RETURN(Bytes element, At(slice.begin));
    elements.push_back(std::move(element));
    return elements;
  }
  ORRERY_ASSIGN_OR_RETURN(const RedisSelection selection, Select(slice));
  ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> rows, CollectRows(*call_, selection));
  const TrashOnExit free_rows(call_->trash(), rows);
  for (KeyValue& row : rows) PushInSlices(elements, std::move(row.value));
  return static_cast<int64_t>(elements.size()) == slice.size() ? Result(std::move(elements)) : MissingElements();
}

Status RedisList::Search(ByteView wanted, bool from_left, int64_t limit, FunctionRef<Result<bool>(Spot)> found) {
  const RedisSelection all{.parts = {Bounds(from_left)},
                           .limit = static_cast<uint64_t>(std::min(limit, size())),
                           .sorted = true,
                           .may_end_early = true};
  int64_t passed = 0;
  return WalkRows(*call_, all, [&](KeyValue& row) -> Result<bool> {
    const int64_t index = from_left ? passed : size() - 1 - passed;
    ++passed;
    YieldAfterWork(WorkOfBytes(row.value.size()));
    return row.value != wanted ? Result(true) : found({.index = index, .position = rows_.MemberOf(row.key)});
  });
}

Status RedisList::PutNew(const Bytes& position, Bytes element) {
  ++size_;
  if (index_) ORRERY_RETURN_IF_ERROR(index_->Add(position));
  return rows_.Put(position, std::move(element));
}

Status RedisList::EraseAt(const Bytes& position) {
  --size_;
  if (index_) ORRERY_RETURN_IF_ERROR(index_->Remove(position));
  return rows_.Erase(position);
}

Status RedisList::Push(bool left, Bytes element) {
  if (left ? first_ == 0 : end_ == UINT64_MAX) return {StatusCode::kCorruption, "list positions are out of range"};
  return PutNew(NumberBytes(left ? --first_ : end_++), std::move(element));
}

Status RedisList::Take(bool left, int64_t count, Elements* taken) {
  ORRERY_ASSERT(0 <= count && count <= size());
  if (count == 0) return Status::Ok();
  if (!index_) {
    if (taken != nullptr) {
      const int64_t begin = left ? 0 : size() - count;
      ORRERY_ASSIGN_OR_RETURN(*taken, Range({.begin = begin, .end = begin + count}));
      if (!left) ReverseInSlices(*taken);
    }
    for (; count > 0; --count) ORRERY_RETURN_IF_ERROR(EraseAt(NumberBytes(left ? first_++ : --end_)));
    return Status::Ok();
  }
  // One more, which becomes the end of the list: later walks shall not step over the erased rows.
  RedisSelection some{
      .parts = {Bounds(left)}, .limit = std::min(static_cast<uint64_t>(count) + 1, size_), .sorted = true};
  if (taken == nullptr) some = rows_.KeysOnly(std::move(some), kPositionBytesMax);
  size_t bytes = 0;
  const auto take = [&](KeyValue& row) -> Result<bool> {
    const Bytes position = rows_.MemberOf(row.key);
    left ? first_ = NumberOf(position) : end_ = NumberOf(position) + 1;
    if (count == 0) return false;
    --count;
    ORRERY_RETURN_IF_ERROR(call_->transaction.Hold(bytes += row.value.size() + kRedisRowOverheadBytes));
    if (taken != nullptr) PushInSlices(*taken, std::move(row.value));
    ORRERY_RETURN_IF_ERROR(EraseAt(position));
    return true;
  };
  ORRERY_RETURN_IF_ERROR(WalkRows(*call_, some, take));
  return count == 0 ? Status::Ok() : MissingElements();
}

Result<Elements> RedisList::Pop(bool left, int64_t count) {
  Elements elements;
  ORRERY_RETURN_IF_ERROR(Take(left, count, &elements));
  return elements;
}

Status RedisList::Trim(const Slice& slice) {
  // A record that claims more elements than there are must not make it erase millions of rows.
  if (size_ - static_cast<uint64_t>(slice.size()) > kRedisRowsPerRead) ORRERY_RETURN_IF_ERROR(At(size() - 1).status());
  ORRERY_RETURN_IF_ERROR(Take(false, size() - slice.end, nullptr));
  return Take(true, slice.begin, nullptr);
}

bool RedisList::PaysToMove(int64_t count) const {
  constexpr TunableSize kMovedElements("size.redis.rank_index", 9);
  constexpr int64_t kElementsPerIndexNode = 1024;
  if (!index_ && (!call_->shared.HasVersion3() || !rows_.HasRoomFor(kPositionBytesMax))) return true;
  return count < static_cast<int64_t>(kMovedElements.Get()) + (index_ ? 0 : size() / kElementsPerIndexNode);
}

Status RedisList::MakeSparse() {
  if (index_) return Status::Ok();
  ORRERY_RETURN_IF_ERROR(At(size() - 1).status());  // As in Trim.
  if (call_->shared.probes != nullptr) ORRERY_PROBE(*call_->shared.probes, "redis.list.made_sparse");
  index_ = rows_.OpenIndex(size_);
  return index_->Save([this](const RedisRankIndex::Bucket& all, uint64_t rows) {
    std::vector<RedisRankIndex::Cut> cuts;
    for (uint64_t at = rows; at < all.count; at += rows) PushInSlices(cuts, {NumberBytes(first_ + at), at});
    return cuts;
  });
}

Status RedisList::Erase(const std::vector<Spot>& spots) {
  ORRERY_ASSERT(!spots.empty());
  const auto [low, high] = std::minmax(spots.front().index, spots.back().index);
  const bool left = high + 1 <= size() - low;
  const int64_t reach = left ? high + 1 : size() - low;
  if (!PaysToMove(reach - static_cast<int64_t>(spots.size()))) {
    ORRERY_RETURN_IF_ERROR(MakeSparse());
    for (const Spot& spot : spots) ORRERY_RETURN_IF_ERROR(EraseAt(spot.position));
    return Status::Ok();
  }
  std::vector<bool> goes(static_cast<size_t>(reach));
  for (const Spot& spot : spots) goes[static_cast<size_t>(left ? spot.index : size() - 1 - spot.index)] = true;
  ORRERY_ASSIGN_OR_RETURN(Elements moved, Pop(left, reach));
  const TrashOnExit free_moved(call_->trash(), moved);
  for (size_t i = moved.size(); i-- > 0;) {
    if (!goes[i]) ORRERY_RETURN_IF_ERROR(Push(left, std::move(moved[i])));
  }
  return Status::Ok();
}

Status RedisList::Insert(int64_t index, Bytes element) {
  ORRERY_ASSERT(0 <= index && index <= size());
  constexpr TunableSize kFractionBytes("size.redis.rank_index", kPositionBytesMax - sizeof(uint64_t));
  const bool left = index < size() - index;
  const int64_t reach = left ? index : size() - index;
  if (!PaysToMove(reach) && rows_.HasRoomFor(kPositionBytesMax)) {
    ORRERY_RETURN_IF_ERROR(MakeSparse());
    ORRERY_ASSIGN_OR_RETURN(const Bytes low, PositionOf(index - 1));
    ORRERY_ASSIGN_OR_RETURN(const Bytes high, PositionOf(index));
    const std::optional<Bytes> position = PositionBetween(low, high, sizeof(uint64_t) + kFractionBytes.Get());
    // A damaged index may have named the neighbors in the wrong order.
    ORRERY_ASSERT(!position || low >= high || (low < *position && *position < high));
    if (position) return PutNew(*position, std::move(element));
  }
  ORRERY_ASSIGN_OR_RETURN(Elements moved, Pop(left, reach));
  const TrashOnExit free_moved(call_->trash(), moved);
  ORRERY_RETURN_IF_ERROR(Push(left, std::move(element)));
  for (size_t i = moved.size(); i-- > 0;) ORRERY_RETURN_IF_ERROR(Push(left, std::move(moved[i])));
  return Status::Ok();
}

Status RedisList::Save() {
  ORRERY_ASSERT(index_ || end_ - first_ == size_);
  if (index_ && size_ > 0) ORRERY_RETURN_IF_ERROR(rows_.SaveIndex(*index_, Bounds(true), kRedisRow, size_));
  return rows_.Save(size_, first_, index_ ? end_ : 0);
}

}  // namespace orrery
