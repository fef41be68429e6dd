#include <algorithm>

#include "raft/models/check.h"

/// Model D: can a replica that is still needed disappear while a region splits and moves?
///
/// Stores A, B, C hold the parent. Entry 1 of its log is the split; then come plain entries, "C leaves, D joins" and "C
/// joins again, as a new peer". A leads, D never fails. A snapshot goes only to a replica that lacks entries. The
/// child's founders are A, B, C; a store has the child's data if it applied the split, got a snapshot of the child, or
/// still holds the split in the parent's log, not yet applied. The law: once the split is committed, a majority has
/// that data, always. (One copy less, and one broken disk loses acknowledged writes.)
///
/// Rules, each with the run that breaks without it:
///
///   1. Until the local replica of the child has seen an entry committed by a leader of the child, or is a tombstone, a
///      replica of the parent keeps the split in its log and sends no snapshot past it, and its leader changes no
///      members: else one copy of the child is left (D1, D2, D6).
///   2. An orphan destroys itself if PD's record of its own region is newer than its own and does not list this peer.
///      The answer names the peer and counts for it alone (D3, D7, D8).
namespace orrery::models {
namespace {

enum class Leaves { kNoRegionHere, kNotListed };  // When PD lets a replica without a leader destroy itself.

struct Rules {
  Leaves leaves = Leaves::kNotListed;
  bool wait_for_child =
      true;  // Until the child has committed an entry of its own, the parent keeps the split in its log...
  bool wait_with_members = true;  // ... and changes no members.
  bool answer_names_peer =
      true;                // PD's answer is for the peer that asked, not for whoever lives there when it arrives.
  bool pd_repairs = true;  // PD replaces a replica of the child that never came to be.
  bool newer_only = true;  // PD judges only by a record that is newer than the replica that asks.
};

enum Child : uint8_t { kNone, kEmpty, kFull };
enum Kind : uint8_t { kPlain, kSplit, kLeaves, kJoins };
constexpr int kC = 2;
constexpr int kLogMax = 5;

struct StateD {
  struct {
    uint8_t exists = 1, peer = 1, durable = 0, applied = 0;  // Positions in the parent's log.
    uint8_t child = kNone;
  } store[3];
  uint8_t log[kLogMax] = {};  // Kinds; entry n stands at n - 1.
  uint8_t child_committed = 0, child_left_c = 0;
  uint8_t pd_parent = 0, pd_child = 0;  // PD's view: the parent's last change; 1 the child is known, 2 and has left C.
  uint8_t answer = 0;                   // "Destroy yourself", on its way to this peer on C.
  uint8_t destroyed_member = 0;
};

class Orphans {
 public:
  using State = StateD;
  explicit Orphans(Rules rules) : rules_(rules) {}

  const char* Bad(const State& s) const {
    if (s.destroyed_member) return "VIOLATION: a present member destroyed itself";
    int have = 0, full = 0;
    for (const auto& store : s.store) {
      have += store.child == kFull || (store.exists && store.durable >= 1 && store.applied == 0);
      full += store.child == kFull;
    }
    if (s.store[0].applied >= 1 && have < 2) return "VIOLATION: only one store has the child's data";
    int next = 0;
    Next(s, [&](const State&, auto&&) { ++next; });
    if (next == 0 && full + s.child_left_c < 3) return "VIOLATION: stuck, the child never gets all its replicas";
    return nullptr;
  }

  template <class Emit>
  void Next(const State& s, Emit&& emit) const {
    const auto step = [&](auto change, const char* text, int i = -1) {
      State n = s;
      change(n);
      if (std::memcmp(&n, &s, sizeof n) != 0)
        emit(n, [&] { return (i < 0 ? std::string() : std::string("store ") + static_cast<char>('A' + i)) + text; });
    };
    const auto& a = s.store[0];
    const bool child_waits = a.applied >= 1 && !s.child_committed;
    const int last = Change(s, a.durable), now = Change(s, a.applied);
    if (a.durable < kLogMax && a.durable == a.applied) {
      const auto propose = [&](Kind kind, const char* text) {
        step([&](State& n) { n.log[n.store[0].durable++] = kind; }, text, 0);
      };
      if (last == 0)
        propose(kSplit, " proposes the split");
      else
        propose(kPlain, " proposes a plain entry");
      if (last == kSplit && !(rules_.wait_with_members && child_waits))
        propose(kLeaves, " proposes that C leaves the parent");
      if (last == kLeaves) propose(kJoins, " proposes that C joins the parent again, as a new peer");
    }
    int have = 0;
    for (const auto& store : s.store) have += store.exists && store.durable > a.applied;
    if (a.applied < a.durable && (have >= 2 || now >= kLeaves))
      step([&](State& n) { Apply(n, 0); }, " (leader) learns that its last entry is committed and applies it", 0);

    for (int i = 1; i < 3; ++i) {
      const auto& f = s.store[i];
      const bool member = i != kC || now < kLeaves;  // The leader still talks to this replica.
      if (f.exists && member) {
        if (f.durable < a.durable)
          step([&](State& n) { ++n.store[i].durable; }, " takes the next entry of the parent", i);
        if (f.applied < f.durable && f.applied < a.applied)
          step([&](State& n) { Apply(n, i); }, " applies the next entry of the parent", i);
        const bool over_split = f.applied == 0 && a.applied >= 1;
        if (f.durable < a.applied && !(rules_.wait_for_child && over_split && child_waits)) {
          step([&](State& n) { n.store[i].durable = n.store[i].applied = a.applied; },
               " lacks entries that A has dropped from its log, and gets a snapshot of the parent without the child's "
               "half",
               i);
        }
      }
      const bool range_free = !f.exists || f.applied >= 1;
      if (range_free && f.child == kNone && a.child == kFull && !(i == kC && s.child_left_c)) {
        step([&](State& n) { n.store[i].child = kEmpty; },
             " learns of the child and creates an empty replica, which may vote", i);
      }
      if (f.child == kEmpty) step([&](State& n) { n.store[i].child = kFull; }, " gets a snapshot of the child", i);
    }
    int full = 0;
    for (const auto& store : s.store) full += store.child == kFull;
    if (full >= 2) step([](State& n) { n.child_committed = 1; }, "the child commits its first entry");
    if (rules_.pd_repairs && s.child_committed && s.store[kC].child == kNone)
      step([](State& n) { n.child_left_c = 1; }, "PD replaces the child's missing replica on C by one on D");

    AskPd(s, now, step);
  }

