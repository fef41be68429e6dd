#include <algorithm>
#include <cstdlib>

#include "raft/models/check.h"

/// Model J: requests that arrive late or again, pessimistic locks that get lost, and garbage collection.
///
/// X writes two keys, the primary first, in two phases; any of its requests, once sent, may arrive at any time and any
/// number of times. Y is somebody else who writes single keys in one phase. Locks may expire at any time. Each command
/// on a key is one step (latches and log are decide.cc's business). Records of rollbacks that are not protected may
/// vanish at any time, so here they are never written. X or Y standing still for ever is a client that died.
///
/// Rules, each with the run that breaks without it:
///
///   1. Rolling back a primary, or a secondary of async commit, leaves a protected record, also where no lock was (J2,
///      J3). A commit at another's start timestamp keeps its rollback as a mark, and a rollback only marks a commit
///      (J4, J5).
///   2. A key that is asked as primary answers only if its lock names it so (J7).
///   3. A lock request looks for its transaction's commit and rollback first; commit takes prewritten locks only (K2,
///      K3).
///   4. Pessimistic locks may get lost. Prewrite without the lock passes only if the key's newest commit is not behind
///      the start, nor behind the for-update timestamp of the answer that was used for this key (K7, K8). A client that
///      locks a key twice names in its prewrite the one it relies on (K9). Locking reads raise the largest read
///      timestamp (K11, K13).
///   5. That an expired pessimistic lock was removed without a record is never kept as "rolled back" (K4).
///   6. Garbage collection: the safe point enters every region's log and refuses old prewrites and locks; then locks
///   are
///      resolved in all regions; only then do versions go (N3, N4, N5). Below it, "found nothing" means unknown (N7).
namespace orrery::models {
namespace {

constexpr int kTs = 8;
enum Who : uint8_t { kNobody, kX, kY };

struct Rules {
  bool pessimistic = false;
  bool gc = false;
  int others = 1;  // How many writes Y makes, each a transaction of its own.
  // Late requests.
  bool marks_missing = true;    // Rolling back a primary on which there is no lock leaves a record,
  bool marks_locked = true;     // and so does rolling back its lock; these records stay.
  bool keeps_mark = true;       // A commit at the timestamp of another's rollback keeps that rollback as a mark.
  bool rollback_beside = true;  // A rollback at the timestamp of another's commit only marks it.
  bool wrong_primary = false;   // Somebody met a lock from when X had another primary and asks the secondary.
  bool verifies = true;         // Who is asked about a lock that names another primary does nothing.
  // Pessimistic locks.
  bool lost = false;        // They live in memory or are answered before they are in the log; a new leader lacks them.
  int missing = 2;          // Prewrite without the lock: 0 goes on; 1 compares with the transaction's latest
                            // for-update timestamp; 2 with its start; 3 with that of the answer it relies on.
  bool names_lock = true;   // Prewrite names the for-update timestamp it relies on, the lock must have it.
  bool locks_once = false;  // X sends one lock request per key, perhaps several times.
  bool late_lock_looks = true;    // A lock request looks for X's commit and rollback first.
  bool commit_takes_any = false;  // Wrong: commit takes a pessimistic lock for a prewritten one.
  bool lock_raises = true;        // A locking read raises the largest read timestamp.
  bool own_timestamp = false;  // X computes its commit timestamp as async commit does: above all reads of its keys ...
  bool above_update = true;    // ... and above its for-update timestamps.
  bool soft_is_final = false;  // Wrong: an expired pessimistic primary, removed without a record, means "rolled back".
  // Garbage collection.
  bool gc_resolves = true;       // All locks below the safe point are resolved first, ...
  bool gc_everywhere = true;     // ... in all regions before the first deletes anything.
  bool gc_refuses = true;        // Prewrites and locks of transactions below the safe point are refused,
  bool gc_refuses_first = true;  // from before the locks are looked for.
  bool gc_unknown = true;        // Below it, a commit that finds neither lock nor commit answers "unknown".
  int ts_max = 5;
};

struct Record {
  uint8_t by = 0,
          rolled = 0;  // A commit at this timestamp, and whether the transaction that began then is rolled back.
};
struct StateL {
  Record record[2][kTs];
  uint8_t lock[2] = {}, written[2] = {}, update[2] = {};  // By whom, prewritten?, for-update timestamp.
  uint8_t tso = 0;
  uint8_t read[2] = {};  // Largest read timestamp.
  uint8_t start = 0, commit = 0;
  uint8_t asked[2][2] = {};              // For-update timestamps of X's lock requests.
  uint8_t relies[2] = {}, seen[2] = {};  // The answer that X uses: for-update timestamp, and the version it read.
  uint8_t sent = 0;                      // 1 prewrites, 2 commit of the primary, 4 of the secondary, 8 rollbacks.
  uint8_t got = 0, told = 0;             // Keys prewritten; 1 "committed", 2 "rolled back".
  uint8_t committed = 0;                 // X has a commit record, or had.
  uint8_t verdict = 0;                   // The resolver's: 2 committed, 3 rolled back, 4 only pessimistic locks may go.
  uint8_t y_start = 0, y_count = 0;
  uint8_t safe = 0, refuses = 0, clean = 0;  // GC: safe point, whether stores know it, keys without older locks.
  uint8_t bad = 0;
};

class Late {
 public:
  using State = StateL;
  explicit Late(Rules r) : r_(r) {}
  const char* Bad(const State& s) const {
    static const char* const kWhy[] = {nullptr,
                                       "VIOLATION: committed, then rolled back",
                                       "VIOLATION: half of X is committed, half is lost",
                                       "VIOLATION: the client received 'rolled back', but X commits",
                                       "VIOLATION: lost update",
                                       "VIOLATION: another's commit has vanished",
                                       "VIOLATION: committed twice",
                                       "VIOLATION: X commits below a version that it has replaced"};
    return kWhy[s.bad];
  }

