#include "raft/models/check.h"
#include "raft/models/merge_replicas.h"
#include "raft/models/merge_state.h"
#include "raft/models/raft_group.h"
#include "raft/models/register_law.h"

/// Model F: reads and writes of one key while its region (the source) is merged into another (the target).
///
/// Three stores with the source's real log. Its leader logs "freeze"; the target then logs "absorb" and serves the key,
/// or "abandon", and the source logs "thaw". The target is a plain register: model A speaks for what happens inside.
/// Leases and reads are those of model C.
///
/// The rule, with the runs that break without it: the target logs `absorb` only when all members of the source hold the
/// same freeze entry, index and term, and a replica of the source has applied it (F1, F7). The source thaws only after
/// the target has abandoned (F6), and pauses lease reads from proposing the freeze (F5).
///
/// The product waits for more, until all members have applied the freeze durably: merge_replicas.h. What the target
/// takes over beside the rows is in merge_state.h.
namespace orrery::models {
namespace {

constexpr int kLogMax = 7;
constexpr uint8_t kFreeze = 5, kThaw = 6, kNoOp = 7;

enum class Absorbs {  // What the target waits for.
  kAllHold,           // Every member has reported that it holds a freeze of this attempt.
  kAllHoldOne,        // ... the same entry.
  kApplied,           // ... and a replica of the source has applied it.
};

struct Rules {
  Absorbs absorbs = Absorbs::kApplied;
  bool lease_paused = true;        // No lease reads from proposing the freeze until applying it.
  bool thaw_after_abandon = true;  // If false, the source thaws when it has waited long enough.
  bool lease_reads = true;
  bool index_reads = true;
  int operations = 2;
  int terms = 2;
};

struct Entry {
  uint8_t term : 3, what : 5;  // An operation, kFreeze, kThaw or kNoOp.
  bool operator==(const Entry& o) const { return term == o.term && what == o.what; }
};
enum Phase : uint8_t { kNone, kArrived, kConfirmed, kTaken };
struct Read {
  uint8_t phase = kNone, store = 0, by_lease = 0, term = 0, index = 0, value = 0;
};

struct StateF {
  Op ops[kOps];
  Read reads[kOps];
  uint8_t answered[kOps] = {};
  uint8_t term[kStores] = {1, 1, 1}, leads[kStores] = {1, 0, 0}, lease[kStores] = {}, commit[kStores] = {1, 0, 0};
  uint8_t applied[kStores] = {1, 1, 1}, length[kStores] = {1, 1, 1}, acked[kStores][kStores] = {{1, 1, 1}, {}, {}};
  Entry log[kStores][kLogMax] = {};
  uint8_t held[kStores] = {};  // The term of the freeze that each member has reported to hold.
  uint8_t decided = 0;         // By the target: 1 absorb, 2 abandon.
  uint8_t target_value = 0, bad = 0;
  RegisterLaw law;
};

class Merge {
 public:
  using State = StateF;
  explicit Merge(Rules rules) : rules_(rules) {}

  template <class Emit>
  void Start(Emit&& emit) const {
    State s{};
    for (auto& log : s.log) log[0] = Entry{1, kNoOp};
    s.lease[0] = rules_.lease_reads;
    emit(s, [] { return std::string(); });
  }
  const char* Bad(const State& s) const {
    return s.bad ? "VIOLATION: no order of the operations explains this answer" : nullptr;
  }

  uint64_t Hash(const State& s) const {
    return HashUnderAllNames(s, [&](State& n, const StoreNames& to) {
      RenameReplicas(s, to, n);
      for (int i = 0; i < kStores; ++i) n.held[to[i]] = s.held[i];
      for (Read& r : n.reads) {
        if (r.phase != kNone) r.store = to[r.store];
      }
    });
  }

  template <class Emit>
  void Next(const State& s, Emit&& emit) const {
    for (int i = 0; i < kStores; ++i) {
      for (int j = 0; j < kStores; ++j) {
        if (j != i) Elect(s, i, j, emit);
        if (j != i && s.leads[i]) Append(s, i, j, emit);
      }
      Commit(s, i, emit);
      Apply(s, i, emit);
      LeaseChange(s, i, emit);
      Steps(s, i, emit);
      Arrive(s, i, emit);
    }
    for (int op = 0; op < rules_.operations; ++op) Reading(s, op, emit);
    Target(s, emit);
  }

