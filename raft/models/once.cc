#include <algorithm>

#include "raft/models/check.h"

/// Model B: no write takes effect twice, and what was reported as "no effect" never has one.
///
/// One client session with two operations on two keys, one region that may split between them. Every write carries
/// (session, number, timestamp) and the lowest unanswered number. Requests and answers may be lost or come late; with
/// Rules::copies a request may arrive again. Comparisons hold or fail as they like (other clients write, too).
/// Model A has shown that a leader who judges as of its log's end foresees exactly what applying will do. So a write is
/// decided and applied in one step here; only the region's clock is seen in flight. One unit of time is the patience:
/// a write is refused once the region's clock is more than one unit ahead of it.
///
/// Rules, each with the run that breaks without it. A write is named by a session and a number; a session by a time
/// and a random number. The time belongs to the session, not to each write (B5, B6).
///
///   1. "Too old" and "below the lowest unanswered number" mean unknown: else a write whose answer was lost is sent
///      under a new number, while the network still delivers the old one (B1, B4).
///   2. A comparison that failed is remembered where the transport copies requests (B12, B13).
///   3. A split copies memory and clock to the child: else that accepts what its parent has forgotten (B7, B8).
///   4. Less memory fails: see decide.cc, A12 and A13.
namespace orrery::models {
namespace {

constexpr int kNumbers = 5;  // Number 0 is never given.
constexpr int kAttempts = 2;
constexpr int kTimes = 4;

enum class Stale { kNewNumber, kNewNumberIfSentOnce, kUnknown };  // What a client does when it is refused as too old.

struct Rules {
  Stale stale = Stale::kUnknown;
  bool copies = true;  // The network may deliver a request twice.
  bool failures_remembered = true;
  bool first_failure_free = false;  // But not that of a first request, which counts only if there was no second.
  bool times_rise = true;           // A higher number never has an older timestamp.
  bool split_copies_memory = true;
  bool split_copies_clock = true;
  bool fresh_start = true;  // A write begins with a timestamp that was just taken.
  bool by_session = false;  // The simpler scheme: the timestamp is the session's, not each write's.
  bool definite = false;    // Also demand: no unknown outcome by refusal if no time has passed since the write began.
};

enum Outcome : uint8_t { kIdle, kWaiting, kDone, kNoEffect, kUnknown, kRefusedUnknown };
enum Answers : uint8_t { kOk = 1, kFailed = 2, kTooOld = 4, kTooLow = 8, kFailedFirst = 16 };

struct Region {
  uint8_t clock = 0, clock_in_flight = 0;
  uint8_t lowest[kTimes] = {};   // By session (its timestamp) in the simpler scheme, else [0] alone.
  uint8_t took = 0, closed = 0;  // Sets of numbers: took effect; comparison failed.
};
struct Number {
  uint8_t op = 0, time = 0, attempts = 0, answers = 0;
  uint8_t message[kAttempts] = {};  // 0: none in flight. Else 1 + lowest unanswered + 8 if sent after the split.
};
struct StateB {
  uint8_t now = 0, split = 0, next = 1, known = 0, bad = 0;
  Region region[2];
  Number number[kNumbers];
  struct {
    uint8_t outcome = kIdle, number = 0, effects = 0, time_passed = 0;
  } op[2];
};

class Once {
 public:
  using State = StateB;
  explicit Once(Rules rules) : rules_(rules) {}

  /// Without what can no longer matter.
  uint64_t Hash(const State& s) const {
    State n = s;
    for (auto& op : n.op) {
      if (op.outcome != kWaiting) op.number = 0;
      if (rules_.definite) continue;
      if (op.outcome == kRefusedUnknown) op.outcome = kUnknown;
      op.time_passed = 0;
    }
    for (int i = 1; i < n.next; ++i) {
      Number& number = n.number[i];
      if (n.op[number.op].number != i) number.attempts = number.answers = 0;
      for (uint8_t& message : number.message) {
        if (message != 0 && (message - 1) / 8 != n.split) message = 0;
      }
      if (number.message[0] < number.message[1]) std::swap(number.message[0], number.message[1]);
    }
    return HashBytes(&n, sizeof n);
  }

  const char* Bad(const State& s) const {
    for (const auto& op : s.op) {
      if (op.effects > 1) return "VIOLATION: a write took effect twice";
      if (op.outcome == kNoEffect && op.effects > 0) return "VIOLATION: reported as 'no effect', but it has one";
      if (op.outcome == kDone && op.effects == 0) return "VIOLATION: reported as done, but it is not";
      if (rules_.definite && op.outcome == kRefusedUnknown && op.effects == 0 && !op.time_passed)
        return "VIOLATION: outcome unknown without need";
    }
    return nullptr;
  }

