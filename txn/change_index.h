#pragma once

#include <memory>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "raft/kv/command.h"
#include "raft/region/leadership.h"
#include "txn/mvcc/changes.h"

namespace orrery {
class ChangedRegions;
}

namespace orrery::txn {

/// The memory budget and the activity counter that all ChangeIndex objects of one store share.
struct ChangeBudget {
  size_t bytes_max = 0;
  size_t bytes = 0;
  uint64_t activity = 0;  ///< Grows with each write to keys that a feed follows, and when an index starts or stops.
};

/// The memory that `hint` takes in a set.
size_t BytesOfHint(const ChangeHint& hint);
/// Returns those of `hints` that lie in `area`, in ascending order. Does bounded work, and narrows `area` to the part
/// that it has covered, as ReadChanges does. Does not suspend.
std::vector<ChangeHint> FindHints(const std::set<ChangeHint>& hints, ChangeArea& area);

/// Indexes the recent commits of a region during one leadership, so that change feeds need not scan the region. Entries
/// are only hints, which readers verify in a snapshot. It is empty until a feed calls Follow. Only Seed suspends.
class ChangeIndex {
 public:
  ChangeIndex() = default;
  ~ChangeIndex() { Drop(); }
  ChangeIndex(const ChangeIndex&) = delete;
  ChangeIndex& operator=(const ChangeIndex&) = delete;

  /// Registers a command that may write. Create it before the command reads or chooses a timestamp, and keep it until
  /// the command ends. The index must outlive it.
  class Visit {
   public:
    /// The command writes only keys in [first, last]. An empty `last` means that it may write any key.
    Visit(ChangeIndex& index, ByteView first, ByteView last);
    Visit(Visit&& other) noexcept : index_(std::exchange(other.index_, nullptr)) {}
    Visit& operator=(Visit&&) = delete;
    ~Visit();

   private:
    ChangeIndex* index_;
  };

  /// Registers a write and indexes its commits. Create it before the proposal, and keep it until the outcome is known.
  /// The index must outlive it.
  class Write {
   public:
    Write(ChangeIndex& index, std::span<const RowChange> rows);
    ~Write();
    Write(const Write&) = delete;
    Write& operator=(const Write&) = delete;

   private:
    ChangeIndex& index_;
    uint64_t generation_;
  };

  /// Indexes the writes to `keys` from now on. `keys` must have an end. If they were not all indexed before, the index
  /// restarts, and is complete above the timestamp `from` once Seed has finished.
  void Follow(const KeySpan& keys, Timestamp from, const std::shared_ptr<ChangeBudget>& budget);
  /// Frees the index unless Follow was called since the previous call, or the index is quiet and `keeps_quiet` is set.
  /// Returns true if it is still in use.
  bool KeepIfFollowed(bool keeps_quiet);
  /// Marks the index as *quiet*, so that feeds need not poll it. Returns false instead if a command is under way or a
  /// followed key has a commit after `at`. A quiet index adds `region` to `changed` as soon as a command touches
  /// followed keys or the index is freed. `changed` must outlive the leadership. Requires: the index is seeded, and
  /// complete above `at`.
  bool BeginQuiet(Timestamp at, ChangedRegions& changed, RegionId region);
  /// Whether followed keys were written since the last call.
  bool TakeWritten() { return std::exchange(was_written_, false); }

  bool is_quiet() const { return changed_ != nullptr; }
  bool is_seeded() const { return budget_ != nullptr && unseeded_.empty(); }
  /// Whether Seed has work left and may run: every write that began before the index started has finished.
  bool may_seed() const { return budget_ != nullptr && !unseeded_.empty() && earlier_writes_ == 0; }
  /// Indexes the next part of what was committed before Follow. kCorruption if a key is malformed. Suspends, and
  /// `leadership` may end meanwhile. Requires: may_seed().
  Status Seed(Leadership& leadership);

  /// Whether the index is complete for `area`, so that Find returns a hint for every change in it.
  bool Covers(const ChangeArea& area) const;
  /// Calls FindHints with the index. Requires: Covers(area).
  std::vector<ChangeHint> Find(ChangeArea& area) const;
  void ForgetUpTo(Timestamp commit);
  /// Frees the index, and returns its bytes to the budget. A Seed under way ends without effect.
  void Drop();

 private:
  void Note(ChangeHint hint);
  void EndQuiet();

  std::shared_ptr<ChangeBudget> budget_;  ///< Null while no feed follows the region.
  KeySpan keys_;
  KeySpan unseeded_;
  Timestamp floor_;  ///< Once seeded, the index holds every commit to `keys_` above this timestamp.
  std::set<ChangeHint> hints_;
  size_t bytes_ = 0;
  bool was_followed_ = false;
  bool was_written_ = false;
  ChangedRegions* changed_ = nullptr;  ///< Null unless the index is quiet (see BeginQuiet).
  RegionId region_;
  size_t visits_ = 0;
  uint64_t generation_ = 0;    ///< Grows each time the index is dropped or restarted.
  size_t writes_ = 0;          ///< The number of writes under way that began in this generation.
  size_t earlier_writes_ = 0;  ///< The number of writes under way that began in earlier generations.
};

}  // namespace orrery::txn
