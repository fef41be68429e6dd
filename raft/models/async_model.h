#pragma once

#include <algorithm>
#include <string>

#include "raft/models/async_rules.h"
#include "raft/models/check.h"

namespace orrery::models {

class Async {
 public:
  using State = StateT;
  explicit Async(Rules r) : r_(r) {}
  template <class Emit>
  void Start(Emit&& emit) const {
    State s{};
    if (r_.pessimistic) s.key[0].lock = s.key[1].lock = kPessimistic;
    emit(s, [] { return std::string(); });
  }
  const char* Bad(const State& s) const {
    static const char* const kWhy[] = {nullptr,
                                       "VIOLATION: a read missed a commit at or below its timestamp",
                                       "VIOLATION: two commit timestamps",
                                       "VIOLATION: committed on one key, rolled back on another",
                                       "VIOLATION: committed and acknowledged, then rolled back",
                                       "VIOLATION: committed, but whoever begins now does not see it",
                                       "VIOLATION: a read at the maximum missed an acknowledged commit",
                                       "VIOLATION: acknowledged, but its lock is gone",
                                       "VIOLATION: another was acknowledged before this commit began, and is later"};
    return kWhy[s.bad];
  }

  template <class Emit>
  void Next(const State& s, Emit&& emit) const {
    for (int k = 0; k < r_.keys; ++k) {
      Prewrites(s, k, emit);
      LeaderChange(s, k, emit);
      Publish(s, k, emit);
    }
    Client(s, emit);
    Read(s, emit);
    for (int i = 0; i < r_.resolvers; ++i) Resolve(s, i, emit);
  }

 private:
  static std::string K(int k) { return k == 0 ? "primary" : "secondary"; }
  static std::string N(int n) { return n == kMax ? "max" : std::to_string(n); }

  static void Law(State& s) {
    if (s.bad == 0 && s.commit != 0 && s.missed >= s.commit) s.bad = 1;
    if (s.bad == 0 && s.commit != 0 && s.dead) s.bad = s.acked ? 4 : 3;
  }
  static void Committed(State& s, uint8_t at) {  // W is committed at this timestamp, whoever found out.
    if (s.commit != 0 && s.commit != at) s.bad = 2;
    s.commit = at;
    Law(s);
    if (s.bad == 0 && at > s.tso + 1) s.bad = 5;
    if (s.bad == 0 && at < s.floor) s.bad = 8;
  }
  static void Acknowledge(State& s, uint8_t at) {
    s.acked = 1;
    Committed(s, at);
  }
  static void RollBack(State& s, int k) {
    s.key[k].lock = s.key[k].least = 0;
    if (s.key[k].commit == 0) s.key[k].rolled = 1;
    s.dead = 1;
    Law(s);
  }
  void Commit(State& s, int k, uint8_t at) const {  // Repeats find the record and do nothing.
    if (s.key[k].commit != 0) return;
    if (!Prewritten(s.key[k]) && !(r_.any_is_locked && s.key[k].lock != 0)) {
      if (s.acked) s.bad = 7;
      return;
    }
    s.key[k] = Key{0, 0, at, 0, 0};
    Committed(s, at);
  }
  static bool Prewritten(const Key& key) { return key.lock == kOrdinary || key.lock == kAsync; }
  bool Free(const State& s, int k) const { return s.prewrite[k].step == 0; }  // The latch.

