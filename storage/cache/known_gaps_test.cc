#include "storage/cache/known_gaps.h"

#include <doctest/doctest.h>

namespace orrery {
namespace {

TEST_CASE("KnownGaps: a chain of old and new gaps in turn is joined by the scan that meets it") {
  const KeySpan all{.begin = "a", .end = "z"};
  KnownGaps gaps(1 << 20, 0);
  gaps.Learn(all, {.sequence = 1});
  const size_t bytes_of_one = gaps.bytes();
  uint64_t sequence = 1;
  for (int i = 0; i < 1000; ++i) {
    gaps.OnPut("k" + std::to_string(i), ++sequence);
    gaps.OnDelete("k" + std::to_string(i), ++sequence);
  }
  uint64_t jumped_at = 0;
  CHECK(gaps.FirstStretch(all, {.sequence = sequence}, jumped_at) == std::nullopt);
  CHECK(gaps.bytes() < 20 * bytes_of_one);
  // A reader from just before the last deletion loses only that key.
  CHECK(gaps.FirstStretch(all, {.sequence = sequence - 1}, jumped_at) == KeySpan{"k999", Bytes("k999") + '\0'});
}

TEST_CASE("KnownGaps: an old state records no gap over a key that was put since, however often") {
  const KeySpan all{.begin = "a", .end = "z"};
  KnownGaps gaps(1 << 20, 0);
  gaps.AddLearner();
  gaps.OnPut("k", 2);
  gaps.OnDelete("k", 3);
  gaps.OnPut("k", 4);
  gaps.Learn(all, {.sequence = 3});
  gaps.RemoveLearner();
  uint64_t jumped_at = 0;
  CHECK(gaps.FirstStretch(all, {.sequence = 4}, jumped_at) == KeySpan{"k", Bytes("k") + '\0'});
}

TEST_CASE("KnownGaps: a put takes all versions of its key out of a gap") {
  const KeySpan all{.begin = "a", .end = "z"};
  KnownGaps gaps(1 << 20, 1);
  gaps.Learn(all, {.sequence = 1, .at = 5});
  gaps.OnPut("k5", 2);
  uint64_t jumped_at = 0;
  CHECK(gaps.FirstStretch(all, {.sequence = 2, .at = 5}, jumped_at) == KeySpan{"k", Bytes("k\xff") + '\0'});
  CHECK(jumped_at == 5);
  CHECK(gaps.FirstStretch(all, {.sequence = 2, .at = 4}, jumped_at) == all);
}

}  // namespace
}  // namespace orrery
