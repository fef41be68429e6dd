#include "raft/models/check.h"
#include "raft/models/raft_group.h"
#include "raft/models/register_law.h"

/// Model C: reads and writes of one key while its region splits and the key moves to the child.
///
/// Three stores; the parent and the child are Raft groups of their own with real logs. A store has its replica of the
/// child once it has applied the split. Replicas apply with lag, any of them may be elected. A lease is what it
/// promises: while it lasts, its group elects nobody else; it may end at any time, and a quorum renews it. Operations
/// are puts and reads; clients address them to the parent (they may know nothing else) or to the child. Unless
/// Rules::whole_child is set, the child is a plain register that exists once a quorum has applied the split: model A
/// speaks for what happens inside.
///
/// Rules, each with the run that breaks without it:
///
///   1. No lease read takes its snapshot while the log holds a split that is not applied, and a child starts without a
///      lease: else followers apply first, elect a leader of the child and write (C1, C8).
///   2. Epoch and range are checked in the snapshot that the answer comes from, after all waiting (C2).
///   3. The lease that is looked at last must be of the term in which the snapshot was taken (C4).
///   4. Entries of an older epoch have no effect (C3).
namespace orrery::models {
namespace {

constexpr int kLogMax = 6;
constexpr uint8_t kSplit = 6, kNoOp = 7;

enum class Lease { kPlain, kPausedBySplit, kWaitsForCommit };

struct Rules {
  Lease lease = Lease::kPausedBySplit;
  bool epoch_at_snapshot = true;  // Reads check epoch and range in the state they read, not only when they arrive.
  bool epoch_at_apply = true;     // Entries of an older epoch have no effect.
  bool lease_of_term = true;      // The lease that is looked at last must be of the term in which the state was taken.
  bool child_inherits_lease = false;
  bool lease_reads = true;
  bool index_reads = true;  // By leaders and by followers.
  bool whole_child = false;
  int operations = 3;
  int parent_terms = 2;
  int child_terms = 2;
};

struct Entry {
  uint8_t term : 3, what : 5;  // An operation, kSplit or kNoOp.
  bool operator==(const Entry& o) const { return term == o.term && what == o.what; }
};

struct Group {
  uint8_t term[kStores] = {}, leads[kStores] = {}, lease[kStores] = {}, commit[kStores] = {}, applied[kStores] = {},
          length[kStores] = {};
  uint8_t acked[kStores][kStores] = {};
  Entry log[kStores][kLogMax] = {};
};

enum Phase : uint8_t { kNone, kArrived, kConfirmed, kTaken };
struct Read {
  uint8_t phase = kNone, store = 0, group = 0, by_lease = 0, term = 0, index = 0, value = 0;
};

struct StateC {
  Op ops[kOps];
  Read reads[kOps];
  uint8_t answered[kOps] = {};
  Group group[2];  // The parent, the child.
  uint8_t split_proposed = 0, bad = 0;
  uint8_t child_value = kNever;  // Nothing written there yet.
  RegisterLaw law;
};

class Split {
 public:
  using State = StateC;
  explicit Split(Rules rules) : rules_(rules) {}

  template <class Emit>
  void Start(Emit&& emit) const {
    State s{};
    Group& g = s.group[0];
    for (int i = 0; i < kStores; ++i) {
      g.term[i] = g.length[i] = g.applied[i] = g.acked[0][i] = 1;
      g.log[i][0] = Entry{1, kNoOp};
    }
    g.leads[0] = g.commit[0] = 1;
    g.lease[0] = rules_.lease_reads;
    emit(s, [] { return std::string(); });
  }
  const char* Bad(const State& s) const {
    return s.bad ? "VIOLATION: no order of the operations explains this answer" : nullptr;
  }

  uint64_t Hash(const State& s) const {
    return HashUnderAllNames(s, [&](State& n, const StoreNames& to) {
      for (int k = 0; k < 2; ++k) RenameReplicas(s.group[k], to, n.group[k]);
      for (Read& r : n.reads) {
        if (r.phase != kNone) r.store = to[r.store];
      }
    });
  }

  template <class Emit>
  void Next(const State& s, Emit&& emit) const {
    if (!rules_.whole_child) AtChild(s, emit);
    for (int k = 0; k <= rules_.whole_child; ++k) {
      for (int i = 0; i < kStores; ++i) {
        if (!Exists(s, k, i)) continue;
        for (int j = 0; j < kStores; ++j) {
          if (j == i || !Exists(s, k, j)) continue;
          Elect(s, k, i, j, emit);
          if (s.group[k].leads[i]) Append(s, k, i, j, emit);
        }
        Commit(s, k, i, emit);
        Apply(s, k, i, emit);
        LeaseChange(s, k, i, emit);
        Arrive(s, k, i, emit);
      }
    }
    for (int op = 0; op < rules_.operations; ++op) Reading(s, op, emit);
    ProposeSplit(s, emit);
  }

