#include <algorithm>

#include "raft/models/check.h"

/// Model E: three small questions about time.
///
/// Expiry: a row that was reported as expired must not be seen again. GC: a transaction older than the safe point must
/// not decide, nor be read, as if the removed versions had never been. Timestamps: one that is asked for after another
/// was received is larger.
///
/// Rules, each with the run that breaks without it:
///
///   1. A row is expired if the region's clock says so. A leader that knows a newer time of PD logs it first (E1, E7).
///   2. The safe point is checked in the snapshot that is read, after latches and waiting (E2).
///   3. PD answers a timestamp under a lease of the term in which it was taken, and a new leader begins above the old
///      window (E3, E8, E9).
namespace orrery::models {
namespace {

std::string Store(int i) {
  return std::string("store ") + static_cast<char>('A' + i);
}

/// One row that expires at time 1; two stores, one leads; PD may fall silent. Reads are confirmed and take no time.
struct Expiry {
  struct State {
    uint8_t now = 0, pd_silent = 0, leader = 0, heard[2] = {}, clock = 0, applied[2] = {}, gone = 0, bad = 0;
  };
  bool by_region_clock;
  bool follower_reads;

  const char* Bad(const State& s) const { return s.bad ? "VIOLATION: an expired row is seen again" : nullptr; }
  template <class Emit>
  void Next(const State& s, Emit&& emit) const {
    State n = s;
    if (s.now < 1) n.now = 1, emit(n, [] { return std::string("time passes, the row expires"); });
    n = s, n.pd_silent = !s.pd_silent;
    emit(n, [&] { return std::string(n.pd_silent ? "PD falls silent" : "PD is back"); });
    for (int i = 0; i < 2; ++i) {
      n = s;
      if (!s.pd_silent && s.heard[i] < s.now)
        n.heard[i] = s.now, emit(n, [&] { return Store(i) + " receives PD's time"; });
      n = s;
      if (s.applied[i] < s.clock)
        n.applied[i] = s.clock, emit(n, [&] { return Store(i) + " applies the region's clock"; });
      if (i != s.leader && !follower_reads) continue;
      if (s.applied[i] < s.clock) continue;  // The read index covers all that is committed.
      const bool gone = (by_region_clock ? s.applied[i] : s.heard[i]) >= 1;
      n = s, n.gone |= gone, n.bad = s.gone && !gone;
      emit(n, [&] {
        return Store(i) + (i == s.leader ? " (leader)" : " (follower)") +
               " answers a read: " + (gone ? "expired" : "there it is");
      });
    }
    n = s;
    if (s.clock < s.heard[s.leader])
      n.clock = s.heard[s.leader],
      emit(n, [] { return std::string("the leader logs PD's time as the region's clock"); });
    n = s, n.leader = !s.leader;
    n.heard[n.leader] = s.pd_silent ? 0 : s.now;  // "Takes a fresh one first; without PD nothing expires."
    emit(n, [&] {
      return Store(n.leader) + " becomes the leader" +
             (s.pd_silent ? "; PD is silent, so nothing expires" : " and takes a fresh timestamp");
    });
  }
};

/// A key was put at time 1 and deleted at 4. GC with safe point 6 removes both. A transaction that began at 3 must meet
/// the conflict, or be refused; a read at 3 must see the put, or be refused.
struct Gc {
  struct State {
    uint8_t safe_point = 0, swept = 0, checked = 0, bad = 0;
  };
  bool check_in_snapshot;

