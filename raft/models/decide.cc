#include "raft/models/check.h"
#include "raft/models/raft_group.h"
#include "raft/models/register_law.h"

/// Model A: a leader decides before it proposes, and builds on values that it has proposed but not applied.
///
/// Three replicas of one region with real Raft logs, one key, up to four operations (put, delete, compare-and-swap; one
/// that expects what nobody writes is a read). Any replica may be elected at any time by one other; old leaders do not
/// notice. Requests and acknowledgements may come late or never; with Rules::repeats, a request may arrive twice.
/// An operation begins when its first request arrives and ends when an answer leaves: the strictest case.
///
/// Rules, each with the run that breaks without it:
///
///   1. Decide only after applying an entry of your own term, and propose only in the term in which the decision was
///      read: else a new leader builds on a state that lacks acknowledged writes (A15, A17).
///   2. Look at the value that the latch keeps first, take the snapshot second (A4).
///   3. From proposing a split until applying it, decide and propose nothing (A6).
///   4. Judge repeats, epoch and clock as of the end of your log, not of the applied state. A repeat of a write in
///      flight proposes nothing and gets that entry's answer (A10).
///   5. A raw swap whose comparison fails is proposed, too: an entry that closes its number. Answer when it is applied
///      (A9).
///   6. Any other answer without an entry is a read: the leader is confirmed after the request came, also if that had
///      to wait for a value to be applied (A1).
///   7. Term lost: every write that was proposed is "unknown", never "no effect" (A16).
namespace orrery::models {
namespace {

constexpr int kLogMax = 9;
constexpr uint8_t kSplitEntry = 6, kNoOp = 7;

enum class Failed { kAtOnce, kWhenApplied, kConfirmed, kLogged };  // When a failed comparison is answered.
enum class Memory {                                                // How repeated writes are recognised.
  kAtApply,     // The region remembers all; the leader looks at its applied state, as its latches do.
  kAtLogEnd,    // The region remembers all; the leader looks at the state as of its log's end.
  kLastWriter,  // Each key remembers who wrote it last, and nothing else.
  kNewerWins,   // Writes carry timestamps, each key keeps the newest; older writes are taken as overwritten.
};

enum class Looks { kTogether, kLatchFirst, kSnapshotFirst };  // In which order a decision looks at its two sources.

enum class Split {  // Entries behind a split, proposed before it was applied, are of an older epoch: they have no
                    // effect.
  kNone,
  kKeepsValues,  // Latches keep what was proposed until it is applied.
  kDropsValues,  // ... or until the epoch changes.
  kPauses,       // From proposing a split until applying it, the leader decides nothing.
};

struct Rules {
  Failed failed = Failed::kConfirmed;
  Memory memory = Memory::kAtLogEnd;
  Looks looks = Looks::kTogether;
  Split split = Split::kNone;
  bool repeats = false;
  bool own_term_first = true;       // Decide only after an entry of one's own term was applied.
  bool same_term = true;            // A decision is proposed only in the term in which it was read.
  bool loss_means_refused = false;  // Wrong on purpose: who loses its term says "no effect" of what it proposed.
  int operations = 3;
  int terms = 2;
};

struct Entry {
  uint8_t term : 2, op : 4, lost : 1, epoch : 1;  // lost: the entry only notes that the comparison failed.
  bool operator==(const Entry& o) const { return term == o.term && op == o.op && lost == o.lost && epoch == o.epoch; }
};

struct Waiter {                                            // A failed comparison that is not answered yet.
  uint8_t store = 0, index = 0, found = 0, confirmed = 0;  // store: from 1 on; 0: nobody waits.
};

struct Look {                    // A decision that holds the latch and has looked at its first source.
  uint8_t store = 0, value = 0;  // store: from 1 on. value: kNoOp if the latch kept none.
};

struct StateA {
  Op ops[kOps];
  uint8_t requests[kOps] = {};
  uint8_t answered[kOps] = {};
  Waiter waits[kOps][2];
  Look look[kOps];
  uint8_t term[kStores] = {1, 1, 1};
  uint8_t leads[kStores] = {1, 0, 0};
  uint8_t applied[kStores] = {1, 0, 0};  // Of leaders; 0: has not applied an entry of its term yet.
  uint8_t acked[kStores][kStores] = {{1, 1, 1}, {}, {}};
  uint8_t length[kStores] = {1, 1, 1};
  Entry log[kStores][kLogMax] = {};
  uint8_t bad = 0;
  uint8_t pad = 0;
  RegisterLaw law;
};

struct Folded {
  uint8_t value = 0, done = 0, lost = 0;  // done, lost: sets of operations that are remembered.
  uint8_t epoch = 0;
  uint8_t refused = 0;  // Operations whose entry came behind the split.
  uint8_t newest = 0;   // The newest timestamp: operations begin in the order of their numbers.
};

class Decide {
 public:
  using State = StateA;
  explicit Decide(Rules rules) : rules_(rules) {}