  template <class Emit>
  void Next(const State& s, Emit&& emit) const {
    Client(s, emit);
    for (int k = 0; k < 2; ++k) {
      if (s.sent & 1) Prewrite(s, k, emit);
      if (s.sent & (k == 0 ? 2 : 4)) CommitKey(s, k, emit);
      if (s.sent & 8) Undo(s, k, emit);
      if (r_.pessimistic) {
        for (int i = 0; i < 2; ++i) {
          if (s.asked[k][i] != 0) LockKey(s, k, s.asked[k][i], emit);
        }
        if (r_.lost && s.lock[k] == kX && !s.written[k]) {
          State n = s;
          n.lock[k] = n.update[k] = 0;
          n.read[k] = std::max(n.read[k], n.tso);
          emit(n, [&] { return "a leader change loses the pessimistic lock on the " + K(k); });
        }
      }
      if (s.lock[k] == kX && !s.written[k]) {
        State n = s;
        n.lock[k] = n.update[k] = 0;
        emit(n, [&] { return "the pessimistic lock on the " + K(k) + " expires and is removed; nothing is recorded"; });
      }
      Other(s, k, emit);
      if (r_.gc) Collect(s, k, emit);
    }
    Resolve(s, emit);
  }

 private:
  static std::string K(int k) { return k == 0 ? "primary" : "secondary"; }
  static std::string N(int n) { return std::to_string(n); }
  static int OwnCommit(const State& s, int k) {
    for (int t = 1; t < kTs; ++t) {
      if (s.record[k][t].by == kX) return t;
    }
    return 0;
  }
  static int Latest(const State& s, int k, Who by) {
    for (int t = kTs - 1; t > 0; --t) {
      if (s.record[k][t].by == by) return t;
    }
    return 0;
  }
  static void Fail(State& s, uint8_t why) {
    if (s.bad == 0) s.bad = why;
  }
  bool TooOld(const State& s) const { return r_.gc && r_.gc_refuses && s.refuses && s.start <= s.safe; }