 private:
  static std::string Name(int k, int i) {
    return std::string(k == 0 ? "parent@" : "child@") + static_cast<char>('A' + i);
  }
  static std::string Id(const State& s, int op) {
    return "#" + std::to_string(op + 1) + (s.ops[op].expected == kNever ? " read" : " put v" + std::to_string(op + 1));
  }
  static std::string Value(int v) { return v == 0 ? "nothing" : "v" + std::to_string(v); }

  static int SplitAt(const Group& parent, int i) {  // Its index in this store's log; 0: none.
    for (int n = 0; n < parent.length[i]; ++n) {
      if (parent.log[i][n].what == kSplit) return n + 1;
    }
    return 0;
  }
  static bool HasSplit(const State& s, int i) {
    const int at = SplitAt(s.group[0], i);
    return at != 0 && s.group[0].applied[i] >= at;
  }
  static bool Exists(const State& s, int k, int i) { return k == 0 || HasSplit(s, i); }
  static bool Ready(const Group& g, int i) {  // Leads and has applied an entry of its term.
    return g.leads[i] && g.applied[i] > 0 && g.log[i][g.applied[i] - 1].term == g.term[i];
  }
  uint8_t ValueAt(const State& s, int k, int i) const {
    uint8_t value = 0;
    const Group& parent = s.group[0];
    const int split = SplitAt(parent, i);
    for (int n = 0; n < parent.applied[i]; ++n) {
      if (split != 0 && n >= split && (k == 1 || rules_.epoch_at_apply)) break;
      if (parent.log[i][n].what < kOps) value = parent.log[i][n].what + 1;
    }
    if (k == 0) return value;
    for (int n = 0; n < s.group[1].applied[i]; ++n) {
      if (s.group[1].log[i][n].what < kOps) value = s.group[1].log[i][n].what + 1;
    }
    return value;
  }
  static bool Quorum(const State& s, int k, int l) {  // Would follow l if it asked now.
    int heard = 0;
    for (int f = 0; f < kStores; ++f) heard += Exists(s, k, f) && s.group[k].term[f] <= s.group[k].term[l];
    return heard >= 2;
  }

  template <class Emit>
  void Elect(const State& s, int k, int c, int v, Emit&& emit) const {
    const Group& g = s.group[k];
    const uint8_t term = static_cast<uint8_t>(std::max({g.term[0], g.term[1], g.term[2]}) + 1);
    if (g.leads[c] || term > (k == 0 ? rules_.parent_terms : rules_.child_terms) || g.length[c] >= kLogMax) return;
    for (const uint8_t lease : g.lease) {
      if (lease == 1) return;
    }
    if (!DeservesVote(g, c, v)) return;
    State n = s;
    Group& m = n.group[k];
    BecomeLeader(m, c, v, Entry{term, kNoOp});
    if (k == 1 && rules_.child_inherits_lease && s.group[0].lease[c]) m.lease[c] = 2;  // Nobody promised it.
    emit(n, [&] { return Name(k, c) + " is elected for term " + std::to_string(term) + " by " + Name(k, v); });
  }

  template <class Emit>
  void Append(const State& s, int k, int l, int f, Emit&& emit) const {
    const Group& g = s.group[k];
    if (g.term[f] > g.term[l]) return;
    State n = s;
    Group& m = n.group[k];
    if (g.term[f] < g.term[l]) BecomeFollower(m, f);
    const int same = ReplicateOneEntry(m, l, f);
    emit(n, [&] { return Name(k, f) + " takes entries up to " + std::to_string(same) + " from " + Name(k, l); });
  }

  template <class Emit>
  void Commit(const State& s, int k, int l, Emit&& emit) const {
    const Group& g = s.group[k];
    if (!g.leads[l]) return;
    const int i = QuorumIndex(g, l);
    if (i <= g.commit[l]) return;
    State n = s;
    n.group[k].commit[l] = static_cast<uint8_t>(i);
    emit(n, [&] { return Name(k, l) + " learns that its entries up to " + std::to_string(i) + " are committed"; });
  }