  /// A request to prewrite the key comes, for the first time or again.
  template <class Emit>
  void Arrive(const State& s, int k, Emit&& emit) const {
    const Key& key = s.key[k];
    State n = s;
    ++n.arrived[k];
    const uint8_t pushed = key.lock == kPessimistic && r_.push_stays ? key.least : 0;
    uint8_t asked = 0;
    if (r_.ordered && s.floor == 0) {
      if (s.tso == r_.tso_max) return;
      n.floor = s.tso + 1;  // Another async commit may be as late as this.
      if (r_.asks_first) asked = ++n.tso;
    } else if (r_.ordered && r_.asks_first) {
      asked = s.floor;
    }
    if (key.commit != 0 && r_.repeat_looks) {
      n.got[k] = key.commit;
      emit(n, [&] { return "prewrite of the " + K(k) + " arrives again: committed at " + N(key.commit); });
      return;
    }
    if (key.taken && !Prewritten(key)) {
      n.got[k] = kRefused;
      emit(n, [&] { return "prewrite of the " + K(k) + " meets a newer commit: refused"; });
      return;
    }
    if (key.rolled && r_.repeat_blocked) {
      emit(n, [&] { return "prewrite of the " + K(k) + " meets its rollback: refused"; });
      return;
    }
    if (Prewritten(key) && r_.repeat_keeps) {
      n.got[k] = key.lock == kAsync ? key.least : kFallback;
      emit(n, [&] { return "prewrite of the " + K(k) + " arrives again: locked already, " + N(n.got[k]); });
      return;
    }
    {  // Ordinary, because the client or the store has fallen back.
      State o = n;
      o.key[k].lock = kOrdinary;
      o.key[k].least = std::max<uint8_t>(2, pushed);
      o.got[k] = kFallback;
      emit(o, [&] { return "prewrite of the " + K(k) + " falls back: an ordinary lock"; });
      if (r_.ordinary_early) {
        o.key[k] = key;
        o.prewrite[k] = Prewrite{3, 2, 0, 2};
        emit(o, [&] {
          return "an ordinary prewrite of the " + K(k) + " is committed in the log and answered, not applied";
        });
      }
    }
    if (r_.fresh && !s.fresh[k]) return;
    n.prewrite[k] =
        Prewrite{static_cast<uint8_t>(r_.timestamp_first ? 1 : 2),
                 static_cast<uint8_t>(std::min<int>(std::max<int>({s.largest[k] + 1, asked + 1, pushed}), kMax)),
                 static_cast<uint8_t>(!r_.timestamp_first && r_.memory_lock), 0};
    emit(n, [&] {
      return "prewrite of the " + K(k) + ": least commit timestamp " + N(n.prewrite[k].least) +
             (n.prewrite[k].memory ? ", lock in memory" : "");
    });
  }

  template <class Emit>
  void Prewrites(const State& s, int k, Emit&& emit) const {
    const Prewrite& p = s.prewrite[k];
    const Key& key = s.key[k];
    if (key.lock == kPessimistic && Free(s, k)) {
      State n = s;
      n.key[k].lock = n.key[k].least = 0;
      emit(n, [&] { return "the pessimistic lock on the " + K(k) + " expires and is removed; nothing is recorded"; });
    }
    if (r_.conflicts && !key.taken && key.lock == 0 && key.commit == 0 && Free(s, k)) {
      State n = s;
      n.key[k].taken = 1;
      emit(n, [&] { return "another commits the " + K(k) + " above W's start"; });
    }
    if (p.step == 0 && s.arrived[k] < 2) {
      Arrive(s, k, emit);
    } else if (p.step == 1) {
      State n = s;
      n.prewrite[k].step = 2;
      n.prewrite[k].memory = 1;
      emit(n, [&] { return "the " + K(k) + "'s lock is put in memory"; });
    } else if (p.step == 2) {
      State n = s;
      n.prewrite[k].step = 3;
      if (r_.unlock_early) n.prewrite[k].memory = 0;
      emit(n, [&] { return "the " + K(k) + "'s prewrite is proposed"; });
    } else if (p.step == 3) {
      State n = s;
      Apply(n, k);
      n.prewrite[k].step = 4;
      emit(n, [&] { return "the " + K(k) + "'s prewrite is applied"; });
      if (r_.early_answer && s.got[k] == 0 && p.kind == 0) {
        State o = s;
        o.got[k] = p.least;
        o.prewrite[k].kind = 1;
        emit(o,
             [&] { return "the " + K(k) + "'s prewrite is committed in the log, the client receives " + N(p.least); });
      }
    } else if (p.step == 4) {
      State n = s;
      n.prewrite[k] = Prewrite{};
      n.got[k] = p.kind == 2 ? kFallback : p.least;
      emit(n, [&] { return "the " + K(k) + " is unlocked in memory, the client receives " + N(p.least); });
    }
  }
  void Apply(State& n, int k) const {
    const uint8_t least = n.prewrite[k].least;
    if (n.prewrite[k].kind == 2) {
      n.key[k].lock = kOrdinary;
      n.key[k].least = least;
    } else if (r_.one_phase) {
      n.key[k] = Key{0, 0, least, 0, 0};
      Committed(n, least);
    } else {
      n.key[k].lock = kAsync;
      n.key[k].least = least;
    }
  }

