#include "redis/commands/collections/list.h"

#include <algorithm>

namespace orrery {
namespace {

/// The first element of a new list has this place. There is room in both directions for longer than anybody pushes.
constexpr uint64_t kMiddle = uint64_t{1} << 63;

}  // namespace

using Elements = RedisList::Elements;

RedisList::RedisList(RedisCall& call, RedisCollection rows)
    : call_(&call), rows_(std::move(rows)), first_(rows_.empty() ? kMiddle : rows_.first()), size_(rows_.size()) {}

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

Result<Bytes> RedisList::At(int64_t index) const {
  ORRERY_ASSIGN_OR_RETURN(std::optional<Bytes> element, rows_.Get(NumberBytes(PlaceOf(index))));
  if (element) return *std::move(element);
  return Status(StatusCode::kCorruption, "a list is missing the element at position " + std::to_string(PlaceOf(index)));
}

Status RedisList::Set(int64_t index, Bytes element) const {
  return rows_.Put(NumberBytes(PlaceOf(index)), std::move(element));
}

RedisSelection RedisList::Select(const Slice& slice) const {
  const RedisRange range{.begin = rows_.Row(NumberBytes(PlaceOf(slice.begin))),
                         .end = rows_.Row(NumberBytes(PlaceOf(slice.end)))};
  return {.parts = {range}, .limit = static_cast<uint64_t>(slice.size()), .exact = true};
}

Result<Elements> RedisList::Range(const Slice& slice) const {
  Elements elements;
  if (slice.size() == 0) return elements;
  if (slice.size() == 1) {
    ORRERY_ASSIGN_OR_RETURN(Bytes element, At(slice.begin));
    elements.push_back(std::move(element));
    return elements;
  }
  ORRERY_ASSIGN_OR_RETURN(std::vector<KeyValue> rows, call_->transaction.Scan(Select(slice).parts.front()));
  const TrashOnExit free_rows(call_->trash(), rows);
  for (KeyValue& row : rows) PushInSlices(elements, std::move(row.value));
  if (static_cast<int64_t>(elements.size()) == slice.size()) return elements;
  return Status(StatusCode::kCorruption,
                "a list is missing elements after position " + std::to_string(PlaceOf(slice.begin)));
}

Status RedisList::Push(bool left, Bytes element) {
  if (left) --first_;
  ++size_;
  return Set(left ? 0 : size() - 1, std::move(element));
}

Result<Elements> RedisList::Pop(bool left, int64_t count) {
  const Slice taken = left ? Slice{.begin = 0, .end = count} : Slice{.begin = size() - count, .end = size()};
  ORRERY_ASSIGN_OR_RETURN(Elements elements, Range(taken));
  for (int64_t i = taken.begin; i < taken.end; ++i) {
    ORRERY_RETURN_IF_ERROR(rows_.Erase(NumberBytes(PlaceOf(i))));
  }
  if (left) first_ += static_cast<uint64_t>(count);
  size_ -= static_cast<uint64_t>(count);
  if (!left) ReverseInSlices(elements);
  return elements;
}

Status RedisList::Trim(const Slice& slice) {
  // A record that claims more elements than there are must not make it erase millions of rows.
  if (size_ - static_cast<uint64_t>(slice.size()) > kRedisRowsPerRead) ORRERY_RETURN_IF_ERROR(At(size() - 1).status());
  for (const Slice& cut : {Slice{.begin = 0, .end = slice.begin}, Slice{.begin = slice.end, .end = size()}}) {
    for (int64_t i = cut.begin; i < cut.end; ++i) ORRERY_RETURN_IF_ERROR(rows_.Erase(NumberBytes(PlaceOf(i))));
  }
  first_ = PlaceOf(slice.begin);
  size_ = static_cast<uint64_t>(slice.size());
  return Status::Ok();
}

bool RedisList::SameElement(const Bytes& a, const Bytes& b) {
  YieldAfterWork(WorkOfBytes(a.size()));
  return a == b;
}

Status RedisList::Rewrite(const Elements& old, const Elements& changed) {
  const auto heads = std::mismatch(old.begin(), old.end(), changed.begin(), changed.end(), SameElement);
  const auto head = static_cast<size_t>(heads.first - old.begin());
  const size_t shorter = std::min(old.size(), changed.size());
  size_t tail = 0;
  while (tail < shorter - head && SameElement(old[old.size() - 1 - tail], changed[changed.size() - 1 - tail])) ++tail;
  const uint64_t old_first = first_;
  if (tail > head) first_ += old.size() - changed.size();  // Wraps where it grows to the left.
  size_ = changed.size();
  const size_t begin = tail > head ? 0 : head;
  const size_t end = tail > head ? changed.size() - tail : changed.size();
  for (size_t i = begin; i < end; ++i) ORRERY_RETURN_IF_ERROR(Set(static_cast<int64_t>(i), changed[i]));
  for (size_t i = 0; i < old.size(); ++i) {
    YieldAfterWork();
    const uint64_t place = old_first + i;
    if (place - first_ < size_) continue;
    ORRERY_RETURN_IF_ERROR(rows_.Erase(NumberBytes(place)));
  }
  return Status::Ok();
}

}  // namespace orrery