 private:
  struct Folded {
    uint8_t value = 0, frozen = 0, freeze = 0, refused = 0;  // freeze: index of the first.
  };
  /// A store's state after the first `count` entries. A second freeze of the attempt changes nothing.
  static Folded Fold(const State& s, int i, int count) {
    Folded f;
    for (int n = 0; n < count; ++n) {
      const uint8_t what = s.log[i][n].what;
      if (what == kFreeze && f.freeze == 0) f.frozen = 1, f.freeze = static_cast<uint8_t>(n + 1);
      if (what == kThaw) f.frozen = 0;
      if (what < kOps && f.frozen) f.refused |= 1 << what;
      if (what < kOps && !f.frozen) f.value = what + 1;
    }
    return f;
  }
  static std::string Name(int i) { return std::string("source@") + static_cast<char>('A' + i); }
  static std::string Id(const State& s, int op) {
    return "#" + std::to_string(op + 1) + (s.ops[op].expected == kNever ? " read" : " put v" + std::to_string(op + 1));
  }
  static std::string Value(int v) { return v == 0 ? "nothing" : "v" + std::to_string(v); }
  static bool Ready(const State& s, int i) { return s.leads[i] && s.log[i][s.applied[i] - 1].term == s.term[i]; }
  static int Followers(const State& s, int term) {
    int heard = 0;
    for (const uint8_t t : s.term) heard += t <= term;
    return heard;
  }

  template <class Emit>
  void Elect(const State& s, int c, int v, Emit&& emit) const {
    const uint8_t term = static_cast<uint8_t>(std::max({s.term[0], s.term[1], s.term[2]}) + 1);
    if (s.leads[c] || term > rules_.terms || s.length[c] >= kLogMax || s.lease[0] + s.lease[1] + s.lease[2] > 0) return;
    if (!DeservesVote(s, c, v)) return;
    State n = s;
    BecomeLeader(n, c, v, Entry{term, kNoOp});
    emit(n, [&] { return Name(c) + " is elected for term " + std::to_string(term) + " by " + Name(v); });
  }

  template <class Emit>
  void Append(const State& s, int l, int f, Emit&& emit) const {
    if (s.term[f] > s.term[l]) return;
    State n = s;
    if (s.term[f] < s.term[l]) BecomeFollower(n, f);
    const int same = ReplicateOneEntry(n, l, f);
    emit(n, [&] { return Name(f) + " takes entries up to " + std::to_string(same) + " from " + Name(l); });
  }

  template <class Emit>
  void Commit(const State& s, int l, Emit&& emit) const {
    if (!s.leads[l]) return;
    const int i = QuorumIndex(s, l);
    if (i <= s.commit[l]) return;
    State n = s;
    n.commit[l] = static_cast<uint8_t>(i);
    emit(n, [&] { return Name(l) + " learns that its entries up to " + std::to_string(i) + " are committed"; });
  }

  template <class Emit>
  void Apply(const State& s, int i, Emit&& emit) const {
    const int next = s.applied[i] + 1;
    if (!CanApplyNext(s, i)) return;
    State n = s;
    n.applied[i] = static_cast<uint8_t>(next);
    const Entry e = s.log[i][next - 1];
    const bool mine = e.what < kOps && s.leads[i] && e.term == s.term[i] && !s.answered[e.what];
    const bool refused = mine && (Fold(s, i, next).refused >> e.what & 1);
    if (mine) {
      n.answered[e.what] = 1;
      if (!(refused ? n.law.Refuse(e.what) : n.law.Answer(s.ops, e.what, true, 0))) n.bad = 1;
    }
    emit(n, [&] {
      return Name(i) + " applies entry " + std::to_string(next) +
             (e.what == kFreeze ? ", the freeze"
              : e.what == kThaw ? ", the thaw"
                                : "") +
             (mine ? " and answers " + Id(s, e.what) + (refused ? ": frozen, no effect" : ": done") : "");
    });
  }

  template <class Emit>
  void LeaseChange(const State& s, int l, Emit&& emit) const {
    if (!rules_.lease_reads || !s.leads[l] || (!s.lease[l] && Followers(s, s.term[l]) < 2)) return;
    State n = s;
    n.lease[l] = !s.lease[l];
    emit(n, [&] { return (s.lease[l] ? "the lease ends of " : "a quorum renews the lease of ") + Name(l); });
  }

