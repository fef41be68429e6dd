#include "server/redis/data/gaps.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "runtime/base/span_set.h"
#include "server/redis/data/layout.h"

namespace orrery {
namespace {

/// A gap between rows costs a walk another request: it should spare it at least so many removed rows.
constexpr uint64_t kWorthwhile = 1024;
constexpr size_t kBetweenRowsMax = 3;

/// The same place, or one somewhat before it.
Bytes AtMost(ByteView place) {
  return Bytes(place.substr(0, RedisGaps::kEndBytesMax));
}

/// The same place, or one somewhat behind it.
Bytes AtLeast(ByteView place) {
  // No score consists of 0xff bytes, so the span has an end.
  return place.size() <= RedisGaps::kEndBytesMax ? Bytes(place) : SpanOfPrefix(AtMost(place)).end;
}

bool IsBetweenRows(const RedisGap& gap) {
  return gap.begin > RedisGaps::Begin() && gap.end < RedisGaps::End();
}

}  // namespace

Bytes RedisGaps::Begin() {
  return OrderedScore(-std::numeric_limits<double>::infinity());
}

Bytes RedisGaps::End() {
  return NumberBytes(NumberOf(OrderedScore(std::numeric_limits<double>::infinity())) + 1);
}

void RedisGaps::Fill(ByteView row) {
  const auto around =
      std::find_if(gaps_.begin(), gaps_.end(), [&](const RedisGap& gap) { return gap.begin <= row && row < gap.end; });
  if (around == gaps_.end()) return;
  const RedisGap gap = *around;
  gaps_.erase(around);
  // Nobody knows on which side of the row the removed ones were.
  Insert({.begin = gap.begin, .end = AtMost(row), .removed = gap.removed / 2});
  Insert({.begin = AtLeast(Bytes(row) + '\0'), .end = gap.end, .removed = gap.removed - gap.removed / 2});
  Forget();
}

void RedisGaps::Clear(ByteView begin, ByteView end, uint64_t removed) {
  RedisGap cleared{.begin = AtLeast(begin), .end = AtMost(end), .removed = removed};
  if (cleared.begin >= cleared.end) return;
  std::vector<RedisGap> others;
  for (RedisGap& gap : gaps_) {
    if (gap.end < cleared.begin || cleared.end < gap.begin) {
      others.push_back(std::move(gap));
      continue;
    }
    cleared.begin = std::min(cleared.begin, gap.begin);
    cleared.end = std::max(cleared.end, gap.end);
    cleared.removed += gap.removed;
  }
  gaps_ = std::move(others);
  Insert(std::move(cleared));
  Forget();
}

void RedisGaps::Insert(RedisGap gap) {
  if (gap.begin >= gap.end) return;
  gaps_.insert(std::ranges::upper_bound(gaps_, gap.begin, {}, &RedisGap::begin), std::move(gap));
}

void RedisGaps::Forget() {
  std::erase_if(gaps_, [](const RedisGap& gap) { return IsBetweenRows(gap) && gap.removed < kWorthwhile; });
  while (std::count_if(gaps_.begin(), gaps_.end(), IsBetweenRows) > static_cast<std::ptrdiff_t>(kBetweenRowsMax)) {
    const auto worth = [](const RedisGap& gap) { return std::pair(!IsBetweenRows(gap), gap.removed); };
    gaps_.erase(std::ranges::min_element(gaps_, {}, worth));
  }
}

}  // namespace orrery