  template <class Emit>
  void Start(Emit&& emit) const {
    State s{};
    for (auto& log : s.log) log[0] = Entry{1, kNoOp, 0, 0};
    emit(s, [] { return std::string(); });
  }
  const char* Bad(const State& s) const {
    return s.bad == 0   ? nullptr
           : s.bad == 1 ? "VIOLATION: no order of the operations explains this answer"
                        : "VIOLATION: it said 'no effect', but there is one";
  }

  /// Stores may change names.
  uint64_t Hash(const State& s) const {
    return HashUnderAllNames(s, [&](State& n, const StoreNames& to) {
      RenameReplicas(s, to, n);
      for (auto& of_op : n.waits) {
        for (Waiter& w : of_op) {
          if (w.store != 0) w.store = static_cast<uint8_t>(to[w.store - 1] + 1);
        }
      }
      for (Look& look : n.look) {
        if (look.store != 0) look.store = static_cast<uint8_t>(to[look.store - 1] + 1);
      }
    });
  }

  template <class Emit>
  void Next(const State& s, Emit&& emit) const {
    for (int l = 0; l < kStores; ++l) {
      if (!s.leads[l]) continue;
      for (int op = 0; op < rules_.operations; ++op) Handle(s, l, op, emit);
      for (int f = 0; f < kStores; ++f) Append(s, l, f, emit);
      Apply(s, l, emit);
      if (rules_.split != Split::kNone && s.applied[l] != 0 && s.length[l] < kLogMax &&
          Fold(s, l, s.length[l]).epoch == 0) {
        State n = s;
        AppendOwnEntry(n, l, Entry{s.term[l], kSplitEntry, 0, 0});
        emit(n,
             [&] { return Name(l) + " proposes a split as entry " + std::to_string(n.length[l]) + "; the key stays"; });
      }
    }
    for (int op = 0; op < rules_.operations; ++op) {
      for (int n = 0; n < 2; ++n) Wait(s, op, n, emit);
    }
    for (int c = 0; c < kStores; ++c) {
      for (int v = 0; v < kStores; ++v) Elect(s, c, v, emit);
    }
    if (rules_.memory == Memory::kNewerWins) Begin(s, emit);
  }

 private:
  static std::string Name(int store) { return std::string("store ") + static_cast<char>('A' + store); }
  static std::string Value(int v) {
    return v == 0 ? "nothing" : v == kNever ? "something never written" : "v" + std::to_string(v);
  }
  static std::string Text(const Op& o, int op) {
    const std::string id = "#" + std::to_string(op + 1) + " ";
    if (o.expected == kNever) return id + "read";
    if (o.expected == kAnyValue) return id + (o.desired == 0 ? "delete" : "put " + Value(o.desired));
    return id + "swap " + Value(o.expected) + " for " + Value(o.desired);
  }