  /// What the merge asks of one replica of the source.
  template <class Emit>
  void Steps(const State& s, int i, Emit&& emit) const {
    const Folded all = Fold(s, i, s.length[i]);
    const auto propose = [&](uint8_t what, const char* text) {
      State n = s;
      AppendOwnEntry(n, i, Entry{s.term[i], what});
      emit(n, [&] { return Name(i) + " proposes the " + text + " as entry " + std::to_string(n.length[i]); });
    };
    if (Ready(s, i) && s.length[i] < kLogMax) {
      if (all.freeze == 0) propose(kFreeze, "freeze");
      if (all.frozen && Fold(s, i, s.applied[i]).frozen && (s.decided == 2 || !rules_.thaw_after_abandon))
        propose(kThaw, "thaw");
    }
    if (all.freeze == 0 || s.held[i] == s.log[i][all.freeze - 1].term || s.decided != 0) return;
    State n = s;
    n.held[i] = s.log[i][all.freeze - 1].term;
    emit(n, [&] { return Name(i) + " reports to the target that it holds the freeze"; });
  }

  template <class Emit>
  void Target(const State& s, Emit&& emit) const {
    State n = s;
    if (s.decided == 0) {
      n.decided = 2;
      emit(n, [] { return std::string("the target logs 'abandon'"); });
      bool may = s.held[0] && s.held[1] && s.held[2];
      if (rules_.absorbs != Absorbs::kAllHold) may &= s.held[0] == s.held[1] && s.held[1] == s.held[2];
      bool applied = false;
      for (int i = 0; i < kStores; ++i) applied |= Fold(s, i, s.applied[i]).frozen;
      if (rules_.absorbs == Absorbs::kApplied) may &= applied;
      for (int i = 0; may && i < kStores; ++i) {
        const Folded all = Fold(s, i, s.length[i]);
        if (all.freeze == 0) continue;
        n.decided = 1;
        n.target_value = Fold(s, i, all.freeze).value;
        emit(n, [&] { return "the target logs 'absorb' and goes on with " + Value(n.target_value); });
      }
      return;
    }
    const int op = NextOperation(s);
    if (s.decided != 1 || op == rules_.operations) return;
    n.ops[op].invoked = n.answered[op] = 1;
    n.ops[op].desired = n.target_value = static_cast<uint8_t>(op + 1);
    if (!n.law.Answer(n.ops, op, true, 0)) n.bad = 1;
    emit(n, [&] { return "the target takes " + Id(n, op) + " and answers: done"; });
    n = s;
    n.ops[op] = Op{.expected = kNever, .desired = static_cast<uint8_t>(op + 1), .invoked = 1};
    n.answered[op] = 1;
    if (!n.law.Answer(n.ops, op, false, s.target_value)) n.bad = 1;
    emit(n, [&] { return "the target answers " + Id(n, op) + ": " + Value(s.target_value); });
  }

  int NextOperation(const State& s) const {
    int op = 0;
    while (op < rules_.operations && s.ops[op].invoked) ++op;
    return op;
  }

  template <class Emit>
  void Arrive(const State& s, int i, Emit&& emit) const {
    const int op = NextOperation(s);
    if (op == rules_.operations || Fold(s, i, s.applied[i]).frozen) return;
    State n = s;
    n.ops[op].invoked = 1;
    n.ops[op].desired = static_cast<uint8_t>(op + 1);
    if (Ready(s, i) && s.length[i] < kLogMax) {
      State w = n;
      AppendOwnEntry(w, i, Entry{s.term[i], static_cast<uint8_t>(op)});
      emit(w, [&] {
        return Id(w, op) + " reaches " + Name(i) + ", which proposes it as entry " + std::to_string(w.length[i]);
      });
    }
    n.ops[op].expected = kNever;
    Read& r = n.reads[op];
    if (rules_.lease_reads && Ready(s, i)) {
      r = Read{.phase = kConfirmed,
               .store = static_cast<uint8_t>(i),
               .by_lease = 1,
               .term = s.term[i],
               .index = 0,
               .value = 0};
      emit(n, [&] { return Id(n, op) + " reaches " + Name(i) + ", to be answered by lease"; });
    }
    for (int l = 0; l < kStores && rules_.index_reads; ++l) {
      if (!Ready(s, l) || (s.leads[i] && l != i)) continue;
      r = Read{.phase = kArrived,
               .store = static_cast<uint8_t>(i),
               .by_lease = 0,
               .term = s.term[l],
               .index = s.commit[l],
               .value = 0};
      emit(n, [&] {
        return Id(n, op) + " reaches " + Name(i) + (l == i ? "" : ", which asks " + Name(l)) + "; read index " +
               std::to_string(r.index);
      });
    }
  }

