#include "workloads/feed/feed_position.h"

#include <doctest/doctest.h>

namespace orrery {
namespace {

TEST_CASE("FeedPosition: a checkpoint is neither behind the feed's events nor ahead of them") {
  FeedPosition position({.from = Timestamp(10), .until = Timestamp(30), .ordered = false});
  REQUIRE(position.OnEvent(Timestamp(15)).empty());
  REQUIRE(position.OnEvent(Timestamp(12)).empty());
  const auto accepts = [&position](uint64_t checkpoint, uint64_t cursor, bool has_ended) {
    return FeedPosition(position).OnCheckpoint(Timestamp(checkpoint), Timestamp(cursor), has_ended).empty();
  };
  CHECK(accepts(15, 15, false));
  CHECK(accepts(30, 30, true));
  CHECK_FALSE(accepts(14, 14, false));
  CHECK_FALSE(accepts(15, 16, false));
  CHECK_FALSE(accepts(29, 29, true));
  CHECK_FALSE(accepts(30, 30, false));
  CHECK_FALSE(accepts(31, 31, true));
  REQUIRE(position.OnCheckpoint(Timestamp(20), Timestamp(20), false).empty());
  CHECK_FALSE(accepts(20, 20, false));
  CHECK_FALSE(position.OnEvent(Timestamp(20)).empty());
  CHECK_FALSE(position.OnEvent(Timestamp(31)).empty());
}

TEST_CASE("FeedPosition: only a snapshot has events of its first timestamp, and an ordered feed never goes back") {
  CHECK_FALSE(FeedPosition({.from = Timestamp(10)}).OnEvent(Timestamp(10)).empty());
  FeedPosition position({.from = Timestamp(10), .snapshot = true});
  CHECK(position.OnEvent(Timestamp(10)).empty());
  CHECK(position.OnEvent(Timestamp(12)).empty());
  CHECK_FALSE(position.OnEvent(Timestamp(11)).empty());
}

}  // namespace
}  // namespace orrery
