#include "workloads/values.h"

#include "workloads/boundaries.h"

#include <doctest/doctest.h>

#include <set>

namespace orrery {
namespace {

TEST_CASE("Values: a number comes back from every size, a damaged value does not") {
  for (const uint32_t size : {16u, 100u, 4096u}) {
    const Bytes value = MakeValue(77, size);
    CHECK(value.size() == size);
    CHECK(ParseValue(value) == 77);
    for (size_t at = 0; at < value.size(); at += 7) {
      Bytes damaged = value;
      damaged[at] = static_cast<char>(damaged[at] ^ 1);
      CHECK_FALSE(ParseValue(damaged).has_value());
    }
  }
  CHECK_FALSE(ParseValue("short").has_value());
}

TEST_CASE("Values: a list comes back, however long it is; a damaged one does not") {
  for (const std::vector<uint64_t>& numbers :
       {std::vector<uint64_t>(), {7, 1ull << 40}, std::vector<uint64_t>(300, 5)}) {
    Bytes value = MakeList(numbers, 100);
    CHECK(value.size() >= 100);
    CHECK(ParseList(value) == numbers);
    value[value.size() / 2] ^= 1;
    CHECK_FALSE(ParseList(value).has_value());
  }
  CHECK_FALSE(ParseList("").has_value());
}

TEST_CASE("Boundaries: numbers stay in their range, and reach its ends, zero, the limit and their neighbours") {
  Random random(1);
  std::set<int32_t> drawn;
  for (int i = 0; i < 1000; ++i) drawn.insert(Boundaries(random).Number<int32_t>(-50, 1000, 255));
  CHECK(drawn == std::set{-50, -49, -1, 0, 1, 254, 255, 256, 999, 1000});
  CHECK(Boundaries::Numbers<uint32_t>() ==
        std::vector<uint32_t>{0, 1, INT32_MAX, 1U << 31, UINT32_MAX - 1, UINT32_MAX});
  CHECK(Boundaries::Numbers<uint64_t>(UINT64_MAX) == std::vector<uint64_t>{UINT64_MAX});
}

TEST_CASE("Boundaries: texts and keys reach their limits, and no timestamp is another transaction's") {
  Random random(1);
  Boundaries boundaries(random);
  std::set<size_t> texts;
  std::set<size_t> keys;
  for (int i = 0; i < 1000; ++i) {
    texts.insert(boundaries.Text(40).size());
    const Bytes key = boundaries.Key("p/", 40);
    CHECK(key.starts_with("p/"));
    keys.insert(key.size());
    const uint64_t timestamp = boundaries.TimestampBeside(77);
    CHECK((timestamp == 0 || timestamp == 77 || timestamp >= kUnissuedTimestamp));
  }
  CHECK(texts == std::set<size_t>{0, 1, 2, 3, 39, 40});
  CHECK(keys == std::set<size_t>{2, 3, 4, 39, 40});
}

TEST_CASE("Values: keys of one prefix sort by number") {
  CHECK(NumberedKey("set", 9) < NumberedKey("set", 10));
  CHECK(NumberedKey("set", 42) == "set/000042");
}

}  // namespace
}  // namespace orrery
