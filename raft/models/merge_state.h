#pragma once

#include <algorithm>

#include "raft/models/check.h"

/// Model F of a region merge, for the state other than rows: what the target must take over, or forget, when it absorbs
/// the source. Key 0 starts in the source and key 1 in the target, whose leaders are on different stores.
///
/// Three clients run during the merge. One writes a batch to both keys, piece by piece under one sequence number, and
/// may retry. One reads key 0 at a timestamp and then commits to it in one phase. One is the garbage collector, and key
/// 0 has an old lock.
namespace orrery::models {

/// The protocol rules of the MergedState model. Turning one off shows whether the invariants need it.
struct MergeStateRules {
  bool unites_memory = true;     ///< The target remembers the source's writes.
  bool doubts_pieces = true;     ///< A retried piece of a batch that was split before the merge has an unknown outcome.
  bool learns_reads = true;      ///< The target's leadership restarts with a fresh timestamp.
  bool forgets_progress = true;  ///< The collector's progress counts for one version of a region.
};

/// A model-checker specification of the retry, read and garbage-collection state that a merge must carry over.
class MergedState {
 public:
  struct Range {
    uint8_t remembers;  ///< 1 if the region remembers the batch's sequence number, and otherwise 0.
    uint8_t largest_read;
    uint8_t resolved;  ///< 1 if PD believes that the region has resolved its old locks, and otherwise 0.
  };
  struct State {
    Range regions[2];
    uint8_t merged;
    uint8_t writes[2];
    uint8_t acknowledged[2];
    uint8_t read_at;
    uint8_t committed_at;
    uint8_t lock_resolved;
    uint8_t collected;
  };

  explicit MergedState(MergeStateRules rules) : rules_(rules) {}

  const char* Bad(const State& s) const {
    for (int key = 0; key < 2; ++key) {
      if (s.acknowledged[key] > s.writes[key]) return "VIOLATION: an acknowledged piece is lost";
      if (s.writes[key] > 1) return "VIOLATION: a piece took effect twice";
    }
    if (s.committed_at != 0 && s.committed_at <= s.read_at) return "VIOLATION: a commit lands below a read";
    return s.collected > s.lock_resolved ? "VIOLATION: the primary of an unresolved lock is collected" : nullptr;
  }

  template <class Emit>
  void Next(const State& s, Emit&& emit) const {
    if (s.merged == 0) Absorb(s, emit);
    for (int key = 0; key < 2; ++key) {
      Write(s, key, emit);
      State n = s;
      n.regions[Owner(s, key)].resolved = 1;
      if (Owner(s, key) == Owner(s, 0)) n.lock_resolved = 1;
      emit(n, [&] { return "the region of key " + std::to_string(key) + " resolves its old locks"; });
    }
    State n = s;
    Range& region = n.regions[Owner(s, 0)];
    if (s.read_at == 0) {
      region.largest_read = n.read_at = kNow;
      emit(n, [] { return std::string("key 0 is read"); });
    } else {
      n.committed_at = static_cast<uint8_t>(region.largest_read + 1);
      emit(n, [] { return std::string("key 0 is committed in one phase"); });
    }
    n = s;
    n.collected = std::min(s.regions[Owner(s, 0)].resolved, s.regions[1].resolved);
    emit(n, [] { return std::string("old versions are removed as far as all regions have resolved"); });
  }

 private:
  static constexpr uint8_t kNow = 5;

  static int Owner(const State& s, int key) { return s.merged != 0 ? 1 : key; }

  template <class Emit>
  void Absorb(const State& s, Emit&& emit) const {
    State n = s;
    n.merged = 1;
    Range& target = n.regions[1];
    if (rules_.unites_memory) target.remembers |= s.regions[0].remembers;
    if (rules_.learns_reads) target.largest_read = kNow;
    if (rules_.forgets_progress) target.resolved = 0;
    emit(n, [] { return std::string("the target absorbs the source"); });
  }

  template <class Emit>
  void Write(const State& s, int key, Emit&& emit) const {
    State n = s;
    const bool repeated = n.regions[Owner(s, key)].remembers != 0;
    if (repeated && s.merged != 0 && rules_.doubts_pieces) return;
    n.regions[Owner(s, key)].remembers = 1;
    n.writes[key] += repeated ? 0 : 1;
    n.acknowledged[key] = 1;
    emit(n, [&] { return "piece " + std::to_string(key) + (repeated ? " is taken for a repeat" : " takes effect"); });
  }

  MergeStateRules rules_;
};

}  // namespace orrery::models
