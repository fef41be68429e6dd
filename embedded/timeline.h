#pragma once

#include <memory>
#include <mutex>

#include "api/timestamp.h"
#include "runtime/base/time.h"

namespace orrery {

class Clock;
class Engine;
class EngineSnapshot;

}  // namespace orrery

namespace orrery::embedded {

/// A state of the database that no crash can take back. Pinned: the engine keeps it as long as somebody holds it.
struct State {
  State();
  ~State();

  // In this order: what stands further up dies later.
  std::shared_ptr<void> world;     ///< What the engine stands on, where that may end with its last reader; else null.
  std::shared_ptr<Engine> engine;  ///< Open as long as somebody reads.
  std::unique_ptr<EngineSnapshot> snapshot;
  Timestamp newest;      ///< Of its last commit.
  Timestamp kept_since;  ///< It knows all that was there at any moment since then.
};

/// What a reader sees: everything that was committed up to `at`, without what had expired by then.
struct Moment {
  std::shared_ptr<const State> state;
  Timestamp at;

  /// The state knows later commits.
  bool past() const { return at < state->newest; }
};

/// What the clocks of the machine say.
struct ClockReading {
  WallTime wall;
  Instant monotonic;
};
ClockReading ReadClocks(Clock& clock);

/// Less than this is nothing to speak of: clocks are set right by as much all the time.
inline constexpr Duration kClockBehindMin = seconds(1);

/// Puts commits and readers in one order: whatever is committed after a moment was given out has a later timestamp. So
/// a moment that is asked for again by its timestamp shows the same.
///
/// The time is that of the wall clock, and never stands still: where that clock is behind, because it was ahead before,
/// the time goes on with the monotonic clock, a little slower, until the wall clock has caught up. From any thread;
/// nothing here suspends or waits long.
class Timeline {
 public:
  /// `newest`: no commit so far is later. `untold`: so much time may have gone on after it without the wall clock, of
  /// which no commit tells. What had expired by then stays so.
  Timeline(Timestamp newest, Duration untold, const ClockReading& clocks);

  /// The newest durable state, now. Requires: something was published.
  Moment Now(const ClockReading& clocks);

  /// The first of `count` timestamps for commits that are on their way until the next Publish or AbandonCommits.
  /// Requires: none are.
  Timestamp BeginCommits(const ClockReading& clocks, uint64_t count);
  /// There was none in the end.
  void AbandonCommits();
  /// Readers see it from now on.
  void Publish(std::shared_ptr<const State> state);

  /// From now on no timestamp is before `at`, whatever the wall clock says. The next commit makes that durable.
  void SkipTo(Timestamp at);

  /// By how much the wall clock is behind the time. Zero where all is well.
  Duration ClockBehind(const ClockReading& clocks);

 private:
  /// Requires: mutex_ is held.
  Timestamp Present(const ClockReading& clocks);

  std::mutex mutex_;
  std::shared_ptr<const State> state_;
  WallTime present_;  ///< The time when monotonic_ was read.
  Instant monotonic_;
  Timestamp newest_;   ///< Given out, to a reader or a commit.
  Timestamp pending_;  ///< The first commit on its way; zero: there is none.
};

}  // namespace orrery::embedded
