#pragma once

#include <cstdint>
#include <map>

#include "runtime/fiber/timer.h"
#include "runtime/runtime.h"
#include "runtime/stream.h"

namespace orrery {

/// Detects *stalls*: times when the process was paused, or cut off from its cluster. Its clients may have given up
/// meanwhile and written newer values elsewhere, so what they sent before the end of a stall must not take effect.
/// Owned by the node. Only the functions of its streams suspend.
class StallWatch final : private StreamTransport {
 public:
  /// A pause of the event loop counts as a stall if it exceeds `pause_max`. `runtime` must outlive this object.
  StallWatch(Runtime& runtime, Duration pause_max);

  /// The runtime with which to serve clients. Its accepted streams close instead of returning input that may have
  /// waited through a stall. This object must outlive those streams.
  Runtime& guarded() { return guarded_; }

  /// Whether a stall has ended since `at`.
  bool StalledSince(Instant at);
  /// Whether input that arrives now may have waited through a stall.
  bool IsSettling();

  /// Reports that the store cannot reach a majority. It is ignored before the first NoteContact.
  void NoteCutOff() { is_cut_off_ = has_had_contact_; }
  /// Reports that the store has just reached a majority. If it was cut off before, this closes all accepted streams,
  /// because their old input may still be retransmitted.
  void NoteContact();

  uint64_t stalls() const { return stalls_; }

 private:
  class GuardedStream;
  class GuardedListener;

  Result<std::unique_ptr<StreamListener>> Listen(std::string_view address) override;
  Result<std::unique_ptr<Stream>> Connect(std::string_view address, Deadline deadline) override;
  /// Checks whether a pause has just ended, and returns the time. The first event after a pause thus detects it.
  Instant CheckForPause();
  /// Like CheckForPause, but also detects a pause within the current event-loop iteration, during which Clock::Now
  /// stands still. Call it before trusting input.
  void CheckWithFreshClock();
  void CheckForPauseAt(Instant now);
  void EndStall();

  Runtime& runtime_;
  Runtime guarded_;
  const Duration pause_max_;
  /// The interval between periodic checks. All input that has waited is also read within this time.
  const Duration step_;
  Instant checked_at_;
  Duration wall_{};  ///< The wall-clock time since 1970 at the last CheckWithFreshClock.
  Instant stall_ended_ = Instant::Min();
  bool has_had_contact_ = false;
  bool is_cut_off_ = false;
  uint64_t stalls_ = 0;
  uint64_t accepted_ = 0;
  std::map<uint64_t, Stream*> streams_;
  Timer timer_;
};

}  // namespace orrery
