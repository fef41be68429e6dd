#include "server/redis/data/cursors.h"

#include "runtime/base/assert.h"

namespace orrery {
namespace {

constexpr size_t kCursorsMax = 10'000;
/// Some clients read a cursor as a floating-point number.
constexpr uint64_t kCursorMax = uint64_t{1} << 53;

}  // namespace

uint64_t RedisCursors::Keep(const Bytes& position) {
  uint64_t cursor = 0;
  do cursor = 1 + random_.Below(kCursorMax - 1);
  while (Find(cursor));
  own_.Add(cursor, position);
  if (replicate) replicate(cursor, position);
  return cursor;
}

void RedisCursors::Recent::Add(uint64_t cursor, Bytes position) {
  if (!positions.emplace(cursor, std::move(position)).second) return;
  order.push_back(cursor);
  if (order.size() > kCursorsMax) {
    positions.erase(order.front());
    order.pop_front();
  }
  ORRERY_ASSERT(order.size() == positions.size());
}

std::optional<Bytes> RedisCursors::Find(uint64_t cursor) const {
  for (const Recent* recent : {&own_, &copies_}) {
    if (const auto found = recent->positions.find(cursor); found != recent->positions.end()) return found->second;
  }
  return std::nullopt;
}

}  // namespace orrery