  /// What a replica holds that has applied the first `count` entries of store l's log.
  Folded Fold(const State& s, int l, int count) const {
    Folded f;
    for (int i = 0; i < count; ++i) {
      const Entry e = s.log[l][i];
      if (e.op == kSplitEntry) f.epoch = 1;
      if (e.op >= kSplitEntry || (f.done >> e.op & 1)) continue;  // A repeated write has no second effect.
      if (e.epoch != f.epoch) {
        f.refused |= 1 << e.op;
        continue;
      }
      if (rules_.memory == Memory::kNewerWins && e.op < f.newest) continue;
      f.newest = static_cast<uint8_t>(e.op + 1);
      if (rules_.memory >= Memory::kLastWriter) f.done = f.lost = 0;
      f.done |= 1 << e.op;
      if (e.lost)
        f.lost |= 1 << e.op;
      else
        f.value = s.ops[e.op].desired;
    }
    return f;
  }
  /// The value on which the next decision builds. A plain latch keeps what was proposed last.
  uint8_t Basis(const State& s, int l) const {
    if (rules_.memory != Memory::kAtApply) return Fold(s, l, s.length[l]).value;
    const uint8_t latched = Latched(s, l);
    return latched != kNoOp ? latched : Fold(s, l, s.applied[l]).value;
  }
  uint8_t Latched(const State& s, int l) const {
    const uint8_t epoch = Fold(s, l, s.applied[l]).epoch;
    for (int i = s.length[l]; i > s.applied[l]; --i) {
      const Entry e = s.log[l][i - 1];
      if (e.op >= kSplitEntry || e.lost || e.term != s.term[l]) continue;
      if (e.epoch == epoch || rules_.split == Split::kKeepsValues) return s.ops[e.op].desired;
    }
    return kNoOp;
  }

  void Answer(State& s, int op, bool ok, uint8_t found) const {
    if (s.answered[op]) return;  // The client has its answer; later ones are ignored.
    s.answered[op] = 1;
    if (!s.law.Answer(s.ops, op, ok, found)) s.bad = 1;
  }

  /// With timestamps, an operation begins when it gets one, and may arrive after younger ones.
  template <class Emit>
  void Begin(const State& s, Emit&& emit) const {
    int op = 0;
    while (op < rules_.operations && s.ops[op].invoked) ++op;
    if (op == rules_.operations) return;
    for (int expected = 0; expected <= kAnyValue; ++expected) {
      if (expected > op && expected < kNever) continue;
      State n = s;
      n.ops[op] = Op{static_cast<uint8_t>(expected), static_cast<uint8_t>(op + 1), 1};
      emit(n, [&] { return Text(n.ops[op], op) + " begins and takes a timestamp"; });
    }
  }

  template <class Emit>
  void Handle(const State& s, int l, int op, Emit&& emit) const {
    if (s.requests[op] >= (rules_.repeats ? 2 : 1)) return;
    const bool begun = s.ops[op].invoked;
    if (!begun && op > 0 && !s.ops[op - 1].invoked) return;  // Numbered in the order of arrival.
    if (rules_.own_term_first && s.applied[l] == 0) return;
    if (s.length[l] >= kLogMax) return;
    if (rules_.split == Split::kPauses && Fold(s, l, s.length[l]).epoch != Fold(s, l, s.applied[l]).epoch) return;
    if (begun && rules_.looks == Looks::kTogether) return Decided(s, l, op, emit);
    if (rules_.memory == Memory::kNewerWins) return;
    if (rules_.looks != Looks::kTogether) return TwoLooks(s, l, op, emit);
    // A swap that finds what it expects implies all that a put does, so puts need no case of their own.
    State with = s;
    with.ops[op].invoked = 1;
    const uint8_t value = Basis(s, l);
    for (uint8_t expected = 0; expected <= kNever; ++expected) {
      const bool possible =
          expected == value || expected == kNever || (rules_.repeats && expected <= rules_.operations);
      if (!possible || expected == op + 1) continue;
      with.ops[op].expected = expected;
      with.ops[op].desired = static_cast<uint8_t>(op + 1);
      Decided(with, l, op, emit);
      if (!rules_.repeats || expected != value) continue;
      with.ops[op].desired = 0;
      Decided(with, l, op, emit);
    }
  }

