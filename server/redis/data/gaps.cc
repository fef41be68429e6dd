#include "server/redis/data/gaps.h"

#include <algorithm>
#include <limits>
#include <utility>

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
  Bytes end = AtMost(place);
  if (end.size() == place.size()) return end;
  while (end.back() == '\xff') end.pop_back();  // No score has such bytes only.
  end.back() = static_cast<char>(end.back() + 1);
  return end;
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
  const auto before = [](const RedisGap& a, const RedisGap& b) { return a.begin < b.begin; };
  gaps_.insert(std::upper_bound(gaps_.begin(), gaps_.end(), gap, before), std::move(gap));
}

void RedisGaps::Forget() {
  std::erase_if(gaps_, [](const RedisGap& gap) { return IsBetweenRows(gap) && gap.removed < kWorthwhile; });
  while (std::count_if(gaps_.begin(), gaps_.end(), IsBetweenRows) > static_cast<std::ptrdiff_t>(kBetweenRowsMax)) {
    const auto matters_less = [](const RedisGap& a, const RedisGap& b) {
      return std::pair(!IsBetweenRows(a), a.removed) < std::pair(!IsBetweenRows(b), b.removed);
    };
    gaps_.erase(std::min_element(gaps_.begin(), gaps_.end(), matters_less));
  }
}

}  // namespace orrery