  void Write(State& n, int k, uint8_t at) const {  // X's commit record.
    if (OwnCommit(n, k) != 0) Fail(n, 6);
    const int seen = r_.pessimistic ? n.seen[k] : n.start;
    for (int t = seen + 1; t <= at; ++t) {
      if (n.record[k][t].by == kY) Fail(n, 4);
    }
    for (int t = at + 1; t < kTs; ++t) {
      if (n.record[k][t].by == kY) Fail(n, 7);
    }
    Record& r = n.record[k][at];
    r.by = kX;
    if (!r_.keeps_mark) r.rolled = 0;
    n.lock[k] = n.written[k] = n.update[k] = 0;
    n.committed = 1;
    if (n.told == 2) Fail(n, 3);
  }
  void RollBack(State& n, int k, bool asked = false) const {  // asked: as if this were the primary.
    const bool locked = n.lock[k] == kX;
    if (locked) {
      if (n.written[k] && n.committed) Fail(n, n.told == 1 ? 1 : 2);
      n.lock[k] = n.written[k] = n.update[k] = 0;
    }
    if ((k == 1 && !asked) || !(locked ? r_.marks_locked : r_.marks_missing)) return;
    Record& r = n.record[k][n.start];
    if (r.by == kY && !r_.rollback_beside) {
      r.by = 0;
      Fail(n, 5);
    }
    r.rolled = 1;
  }

  template <class Emit>
  void Client(const State& s, Emit&& emit) const {
    if (s.start == 0) {
      if (s.tso >= r_.ts_max) return;
      State n = s;
      n.start = ++n.tso;
      emit(n, [&] { return "X begins at " + N(n.tso); });
      return;
    }
    if (r_.pessimistic && s.sent == 0) {
      for (int k = 0; k < 2; ++k) {
        if (k == 1 && s.relies[0] == 0) continue;
        for (int i = 0; i < 2; ++i) {
          if (s.asked[k][i] != 0 || (i == 1 && (s.asked[k][0] == 0 || r_.locks_once)) || s.tso >= r_.ts_max) continue;
          State n = s;
          n.asked[k][i] = ++n.tso;
          emit(n, [&] { return "X asks for a lock on the " + K(k) + " as of " + N(n.tso); });
        }
      }
    }
    if (s.sent == 0 && (!r_.pessimistic || (s.relies[0] && s.relies[1]))) {
      State n = s;
      n.sent = 1;
      emit(n, [] { return "X sends its prewrites"; });
    }
    if (s.sent == 1 && s.got == 3 && s.told == 0 && s.tso < r_.ts_max) {
      State n = s;
      n.sent |= 2;
      n.commit = ++n.tso;
      emit(n, [&] { return "X sends the primary's commit at " + N(n.tso); });
    }
    if (r_.own_timestamp && s.sent == 1 && s.got == 3 && s.told == 0) {
      int least = std::max<int>({s.read[0], s.read[1], s.start});
      if (r_.above_update) least = std::max<int>({least, s.relies[0], s.relies[1]});
      for (int at = least + 1; at <= s.tso + 1; ++at) {
        State n = s;
        n.sent |= 2;
        n.commit = static_cast<uint8_t>(at);
        emit(n, [&] { return "X commits at " + N(at) + ", not a timestamp of PD"; });
      }
    }
    if (s.sent == 1 && s.told == 0) {
      State n = s;
      n.sent |= 8;
      emit(n, [] { return "X gives up and sends its rollbacks"; });
    }
  }

  template <class Emit>
  void LockKey(const State& s, int k, uint8_t update, Emit&& emit) const {
    if (TooOld(s) || s.lock[k] == kY || s.written[k]) return;
    if (r_.late_lock_looks && (OwnCommit(s, k) != 0 || s.record[k][s.start].rolled)) return;
    const int latest = Latest(s, k, kY);
    if (latest > update) return;  // A conflict: X asks anew with a later timestamp.
    State n = s;
    n.lock[k] = kX;
    n.update[k] = std::max(n.update[k], update);
    if (r_.lock_raises) n.read[k] = std::max(n.read[k], update);
    const auto text = [&] {
      return "the lock request as of " + N(update) + " locks the " + K(k) + ", it reads version " + N(latest);
    };
    emit(n, [&] { return text() + "; no answer"; });
    if (s.sent == 0 && update > s.relies[k]) {
      n.relies[k] = update;
      n.seen[k] = static_cast<uint8_t>(latest);
      emit(n, [&] { return text() + "; X learns of it"; });
    }
  }

