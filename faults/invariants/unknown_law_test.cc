#include "faults/invariants/unknown_law.h"

#include <doctest/doctest.h>

namespace orrery::faults {
namespace {

constexpr NodeId kProcess = ClientNodeOf(0);
constexpr Duration kTimeout = seconds(5);

/// At a moment of a run in which clients' clocks show the world's time.
UnknownLaw::Sight At(Duration now, uint64_t left) {
  return {.now = now, .clock = Instant::FromNanos(now.count()), .left = left};
}

FaultEntry Fault(FaultKind kind, Duration lasts) {
  return {.id = "x#1", .kind = kind, .lasts = lasts, .targets = {NodeId(1)}};
}

std::string KindOf(const std::optional<UnknownLaw::Needless>& needless) {
  return needless ? needless->kind : "";
}

TEST_CASE("UnknownLaw: a write of which nothing has left had no effect") {
  UnknownLaw law(seconds(1));
  law.OnFault(Fault(FaultKind::kPowerLossAll, seconds(9)), seconds(10));
  const UnknownLaw::Write write{.process = kProcess, .timeout = kTimeout, .begun = At(seconds(10), 7)};
  CHECK(KindOf(law.OnUnknown(write, At(seconds(15), 8))).empty());
  CHECK(KindOf(law.OnUnknown(write, At(seconds(15), 7))) == "unsent");
  UnknownLaw::Sight waits = At(seconds(15), 7);
  waits.waits = true;
  CHECK(KindOf(law.OnUnknown(write, waits)).empty());
}

TEST_CASE("UnknownLaw: before the deadline there is no reason to give up") {
  UnknownLaw law(seconds(1));
  law.OnFault(Fault(FaultKind::kKill, seconds(9)), seconds(9));
  const UnknownLaw::Write write{.process = kProcess, .timeout = kTimeout, .begun = At(seconds(10), 7)};
  CHECK(KindOf(law.OnUnknown(write, At(seconds(15), 8))).empty());
  CHECK(KindOf(law.OnUnknown(write, At(seconds(14), 8))) == "early");
}

TEST_CASE("UnknownLaw: at the deadline something must have been in the way") {
  UnknownLaw law(seconds(1));
  const auto at_deadline = [&law](Duration begun) {
    const UnknownLaw::Write write{.process = kProcess, .timeout = kTimeout, .begun = At(begun, 7)};
    return KindOf(law.OnUnknown(write, At(begun + kTimeout, 8)));
  };
  CHECK(at_deadline(seconds(0)) == "calm");
  law.OnFault(Fault(FaultKind::kClockDrift, Duration(0)), seconds(11));  // Hinders nobody.
  CHECK(at_deadline(seconds(10)) == "calm");
  law.OnFault(Fault(FaultKind::kPause, seconds(2)), seconds(12));  // Over at 14, mended at 15.
  CHECK(at_deadline(seconds(10)).empty());
  CHECK(at_deadline(seconds(12)).empty());
  CHECK(at_deadline(seconds(13)) == "calm");
  CHECK(at_deadline(seconds(9)) == "calm");  // Before it.
  law.OnHindrance(seconds(3), seconds(20));
  CHECK(at_deadline(seconds(20)).empty());
  law.OnFault(Fault(FaultKind::kLostDisk, Duration(0)), seconds(30));
  CHECK(at_deadline(seconds(300)).empty());
}

TEST_CASE("UnknownLaw: while a client waits for somebody else's transaction the cluster owes it nothing") {
  const UnknownLaw law(seconds(1));
  const UnknownLaw::Write write{.process = kProcess, .timeout = kTimeout, .begun = At(seconds(10), 7)};
  const UnknownLaw::Sight ended = At(seconds(15), 8);
  CHECK(KindOf(law.OnUnknown(write, ended, At(seconds(5), 0).clock)) == "calm");
  CHECK(KindOf(law.OnUnknown(write, ended, At(seconds(11), 0).clock)) == "calm");
  CHECK(KindOf(law.OnUnknown(write, ended, At(seconds(13), 0).clock)).empty());
}

}  // namespace
}  // namespace orrery::faults
