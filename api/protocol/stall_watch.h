#pragma once

#include <cstdint>
#include <map>

#include "runtime/fiber/timer.h"
#include "runtime/runtime.h"
#include "runtime/stream.h"

namespace orrery {

/// Notices stalls: the process was paused, or cut off from its cluster. Its clients may have given up meanwhile and
/// written newer values elsewhere, so what they sent before the end of a stall must not take effect. Owned by the node.
/// Only the streams' functions suspend.
class StallWatch final : private StreamTransport {
 public:
  /// A loop that stands still for longer than `pause_max` has stalled. `runtime` outlives the watch.
  StallWatch(Runtime& runtime, Duration pause_max);

  /// The runtime for serving clients: its accepted streams close instead of returning input that may have waited
  /// through a stall. The watch outlives them.
  Runtime& guarded() { return guarded_; }

  /// Whether a stall has ended since `at`.
  bool StalledSince(Instant at);
  /// Whether input that arrives now may have waited through a stall.
  bool IsSettling();

  /// It cannot reach a majority. Ignored before the first NoteContact.
  void NoteCutOff() { is_cut_off_ = has_had_contact_; }
  /// It has just reached one. After a cut, this closes all streams: their input may still be retransmitted.
  void NoteContact();

  uint64_t stalls() const { return stalls_; }

 private:
  class GuardedStream;
  class GuardedListener;

  Result<std::unique_ptr<StreamListener>> Listen(std::string_view address) override;
  Result<std::unique_ptr<Stream>> Connect(std::string_view address, Deadline deadline) override;
  /// Notices a pause that has just ended, whichever event comes first after it.
  Instant Look();
  /// The same for a pause within the present turn of the loop, whose time stands still. Before input is trusted.
  void LookAgain();
  void LookAt(Instant now);
  void EndStall();

  Runtime& runtime_;
  Runtime guarded_;
  const Duration pause_max_;
  const Duration step_;  ///< Between two looks. All input that has waited is read within this time, too.
  Instant looked_;
  Duration wall_{};  ///< Since 1970, at the last LookAgain.
  Instant stall_ended_ = Instant::Min();
  bool has_had_contact_ = false;
  bool is_cut_off_ = false;
  uint64_t stalls_ = 0;
  uint64_t accepted_ = 0;
  std::map<uint64_t, Stream*> streams_;
  Timer timer_;
};

}  // namespace orrery