  template <class Emit>
  void Next(const State& s, Emit&& emit) const {
    for (int i = 0; i < 2; ++i) Client(s, i, emit);
    for (int n = 1; n < s.next; ++n) {
      for (int a = 0; a < kAttempts; ++a) Deliver(s, n, a, emit);
    }
    for (int r = 0; r <= s.split; ++r) Clock(s, r, emit);
    if (s.now + 1 < kTimes) {
      State n = s;
      ++n.now;
      for (auto& op : n.op) op.time_passed |= op.outcome == kWaiting;
      emit(n, [&] { return "PD's time is " + std::to_string(n.now); });
    }
    if (!s.split && s.region[0].clock_in_flight == 0) {
      State n = s;
      n.split = 1;
      if (rules_.split_copies_memory) n.region[1] = s.region[0];
      n.region[1].clock = rules_.split_copies_clock ? s.region[0].clock : 0;
      emit(n, [] { return std::string("the region splits: key 2 moves to the child"); });
    }
  }

 private:
  static std::string Write(const State& s, int n) {
    return "write " + std::to_string(s.number[n].op + 1) + " (number " + std::to_string(n) + ", time " +
           std::to_string(s.number[n].time) + ")";
  }

  void Send(State& s, int n) const {
    int lowest = n;
    for (const auto& op : s.op) {
      const bool same = !rules_.by_session || s.number[op.number].time == s.number[n].time;
      if (op.outcome == kWaiting && same) lowest = std::min<int>(lowest, op.number);
    }
    s.number[n].message[s.number[n].attempts++] = static_cast<uint8_t>(1 + lowest + 8 * s.split);
  }
  /// A new number for the operation, with a timestamp of at least `from`, and the first request.
  template <class Emit>
  void Begin(const State& s, int i, uint8_t from, const char* why, Emit&& emit) const {
    if (s.next == kNumbers) return;
    for (uint8_t time = rules_.fresh_start   ? s.now
                        : !rules_.times_rise ? 0
                                             : std::max(from, s.known);
         time <= s.now; ++time) {
      State n = s;
      n.known = time;
      n.number[n.next].op = static_cast<uint8_t>(i);
      n.number[n.next].time = time;
      n.op[i].number = n.next;
      n.op[i].outcome = kWaiting;
      Send(n, n.next++);
      emit(n, [&] { return why + Write(n, n.op[i].number); });
    }
  }

  template <class Emit>
  void Client(const State& s, int i, Emit&& emit) const {
    const auto& op = s.op[i];
    if (op.outcome == kIdle) return Begin(s, i, 0, "the client sends ", emit);
    if (op.outcome != kWaiting) return;
    const Number& number = s.number[op.number];
    const auto end = [&](Outcome outcome, const char* what) {
      State n = s;
      n.op[i].outcome = outcome;
      emit(n, [&] { return "the client " + (what + Write(s, op.number)); });
    };
    if (number.attempts < kAttempts) {
      State n = s;
      Send(n, op.number);
      emit(n, [&] { return "the client repeats " + Write(s, op.number); });
    }
    end(kUnknown, "gives up (outcome unknown) ");
    if (number.answers & kOk) end(kDone, "receives 'done' of ");
    if ((number.answers & kFailedFirst) && number.attempts == 1) end(kNoEffect, "receives 'comparison failed' of ");
    if (number.answers & kFailed) end(kNoEffect, "receives 'comparison failed' of ");
    if (number.answers & kTooLow) end(kUnknown, "receives 'number too low' of ");
    if (!(number.answers & kTooOld)) return;
    if (rules_.stale == Stale::kNewNumber || (rules_.stale == Stale::kNewNumberIfSentOnce && number.attempts == 1)) {
      Begin(s, i, s.region[s.split ? i : 0].clock,
            "the client receives 'too old, no effect' and sends it under a new number: ", emit);
    } else {
      end(kRefusedUnknown, "receives 'too old' (outcome unknown) of ");
    }
  }

  static bool Old(uint8_t time, uint8_t clock) { return time + 1 < clock; }

  void SetClock(const State& s, Region& r, uint8_t clock) const {
    r.clock = clock;
    r.clock_in_flight = 0;
    for (int n = 1; n < kNumbers; ++n) {
      if (!Old(s.number[n].time, clock)) continue;
      r.took &= static_cast<uint8_t>(~(1 << n));
      r.closed &= static_cast<uint8_t>(~(1 << n));
    }
    if (rules_.by_session) {
      for (uint8_t t = 0; t < kTimes; ++t) {
        if (Old(t, clock)) r.lowest[t] = 0;
      }
    } else if ((r.took | r.closed) == 0) {
      r.lowest[0] = 0;
    }
  }

  template <class Emit>
  void Clock(const State& s, int r, Emit&& emit) const {
    const std::string who = r == 0 ? "the region" : "the child";
    if (s.region[r].clock_in_flight == 0) {
      if (s.region[r].clock == s.now) return;
      State n = s;
      n.region[r].clock_in_flight = s.now;
      return emit(n, [&] { return who + "'s leader proposes the clock " + std::to_string(s.now); });
    }
    State n = s;
    SetClock(n, n.region[r], s.region[r].clock_in_flight);
    emit(n, [&] {
      return who + " applies the clock " + std::to_string(n.region[r].clock) +
             " and forgets what is older than its patience";
    });
    n = s;
    n.region[r].clock_in_flight = 0;
    emit(n, [&] { return who + " gets a new leader, the proposed clock is lost"; });
  }