  template <class Emit>
  void Prewrite(const State& s, int k, Emit&& emit) const {
    if (TooOld(s)) return;
    State n = s;
    const uint8_t heard = static_cast<uint8_t>(s.got | 1 << k);
    if (OwnCommit(s, k) != 0 || s.written[k]) {
      n.got = heard;
      emit(n, [&] { return "prewrite of the " + K(k) + " arrives again: done already"; });
      return;
    }
    if (s.lock[k] == kY) return;
    bool refused = s.record[k][s.start].rolled;
    const int latest = Latest(s, k, kY);
    if (!r_.pessimistic) {
      refused |= latest > s.start;
    } else if (s.lock[k] != kX || (r_.names_lock && s.update[k] != s.relies[k])) {
      const int limit = r_.missing == 0   ? kTs
                        : r_.missing == 1 ? std::max(s.relies[0], s.relies[1])
                        : r_.missing == 2 ? s.start
                                          : s.relies[k];
      refused |= latest > limit;
    }
    if (refused) {
      if (s.told == 0 && !(s.sent & 2)) {
        n.told = 2;
        if (s.committed) Fail(n, 3);
        emit(n, [&] { return "prewrite of the " + K(k) + " is refused; X reports 'rolled back'"; });
      }
      return;
    }
    n.lock[k] = kX;
    n.written[k] = 1;
    n.update[k] = 0;
    emit(n, [&] { return "prewrite of the " + K(k) + " writes its lock; no answer"; });
    n.got = heard;
    emit(n, [&] { return "prewrite of the " + K(k) + " writes its lock"; });
  }

  template <class Emit>
  void CommitKey(const State& s, int k, Emit&& emit) const {
    State n = s;
    if (s.lock[k] == kX && (s.written[k] || r_.commit_takes_any)) {
      Write(n, k, s.commit);
      emit(n, [&] { return "commit of the " + K(k) + " at " + N(s.commit) + "; no answer"; });
      if (k == 1) return;
      n.told = 1;
      n.sent |= 4;
      emit(n, [&] { return "commit of the primary at " + N(s.commit) + "; X reports 'committed'"; });
    } else if (OwnCommit(s, k) != 0) {
      if (k == 1 || s.told != 0) return;
      n.told = 1;
      n.sent |= 4;
      emit(n, [] { return "commit of the primary arrives again; X reports 'committed'"; });
    } else if (k == 0 && s.told == 0 && !(r_.gc_unknown && TooOld(s))) {
      n.told = 2;
      if (s.committed) Fail(n, 3);
      emit(n, [] { return "commit of the primary finds no lock; X reports 'rolled back'"; });
    }
  }

  template <class Emit>
  void Undo(const State& s, int k, Emit&& emit) const {
    if (OwnCommit(s, k) != 0 || (s.lock[k] != kX && k == 1)) return;
    State n = s;
    RollBack(n, k);
    if (k == 0) n.told = 2;
    emit(n, [&] { return "X's rollback of the " + K(k) + " arrives"; });
  }

