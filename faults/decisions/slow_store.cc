#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <vector>

#include "faults/decisions/subjects.h"
#include "server/store/slow_verdict.h"

// The times are those of docs/operate/operations.md, "Where leaders go", in milliseconds.

namespace orrery::faults::decisions {
namespace {

using clusterpb::Fitness;

/// Returns true if `own` takes more than twice the time plus the margin of most stores that can be compared with it.
bool LagsBehindMost(const Fitness& own, const std::vector<Fitness>& others, uint64_t (Fitness::*figure_us)() const,
                    uint64_t margin_ms) {
  const uint64_t own_ms = (own.*figure_us)() / 1000;
  int votes = 0;
  for (const Fitness& other : others) {
    const uint64_t other_ms = (other.*figure_us)() / 1000;
    if (other_ms != 0 && (other_ms <= 500 || own_ms > 500)) votes += own_ms > 2 * other_ms + margin_ms ? 1 : -1;
  }
  return votes > 0;
}

/// Follows the verdicts about one store, and checks each against the measurements so far.
struct SlownessHistory {
  static int64_t RecoveryMs(int episode, bool is_awaited) {
    if (is_awaited) return episode == 1 ? 0 : 30'000;
    return episode > 5 ? 600'000 : 15'000 << episode;
  }

  void Check(const SlowVerdict& verdict, int64_t passed_ms, Fitness::Slowness lag, const std::vector<Fitness>& others) {
    const bool lags = lag != Fitness::NOT_SLOW;
    const bool is_slow = verdict.slowness() != Fitness::NOT_SLOW;
    if (!others.empty()) excess_ms = std::clamp<int64_t>(excess_ms + (lags ? passed_ms : -passed_ms), 0, 8000);
    if (!lags) well_ms += passed_ms;
    if (before == Fitness::NOT_SLOW) {
      const size_t healthy = std::ranges::count(others, Fitness::NOT_SLOW, &Fitness::slowness);
      const bool is_due = lags && excess_ms == 8000;
      ORRERY_ASSERT(verdict.slowness() == (is_due && 2 * healthy > others.size() ? lag : Fitness::NOT_SLOW));
      if (is_due) trial.Saw(!is_slow ? "too many are slow" : (lag == Fitness::DISK ? "slow disk" : "slow network"));
      // Earlier episodes count for at least the longest recovery time, and for at most twice that.
      if (is_slow) episode_min = well_ms < 600'000 ? episode_min + 1 : 1;
      if (is_slow) episode_max = well_ms < 1'200'000 ? episode_max + 1 : 1;
      if (is_slow && well_ms >= 1'200'000) trial.Saw("episodes forgotten");
    } else if (const bool is_awaited = std::ranges::any_of(others, &Fitness::slow_next); is_slow) {
      ORRERY_ASSERT(verdict.slowness() == before && (lags || well_ms < RecoveryMs(episode_max, is_awaited)));
    } else {
      ORRERY_ASSERT(!lags && well_ms >= RecoveryMs(episode_min, is_awaited));
      trial.Saw(fmt::format("{} {}", is_awaited ? "gives way" : "recovers", episode_min == 1 ? "first" : "again"));
      if (!is_awaited && episode_min > 5) trial.Saw("longest recovery");
    }
    ORRERY_ASSERT(verdict.is_next() == (!is_slow && excess_ms == 8000));
    if (is_slow && lags) well_ms = 0;
    before = verdict.slowness();
  }

  Trial& trial;
  Fitness::Slowness before = Fitness::NOT_SLOW;
  int64_t excess_ms = 0;  ///< By how much the time of lagging exceeds that of keeping up, at most 8 s.
  int64_t well_ms = 0;    ///< For how long the store has kept up since it last lagged as a slow store.
  int episode_min = 0;    ///< The least number that the latest episode of slowness may have, counted from 1.
  int episode_max = 0;    ///< The greatest number that the latest episode of slowness may have.
};

void TrySlowStore(Trial& trial) {
  Random& random = trial.random;
  const uint64_t margin_ms = std::array{25, 25, 25, 1, 400, 0}[random.Below(6)];
  trial.Note(fmt::format("the margin is {} ms", margin_ms));
  SlowVerdict verdict{milliseconds(margin_ms)};
  SlownessHistory history{trial};
  for (int phase = 0; phase < 150; ++phase) {
    const uint64_t usual_ms = 1 + random.Skewed(300);
    const uint64_t limit_ms = 2 * usual_ms + margin_ms;
    const auto measure = [&](const char* whose, double unusual) {
      const std::array<uint64_t, 6> times_ms = {0, limit_ms, limit_ms + 1, 500, 501, 5000};
      Fitness fitness;
      fitness.set_round_trip_us(1000 * (random.Chance(unusual) ? times_ms[random.Below(6)] : usual_ms));
      fitness.set_sync_us(1000 * (random.Chance(unusual) ? times_ms[random.Below(6)] : usual_ms));
      if (random.Chance(0.2)) fitness.set_slowness(random.Chance(0.5) ? Fitness::DISK : Fitness::NETWORK_OR_CPU);
      fitness.set_slow_next(random.Chance(0.05));
      trial.Note(fmt::format("{}: round trip {} us, fsync {} us, slowness {}, next {}", whose, fitness.round_trip_us(),
                             fitness.sync_us(), static_cast<int>(fitness.slowness()), fitness.slow_next()));
      return fitness;
    };
    const Fitness own = measure("this store", 0.5);
    std::vector<Fitness> others(random.Below(6));
    std::vector<const Fitness*> pointers;
    for (Fitness& other : others) pointers.push_back(&(other = measure("another store", 0.25)));
    const uint64_t late_ms = random.Chance(0.15) ? 2 * margin_ms + random.Below(2) : 0;
    Fitness::Slowness lag = Fitness::NOT_SLOW;
    if (LagsBehindMost(own, others, &Fitness::sync_us, margin_ms)) lag = Fitness::DISK;
    if (LagsBehindMost(own, others, &Fitness::round_trip_us, margin_ms) || late_ms > 2 * margin_ms)
      lag = Fitness::NETWORK_OR_CPU;
    if (margin_ms == 0 || others.empty()) lag = Fitness::NOT_SLOW;
    const int64_t passed_ms = std::array{500, 1000, 4000, 15'000, 30'000, 150'000}[random.Below(6)];
    // A phase ends when the verdict changes, so that relapses follow each other closely.
    const Fitness::Slowness first = verdict.slowness();
    for (uint64_t polls = 1 + random.Below(10); polls > 0 && verdict.slowness() == first; --polls) {
      verdict.Update(milliseconds(passed_ms), own, pointers, milliseconds(late_ms));
      trial.Note(fmt::format("  after {} ms with timers {} ms late: slowness {}", passed_ms, late_ms,
                             static_cast<int>(verdict.slowness())));
      history.Check(verdict, passed_ms, lag, others);
    }
  }
}

}  // namespace

Subject SlowStoreSubject() {
  return {
      .name = "slow-store",
      .law = "a store that lags for 8 s is slow unless half of the stores are, and recovers later after each relapse",
      .run = TrySlowStore,
      .states = 3,
      .cases = {"slow disk", "slow network", "too many are slow", "recovers first", "recovers again",
                "longest recovery", "gives way first", "gives way again", "episodes forgotten"}};
}

}  // namespace orrery::faults::decisions