  template <class Emit>
  void LeaderChange(const State& s, int k, Emit&& emit) const {
    if (r_.asked_early && !s.changed && s.early == 0 && s.tso < r_.tso_max) {
      State n = s;
      n.early = ++n.tso;
      emit(n, [&] { return "a follower asks PD in advance: " + N(n.early); });
    }
    if (s.changed < r_.changes) {
      for (int survives = s.prewrite[k].kind != 0; survives < (s.prewrite[k].step == 3 ? 2 : 1); ++survives) {
        State n = s;
        ++n.changed;
        if (survives && r_.own_entry_first) Apply(n, k);
        n.prewrite[k] = Prewrite{};  // Its client hears nothing.
        if (survives && !r_.own_entry_first) n.prewrite[k] = Prewrite{3, s.prewrite[k].least, 0, 1};
        n.largest[k] = r_.asked_early ? s.early : 0;
        n.largest[k] = std::max<uint8_t>(n.largest[k], 1);
        n.fresh[k] = r_.asked_early && s.early != 0;
        if (r_.returner_trusts && s.before[k] != 0) {
          n.largest[k] = s.before[k];
          n.fresh[k] = 1;
        }
        if (r_.returner_trusts) n.before[k] = s.largest[k];
        if (r_.old_answers) n.old_reads = s.key[k].lock == 0 && s.key[k].commit == 0 && s.prewrite[k].memory == 0;
        if (n.reader.step != 0 && n.reader.key == k && !(r_.follower && n.reader.step == 4)) n.reader = Reader{};
        if (n.publish && n.publish_key == k) {
          n.publish_old = 1;
          n.old_has = Applied(s, k);
        }
        emit(n, [&] {
          return "the " + K(k) + "'s region gets a new leader" +
                 (s.prewrite[k].step == 3 ? survives ? "; the entry survives" : "; the entry is lost" : "");
        });
      }
    }
    if (!r_.marks_stay && s.key[k].rolled) {
      State n = s;
      n.key[k].rolled = 0;
      emit(n, [&] {
        return "another commits the " + K(k) + " at W's start timestamp and replaces the rollback's record";
      });
    }
    if (r_.fresh && !s.fresh[k] && s.tso < r_.tso_max) {
      State n = s;
      n.fresh[k] = 1;
      n.largest[k] = std::max(n.largest[k], ++n.tso);
      emit(n, [&] { return "the new leader takes a fresh timestamp: " + N(n.tso); });
    }
  }

