#include "server/store/feed/backlog_index.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <optional>
#include <vector>

#include "txn/change_index.h"

namespace orrery {
namespace {

constexpr Timestamp kLatest{1000};

BacklogIndex::Question QuestionFrom(uint64_t from, uint64_t region = 1) {
  return {.region = RegionId(region), .term = Term(1), .area = {{"a", "z"}, Timestamp(from), kLatest}};
}

/// Scans a region in which the key "k" has a commit at every timestamp.
void FillAll(BacklogIndex& index, const BacklogIndex::Question& question) {
  const BacklogIndex::Gap gap = index.NextGap(question, kLatest).value();
  std::vector<txn::ChangeHint> hints;
  for (Timestamp at = gap.area.from.Next(); at <= gap.area.to; at = at.Next()) hints.push_back({at, "k"});
  index.Fill(gap, hints);
  CHECK(!index.NextGap(question, kLatest));
}

/// Returns how far the index answers the question; 0 if it does not.
uint64_t Reach(BacklogIndex& index, BacklogIndex::Question question) {
  const std::optional<std::vector<txn::ChangeHint>> hints = index.Find(question);
  if (!hints) return 0;
  CHECK(hints->size() == question.area.to.value() - question.area.from.value());
  return question.area.to.value();
}

TEST_CASE("Backlog index: windows share the memory, and answer only as far as they are complete") {
  BacklogIndex index;
  const size_t bytes_max = 100 * txn::BytesOfHint({kLatest, "k"});
  index.set_bytes_max(bytes_max);
  FillAll(index, QuestionFrom(10));
  CHECK(Reach(index, QuestionFrom(50)) > 100);
  CHECK(Reach(index, QuestionFrom(9)) == 0);
  CHECK(Reach(index, QuestionFrom(110)) == 0);
  FillAll(index, QuestionFrom(10, 2));
  CHECK(Reach(index, QuestionFrom(10, 1)) == 60);
  CHECK(Reach(index, QuestionFrom(10, 2)) == 60);
  CHECK(index.bytes() <= bytes_max);
  CHECK(index.DropUnused());
  CHECK(!index.DropUnused());
  CHECK(index.bytes() == 0);
}

TEST_CASE("Backlog index: a window answers only after its last part, and ends at the earliest lock of any part") {
  BacklogIndex index;
  index.set_bytes_max(1 << 20);
  BacklogIndex::Gap gap = index.NextGap(QuestionFrom(10), kLatest).value();
  gap.area.keys.end = "m";
  index.Fill(gap, {{Timestamp(11), "k"}, {Timestamp(12), "k"}});
  CHECK(Reach(index, QuestionFrom(10)) == 0);
  gap = index.NextGap(QuestionFrom(10), kLatest).value();
  CHECK(gap.area.keys.begin == "m");
  gap.area.to = Timestamp(11);
  index.Fill(gap, {});
  CHECK(Reach(index, QuestionFrom(10)) == 11);
}

TEST_CASE("Backlog index: a window without room is not scanned again and again") {
  BacklogIndex index;
  FillAll(index, QuestionFrom(10));
  CHECK(Reach(index, QuestionFrom(10)) == 0);
}

}  // namespace
}  // namespace orrery