  template <class Emit>
  void Apply(const State& s, int k, int i, Emit&& emit) const {
    const Group& g = s.group[k];
    const int next = g.applied[i] + 1;
    if (!CanApplyNext(g, i)) return;
    State n = s;
    n.group[k].applied[i] = static_cast<uint8_t>(next);
    const Entry e = g.log[i][next - 1];
    std::string told;
    if (e.what < kOps && g.leads[i] && e.term == g.term[i] && !s.answered[e.what]) {
      const bool stale = k == 0 && rules_.epoch_at_apply && HasSplit(s, i);
      n.answered[e.what] = 1;
      if (!(stale ? n.law.Refuse(e.what) : n.law.Answer(s.ops, e.what, true, 0))) n.bad = 1;
      told = " and answers " + Id(s, e.what) + (stale ? ": epoch changed, no effect" : ": done");
    }
    emit(n, [&] {
      return Name(k, i) + " applies entry " + std::to_string(next) + (e.what == kSplit ? ", the split" : "") + told;
    });
  }

  template <class Emit>
  void LeaseChange(const State& s, int k, int l, Emit&& emit) const {
    if (!rules_.lease_reads || !s.group[k].leads[l]) return;
    State n = s;
    uint8_t& lease = n.group[k].lease[l];
    if (lease != 0) {
      lease = 0;
      return emit(n, [&] { return "the lease of " + Name(k, l) + " ends"; });
    }
    if (!Quorum(s, k, l)) return;
    lease = 1;
    emit(n, [&] { return "a quorum renews the lease of " + Name(k, l); });
  }

  template <class Emit>
  void ProposeSplit(const State& s, Emit&& emit) const {
    for (int l = 0; l < kStores; ++l) {
      const Group& g = s.group[0];
      if (s.split_proposed || !Ready(g, l) || g.length[l] >= kLogMax) continue;
      State n = s;
      Group& m = n.group[0];
      n.split_proposed = 1;
      AppendOwnEntry(m, l, Entry{g.term[l], kSplit});
      emit(n, [&] { return Name(0, l) + " proposes the split as entry " + std::to_string(m.length[l]); });
    }
  }

  int NextOperation(const State& s) const {
    int op = 0;
    while (op < rules_.operations && s.ops[op].invoked) ++op;
    return op;
  }

  template <class Emit>
  void AtChild(const State& s, Emit&& emit) const {
    const int op = NextOperation(s);
    int have = 0, one = 0;
    for (int i = 0; i < kStores; ++i) {
      if (HasSplit(s, i)) ++have, one = i;
    }
    if (have < 2 || op == rules_.operations) return;
    State n = s;
    n.ops[op].invoked = n.answered[op] = 1;
    n.ops[op].desired = n.child_value = static_cast<uint8_t>(op + 1);
    if (!n.law.Answer(n.ops, op, true, 0)) n.bad = 1;
    emit(n, [&] { return "the child's leader, elsewhere, takes " + Id(n, op) + " and answers: done"; });
    n = s;
    n.ops[op] = Op{.expected = kNever, .desired = static_cast<uint8_t>(op + 1), .invoked = 1};
    n.answered[op] = 1;
    const uint8_t value = s.child_value != kNever ? s.child_value : ValueAt(s, 1, one);
    if (!n.law.Answer(n.ops, op, false, value)) n.bad = 1;
    emit(n, [&] { return "the child's leader, elsewhere, answers " + Id(n, op) + ": " + Value(value); });
  }

  /// The next operation reaches a replica that believes to own the key.
  template <class Emit>
  void Arrive(const State& s, int k, int i, Emit&& emit) const {
    const int op = NextOperation(s);
    if (op == rules_.operations || (k == 0 && HasSplit(s, i))) return;
    const Group& g = s.group[k];
    State n = s;
    n.ops[op].invoked = 1;
    n.ops[op].desired = static_cast<uint8_t>(op + 1);
    if (Ready(g, i) && g.length[i] < kLogMax) {
      State w = n;
      Group& m = w.group[k];
      AppendOwnEntry(m, i, Entry{g.term[i], static_cast<uint8_t>(op)});
      emit(w, [&] {
        return Id(w, op) + " reaches " + Name(k, i) + ", which proposes it as entry " + std::to_string(m.length[i]);
      });
    }
    n.ops[op].expected = kNever;
    Read& r = n.reads[op];
    r = Read{.phase = kArrived,
             .store = static_cast<uint8_t>(i),
             .group = static_cast<uint8_t>(k),
             .by_lease = 1,
             .term = g.term[i],
             .index = 0,
             .value = 0};
    if (rules_.lease_reads && Ready(g, i)) {
      if (rules_.lease == Lease::kWaitsForCommit) r.index = g.commit[i];
      r.phase = kConfirmed;
      emit(n, [&] { return Id(n, op) + " reaches " + Name(k, i) + ", to be answered by lease"; });
    }
    if (!rules_.index_reads) return;
    r.by_lease = 0;
    for (int l = 0; l < kStores; ++l) {  // Its own leader state, or the one a follower asks.
      if (!Exists(s, k, l) || !Ready(g, l) || (g.leads[i] && l != i)) continue;
      r.index = g.commit[l];
      r.term = g.term[l];
      r.phase = kArrived;
      emit(n, [&] {
        return Id(n, op) + " reaches " + Name(k, i) + (l == i ? "" : ", which asks " + Name(k, l)) + "; read index " +
               std::to_string(r.index);
      });
    }
  }

