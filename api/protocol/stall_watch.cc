#include "api/protocol/stall_watch.h"

#include <algorithm>

#include "api/protocol/accept.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"

namespace orrery {

class StallWatch::GuardedStream final : public Stream {
 public:
  GuardedStream(StallWatch& watch, std::unique_ptr<Stream> below)
      : watch_(watch),
        below_(std::move(below)),
        listed_(watch.streams_, ++watch.accepted_, below_.get()),
        // It may have waited to be accepted.
        empty_at_(watch.IsSettling() ? Instant::Min() : watch.CheckForPause()) {}

  Result<size_t> Read(std::span<char> out, Deadline deadline) override {
    const Instant began = watch_.CheckForPause();
    Result<size_t> got = below_->Read(out, deadline);
    if (got.ok() && *got > 0) watch_.CheckWithFreshClock();
    const Instant now = watch_.CheckForPause();
    if (empty_at_ >= watch_.stall_ended_) return got;
    // If it had to wait after the stall, nothing had piled up.
    if (now - std::max(began, watch_.stall_ended_) >= watch_.step_) empty_at_ = now;
    if (empty_at_ == now || !got.ok() || *got == 0) return got;
    ORRERY_PROBE(watch_.runtime_.probes, "server.stall.input_dropped");
    below_->Close();
    return Status(StatusCode::kClosed, "input from " + PeerName() + " may have waited while the process was paused");
  }
  Status WriteAll(ByteView data, Deadline deadline) override { return below_->WriteAll(data, deadline); }
  Status FinishWriting() override { return below_->FinishWriting(); }
  void Close() override { below_->Close(); }
  std::string PeerName() const override { return below_->PeerName(); }
  const PeerIdentity* Identity() const override { return below_->Identity(); }

 private:
  StallWatch& watch_;
  std::unique_ptr<Stream> below_;
  Listed<Stream*> listed_;
  Instant empty_at_;  ///< All its unread input is newer.
};

class StallWatch::GuardedListener final : public StreamListener {
 public:
  GuardedListener(StallWatch& watch, std::unique_ptr<StreamListener> below) : watch_(watch), below_(std::move(below)) {}

  Result<std::unique_ptr<Stream>> Accept(Deadline deadline) override {
    ORRERY_ASSIGN_OR_RETURN(std::unique_ptr<Stream> stream, below_->Accept(deadline));
    return std::unique_ptr<Stream>(std::make_unique<GuardedStream>(watch_, std::move(stream)));
  }
  void Close() override { below_->Close(); }
  std::string address() const override { return below_->address(); }

 private:
  StallWatch& watch_;
  std::unique_ptr<StreamListener> below_;
};

StallWatch::StallWatch(Runtime& runtime, Duration pause_max)
    : runtime_(runtime),
      guarded_{runtime.scheduler, runtime.domain,  runtime.clock, runtime.random,    runtime.network, *this,
               runtime.disk,      runtime.offload, runtime.rocks, runtime.addresses, runtime.probes,  runtime.log,
               runtime.process},
      pause_max_(pause_max),
      step_(pause_max / 4),
      checked_at_(runtime.clock.Now()),
      timer_(runtime.scheduler, [this] { timer_.Arm(CheckForPause() + step_); }) {
  ORRERY_ASSERT(step_ > Duration::zero());
  timer_.Arm(checked_at_ + step_);
}

Result<std::unique_ptr<StreamListener>> StallWatch::Listen(std::string_view address) {
  ORRERY_ASSIGN_OR_RETURN(std::unique_ptr<StreamListener> below, runtime_.streams.Listen(address));
  return std::unique_ptr<StreamListener>(std::make_unique<GuardedListener>(*this, std::move(below)));
}

Result<std::unique_ptr<Stream>> StallWatch::Connect(std::string_view address, Deadline deadline) {
  return runtime_.streams.Connect(address, deadline);
}

Instant StallWatch::CheckForPause() {
  const Instant now = runtime_.clock.Now();
  CheckForPauseAt(now);
  return now;
}

/// The simulator may pause a process at each FreshNow, so one for each request would leave it little time to run. The
/// wall clock tells when to ask.
void StallWatch::CheckWithFreshClock() {
  const Duration wall(runtime_.clock.WallNow().nanos);
  const Duration since = wall - std::exchange(wall_, wall);
  CheckForPauseAt(since >= Duration::zero() && since < step_ ? runtime_.clock.Now() : runtime_.clock.FreshNow());
}

void StallWatch::CheckForPauseAt(Instant now) {
  const Duration pause = now - checked_at_;
  // What waited through the last stall may still be unread, so that a much shorter pause continues it.
  const Duration tolerated = checked_at_ - step_ < stall_ended_ ? step_ * 3 / 2 : pause_max_;
  checked_at_ = std::max(checked_at_, now);
  if (pause <= tolerated) return;
  ORRERY_PROBE(runtime_.probes, "server.stall.paused");
  ORRERY_LOG(runtime_.log, LogLevel::kWarn, "node",
             "the process was paused for up to {} ms: waiting requests are dropped", pause / milliseconds(1));
  EndStall();
}

void StallWatch::EndStall() {
  stall_ended_ = checked_at_;
  ++stalls_;
}

bool StallWatch::StalledSince(Instant at) {
  CheckWithFreshClock();
  return at < stall_ended_;
}

bool StallWatch::IsSettling() {
  return StalledSince(runtime_.clock.Now() - step_);
}

void StallWatch::NoteContact() {
  has_had_contact_ = true;
  if (!std::exchange(is_cut_off_, false)) return;
  ORRERY_PROBE(runtime_.probes, "server.stall.cut_off");
  ORRERY_LOG(runtime_.log, LogLevel::kWarn, "node",
             "the store was cut off from its cluster: closing {} client connections", streams_.size());
  CheckForPause();
  EndStall();
  for (const auto& [number, stream] : streams_) stream->Close();
}

}  // namespace orrery
