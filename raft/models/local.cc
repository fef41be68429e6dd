#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "raft/models/check.h"

/// Model L: transactions that run at the leader of their region, and reads without a timestamp. It continues model G,
/// whose rules for one-phase commit and leader changes it assumes.
///
/// There are two keys, each on a store of its own or both on one. Every operation of a cast runs once. When all have
/// ended, their results must be those of some serial order that respects real time, and in which time never runs back.
///
/// Rules, each with the run that breaks without it. "Largest" is a store's largest read timestamp.
///
///   1. A writer takes a timestamp after its command arrived (L5), and raises the largest when it reads (L6).
///   2. It latches the keys that it only read (L7) and checks them for newer versions (L8). They need no lock record.
///   3. An untimed read refuses a latched key (L9), and a version that a new transaction might not see (L10).
///   4. A writer whose region answered an untimed read since the store last asked for a timestamp asks again, under
///      its latches (L11). Otherwise it could commit below a version of another region that the same client saw first.
///   5. A record that expires is read with a timestamp, and who found it alive commits before its expiry (L12).
namespace orrery::models {
namespace {

constexpr int kKeys = 2;
constexpr size_t kOperationsMax = 5;
constexpr uint8_t kA = 1;
constexpr uint8_t kB = 2;
constexpr uint8_t kInitial = 10;  // In place of a writer.
constexpr uint8_t kExpired = 11;
constexpr uint8_t kLast = 12;  // In place of a timestamp.

struct Operation {
  uint8_t reads = 0;   // Keys, as bits.
  uint8_t writes = 0;  // Likewise. All keys of a writer lie on one store.
  bool untimed = false;
  bool pushes = false;  // It reads as of a timestamp that is still to be given out.
};

struct Rules {
  std::vector<Operation> cast;
  bool one_store = false;
  uint8_t expiry = 0;  // Of the first value of key A; 0: none.
  bool fresh_start = true;
  bool reads_raise = true;
  bool latches_reads = true;
  bool checks_reads = true;
  bool untimed_minds_latches = true;
  bool untimed_minds_future = true;
  bool covers_untimed = true;
  bool commits_before_expiry = true;
};

enum Step : uint8_t { kIdle, kReading, kLatched, kCovered, kProposed, kApplied, kDone, kFailed };

struct Progress {
  uint8_t step = kIdle, start = 0, commit = 0;
  uint8_t after = 0;  // The operations that had ended when it began, as bits.
  uint8_t seen[kKeys] = {};
  uint8_t has_read = 0;  // Keys, as bits.
};

class Local {
 public:
  struct State {
    uint8_t tso = 1;
    uint8_t largest[kKeys] = {1, 1};  // These four by store.
    uint8_t known[kKeys] = {1, 1};    // The newest timestamp that it has received.
    uint8_t marks[kKeys] = {};        // Untimed reads so far.
    uint8_t covered[kKeys] = {};      // Those before its last request for a timestamp.
    Progress of[kOperationsMax];
  };

  explicit Local(Rules rules) : r_(std::move(rules)) {}

  const char* Bad(const State& s) const {
    uint8_t done = 0;
    for (size_t i = 0; i < r_.cast.size(); ++i) {
      if (s.of[i].step < kDone) return nullptr;
      if (s.of[i].step == kDone) done |= Bit(i);
    }
    return HasOrder(s, done, {kInitial, kInitial}) ? nullptr : "VIOLATION: no serial order gives these results";
  }
  template <class Emit>
  void Next(const State& s, Emit&& emit) const {
    for (size_t i = 0; i < r_.cast.size(); ++i) {
      State n = s;
      const std::string what = r_.cast[i].untimed ? ReadUntimed(n, i) : Advance(n, i);
      if (!what.empty()) emit(n, [&] { return "operation " + std::to_string(i) + " " + what; });
    }
  }

 private:
  static uint8_t Bit(size_t i) { return static_cast<uint8_t>(1U << i); }
  int StoreOf(int key) const { return r_.one_store ? 0 : key; }
  int HomeOf(size_t i) const { return StoreOf(((r_.cast[i].reads | r_.cast[i].writes) & kA) != 0 ? 0 : 1); }
  uint8_t LatchesOf(size_t i) const { return r_.cast[i].writes | (r_.latches_reads ? r_.cast[i].reads : 0); }