  /// A decision may suspend between the latch's value and the engine's. Nobody else decides meanwhile.
  template <class Emit>
  void TwoLooks(const State& s, int l, int op, Emit&& emit) const {
    const bool latch_first = rules_.looks == Looks::kLatchFirst;
    const uint8_t applied = Fold(s, l, s.applied[l]).value, latched = Latched(s, l);
    for (int other = 0; other < kOps; ++other) {
      if (other != op && s.look[other].store == l + 1) return;
    }
    State n = s;
    if (s.look[op].store == 0) {
      n.ops[op].invoked = 1;
      n.look[op] = Look{static_cast<uint8_t>(l + 1), latch_first ? latched : applied};
      return emit(n, [&] {
        return "#" + std::to_string(op + 1) + " reaches " + Name(l) + ", takes the latch and looks at " +
               (latch_first ? "the value it keeps: " + (latched == kNoOp ? "none" : Value(latched))
                            : "the snapshot: " + Value(applied));
      });
    }
    if (s.look[op].store != l + 1) return;
    const uint8_t value = latch_first ? (s.look[op].value != kNoOp ? s.look[op].value : applied)
                                      : (latched != kNoOp ? latched : s.look[op].value);
    n.look[op] = Look{};
    n.ops[op].desired = static_cast<uint8_t>(op + 1);
    for (const uint8_t expected : {value, kNever}) {
      n.ops[op].expected = expected;
      DecidedOn(n, l, op, value, emit);
    }
  }

  template <class Emit>
  void Decided(const State& s, int l, int op, Emit&& emit) const {
    DecidedOn(s, l, op, Basis(s, l), emit);
  }

  template <class Emit>
  void DecidedOn(const State& s, int l, int op, uint8_t value, Emit&& emit) const {
    State n = s;
    const int attempt = n.requests[op]++;
    const Op& o = s.ops[op];
    const auto say = [&](std::string what) {
      return (attempt == 0 ? "" : "a second copy of ") + Text(o, op) + " reaches " + Name(l) + ", leader of term " +
             std::to_string(s.term[l]) + ": " + what;
    };
    const Folded known = Fold(s, l, rules_.memory == Memory::kAtApply ? s.applied[l] : s.length[l]);
    if (rules_.memory == Memory::kNewerWins && op < known.newest && o.expected != kAnyValue) {
      return emit(n, [&] { return say("older than what is there, outcome unknown"); });
    }
    if (known.done >> op & 1) {
      // Took effect before, or will with an entry in flight, whose answer serves for both.
      const Folded applied = Fold(s, l, s.applied[l]);
      if (applied.done >> op & 1) Answer(n, op, !(known.lost >> op & 1), kAnyValue);
      return emit(n, [&] { return say("known already, proposes nothing"); });
    }
    const bool holds = o.expected == kAnyValue || o.expected == value;
    if (holds || rules_.failed == Failed::kLogged) {
      n.log[l][n.length[l]++] =
          Entry{s.term[l], static_cast<uint8_t>(op), static_cast<uint8_t>(!holds), Fold(s, l, s.applied[l]).epoch};
      n.acked[l][l] = n.length[l];
      return emit(n, [&] {
        return say((holds ? "sees " + Value(value) + ", proposes the write as entry "
                          : "sees " + Value(value) + ", proposes 'failed' as entry ") +
                   std::to_string(n.length[l]));
      });
    }
    if (rules_.failed == Failed::kAtOnce) {
      Answer(n, op, false, value);
      return emit(n, [&] { return say("sees " + Value(value) + ", answers 'failed' at once"); });
    }
    const bool in_flight = s.length[l] > s.applied[l];
    n.waits[op][attempt] = Waiter{static_cast<uint8_t>(l + 1), s.length[l], value,
                                  static_cast<uint8_t>(rules_.failed == Failed::kWhenApplied && in_flight)};
    emit(n, [&] { return say("sees " + Value(value) + ", the comparison fails; the answer waits"); });
  }

