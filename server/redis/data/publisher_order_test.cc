#include "server/redis/data/publisher_order.h"

#include <doctest/doctest.h>

namespace orrery {
namespace {

TEST_CASE("RedisPublisherOrder: only an earlier transaction of the same publisher is overtaken") {
  RedisPublisherOrder order;
  order.Record({.publisher = 7, .transaction = 5});
  order.Record({.publisher = 0, .transaction = 5});
  CHECK(order.IsOvertaken({7, 4}));
  CHECK(!order.IsOvertaken({7, 5}));
  CHECK(!order.IsOvertaken({7, 6}));
  CHECK(!order.IsOvertaken({8, 4}));
  CHECK(!order.IsOvertaken({0, 4}));
}

TEST_CASE("RedisPublisherOrder: a publisher is remembered while a bounded number of others publish") {
  constexpr uint64_t kOthers = RedisPublisherOrder::kPublishersMin;
  for (const uint64_t before : {uint64_t{0}, kOthers - 1, kOthers}) {
    RedisPublisherOrder order;
    uint64_t other = 1;
    const auto publish_others = [&](uint64_t count) {
      for (; count > 0; --count) order.Record({++other, 1});
    };
    publish_others(before);
    for (const uint64_t transaction : {5u, 9u}) {
      order.Record({1, transaction});
      publish_others(kOthers);
      CHECK(order.IsOvertaken({1, transaction - 1}));
    }
    publish_others(kOthers + 2);
    CHECK(!order.IsOvertaken({1, 1}));
  }
}

}  // namespace
}  // namespace orrery
