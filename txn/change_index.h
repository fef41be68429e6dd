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

/// What the change indexes of one store share.
struct ChangeBudget {
  size_t bytes_max = 0;
  size_t bytes = 0;
  uint64_t activity = 0;  ///< Grows with each write to followed keys, and when an index begins or ends.
};

/// The recent commits of one leadership, so that feeds need not scan its region. Entries are hints: a snapshot decides.
/// It holds nothing until a feed asks. Only Seed suspends.
class ChangeIndex {
 public:
  ChangeIndex() = default;
  ~ChangeIndex() { Drop(); }
  ChangeIndex(const ChangeIndex&) = delete;
  ChangeIndex& operator=(const ChangeIndex&) = delete;

  /// One command that may write, from before it reads or chooses a timestamp. The index outlives it.
  class Visit {
   public:
    /// It writes only keys of [first, last]; an empty `last` means any keys.
    Visit(ChangeIndex& index, ByteView first, ByteView last);
    Visit(Visit&& other) noexcept : index_(std::exchange(other.index_, nullptr)) {}
    Visit& operator=(Visit&&) = delete;
    ~Visit();

   private:
    ChangeIndex* index_;
  };

  /// One write, from before its proposal until its outcome is known. The index outlives it.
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

  /// Notes the writes to `keys`, which have an end, from now on. If it did not before, it begins anew, to be complete
  /// above `from` once it is seeded.
  void Follow(const KeySpan& keys, Timestamp from, const std::shared_ptr<ChangeBudget>& budget);
  /// Frees it unless Follow was called since the last call, or it is quiet and `keeps_quiet`. True: it is still in use.
  bool KeepIfFollowed(bool keeps_quiet);
  /// True if no command is under way, and no followed key has a commit after `at`. It is quiet from then on, and notes
  /// `region` in `changed` as soon as a command comes to followed keys or the index is freed. `changed` outlives the
  /// leadership. Requires: it covers an area that begins by `at`.
  bool BeginQuiet(Timestamp at, ChangedRegions& changed, RegionId region);
  /// Whether followed keys were written since the last call.
  bool TakeWritten() { return std::exchange(was_written_, false); }

  bool is_quiet() const { return changed_ != nullptr; }
  bool is_seeded() const { return budget_ != nullptr && unseeded_.empty(); }
  /// Whether it waits for Seed, and every write that it has not noted has its outcome.
  bool may_seed() const { return budget_ != nullptr && !unseeded_.empty() && earlier_writes_ == 0; }
  /// Reads the next part of what was committed before. kCorruption. Suspends; `leadership` may end meanwhile.
  /// Requires: may_seed().
  Status Seed(Leadership& leadership);

  /// Whether Find names every change of the area.
  bool Covers(const ChangeArea& area) const;
  /// Ascending. Does bounded work, and narrows the area as ReadChanges does. Requires: Covers(area).
  std::vector<ChangeHint> Find(ChangeArea& area) const;
  void ForgetUpTo(Timestamp commit);
  /// Frees it, and returns its bytes to the budget. A Seed under way ends without effect.
  void Drop();

 private:
  void Note(ChangeHint hint);
  void EndQuiet();

  std::shared_ptr<ChangeBudget> budget_;  ///< Null: nobody follows.
  KeySpan keys_;
  KeySpan unseeded_;
  Timestamp floor_;  ///< It is complete above.
  std::set<ChangeHint> hints_;
  size_t bytes_ = 0;
  bool was_followed_ = false;
  bool was_written_ = false;
  ChangedRegions* changed_ = nullptr;  ///< Set while it is quiet.
  RegionId region_;
  size_t visits_ = 0;
  uint64_t generation_ = 0;    ///< Grows when it begins anew.
  size_t writes_ = 0;          ///< Under way, of this generation.
  size_t earlier_writes_ = 0;  ///< Under way, of earlier ones.
};

}  // namespace orrery::txn