  const char* Bad(const State& s) const { return s.bad ? "VIOLATION: it misses versions that were removed" : nullptr; }
  template <class Emit>
  void Next(const State& s, Emit&& emit) const {
    State n = s;
    if (!s.swept)
      n.safe_point = 6, n.swept = 1,
      emit(n, [] { return std::string("an entry is applied: safe point 6, the versions of 1 and 4 are deleted"); });
    n = s;
    if (!s.checked && s.safe_point <= 3)
      n.checked = 1,
      emit(n, [] { return std::string("a request of time 3 arrives, the safe point is 0: it may go on"); });
    n = s;
    if (!s.checked || (check_in_snapshot && s.safe_point > 3)) return;
    n.checked = 0, n.bad = s.swept;
    emit(n, [&] {
      return std::string("it waited for a latch or an index, takes its snapshot and finds ") +
             (s.swept ? "nothing" : "both versions");
    });
  }
};

/// Two PD members. A leader gives numbers out of a window of two that its log holds. Old leaders do not notice.
struct Oracle {
  enum Before { kNothing, kLease, kLeaseOfItsTerm };  // What must hold before a number is answered.
  struct State {
    uint8_t leader = 0, lease = 1, next[2] = {}, end[2] = {2, 0}, window = 2;
    uint8_t taken[2] = {}, term[2] = {};  // By a request at each member: the number + 1, and the end of its window.
    uint8_t floor[2] = {};                // The largest answer when that request came.
    uint8_t answered = 0, bad = 0;
  };
  Before before;
  bool above_window;

  const char* Bad(const State& s) const { return s.bad ? "VIOLATION: a later timestamp is not larger" : nullptr; }
  template <class Emit>
  void Next(const State& s, Emit&& emit) const {
    State n = s;
    if (s.lease) n.lease = 0, emit(n, [] { return std::string("the leader's lease ends"); });
    n = s;
    if (!s.lease && s.window < 10) {
      const int l = n.leader = !s.leader;
      n.lease = 1;
      n.next[l] = above_window ? s.window : static_cast<uint8_t>(s.window - 2);
      n.end[l] = n.window = static_cast<uint8_t>(s.window + 2);
      emit(n, [&] {
        return "member " + std::to_string(l) + " becomes the leader, begins at " + std::to_string(n.next[l]);
      });
    }
    for (int i = 0; i < 2; ++i) {
      const std::string who = "member " + std::to_string(i);
      n = s;
      if (s.taken[i] == 0 && s.next[i] < s.end[i]) {
        n.floor[i] = s.answered;
        n.term[i] = s.end[i];
        n.taken[i] = ++n.next[i];
        emit(n, [&] {
          return who + ", which leads or believes so, gets a request and takes number " + std::to_string(s.next[i]);
        });
      }
      if (s.taken[i] == 0) continue;
      const bool lease = s.leader == i && s.lease;
      const bool may = before == kNothing || (lease && (before == kLease || s.term[i] == s.end[i]));
      n = s;
      n.taken[i] = n.term[i] = n.floor[i] = 0;
      if (may) n.bad = s.taken[i] <= s.floor[i], n.answered = std::max(s.answered, s.taken[i]);
      emit(n, [&] { return who + (may ? " answers " + std::to_string(s.taken[i] - 1) : " gives no answer"); });
    }
  }
};

/// Every run.
int RunAll(int argc, char** argv) {
  Runs runs(argc, argv);
  std::puts("-- As designed");
  runs.Breaks("E1 expiry by the newest timestamp the leader has received",
              Expiry{.by_region_clock = false, .follower_reads = false});
  runs.Breaks("E2 safe point checked when the request arrives", Gc{.check_in_snapshot = false});
  runs.Breaks("E3 timestamp answered if there is a lease afterwards",
              Oracle{.before = Oracle::kLease, .above_window = true});
  std::puts("-- Corrected");
  runs.Holds("E4 expiry by the region's clock, followers read, too",
             Expiry{.by_region_clock = true, .follower_reads = true});
  runs.Holds("E5 safe point checked in the snapshot that is read", Gc{.check_in_snapshot = true});
  runs.Holds("E6 ... a lease of the term in which it was taken",
             Oracle{.before = Oracle::kLeaseOfItsTerm, .above_window = true});
  std::puts("-- Broken on purpose");
  runs.Breaks("E7 followers judge by what they have received",
              Expiry{.by_region_clock = false, .follower_reads = true});
  runs.Breaks("E8 timestamps without a look at the lease", Oracle{.before = Oracle::kNothing, .above_window = true});
  runs.Breaks("E9 a new PD leader begins inside the old window",
              Oracle{.before = Oracle::kLeaseOfItsTerm, .above_window = false});
  return runs.ExitCode();
}

}  // namespace
}  // namespace orrery::models

int main(int argc, char** argv) {
  return orrery::models::RunAll(argc, argv);
}