  template <class Emit>
  void Wait(const State& s, int op, int attempt, Emit&& emit) const {
    const Waiter& w = s.waits[op][attempt];
    if (w.store == 0) return;
    const int l = w.store - 1;
    if (!w.confirmed) {
      int heard = 0;
      for (int f = 0; f < kStores; ++f) heard += s.term[f] <= s.term[l];
      if (heard < 2) return;
      State n = s;
      n.waits[op][attempt].confirmed = 1;
      emit(n, [&] { return "a quorum confirms that " + Name(l) + " still leads, for " + Text(s.ops[op], op); });
    } else if (s.applied[l] >= w.index) {
      State n = s;
      n.waits[op][attempt] = Waiter{};
      Answer(n, op, false, w.found);
      emit(n, [&] { return Name(l) + " answers " + Text(s.ops[op], op) + ": failed, there is " + Value(w.found); });
    }
  }

  template <class Emit>
  void Append(const State& s, int l, int f, Emit&& emit) const {
    if (f == l || s.term[f] > s.term[l]) return;
    State n = s;
    if (s.term[f] < s.term[l]) StepDown(n, f);
    const int same = ReplicateOneEntry(n, l, f);
    emit(n, [&] { return Name(f) + " takes entries up to " + std::to_string(same) + " from " + Name(l); });
  }

  template <class Emit>
  void Apply(const State& s, int l, Emit&& emit) const {
    const int committed = QuorumIndex(s, l);
    int next = s.applied[l] + 1;
    if (s.applied[l] == 0) {
      while (s.log[l][next - 1].term != s.term[l]) ++next;
    }
    if (next > committed) return;
    State n = s;
    n.applied[l] = static_cast<uint8_t>(next);
    const Entry e = s.log[l][next - 1];
    const Folded now = Fold(s, l, next);
    const bool refused = e.op < kOps && (now.refused >> e.op & 1);
    if (refused) {
      n.answered[e.op] = 1;
      if (!n.law.Refuse(e.op)) n.bad = 2;
    } else if (e.op < kOps) {
      Answer(n, e.op, !(now.lost >> e.op & 1), kAnyValue);
    }
    emit(n, [&] {
      return Name(l) + " learns that entry " + std::to_string(next) + " is committed, applies it" +
             (e.op == kSplitEntry ? ", the split"
              : e.op == kNoOp     ? ""
                                  : " and answers " + Text(s.ops[e.op], e.op) +
                                    (refused  ? ": epoch changed, no effect"
                                     : e.lost ? ": failed"
                                              : ": done"));
    });
  }

  template <class Emit>
  void Elect(const State& s, int c, int v, Emit&& emit) const {
    const uint8_t term = static_cast<uint8_t>(std::max({s.term[0], s.term[1], s.term[2]}) + 1);
    if (c == v || s.leads[c] || term > rules_.terms || s.length[c] >= kLogMax) return;
    const int mine = s.log[c][s.length[c] - 1].term, other = s.log[v][s.length[v] - 1].term;
    if (mine < other || (mine == other && s.length[c] < s.length[v])) return;
    State n = s;
    StepDown(n, c);
    StepDown(n, v);
    n.term[c] = n.term[v] = term;
    n.leads[c] = 1;
    AppendOwnEntry(n, c, Entry{term, kNoOp, 0, 0});
    emit(n, [&] {
      return Name(c) + " is elected for term " + std::to_string(term) + " by " + Name(v) + "; its log has " +
             std::to_string(s.length[c]) + " entries";
    });
  }

  void StepDown(State& s, int l) const {
    if (!s.leads[l]) return;
    if (rules_.loss_means_refused) {
      for (int i = std::max<int>(s.applied[l], 1); i < s.length[l]; ++i) {
        const Entry e = s.log[l][i];
        if (e.term != s.term[l] || e.op >= kSplitEntry || s.answered[e.op]) continue;
        s.answered[e.op] = 1;
        if (!s.law.Refuse(e.op)) s.bad = 2;
      }
    }
    s.leads[l] = 0;
    s.applied[l] = 0;
    for (int op = 0; op < kOps; ++op) {
      if (s.look[op].store != l + 1 || !rules_.same_term) continue;
      s.look[op] = Look{};
      s.requests[op] = 2;
    }
    for (uint8_t& a : s.acked[l]) a = 0;
    for (auto& of_op : s.waits) {
      for (Waiter& w : of_op) {
        if (w.store == l + 1) w = Waiter{};
      }
    }
  }

