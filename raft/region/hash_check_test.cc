#include "raft/region/hash_check.h"

#include <doctest/doctest.h>

namespace orrery {
namespace {

TEST_CASE("HashCheck: the leader's hash waits for the replica's own, and only that of the same entry is compared") {
  HashCheck check;
  check.Begin(true);
  CHECK(check.Compare({LogIndex(7), 1}) == HashCheck::Verdict::kUndecided);
  const std::optional<HashAt> waited = check.Finish({LogIndex(7), 2});
  REQUIRE(waited.has_value());
  CHECK(check.Compare(*waited) == HashCheck::Verdict::kDifferent);
  CHECK(check.Compare({LogIndex(7), 2}) == HashCheck::Verdict::kEqual);
  CHECK(check.Compare({LogIndex(6), 1}) == HashCheck::Verdict::kUndecided);
  check.Forget();
  CHECK(check.Compare({LogIndex(7), 1}) == HashCheck::Verdict::kUndecided);
}

TEST_CASE("HashCheck: the interval counts from the end of hashing") {
  HashCheck check;
  CHECK_FALSE(check.Tick(2));
  CHECK(check.Tick(2));
  check.Begin(true);
  for (int tick = 0; tick < 5; ++tick) CHECK_FALSE(check.Tick(2));
  CHECK_FALSE(check.Finish({LogIndex(1), 0}).has_value());
  CHECK_FALSE(check.Tick(2));
  CHECK(check.Tick(2));
}

}  // namespace
}  // namespace orrery