  bool IsLatched(const State& s, uint8_t keys) const {
    for (size_t i = 0; i < r_.cast.size(); ++i) {
      if (s.of[i].step >= kLatched && s.of[i].step <= kProposed && (LatchesOf(i) & keys) != 0) return true;
    }
    return false;
  }
  /// The writer of the newest version at or below `at`, among those that have come as far as `least`.
  uint8_t Newest(const State& s, int key, uint8_t at, Step least = kApplied) const {
    uint8_t newest = kInitial;
    for (size_t i = 0; i < r_.cast.size(); ++i) {
      const Progress& p = s.of[i];
      if ((r_.cast[i].writes & Bit(key)) == 0 || p.step < least || p.step == kFailed || p.commit > at) continue;
      if (p.commit > CommitOf(s, newest)) newest = static_cast<uint8_t>(i);
    }
    return newest;
  }
  static uint8_t CommitOf(const State& s, uint8_t writer) { return writer == kInitial ? 0 : s.of[writer].commit; }
  bool Expires(int key, uint8_t writer) const { return key == 0 && writer == kInitial && r_.expiry != 0; }
  void Begin(State& s, size_t i) const {
    for (size_t other = 0; other < r_.cast.size(); ++other) {
      if (s.of[other].step == kDone) s.of[i].after |= Bit(other);
    }
  }
  static uint8_t TakeTimestamp(State& s, int store) {
    s.covered[store] = s.marks[store];
    return s.known[store] = ++s.tso;
  }

  std::string ReadUntimed(State& s, size_t i) const {
    if (s.of[i].step != kIdle) return "";
    const int key = r_.cast[i].reads == kA ? 0 : 1;
    const uint8_t writer = Newest(s, key, kLast);
    const bool refused = (r_.untimed_minds_latches && IsLatched(s, Bit(key))) ||
                         (r_.untimed_minds_future && CommitOf(s, writer) > s.known[StoreOf(key)] + 1) ||
                         Expires(key, writer);
    Begin(s, i);
    s.of[i].step = refused ? kFailed : kDone;
    if (refused) return "cannot read without a timestamp";
    s.of[i].seen[key] = writer;
    ++s.marks[StoreOf(key)];
    return "reads version " + std::to_string(CommitOf(s, writer)) + " without a timestamp";
  }

  /// Empty: it has ended, or has to wait.
  std::string Advance(State& s, size_t i) const {
    Progress& p = s.of[i];
    const Operation& operation = r_.cast[i];
    const int home = HomeOf(i);
    switch (p.step) {
      case kIdle:
        Begin(s, i);
        p.step = kReading;
        p.start = operation.pushes        ? s.tso + 3
                  : operation.writes == 0 ? ++s.tso
                  : r_.fresh_start        ? TakeTimestamp(s, home)
                                          : s.known[home];
        return "begins at " + std::to_string(p.start);
      case kReading: return Read(s, i);
      case kLatched:
        p.step = kCovered;
        if (!r_.covers_untimed || s.covered[home] == s.marks[home]) return "needs no further timestamp";
        s.largest[home] = std::max(s.largest[home], TakeTimestamp(s, home));
        return "takes timestamp " + std::to_string(s.tso) + " for earlier untimed reads";
      case kCovered: return Decide(s, i);
      case kProposed: p.step = kApplied; return "is applied, and releases its latches";
      case kApplied:
        if (p.commit > s.tso + 1) return "waits for timestamp " + std::to_string(++s.tso);
        p.step = kDone;
        return "is acknowledged";
      default: return "";
    }
  }

  std::string Read(State& s, size_t i) const {
    Progress& p = s.of[i];
    const Operation& operation = r_.cast[i];
    for (int key = 0; key < kKeys; ++key) {
      if ((operation.reads & Bit(key)) == 0 || (p.has_read & Bit(key)) != 0) continue;
      const uint8_t writer = Newest(s, key, p.start);
      if (writer != Newest(s, key, p.start, kProposed)) return "";  // A lock in memory.
      uint8_t& largest = s.largest[StoreOf(key)];
      if (r_.reads_raise) largest = std::max(largest, p.start);
      p.seen[key] = Expires(key, writer) && p.start >= r_.expiry ? kExpired : writer;
      p.has_read |= Bit(key);
      return "reads version " + std::to_string(CommitOf(s, writer)) + " of key " + std::to_string(key);
    }
    if (operation.writes != 0 && IsLatched(s, LatchesOf(i))) return "";
    p.step = operation.pushes ? kFailed : operation.writes == 0 ? kDone : kLatched;
    return operation.writes == 0 ? "ends" : "takes its latches";
  }

