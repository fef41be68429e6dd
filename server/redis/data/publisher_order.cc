#include "server/redis/data/publisher_order.h"

#include <utility>

#include "runtime/base/assert.h"

namespace orrery {

bool RedisPublisherOrder::IsOvertaken(const RedisPublisherStamp& stamp) const {
  for (const auto* newest : {&recent_, &older_}) {
    if (const auto found = newest->find(stamp.publisher); found != newest->end()) {
      return found->second > stamp.transaction;
    }
  }
  return false;
}

void RedisPublisherOrder::Record(const RedisPublisherStamp& stamp) {
  ORRERY_ASSERT(!IsOvertaken(stamp));
  if (stamp.publisher == 0) return;
  older_.erase(stamp.publisher);
  recent_[stamp.publisher] = stamp.transaction;
  if (recent_.size() > kPublishersMin) older_ = std::exchange(recent_, {});
}

}  // namespace orrery