  template <class Emit>
  void Reading(const State& s, int op, Emit&& emit) const {
    const Read& r = s.reads[op];
    if (r.phase == kNone) return;
    const int i = r.store, k = r.group;
    const Group& g = s.group[k];
    State n = s;
    Read& m = n.reads[op];
    if (r.phase == kArrived) {  // A quorum still follows the leader that named the index.
      int heard = 0;
      for (int f = 0; f < kStores; ++f) heard += Exists(s, k, f) && g.term[f] <= r.term;
      if (heard < 2) return;
      m.phase = kConfirmed;
      return emit(n, [&] { return "a quorum confirms the read index of " + Id(s, op); });
    }
    const auto answer = [&](uint8_t value) {
      m = Read{};
      n.answered[op] = 1;
      if (!n.law.Answer(s.ops, op, false, value)) n.bad = 1;
    };
    if (r.phase == kConfirmed) {
      if (g.applied[i] < r.index) return;
      if (k == 0 && HasSplit(s, i) && rules_.epoch_at_snapshot) return;  // Refused: the epoch has changed.
      const uint8_t value = ValueAt(s, k, i);
      if (!r.by_lease) {
        answer(value);
        return emit(
            n, [&] { return Name(k, i) + " has applied that much and answers " + Id(s, op) + ": " + Value(value); });
      }
      const int split = SplitAt(g, i);
      if (rules_.lease == Lease::kPausedBySplit && k == 0 && split > g.applied[i]) return;
      m.phase = kTaken;
      m.value = value;
      return emit(n, [&] { return Name(k, i) + " takes its state for " + Id(s, op) + ": " + Value(value); });
    }
    if (!g.leads[i] || g.lease[i] == 0 || (rules_.lease_of_term && g.term[i] != r.term)) return;
    answer(r.value);
    emit(n, [&] { return Name(k, i) + " sees that its lease holds and answers " + Id(s, op) + ": " + Value(r.value); });
  }

  Rules rules_;
};

/// Every run.
int RunAll(int argc, char** argv) {
  Runs runs(argc, argv);
  const auto holds = [&](const char* name, const Rules& rules) { runs.Holds(name, Split(rules)); };
  const auto breaks = [&](const char* name, const Rules& rules) { runs.Breaks(name, Split(rules)); };
  const auto breaks_late = [&](const char* name, const Rules& rules) { runs.BreaksLate(name, Split(rules)); };
  std::puts("-- Broken on purpose, or left open by the design");
  breaks("C1 lease reads go on while the split is in flight", {.lease = Lease::kPlain, .index_reads = false});
  breaks_late("C2 read index, epoch checked on arrival only", {.epoch_at_snapshot = false, .lease_reads = false});
  breaks("C3 entries of an older epoch take effect",
         {.epoch_at_snapshot = false, .epoch_at_apply = false, .lease_reads = false});
  breaks_late("C4 a lease of a later term is taken for the old one",
              {.lease_of_term = false, .index_reads = false, .operations = 2, .parent_terms = 3});
  std::puts("-- As designed, and simpler");
  holds("C5 no lease reads from proposing to applying the split",
        {.lease = Lease::kPausedBySplit, .index_reads = false});
  holds("C6 instead: reads wait for the commit index they met",
        {.lease = Lease::kWaitsForCommit, .index_reads = false});
  holds("C7 read index at leaders and followers", {.lease_reads = false});
  std::puts("-- The child as a whole Raft group; 2 operations");
  breaks_late(
      "C8 the child's first leader inherits the lease",
      {.child_inherits_lease = true, .index_reads = false, .whole_child = true, .operations = 2, .parent_terms = 1});
  holds("C9 it begins without one", {.index_reads = false, .whole_child = true, .operations = 2, .parent_terms = 1});
  holds("C10 read index at leaders and followers",
        {.lease_reads = false, .whole_child = true, .operations = 2, .parent_terms = 1});
  return runs.ExitCode();
}

}  // namespace
}  // namespace orrery::models

int main(int argc, char** argv) {
  return orrery::models::RunAll(argc, argv);
}