  std::string Decide(State& s, size_t i) const {
    Progress& p = s.of[i];
    const uint8_t checked = r_.cast[i].writes | (r_.checks_reads ? r_.cast[i].reads : 0);
    const auto commit = static_cast<uint8_t>(std::max(s.largest[HomeOf(i)], p.start) + 1);
    bool fails = r_.commits_before_expiry && Expires(0, p.seen[0]) && commit >= r_.expiry;
    for (int key = 0; key < kKeys; ++key) {
      fails = fails || ((checked & Bit(key)) != 0 && CommitOf(s, Newest(s, key, kLast)) > p.start);
    }
    p.step = fails ? kFailed : kProposed;
    p.commit = fails ? 0 : commit;
    return fails ? "conflicts" : "proposes its commit at " + std::to_string(commit);
  }

  /// Whether the operations `left` can run in some order on `values`. The first value of A may expire at any point.
  bool HasOrder(const State& s, uint8_t left, std::array<uint8_t, kKeys> values) const {
    if (left == 0) return true;
    if (Expires(0, values[0]) && HasOrder(s, left, {kExpired, values[1]})) return true;
    for (size_t i = 0; i < r_.cast.size(); ++i) {
      bool fits = (left & Bit(i)) != 0 && (s.of[i].after & left) == 0;
      std::array<uint8_t, kKeys> next = values;
      for (int key = 0; key < kKeys; ++key) {
        fits = fits && ((r_.cast[i].reads & Bit(key)) == 0 || s.of[i].seen[key] == values[key]);
        if ((r_.cast[i].writes & Bit(key)) != 0) next[key] = static_cast<uint8_t>(i);
      }
      if (fits && HasOrder(s, left & ~Bit(i), next)) return true;
    }
    return false;
  }

  Rules r_;
};

Local Without(Rules rules, bool Rules::*rule) {
  rules.*rule = false;
  return Local(std::move(rules));
}

int RunAll(int argc, char** argv) {
  Runs runs(argc, argv);
  const Operation get_a{.reads = kA, .untimed = true};
  const Operation get_b{.reads = kB, .untimed = true};
  const Operation get_both{.reads = kA | kB};
  const Rules two_stores{.cast = {{.writes = kA}, {.writes = kB}, get_a, get_b, get_both}};
  const Rules skew{.cast = {{.reads = kA, .writes = kB}, {.reads = kB, .writes = kA}, get_a, get_both},
                   .one_store = true};
  const Rules pushed{.cast = {{.writes = kA}, {.reads = kA, .pushes = true}, get_a, {.reads = kA}}};
  const Rules renewal{.cast = {{.reads = kA, .writes = kA}, {.reads = kA}, get_a, {.reads = kB}}, .expiry = 4};
  runs.Holds("L1 two writers on two stores, with untimed reads and a snapshot", Local(two_stores));
  runs.Holds("L2 each writer reads what the other writes", Local(skew));
  runs.Holds("L3 a read from the future pushes a commit", Local(pushed));
  runs.Holds("L4 a key is renewed while it expires", Local(renewal));
  runs.Breaks("L5 a writer uses a timestamp from before its command", Without(two_stores, &Rules::fresh_start));
  runs.Breaks("L6 reads do not raise the largest", Without(renewal, &Rules::reads_raise));
  runs.Breaks("L7 keys that were only read are not latched", Without(skew, &Rules::latches_reads));
  runs.Breaks("L8 ... or not checked", Without(skew, &Rules::checks_reads));
  runs.Breaks("L9 an untimed read ignores latches", Without(two_stores, &Rules::untimed_minds_latches));
  runs.Breaks("L10 ... or returns a version from the future", Without(pushed, &Rules::untimed_minds_future));
  runs.Breaks("L11 writers ignore earlier untimed reads", Without(two_stores, &Rules::covers_untimed));
  runs.Breaks("L12 a renewal commits after the expiry", Without(renewal, &Rules::commits_before_expiry));
  return runs.ExitCode();
}

}  // namespace
}  // namespace orrery::models

int main(int argc, char** argv) {
  return orrery::models::RunAll(argc, argv);
}
