#include "faults/invariants/unknown_law.h"

#include <doctest/doctest.h>

#include "faults/capsule/fault_entry.h"

namespace orrery::faults {
namespace {

constexpr NodeId kProcess = ClientNodeOf(0);
constexpr Duration kTimeout = seconds(5);

/// At a moment of a run in which clients' clocks show the world's time.
UnknownLaw::Sight At(Duration now, uint64_t left) {
  return {.clock = Instant::FromNanos(now.count()), .left = left};
}

std::string KindOf(const std::optional<UnknownLaw::Needless>& needless) {
  return needless ? needless->kind : "";
}

TEST_CASE("UnknownLaw: a write of which nothing has left had no effect") {
  const UnknownLaw::Write write{.process = kProcess, .timeout = kTimeout, .begun = At(seconds(10), 7)};
  CHECK(KindOf(UnknownLaw::OnUnknown(write, At(seconds(15), 8))).empty());
  CHECK(KindOf(UnknownLaw::OnUnknown(write, At(seconds(15), 7))) == "unsent");
  UnknownLaw::Sight waits = At(seconds(15), 7);
  waits.waits = true;
  CHECK(KindOf(UnknownLaw::OnUnknown(write, waits)).empty());
  UnknownLaw::Sight timed_out = At(seconds(15), 7);
  timed_out.timeouts = 1;
  CHECK(KindOf(UnknownLaw::OnUnknown(write, timed_out)).empty());
}

TEST_CASE("UnknownLaw: before the deadline there is no reason to give up") {
  const UnknownLaw::Write write{.process = kProcess, .timeout = kTimeout, .begun = At(seconds(10), 7)};
  CHECK(KindOf(UnknownLaw::OnUnknown(write, At(seconds(15), 8))).empty());
  CHECK(KindOf(UnknownLaw::OnUnknown(write, At(seconds(14), 8))) == "early");
}

TEST_CASE("UnknownLaw: a store that has forgotten the transaction is a reason, but only for that write") {
  UnknownLaw::Write write{.process = kProcess, .timeout = kTimeout, .begun = At(seconds(10), 7)};
  UnknownLaw::Sight told = At(seconds(11), 8);
  told.forgotten = 1;
  CHECK(KindOf(UnknownLaw::OnUnknown(write, told)).empty());
  write.begun.forgotten = 1;
  CHECK(KindOf(UnknownLaw::OnUnknown(write, told)) == "early");
}

}  // namespace
}  // namespace orrery::faults