 private:
  /// The last split or change of members up to that entry; 0: none.
  static int Change(const State& s, int entry) {
    int last = 0;
    for (int i = 0; i < entry; ++i) last = std::max<int>(last, s.log[i]);
    return last;
  }
  static void Apply(State& s, int i) {
    if (++s.store[i].applied == 1) s.store[i].child = kFull;
  }

  /// What PD hears, and what it tells the replica on C that has no leader any more.
  template <class Step>
  void AskPd(const State& s, int now, const Step& step) const {
    const auto& a = s.store[0];
    if (s.pd_parent < now)
      step([&](State& n) { n.pd_parent = static_cast<uint8_t>(now), n.pd_child = std::max<uint8_t>(n.pd_child, 1); },
           "PD learns of the parent's and the child's present members");
    if (s.pd_child == 1 && s.child_left_c)
      step([](State& n) { n.pd_child = 2; }, "PD learns that the child has left C");

    const auto& c = s.store[kC];
    if (now == kJoins && c.peer == 1) {
      step(
          [&](State& n) {
            n.store[kC].exists = 1, n.store[kC].peer = 2, n.store[kC].durable = n.store[kC].applied = a.applied;
          },
          " is contacted by the leader as the new peer, drops its old replica and gets a snapshot", kC);
    }
    const bool unheard = c.exists && now >= kLeaves && (c.peer == 2 || Change(s, c.applied) < kLeaves);
    const bool judged = s.pd_parent == kLeaves && (c.peer == 1 || !rules_.newer_only);
    if (unheard && judged && s.answer == 0 && (rules_.leaves == Leaves::kNotListed || s.pd_child == 2)) {
      step([&](State& n) { n.answer = c.peer; },
           " has had no leader for a minute and asks PD, which answers: destroy yourself", kC);
    }
    if (s.answer != 0) {
      step(
          [&](State& n) {
            n.answer = 0;
            if (!c.exists || (rules_.answer_names_peer && s.answer != c.peer)) return;
            n.store[kC].exists = 0;
            n.destroyed_member = c.peer == 2;
          },
          " gets PD's answer", kC);
    }
  }

  Rules rules_;
};

/// Every run.
int RunAll(int argc, char** argv) {
  Runs runs(argc, argv);
  const auto holds = [&](const char* name, const Rules& rules) { runs.Holds(name, Orphans(rules)); };
  const auto breaks = [&](const char* name, const Rules& rules) { runs.Breaks(name, Orphans(rules)); };
  std::puts("-- As designed");
  breaks("D1 as designed", {.leaves = Leaves::kNoRegionHere, .wait_for_child = false, .wait_with_members = false});
  breaks("D2 the log keeps the split, members may change",
         {.leaves = Leaves::kNoRegionHere, .wait_with_members = false});
  breaks("D3 orphan stays while any region has a peer here", {.leaves = Leaves::kNoRegionHere, .pd_repairs = false});
  std::puts(
      "-- Corrected: until the child has committed an entry, its parent keeps the split in its log, and its members");
  holds("D4 orphan leaves if its own region no longer lists it", {.pd_repairs = false});
  holds("D5 ... and PD repairs the child meanwhile", {});
  std::puts("-- Broken on purpose");
  breaks("D6 members change at once", {.wait_with_members = false});
  breaks("D7 PD's answer does not name the peer", {.answer_names_peer = false});
  breaks("D8 PD judges by an older record than the replica's", {.newer_only = false});
  return runs.ExitCode();
}

}  // namespace
}  // namespace orrery::models

int main(int argc, char** argv) {
  return orrery::models::RunAll(argc, argv);
}