  template <class Emit>
  void Reading(const State& s, int op, Emit&& emit) const {
    const Read& r = s.reads[op];
    const int i = r.store;
    State n = s;
    Read& m = n.reads[op];
    const auto answer = [&](uint8_t value) {
      m = Read{};
      n.answered[op] = 1;
      if (!n.law.Answer(s.ops, op, false, value)) n.bad = 1;
      emit(n, [&] { return Name(i) + " answers " + Id(s, op) + ": " + Value(value); });
    };
    if (r.phase == kArrived && Followers(s, r.term) >= 2) {
      m.phase = kConfirmed;
      emit(n, [&] { return "a quorum confirms the read index of " + Id(s, op); });
    } else if (r.phase == kConfirmed && s.applied[i] >= r.index) {
      const Folded now = Fold(s, i, s.applied[i]);
      if (now.frozen) return;
      if (!r.by_lease) return answer(now.value);
      if (rules_.lease_paused && Fold(s, i, s.length[i]).freeze > s.applied[i]) return;
      m.phase = kTaken;
      m.value = now.value;
      emit(n, [&] { return Name(i) + " takes its state for " + Id(s, op) + ": " + Value(now.value); });
    } else if (r.phase == kTaken && s.leads[i] && s.term[i] == r.term && s.lease[i]) {
      answer(r.value);
    }
  }

  Rules rules_;
};

/// Every run.
int RunAll(int argc, char** argv) {
  Runs runs(argc, argv);
  const auto holds = [&](const char* name, const Rules& rules) { runs.Holds(name, Merge(rules)); };
  const auto breaks = [&](const char* name, const Rules& rules) { runs.Breaks(name, Merge(rules)); };
  const auto breaks_late = [&](const char* name, const Rules& rules) { runs.BreaksLate(name, Merge(rules)); };
  std::puts("-- As designed");
  breaks_late("F1 absorb once every member holds the freeze; read index",
              {.absorbs = Absorbs::kAllHoldOne, .lease_reads = false});
  holds("F2 the same; lease reads pause from proposing it", {.absorbs = Absorbs::kAllHoldOne, .index_reads = false});
  std::puts("-- Corrected: ... and a replica of the source has applied it");
  holds("F3 read index at leaders and followers", {.lease_reads = false});
  holds("F4 lease reads", {.index_reads = false});
  std::puts("-- Broken on purpose");
  breaks("F5 lease reads go on", {.absorbs = Absorbs::kAllHoldOne, .lease_paused = false, .index_reads = false});
  breaks_late("F6 the source thaws without asking", {.thaw_after_abandon = false, .lease_reads = false});
  breaks_late("F7 reports do not say which freeze is meant",
              {.absorbs = Absorbs::kAllHold, .lease_reads = false, .index_reads = false, .terms = 3});
  std::puts("-- Replicas: crashes, orphans, snapshots and a second attempt");
  runs.Holds("F8 as built", MergeReplicas({}));
  runs.Breaks("F9 members report before they sync", MergeReplicas({.synced = false}));
  runs.BreaksLate("F10 reports do not name the attempt", MergeReplicas({.names_attempt = false}));
  runs.Breaks("F11 a thaw keeps the version", MergeReplicas({.thaw_raises_version = false}));
  runs.Breaks("F12 an expected source is removed as an orphan", MergeReplicas({.keeps_expected = false}));
  runs.Breaks("F13 the source is removed with its rows", MergeReplicas({.keeps_rows = false}));
  std::puts("-- Write memory, read timestamps and the safe point");
  runs.Holds("F14 as built", MergedState({}));
  runs.Breaks("F15 the source's write memory is dropped", MergedState({.unites_memory = false}));
  runs.Breaks("F16 repeated pieces are trusted", MergedState({.doubts_pieces = false}));
  runs.Breaks("F17 the target's leadership goes on", MergedState({.learns_reads = false}));
  runs.Breaks("F18 the collector keeps its progress", MergedState({.forgets_progress = false}));
  return runs.ExitCode();
}

}  // namespace
}  // namespace orrery::models

int main(int argc, char** argv) {
  return orrery::models::RunAll(argc, argv);
}
