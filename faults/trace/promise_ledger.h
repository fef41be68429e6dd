#pragma once

#include <cstdint>
#include <map>
#include <utility>

#include "api/write_id.h"
#include "faults/trace/trace_writer.h"
#include "faults/trace/version_audit.h"
#include "runtime/base/function_ref.h"
#include "runtime/base/key_range_map.h"

namespace orrery::faults {

/// Joins what is seen within events, such as answers and applied commands, with the state that StateChecker sees
/// between them. It records what answers oblige a store's state to hold, and tells which marks in that state the logs
/// justify. Keys are row keys, and an empty `end` is the end of all keys. Nothing suspends.
class PromiseLedger {
 public:
  /// The invariant that a wrong promise violates, here and in AnswerAudit.
  static constexpr const char* kInvariant = "promise-kept";

  /// `versions` outlives it.
  PromiseLedger(ViolationSink report, const VersionAudit& versions) : report_(std::move(report)), versions_(versions) {}

  /// As VersionAudit::IsExempt.
  bool IsExempt(ByteView key) const { return versions_.IsExempt(key); }

  // ---- Reads: whoever chooses commit timestamps must know of every read that was answered. ----

  /// The store that must remember a read. If `region` is valid, it must do so only while it leads that region in
  /// `term`.
  struct ReadKeeper {
    StoreId store;
    RegionId region = {};
    Term term = {};
  };
  void OnLeader(StoreId store, RegionId region, Term term);
  /// A new process owes nothing for the reads of the last one.
  void OnBoot(StoreId store);
  /// For a read that any replica may answer: the region's present leader. Its store is invalid if none is known.
  ReadKeeper LeaderOf(RegionId region) const;
  void OnReadAnswered(const ReadKeeper& keeper, Timestamp at);
  /// The newest read that the store's process must know of.
  Timestamp NewestReadOf(StoreId store) const;

  // ---- Commits: a transaction that begins after an acknowledgement must see the commit. ----

  /// For a commit timestamp that a store has chosen above its client's own timestamps.
  void OnCommitAcknowledged(Timestamp commit) { newest_commit_ = std::max(newest_commit_, commit); }
  Timestamp newest_commit() const { return newest_commit_; }

  // ---- Resolved marks: no transaction that began at or before one has a lock there, or will get one. ----

  /// The region that holds [begin, end) has applied this safe point, or its leader has adopted it.
  void OnSafePoint(ByteView begin, ByteView end, Timestamp safe) { safe_points_.Raise(begin, end, safe); }
  /// Records a mark. Returns how much of it is true: the least safe point of the keys, and less than the start of any
  /// of their locks. Requires: the range is not empty.
  Timestamp OnResolved(ByteView begin, ByteView end, Timestamp mark);
  /// Reports a lock that a recorded mark rules out (kind "resolved").
  void OnLock(ByteView key, Timestamp start);

  // ---- Raw writes: a repeat has no effect, whichever region holds the key by then. ----

  /// A named write has taken effect in a region of this `version`.
  void OnWrite(ByteView key, const WriteId& id, uint64_t version);
  /// How many keys of [begin, end) were last written before the region `version` by a write that `is_new`.
  size_t CountForgottenWrites(ByteView begin, ByteView end, uint64_t version,
                              FunctionRef<bool(const WriteId&)> is_new) const;

  // ---- Pins: a backup confirms one if its region has counted no write since. ----

  /// The command at `index`, which was logged in `term`, has changed rows.
  void OnRowsChanged(RegionId region, Term term, LogIndex index) { last_row_changes_[region] = {term, index}; }
  /// The index of the region's latest such command if that is of `term`, else 0.
  LogIndex LastRowChange(RegionId region, Term term) const;

 private:
  struct LastWrite {
    WriteId id;
    uint64_t version = 0;
  };

  ViolationSink report_;
  const VersionAudit& versions_;
  std::map<RegionId, ReadKeeper> leaders_;
  std::map<StoreId, Timestamp> newest_reads_;
  Timestamp newest_commit_;
  KeyRangeMap<Timestamp> safe_points_;
  KeyRangeMap<Timestamp> resolved_;
  std::map<Bytes, LastWrite, std::less<>> last_writes_;
  std::map<RegionId, std::pair<Term, LogIndex>> last_row_changes_;
};

}  // namespace orrery::faults