  template <class Emit>
  void Deliver(const State& s, int number, int attempt, Emit&& emit) const {
    const uint8_t message = s.number[number].message[attempt];
    if (message == 0 || (message - 1) / 8 != s.split) return;  // Of an older epoch: refused, changes nothing.
    const uint8_t time = s.number[number].time, lowest = (message - 1) % 8;
    const int op = s.number[number].op;
    const int r = s.split ? op : 0;
    const uint8_t bit = static_cast<uint8_t>(1 << number);
    State n = s;
    Region& region = n.region[r];
    if (!rules_.copies) n.number[number].message[attempt] = 0;
    const auto answer = [&](Answers what, const char* text) {
      State a = n;
      a.number[number].answers |= what;
      emit(a, [&] {
        return (r == 0 ? "the region gets " : "the child gets ") + Write(s, number) +
               (attempt == 0 ? ": " : ", the repeat: ") + text;
      });
    };
    if (Old(time, std::max(region.clock, region.clock_in_flight))) return answer(kTooOld, "refused as too old");
    if (region.clock_in_flight != 0)
      SetClock(n, region, region.clock_in_flight);  // It stands before this write in the log.
    if (region.took & bit) return answer(kOk, "took effect before, answers 'done'");
    if (region.closed & bit) return answer(kFailed, "failed before, answers 'failed'");
    uint8_t& remembered_lowest = region.lowest[rules_.by_session ? time : 0];
    if (number < remembered_lowest) return answer(kTooLow, "refused, its number is below the lowest unanswered");
    const State untouched = n;
    remembered_lowest = std::max(remembered_lowest, lowest);
    for (int i = 1; i < lowest; ++i) {
      if (rules_.by_session && s.number[i].time != time) continue;
      region.took &= static_cast<uint8_t>(~(1 << i));
      region.closed &= static_cast<uint8_t>(~(1 << i));
    }
    const State noted = n;
    region.took |= bit;
    if (n.op[op].effects < 2) ++n.op[op].effects;
    answer(kOk, "takes effect");
    if (rules_.first_failure_free && attempt == 0) {
      n = untouched;
      return answer(kFailedFirst, "its comparison fails, nothing is logged");
    }
    n = rules_.failures_remembered ? noted : untouched;
    if (rules_.failures_remembered) n.region[r].closed |= bit;
    answer(kFailed, "its comparison fails");
  }

  Rules rules_;
};

/// Every run.
int RunAll(int argc, char** argv) {
  Runs runs(argc, argv);
  const auto holds = [&](const char* name, const Rules& rules) { runs.Holds(name, Once(rules)); };
  const auto breaks = [&](const char* name, const Rules& rules) { runs.Breaks(name, Once(rules)); };
  const auto breaks_late = [&](const char* name, const Rules& rules) { runs.BreaksLate(name, Once(rules)); };
  std::puts("-- As designed");
  breaks("B1 sent once and too old: sent again under a new number",
         {.stale = Stale::kNewNumberIfSentOnce, .fresh_start = false});
  breaks("B2 failed comparisons are not remembered, no copies", {.copies = false, .failures_remembered = false});
  breaks("B3 idle client: unknown without need", {.copies = false, .fresh_start = false, .definite = true});
  std::puts("-- Broken on purpose");
  breaks("B4 too old always means no effect, no copies",
         {.stale = Stale::kNewNumber, .copies = false, .fresh_start = false});
  breaks_late("B5 a higher number has an older timestamp", {.times_rise = false, .fresh_start = false});
  holds("B6 the same with the timestamp of the session",
        {.times_rise = false, .fresh_start = false, .by_session = true});
  breaks("B7 the child begins without the memory", {.split_copies_memory = false});
  breaks_late("B8 the child begins with the memory, but a clock of 0", {.split_copies_clock = false});
  std::puts("-- Corrected: too old means unknown, a write begins with a fresh timestamp, failures are remembered");
  holds("B9 timestamp of each write", {.definite = true});
  holds("B10 simpler: timestamp of the session", {.by_session = true, .definite = true});
  holds("B11 as designed, in a network that never copies",
        {.stale = Stale::kNewNumberIfSentOnce, .copies = false, .fresh_start = false});
  holds("B12 a first request's failure is not logged, no copies",
        {.copies = false, .first_failure_free = true, .by_session = true, .definite = true});
  breaks("B13 the same with copies", {.first_failure_free = true, .by_session = true});
  return runs.ExitCode();
}

}  // namespace
}  // namespace orrery::models

int main(int argc, char** argv) {
  return orrery::models::RunAll(argc, argv);
}
