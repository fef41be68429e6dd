#include "pd/resolved_marks.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <vector>

#include "api/keys/keys.h"
#include "runtime/base/random.h"

namespace orrery {
namespace {

TEST_CASE("ResolvedMarks: a range that nobody has reported counts as zero, and raw keys do not count") {
  const auto key = [](ByteView text) { return RowKey(KeyMode::kTransactional, Keyspace(), text); };
  ResolvedMarks marks;
  marks.Raise(key("m"), "", Timestamp(7));
  CHECK(marks.Least() == Timestamp());
  marks.Raise(key(""), key("f"), Timestamp(5));
  CHECK(marks.Least() == Timestamp());
  marks.Raise(key("f"), key("m"), Timestamp(9));
  CHECK(marks.Least() == Timestamp(5));
  marks.Raise(key(""), key("f"), Timestamp(3));  // A late report.
  CHECK(marks.Least() == Timestamp(5));
}

TEST_CASE("ResolvedMarks: the least mark and the ranges that lag agree with a list of all keys") {
  constexpr size_t kFirstTransactional = 2;
  std::vector<Bytes> keys = {"", RowKey(KeyMode::kRaw, Keyspace(), "a")};
  for (const char* text : {"", "a", "b", "c", "d", "e"})
    keys.push_back(RowKey(KeyMode::kTransactional, Keyspace(), text));
  Random random(1);
  for (int history = 0; history < 100; ++history) {
    ResolvedMarks marks;
    std::vector<Timestamp> model(keys.size());
    for (uint64_t step = 0; step < 40; ++step) {
      const size_t begin = random.Below(keys.size());
      const size_t end = std::min<size_t>(keys.size(), begin + 1 + random.Below(4));
      const Timestamp to(random.Below(2 + step / 4));
      marks.Raise(keys[begin], end == keys.size() ? Bytes() : keys[end], to);
      for (size_t i = begin; i < end; ++i) model[i] = std::max(model[i], to);
      const Timestamp least = *std::min_element(model.begin() + kFirstTransactional, model.end());
      REQUIRE(marks.Least() == least);
      std::vector<bool> lags(keys.size());
      marks.VisitAtMost(least, [&](ByteView from, ByteView until) {
        for (size_t i = 0; i < keys.size(); ++i)
          lags[i] = lags[i] || (keys[i] >= from && (until.empty() || keys[i] < until));
        return true;
      });
      for (size_t i = 0; i < keys.size(); ++i) REQUIRE(lags[i] == (i >= kFirstTransactional && model[i] == least));
    }
  }
}

}  // namespace
}  // namespace orrery