  Rules rules_;
};

/// Every run.
int RunAll(int argc, char** argv) {
  Runs runs(argc, argv);
  const auto holds = [&](const char* name, const Rules& rules) { runs.Holds(name, Decide(rules)); };
  const auto breaks = [&](const char* name, const Rules& rules) { runs.Breaks(name, Decide(rules)); };
  const auto breaks_late = [&](const char* name, const Rules& rules) { runs.BreaksLate(name, Decide(rules)); };
  std::puts("-- Each request arrives at most once; 4 operations, 2 leader changes");
  breaks("A1 as designed: failure answered once the value is applied",
         {.failed = Failed::kWhenApplied, .operations = 4, .terms = 3});
  holds("A2 ... and the leader was confirmed after the request came",
        {.failed = Failed::kConfirmed, .operations = 4, .terms = 3});
  holds("A3 or: the failure is an entry, too", {.failed = Failed::kLogged, .operations = 4, .terms = 3});
  breaks("A4 a decision looks at the snapshot, then at the latch",
         {.failed = Failed::kLogged, .memory = Memory::kAtApply, .looks = Looks::kSnapshotFirst});
  holds("A5 ... at the latch, then at the snapshot",
        {.failed = Failed::kLogged, .memory = Memory::kAtApply, .looks = Looks::kLatchFirst});
  std::puts("-- The region splits, the key stays; 3 operations, 1 leader change");
  breaks("A6 latches keep values until they are applied",
         {.failed = Failed::kLogged, .memory = Memory::kAtApply, .split = Split::kKeepsValues});
  holds("A7 ... or until the epoch changes",
        {.failed = Failed::kLogged, .memory = Memory::kAtApply, .split = Split::kDropsValues});
  holds("A8 simpler: no decisions while a split is in flight", {.failed = Failed::kLogged, .split = Split::kPauses});
  std::puts("-- Requests may arrive twice; 3 operations, 1 leader change");
  breaks_late("A9 as designed: failures are not remembered", {.failed = Failed::kConfirmed, .repeats = true});
  breaks_late("A10 repeats are looked up in the applied state only",
              {.failed = Failed::kLogged, .memory = Memory::kAtApply, .repeats = true});
  holds("A11 failures remembered, repeats looked up to the log's end", {.failed = Failed::kLogged, .repeats = true});
  holds("A18 the same with a split: all final rules together",
        {.failed = Failed::kLogged, .split = Split::kPauses, .repeats = true});
  std::puts("-- Would less memory do?");
  breaks_late("A12 each key remembers its last writer",
              {.failed = Failed::kLogged, .memory = Memory::kLastWriter, .repeats = true});
  breaks("A13 each key keeps its newest timestamp, the newer write wins",
         {.failed = Failed::kLogged, .memory = Memory::kNewerWins, .terms = 1});
  std::puts("-- Broken on purpose");
  breaks("A14 failed comparison answered at once", {.failed = Failed::kAtOnce});
  breaks("A15 decides before it applied an entry of its term", {.memory = Memory::kAtApply, .own_term_first = false});
  breaks("A16 term lost is reported as no effect", {.loss_means_refused = true});
  breaks_late("A17 decided in one term, proposed in another", {.failed = Failed::kLogged,
                                                               .memory = Memory::kAtApply,
                                                               .looks = Looks::kLatchFirst,
                                                               .same_term = false,
                                                               .terms = 3});
  holds("A19 A11 with 2 leader changes", {.failed = Failed::kLogged, .repeats = true, .terms = 3});
  return runs.ExitCode();
}

}  // namespace
}  // namespace orrery::models

int main(int argc, char** argv) {
  return orrery::models::RunAll(argc, argv);
}