  // Whoever has met a lock of X asks the primary, at any time.
  template <class Emit>
  void Resolve(const State& s, Emit&& emit) const {
    if (s.start == 0 || (s.sent == 0 && s.relies[0] == 0)) return;
    State n = s;
    if (r_.wrong_primary && OwnCommit(s, 1) == 0 && !(s.lock[1] == kX && r_.verifies)) {
      RollBack(n, 1, true);
      if (std::memcmp(&n, &s, sizeof n) != 0)
        emit(n, [] { return "a resolver takes the secondary for the primary and rolls it back"; });
      n = s;
    }
    if (s.verdict == 0) {
      if (s.lock[0] != kX && OwnCommit(s, 0) != 0) {
        n.verdict = 2;
        n.commit = static_cast<uint8_t>(OwnCommit(s, 0));
      } else {
        RollBack(n, 0);
        n.verdict = 3;
      }
      emit(n, [&] {
        return std::string("a resolver asks the primary: ") + (n.verdict == 2 ? "committed" : "rolled back");
      });
      if (r_.pessimistic && !s.written[0] && OwnCommit(s, 0) == 0 && !s.record[0][s.start].rolled) {
        n = s;
        if (s.lock[0] == kX) n.lock[0] = n.update[0] = 0;
        n.verdict = r_.soft_is_final ? 3 : 4;
        emit(n,
             [] { return "a resolver of a pessimistic lock asks the primary: not prewritten; nothing is recorded"; });
      }
      return;
    }
    if (s.lock[1] == kX && !(s.verdict == 4 && s.written[1])) {
      if (s.verdict == 2 && s.written[1])
        Write(n, 1, s.commit);
      else
        RollBack(n, 1);
      emit(n, [&] {
        return std::string("the resolver ") + (s.verdict == 2 ? "commits" : "rolls back") + " the secondary";
      });
    }
    n = s;
    n.verdict = 0;
    emit(n, [] { return "the resolver is done"; });
  }

  // Y commits in one phase, above all reads of the key, not necessarily above PD's last timestamp.
  template <class Emit>
  void Other(const State& s, int k, Emit&& emit) const {
    if (s.y_start == 0) {
      if (k == 1 || s.y_count == r_.others || s.tso >= r_.ts_max) return;
      State n = s;
      n.y_start = ++n.tso;
      emit(n, [&] { return "Y begins at " + N(n.tso); });
      return;
    }
    if (s.lock[k] != 0 || Latest(s, k, kX) > s.y_start || (r_.gc && s.refuses && s.y_start <= s.safe)) return;
    if (Latest(s, k, kY) > s.y_start) return;
    for (int at = std::max(s.read[k], s.y_start) + 1; at <= s.tso + 1; ++at) {
      State n = s;
      Record& r = n.record[k][at];
      if (r.by != 0) continue;
      r.by = kY;
      if (!r_.keeps_mark) r.rolled = 0;
      n.y_start = 0;
      ++n.y_count;
      for (int t = s.y_start + 1; t < at; ++t) {
        if (n.record[k][t].by == kX) Fail(n, 4);
      }
      // X committed above `at` although it had not seen this.
      const int own = OwnCommit(n, k);
      if (own > at && at > (r_.pessimistic ? n.seen[k] : n.start)) Fail(n, 4);
      emit(n, [&] { return "Y writes the " + K(k) + " in one phase, committed at " + N(at); });
    }
  }

  // Y's writes are deletes: the newest of them below the safe point goes, too.
  template <class Emit>
  void Collect(const State& s, int k, Emit&& emit) const {
    if (s.safe == 0) {
      if (k == 1 || s.tso >= r_.ts_max) return;
      State n = s;
      n.safe = ++n.tso;
      n.refuses = r_.gc_refuses_first;
      emit(n, [&] { return "the safe point becomes " + N(n.safe); });
      return;
    }
    const bool old_lock = s.lock[k] == kX && s.start <= s.safe;
    if (!(s.clean >> k & 1) && (!old_lock || !r_.gc_resolves)) {
      State n = s;
      n.clean |= 1 << k;
      if (n.clean == 3) n.refuses = 1;
      emit(n, [&] { return "GC finds no old lock on the " + K(k) + (r_.gc_resolves ? "" : " (it does not look)"); });
    }
    if (!(r_.gc_everywhere ? s.clean == 3 : s.clean >> k & 1)) return;
    State n = s;
    bool newest = true;
    for (int t = s.safe; t > 0; --t) {
      Record& r = n.record[k][t];
      if (r.by == kY || !newest) r.by = 0;
      if (s.record[k][t].by != 0) newest = false;
      r.rolled = 0;
    }
    if (std::memcmp(&n, &s, sizeof n) == 0) return;
    emit(n, [&] { return "GC deletes old versions and rollbacks of the " + K(k); });
  }

