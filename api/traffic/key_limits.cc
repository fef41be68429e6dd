#include "api/traffic/key_limits.h"

#include <algorithm>

#include "runtime/base/assert.h"

namespace orrery {
namespace {

constexpr Duration kAtOnce = milliseconds(100);

}  // namespace

void KeyLimits::Set(const std::vector<KeyLimit>& limits) {
  std::map<Bytes, Row, std::less<>> rows;
  for (const KeyLimit& limit : limits) {
    ORRERY_ASSERT(limit.per_second > 0);
    const auto before = rows_.find(limit.row_key);
    rows[limit.row_key] = {.per_second = limit.per_second,
                           .next = before == rows_.end() ? Instant::Min() : before->second.next};
  }
  rows_ = std::move(rows);
}

std::vector<KeyLimit> KeyLimits::All() const {
  std::vector<KeyLimit> limits;
  for (const auto& [row_key, row] : rows_) limits.push_back({.row_key = row_key, .per_second = row.per_second});
  return limits;
}

Duration KeyLimits::Row::WaitAt(Instant now) const {
  const Instant soonest = next - std::max<Duration>(kAtOnce - gap(), Duration(0));
  return next == Instant::Min() || soonest <= now ? Duration(0) : soonest - now;
}

std::optional<KeyLimits::Refused> KeyLimits::Admit(std::span<const ByteView> row_keys, Instant now) {
  std::vector<Row*> limited;
  for (const ByteView row_key : row_keys) {
    const auto row = rows_.find(row_key);
    if (row == rows_.end()) continue;
    if (row->second.WaitAt(now) > Duration(0)) {
      return Refused{.row_key = row_key, .per_second = row->second.per_second};
    }
    limited.push_back(&row->second);
  }
  for (Row* row : limited) row->next = std::max(row->next, now) + row->gap();
  return std::nullopt;
}

Duration KeyLimits::WaitFor(ByteView row_key, Instant now) const {
  const auto row = rows_.find(row_key);
  return row == rows_.end() ? Duration(0) : row->second.WaitAt(now);
}

}  // namespace orrery
