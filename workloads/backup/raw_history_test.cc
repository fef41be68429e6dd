#include "workloads/backup/raw_history.h"

#include <doctest/doctest.h>

namespace orrery {
namespace {

/// x is 1 from 20 on. The write of 2 fails, and that of 3 has an unknown outcome.
struct SomeRawWrites {
  SomeRawWrites() {
    history.Begin("x", {.content = 1, .before = Timestamp(10), .after = Timestamp(20), .is_acknowledged = true});
    history.Begin("x", {.content = 2, .before = Timestamp(21), .has_failed = true});
    history.Begin("x", {.content = 3, .before = Timestamp(22)});
  }
  bool Accepts(uint64_t at, const std::map<Bytes, uint64_t>& found) {
    return history.Judge(found, Timestamp(at), Timestamp(at)).empty();
  }

  RawHistory history;
};

TEST_CASE_FIXTURE(SomeRawWrites,
                  "Raw history: a backup has the acknowledged writes, and none that failed or nobody sent") {
  CHECK(Accepts(15, {}));
  CHECK(Accepts(30, {{"x", 1}}));
  CHECK_FALSE(Accepts(30, {}));
  CHECK_FALSE(Accepts(30, {{"x", 2}}));
  CHECK_FALSE(Accepts(30, {{"x", 1}, {"y", 1}}));
}

TEST_CASE_FIXTURE(SomeRawWrites, "Raw history: a write of unknown outcome takes effect once") {
  history.Begin("x", {.content = 4, .before = Timestamp(23), .after = Timestamp(24), .is_acknowledged = true});
  CHECK(Accepts(30, {{"x", 3}}));
  CHECK(Accepts(31, {{"x", 3}}));
  history.Begin("x", {.content = 5, .before = Timestamp(32), .after = Timestamp(33), .is_acknowledged = true});
  CHECK_FALSE(Accepts(40, {{"x", 3}}));
}

TEST_CASE_FIXTURE(SomeRawWrites, "Raw history: a write of unknown outcome stays once a backup has shown it") {
  CHECK(Accepts(30, {{"x", 3}}));
  CHECK_FALSE(Accepts(40, {{"x", 1}}));
}

}  // namespace
}  // namespace orrery