  template <class Emit>
  void Client(const State& s, Emit&& emit) const {
    if (s.acked) {
      for (int k = 0; k < r_.keys; ++k) {
        if (!Free(s, k) || s.key[k].commit != 0) continue;
        State n = s;
        Commit(n, k, s.commit_at);
        emit(n, [&] { return "the client commits the " + K(k) + " at " + N(s.commit_at); });
      }
      return;
    }
    const bool refused = s.got[0] == kRefused || s.got[1] == kRefused;
    const bool fell_back = s.got[0] == kFallback || s.got[1] == kFallback || refused;
    if (s.undone || (r_.client_undoes == 1 && s.arrived[0]) || (r_.client_undoes == 2 && fell_back && !s.commit_at)) {
      for (int k = 0; k < r_.keys; ++k) {
        if (!Free(s, k) || s.key[k].commit != 0 || s.key[k].rolled || (k == 1 && !s.key[0].rolled)) continue;
        State n = s;
        n.undone = 1;
        RollBack(n, k);
        emit(n, [&] { return "the client gives up and rolls back the " + K(k); });
      }
      if (s.undone) return;
    }
    if (refused) return;
    if (r_.commit_early && s.commit_at == 0 && s.tso < r_.tso_max) {
      State n = s;
      n.commit_at = ++n.tso;
      emit(n, [&] { return "the client takes commit timestamp " + N(n.tso); });
    }
    uint8_t at = 0;
    bool ordinary = false;
    for (int k = 0; k < r_.keys; ++k) {
      if (s.got[k] == 0) return;
      if (s.got[k] == kFallback)
        ordinary |= !r_.ignores_fallback || k == 0;
      else
        at = std::max(at, s.got[k]);
    }
    if (!ordinary) {
      State n = s;
      n.commit_at = at;
      Acknowledge(n, at);
      emit(n, [&] { return "W is acknowledged: committed at " + N(at); });
    } else if (s.commit_at == 0 && s.tso < r_.tso_max) {
      State n = s;
      n.commit_at = ++n.tso;
      emit(n, [&] { return "the client takes commit timestamp " + N(n.tso); });
    } else if (s.commit_at != 0 && Free(s, 0)) {
      State n = s;
      if (s.key[0].commit != 0) {
        n.commit_at = s.key[0].commit;
        Acknowledge(n, n.commit_at);
      } else if (Prewritten(s.key[0]) && s.commit_at < s.key[0].least && r_.commit_checks) {
        if (s.tso == r_.tso_max) return;
        n.commit_at = ++n.tso;
        emit(n, [&] { return "commit is refused as too early; the client takes " + N(n.tso); });
        return;
      } else if (Prewritten(s.key[0])) {
        Commit(n, 0, s.commit_at);
        Acknowledge(n, s.commit_at);
      } else {
        return;  // Rolled back.
      }
      emit(n, [&] { return "the client commits the primary at " + N(n.commit_at) + ": acknowledged"; });
    }
  }

  template <class Emit>
  void BeginRead(const State& s, Emit&& emit) const {
    const auto begin = [&](int k, uint8_t at, uint8_t tso) {
      State n = s;
      n.tso = tso;
      n.reader = Reader{1, static_cast<uint8_t>(k), at, s.acked, 0, 0};
      emit(n, [&] { return "a read of the " + K(k) + " begins at timestamp " + N(at); });
    };
    for (int k = 0; k < r_.keys; ++k) {
      if (s.tso < r_.tso_max) begin(k, s.tso + 1, s.tso + 1);
      if (s.tso > 1) begin(k, s.tso, s.tso);  // The transaction's next read.
      if (r_.max_reads) begin(k, kMax, s.tso);
      if (r_.future_reads) begin(k, s.tso + 3, s.tso);
    }
  }

  /// The read meets a lock.
  template <class Emit>
  void Push(const State& s, Emit&& emit) const {
    const Reader& q = s.reader;
    const bool max = q.at == kMax;
    // An ordinary lock: the primary's least commit timestamp is pushed above the reader's.
    const uint8_t kind = s.key[0].lock;
    if (q.pushed || max || !Free(s, 0) || kind == kNone || (kind == kAsync && !r_.pushes_async)) return;
    State n = s;
    n.key[0].least = std::max<uint8_t>(n.key[0].least, q.at + 1);
    if (r_.push_raises && kind == kPessimistic) n.largest[0] = std::max(n.largest[0], q.at);
    n.reader.pushed = 1;
    emit(n, [&] { return "the read meets a lock and pushes the primary's least commit timestamp to " + N(q.at + 1); });
  }

