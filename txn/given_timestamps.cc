#include "txn/given_timestamps.h"

#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/retry.h"
#include "runtime/fiber/stage_times.h"
#include "runtime/runtime.h"

namespace orrery::txn {
namespace {

constexpr uint64_t kAheadMs = 2000;
/// For one question to the placement driver, and between two.
constexpr Duration kLook = milliseconds(20);

}  // namespace

/// What the placement driver's clock should show by now.
uint64_t GivenTimestamps::ExpectedMs() {
  const Instant now = runtime_.clock.Now();
  return time_.ms() + static_cast<uint64_t>((now - std::min(now, time_.at())) / milliseconds(1));
}

bool GivenTimestamps::PassesUnasked(Timestamp at) {
  return at == kNewest || PhysicalMs(at) <= ExpectedMs() + kAheadMs;
}

Status GivenTimestamps::Check(Timestamp at, const char* what, Deadline deadline) {
  if (PassesUnasked(at)) return Status::Ok();
  if (get_timestamp_) {
    ORRERY_PROBE(runtime_.probes, "txn.timestamps.asked");
    const ScopedStage stage("timestamp");
    ORRERY_ASSIGN_OR_RETURN(const Timestamp now, get_timestamp_(deadline));
    if (at <= now) return Status::Ok();
  }
  return Status(StatusCode::kInvalidArgument,
                std::string(what) + " " + ToString(at) + " has not been given out by the placement driver");
}

/// Only a timestamp tells: the placement driver's time stands still after its election, and when its clock is set back.
Status GivenTimestamps::AwaitVisible(Timestamp commit) {
  const Deadline caught_up = Deadline::After(runtime_.clock.Now(), milliseconds(kAheadMs) + kLook);
  return Retry(runtime_, Backoff::Every(kLook), caught_up, [&]() -> NextTry {
    if (!get_timestamp_) return Status::Ok();
    const Deadline next = Deadline::After(runtime_.clock.Now(), kLook);
    const Result<Timestamp> now = get_timestamp_(caught_up);
    if (now.ok() && commit <= now->Next()) return Status::Ok();
    ORRERY_PROBE(runtime_.probes, "txn.timestamps.commit_waits");
    return NextTry::Later({StatusCode::kUnknownOutcome, "the placement driver's time has not reached the commit"})
        .NotAfter(next);
  });
}

}  // namespace orrery::txn
