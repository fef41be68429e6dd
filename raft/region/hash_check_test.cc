#include "raft/region/hash_check.h"

#include <doctest/doctest.h>

namespace orrery {
namespace {

TEST_CASE("HashCheck: the latest hashes are found by their entry") {
  HashCheck check;
  for (uint64_t index = 1; index <= HashCheck::kHashesKept + 1; ++index) {
    check.Begin(LogIndex(index));
    CHECK(check.IsHashing(LogIndex(index)));
    CHECK_FALSE(check.IsHashing(LogIndex(index + 1)));
    CHECK(check.Find(LogIndex(index)) == nullptr);
    check.Finish(StateHash{.hash = 10 * index});
  }
  CHECK(check.Find(LogIndex(1)) == nullptr);
  REQUIRE(check.Find(LogIndex(2)) != nullptr);
  CHECK(check.Find(LogIndex(2))->value().hash == 20);
}

TEST_CASE("HashCheck: the interval counts from the end of hashing") {
  HashCheck check;
  CHECK_FALSE(check.Tick(2));
  CHECK(check.Tick(2));
  check.Begin(LogIndex(1));
  for (int tick = 0; tick < 5; ++tick) CHECK_FALSE(check.Tick(2));
  check.Finish(StateHash{});
  CHECK_FALSE(check.Tick(2));
  CHECK(check.Tick(2));
}

}  // namespace
}  // namespace orrery