  Rules r_;
};

/// Every run.
int RunAll(int argc, char** argv) {
  Runs runs(argc, argv);
  const auto holds = [&](const char* name, const Rules& rules) { runs.Holds(name, Late(rules)); };
  const auto breaks = [&](const char* name, const Rules& rules) { runs.Breaks(name, Late(rules)); };
  const auto breaks_late = [&](const char* name, const Rules& rules) { runs.BreaksLate(name, Late(rules)); };
  constexpr int t = 6;  // Timestamps that PD gives out; at most kTs - 2.
  std::puts("-- Optimistic; every request may arrive late and again");
  holds("J1 the final rules", {.others = 2, .ts_max = t});
  breaks("J2 rolling back a primary without a lock leaves no record", {.marks_missing = false, .ts_max = t});
  breaks("J3 ... nor does rolling back its lock", {.marks_locked = false, .ts_max = t});
  breaks("J4 a commit at a rollback's timestamp replaces it", {.keeps_mark = false, .ts_max = t});
  breaks("J5 a rollback at a commit's timestamp replaces it", {.rollback_beside = false, .ts_max = t});
  holds("J6 a resolver asks a key that is no longer the primary", {.wrong_primary = true, .ts_max = t});
  breaks("J7 ... and the key answers as if it were", {.wrong_primary = true, .verifies = false, .ts_max = t});
  std::puts("-- Pessimistic");
  const auto with = [&](auto&& change) {
    Rules rules{.pessimistic = true, .ts_max = t};
    change(rules);
    return rules;
  };
  holds("K1 locks in the log", with([](Rules&) {}));
  breaks_late("K2 a late lock request ignores its transaction's end",
              with([](Rules& r) { r.late_lock_looks = false; }));
  breaks("K3 ... and a commit takes any lock",
         with([](Rules& r) { r.late_lock_looks = false, r.commit_takes_any = true; }));
  breaks("K4 'nothing recorded' is taken for 'rolled back'", with([](Rules& r) { r.soft_is_final = true; }));
  std::puts("-- Pessimistic locks that a leader change loses; prewrite compares the newest commit ...");
  holds("K5 ... with the transaction's start", with([](Rules& r) { r.lost = true; }));
  holds("K6 ... with the for-update timestamp relied on", with([](Rules& r) { r.lost = true, r.missing = 3; }));
  breaks_late("K7 ... with the transaction's latest one", with([](Rules& r) { r.lost = true, r.missing = 1; }));
  breaks_late("K8 ... with nothing", with([](Rules& r) { r.lost = true, r.missing = 0; }));
  breaks_late("K9 prewrite takes any pessimistic lock of its own",
              with([](Rules& r) { r.lost = true, r.names_lock = false; }));
  holds("K10 ... but X asks for each lock once",
        with([](Rules& r) { r.lost = r.locks_once = true, r.names_lock = false; }));
  breaks_late("K11 locking reads do not raise the largest read timestamp",
              with([](Rules& r) { r.lost = true, r.missing = 3, r.lock_raises = false; }));
  holds("K12 commit timestamps as in async commit", with([](Rules& r) { r.lost = r.own_timestamp = true; }));
  breaks("K13 ... and locking reads do not raise",
         with([](Rules& r) { r.own_timestamp = true, r.above_update = r.lock_raises = false; }));
  std::puts("-- Garbage collection");
  holds("N1 the final rules", {.gc = true, .others = 2, .ts_max = t});
  holds("N2 the final rules, pessimistic locks that get lost",
        {.pessimistic = true, .gc = true, .lost = true, .ts_max = t});
  breaks("N3 locks are not resolved first", {.gc = true, .gc_resolves = false, .ts_max = t});
  breaks("N4 ... only in the region that deletes", {.gc = true, .gc_everywhere = false, .ts_max = t});
  breaks("N5 old transactions are not refused", {.gc = true, .gc_refuses = false, .ts_max = t});
  holds("N6 ... only from the end of the search for locks on", {.gc = true, .gc_refuses_first = false, .ts_max = t});
  breaks("N7 a commit below the safe point finds nothing: 'rolled back'",
         {.gc = true, .gc_unknown = false, .ts_max = t});
  return runs.ExitCode();
}

}  // namespace
}  // namespace orrery::models

int main(int argc, char** argv) {
  return orrery::models::RunAll(argc, argv);
}
