#include "api/fence.h"

#include <doctest/doctest.h>

namespace orrery {
namespace {

Fence Change(uint64_t job, FencePhase phase, const char* begin = "b", const char* end = "f") {
  return {.job = job,
          .phase = phase,
          .source = "s",
          .ranges = {{.begin = begin, .end = end}},
          .start = Timestamp(phase == FencePhase::kFilling ? 7 : 0),
          .commit = Timestamp(phase == FencePhase::kFilling ? 8 : 0)};
}

Fences After(std::initializer_list<FencePhase> phases) {
  Fences fences;
  for (const FencePhase phase : phases) fences.Apply(Change(1, phase));
  return fences;
}

using enum FencePhase;

TEST_CASE("fences: a closed range refuses its keys and no others") {
  const Fences fences = After({kClosed});
  CHECK(fences.CheckOpen("a").ok());
  CHECK(fences.CheckOpen("b").code() == StatusCode::kBusy);
  CHECK(fences.CheckOpen("f").ok());
  CHECK(fences.CheckOpen("a", "b").ok());
  CHECK(fences.CheckOpen("a", "").code() == StatusCode::kBusy);
  CHECK(fences.CheckOpen("a", "", 1).ok());
}

TEST_CASE("fences: a job is either aborted or complete, and opens only then") {
  CHECK(After({kClosed, kFilling, kComplete, kAborted}).Find(1)->phase == kComplete);
  CHECK(After({kClosed, kFilling, kAborted, kComplete}).Find(1)->phase == kAborted);
  CHECK(After({kClosed, kAborted, kFilling}).Find(1)->commit == Timestamp());
  CHECK(After({kClosed, kComplete}).Find(1)->phase == kClosed);
  CHECK(After({kClosed, kFilling, kOpen}).Find(1)->phase == kFilling);
  CHECK(After({kClosed, kFilling, kComplete, kOpen}).jobs().empty());
}

TEST_CASE("fences: late requests of an ended job close nothing") {
  CHECK(After({kClosed, kAborted, kOpen, kClosed, kFilling}).jobs().empty());
  CHECK(After({kAborted, kClosed}).jobs().empty());
}

TEST_CASE("fences: two jobs never fill the same keys, also after a merge") {
  Fences left = After({kClosed});
  left.Apply(Change(2, kClosed, "e", "k"));
  CHECK(left.Find(2) == nullptr);
  Fences right;
  right.Apply(Change(2, kClosed, "e", "k"));
  right.Absorb(left);
  right.Apply(Change(1, kFilling));
  right.Apply(Change(2, kFilling, "e", "k"));
  CHECK(right.Find(1)->phase == kClosed);
  CHECK(right.Find(2)->phase == kClosed);
}

TEST_CASE("fences: a deleted keyspace stays closed to new data through splits, merges and restarts") {
  const Bytes deleted_row = RowKey(KeyMode::kTransactional, Keyspace{2}, "key");
  Fences fences;
  fences.Apply(DeletionFence(Keyspace{2}));
  CHECK(fences.CheckKeyspace(deleted_row).code() == StatusCode::kInvalidArgument);
  CHECK(fences.CheckKeyspace(RowKey(KeyMode::kTransactional, Keyspace{3}, "")).ok());
  CHECK(fences.CheckOpen(deleted_row).ok());
  CHECK(Fences::Decode(fences.Encode()).value() == fences);
  CHECK(fences.EncodeJobs() == Fences().Encode());

  Fences beyond = fences;
  beyond.KeepWithin(RowKey(KeyMode::kTransactional, Keyspace{3}, ""), "");
  CHECK(beyond.deleted_keyspaces().empty());
  fences.KeepWithin(deleted_row, "");
  beyond.Absorb(fences);
  CHECK(beyond.CheckKeyspace(deleted_row).code() == StatusCode::kInvalidArgument);
}

TEST_CASE("fences: a merge keeps the later phase and the timestamps, whichever side has them") {
  Fences merged = After({kClosed, kAborted});
  merged.Absorb(After({kClosed, kFilling}));
  CHECK(merged.Find(1)->phase == kAborted);
  CHECK(merged.Find(1)->commit == Timestamp(8));
  const Fences opened = After({kClosed, kAborted, kOpen});
  Fences other_way = opened;
  other_way.Absorb(merged);
  merged.Absorb(opened);
  CHECK(merged.jobs().empty());
  CHECK(other_way.jobs().empty());
}

TEST_CASE("fences: a split leaves a job only where it has keys") {
  Fences fences = After({kClosed});
  fences.KeepWithin("e", "");
  CHECK(fences.jobs().size() == 1);
  fences.KeepWithin("f", "");
  CHECK(fences.jobs().empty());
}

TEST_CASE("fences: the stored form is frozen, and every truncation is refused") {
  Fences fences = After({kClosed, kFilling});
  fences.Apply(Change(2, kOpen));
  const Bytes bytes = fences.Encode();
  CHECK(bytes == Bytes("\1\1\0\0\0\0\0\0\0\2\7\10\1s\1\1b\1f\1\2\0\0\0\0\0\0\0", 28));
  CHECK(*Fences::Decode(bytes) == fences);
  for (size_t size = 0; size < bytes.size(); ++size) CHECK(!Fences::Decode(bytes.substr(0, size)).ok());
}

}  // namespace
}  // namespace orrery