  // A read: 1 begun, 2 raised the largest read timestamp, 3 looked at the locks in memory, then the snapshot.
  template <class Emit>
  void Read(const State& s, Emit&& emit) const {
    const Reader& q = s.reader;
    if (s.old_reads && s.tso < r_.tso_max) {
      State n = s;
      n.missed = ++n.tso;
      Law(n);
      emit(n, [&] { return "a read at " + N(n.tso) + " asks the old leader, which does not see W"; });
    }
    if (q.step == 0) return BeginRead(s, emit);
    const int k = q.key;
    const bool max = q.at == kMax;
    const Prewrite& p = s.prewrite[k];
    const bool tells = !r_.follower || r_.follower_tells;
    const auto raise = [&](State& n) {
      if (tells && (!max || r_.max_folded)) n.largest[k] = std::max(n.largest[k], q.at);
    };
    const bool blocked = tells && p.memory && p.least <= q.at && !(max && r_.max_skips_memory);
    if (q.step == 1) {
      State n = s;
      n.reader.step = 2;
      if (r_.check_first) {
        if (blocked) return;
        emit(n, [&] { return "the read finds no lock in memory"; });
      } else {
        raise(n);
        emit(n, [&] { return "the " + K(k) + "'s largest read timestamp is " + N(n.largest[k]); });
      }
    } else if (q.step == 2) {
      State n = s;
      n.reader.step = 3;
      if (r_.check_first) {
        raise(n);
        emit(n, [&] { return "the " + K(k) + "'s largest read timestamp is " + N(n.largest[k]); });
      } else if (r_.snapshot_first) {
        const int found = Look(s, k);
        if (found < 0) return;
        n.reader.found = static_cast<uint8_t>(found);
        emit(n, [&] { return "the read takes its snapshot"; });
      } else {
        if (blocked) return;
        if (const int found = Look(s, k); r_.follower && found >= 0) {
          State o = n;
          o.reader.step = 4;
          o.reader.found = static_cast<uint8_t>(found);
          emit(o, [&] { return "the leader finds no lock in memory; the follower has applied just as much"; });
        }
        emit(n, [&] { return "the read finds no lock in memory"; });
      }
    } else {
      if (r_.snapshot_first && blocked) return;
      const int found = r_.snapshot_first || q.step == 4 ? q.found : Look(s, k);
      if (found < 0) return Push(s, emit);
      State n = s;
      n.reader = Reader{};
      if (!found) {
        if (!max) n.missed = std::max(n.missed, q.at);
        if (max && q.after_ack) n.bad = 6;
      }
      Law(n);
      emit(n, [&] { return "the read at " + N(q.at) + (found ? " sees W" : " does not see W"); });
    }
  }
  /// What a snapshot says at the reader's timestamp: W is there, is not, or (-1) there is a lock to be resolved.
  int Look(const State& s, int k) const {
    const Key& key = s.key[k];
    const Reader& q = s.reader;
    if (Prewritten(key) && key.least <= q.at && !q.pushed) {
      const bool ignored = q.at == kMax && k == 0 && (key.lock == kOrdinary || r_.max_skips_async);
      if (!ignored) return -1;
    }
    return key.commit != 0 && key.commit <= q.at;
  }

  // Somebody has met a lock whose time is up.
  template <class Emit>
  void Resolve(const State& s, int me, Emit&& emit) const {
    if (s.check[me] == 0) {
      if (!Free(s, 0) || (s.key[0].lock == 0 && (r_.keys == 1 || s.key[1].lock == 0))) return;
      State n = s;
      std::string found;
      if (s.key[0].commit != 0) {
        n.check[me] = 2;
        n.check_least[me] = s.key[0].commit;
        found = "committed";
      } else if (s.key[0].lock == kAsync && !r_.primary_alone) {
        n.check[me] = r_.keys == 1 ? 2 : 1;
        n.check_least[me] = s.key[0].least;
        found = "a lock of async commit, " + N(s.key[0].least);
      } else {
        RollBack(n, 0);
        n.check[me] = 3;
        found = "rolled back";
      }
      emit(n, [&] { return "a resolver checks the primary: " + found; });
    } else if (s.check[me] == 1) {
      if (!Free(s, 1)) return;
      State n = s;
      std::string found;
      if (s.key[1].commit != 0) {
        n.check[me] = 2;
        n.check_least[me] = s.key[1].commit;
        found = "committed";
      } else if (s.key[1].lock == kAsync || (s.key[1].lock == kOrdinary && r_.mixed_is_async) ||
                 (s.key[1].lock == kPessimistic && r_.any_is_locked)) {
        n.check[me] = 2;
        n.check_least[me] = std::max(s.check_least[me], s.key[1].least);
        found = "locked, so W is committed at " + N(n.check_least[me]);
      } else if (s.key[1].lock == kOrdinary) {  // W has fallen back: the primary alone decides.
        if (!Free(s, 0)) return;
        if (s.key[0].commit != 0) {
          n.check[me] = 2;
          n.check_least[me] = s.key[0].commit;
        } else {
          RollBack(n, 0);
          n.check[me] = 3;
        }
        found = "an ordinary lock, so the primary decides";
      } else {
        if (r_.check_protects) RollBack(n, 1);
        n.check[me] = 3;
        found = "not prewritten, so W is rolled back";
      }
      emit(n, [&] { return "the resolver checks the secondary: " + found; });
    } else {
      for (int k = 0; k < r_.keys; ++k) {
        if (!Free(s, k) || s.key[k].lock == 0) continue;
        State n = s;
        if (s.check[me] == 2)
          Commit(n, k, s.check_least[me]);
        else
          RollBack(n, k);
        emit(n, [&] {
          return "the resolver " + std::string(s.check[me] == 2 ? "commits" : "rolls back") + " the " + K(k);
        });
      }
      State n = s;
      n.check[me] = n.check_least[me] = 0;
      emit(n, [] { return "the resolver is done"; });
    }
  }

  // A resolved timestamp promises a follower's readers: what you do not see now is committed above it.
  template <class Emit>
  void Publish(const State& s, int k, Emit&& emit) const {
    if (!r_.resolved) return;
    if (s.publish == 0) {
      if (s.tso >= r_.tso_max) return;
      State n = s;
      n.publish = 1;
      n.publish_key = static_cast<uint8_t>(k);
      n.publish_at = ++n.tso;
      emit(n, [&] { return "the " + K(k) + "'s leader takes " + N(n.tso) + " to publish it as resolved"; });
      return;
    }
    if (s.publish_key != k) return;
    State n = s;
    if (s.publish == 1) {
      n.publish = 2;
      if (r_.resolved_raises && !s.publish_old) n.largest[k] = std::max(n.largest[k], s.publish_at);
      emit(n, [&] { return "its largest read timestamp is " + N(n.largest[k]); });
    } else if (s.publish == 2) {
      n.publish = 3;
      if (r_.resolved_last) {
        n.old_has = Applied(s, k);
      } else if (s.prewrite[k].memory && r_.resolved_memory) {
        n.publish_at = std::min<uint8_t>(n.publish_at, s.prewrite[k].least - 1);
      }
      emit(n, [&] { return r_.resolved_last ? "it looks at applied locks" : "it may publish " + N(n.publish_at); });
    } else {
      n.publish = n.publish_at = n.publish_key = n.publish_old = n.old_has = 0;
      if (s.publish_old && r_.resolved_confirms) {
        emit(n, [] { return "the old leader is not confirmed and publishes nothing"; });
        return;
      }
      uint8_t at = s.publish_at;
      uint8_t has = s.publish_old || r_.resolved_last ? s.old_has : Applied(s, k);
      if (r_.resolved_last && s.prewrite[k].memory) at = std::min<uint8_t>(at, s.prewrite[k].least - 1);
      if (has == kLocked) {
        has = 0;
        if (r_.resolved_locks) at = 0;  // Below W's start.
      }
      if (!r_.resolved_index) has = 0;
      if (has == 0 || has > at) n.missed = std::max(n.missed, at);
      Law(n);
      emit(n, [&] {
        return "it publishes " + N(at) + "; a follower's reader at " + N(at) +
               (has && has <= at ? " sees W" : " does not see W");
      });
    }
  }
  static uint8_t Applied(const State& s, int k) { return Prewritten(s.key[k]) ? kLocked : s.key[k].commit; }

  Rules r_;
};

}  // namespace orrery::models
