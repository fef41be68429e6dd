#pragma once

#include <boost/container/deque.hpp>
#include <map>
#include <optional>
#include <unordered_map>
#include <utility>
#include <vector>

#include "raft/kv/command.h"
#include "raft/kv/write_memory.h"
#include "runtime/base/callback.h"
#include "runtime/base/random.h"

namespace orrery {

/// What a client is told of a write that was not refused.
struct WriteOutcome {
  enum class Effect : uint8_t {
    kTookEffect,
    kComparisonFailed,  ///< It has no effect. `present` is what it found.
    /// A repeat of a write whose comparison failed: nobody remembers what it found. To learn the present value, ask
    /// under a new number. Also the outcome of RegionWrites::Refuse, and of its repeats.
    kComparisonFailedBefore,
  };
  Effect effect = Effect::kTookEffect;
  std::optional<Bytes> present;  ///< The client's value; absent: there was no row, or an expired one.
  /// It is the outcome of an earlier request of the same name: what this one wanted to write counts for nothing.
  bool repeated = false;

  friend bool operator==(const WriteOutcome&, const WriteOutcome&) = default;
};
/// An error but kUnknownOutcome: this request certainly has no effect.
using WriteDone = Callback<void(Result<WriteOutcome>)>;

/// A command that was proposed and whose fate is not known yet.
struct PendingWrite {
  WriteId id;
  std::vector<RowChange> rows;
  uint64_t clock_ms = 0;  ///< Not 0: it moves the region's clock and does nothing else.
  WriteOutcome outcome;   ///< What to answer once it is applied.
  WriteDone done;         ///< May be empty.
  std::vector<WriteDone> repeats;
};

/// A leader's view of its region as of the end of its log: what repeats, clock and rows will be once everything that it
/// has proposed is applied. Decisions are made on this state, because it is the one that their own entries will meet.
///
/// Adding a write costs no more than remembering its name. Names and rows in flight are indexed when somebody asks for
/// one: plain puts and deletes never do. Lives as long as one leadership. Never suspends.
class LogEnd {
 public:
  /// `applied` is the region's memory, which goes on with the applied state; it outlives this.
  explicit LogEnd(const WriteMemory& applied) : applied_(applied) {}

  /// Whether a new write of this name would take effect behind everything that is in the log.
  WriteMemory::Verdict Judge(const WriteId& id) { return Memory().Judge(id); }
  /// The write of this name that is in flight; nullptr if none is. Lives until it is taken.
  PendingWrite* Find(const WriteId& id);

  /// The region's clock, milliseconds since 1970.
  uint64_t clock_ms() const { return clocks_.empty() ? applied_.clock_ms() : clocks_.back().second; }
  /// The command in flight that moves the clock to `ms` or beyond; nullptr if none does.
  PendingWrite* FindClock(uint64_t ms);

  /// False from a refusal or a change of the region on, until everything proposed before is answered: later writes may
  /// have been refused with it, and nobody can tell what rows will hold.
  bool certain() const { return pending_.empty() || first_ > doubtful_until_; }
  /// What the last write in flight to this row leaves: a value or, in the inner optional, none. An absent outer
  /// optional: nothing in flight writes to it, so the applied state tells. Requires: certain(). The view lives until
  /// the write is taken.
  std::optional<std::optional<ByteView>> Value(ColumnFamily family, ByteView key);

  /// The next command of the log, which is being proposed. Returns its place, to be given to Take. Requires: a named
  /// write was just judged to be new.
  uint64_t Append(PendingWrite write);
  enum class Fate : uint8_t { kApplied, kNoEffect, kUnknown };
  /// Its fate is known: takes it out.
  PendingWrite Take(uint64_t place, Fate fate);

  /// The region was changed. Whatever is in flight may have been proposed for what it was before.
  void Doubt();

  size_t in_flight() const { return pending_.size(); }

 private:
  struct Slot {
    PendingWrite write;
    bool taken = false;
  };
  struct RowName {
    ColumnFamily family;
    ByteView key;  ///< Points into the write that `LastChange` tells.
    friend bool operator==(const RowName&, const RowName&) = default;
  };
  struct HashRowName {
    size_t operator()(const RowName& row) const { return Hash64(row.key, static_cast<uint64_t>(row.family)); }
  };
  struct LastChange {
    uint64_t place;
    const RowChange* change;
  };
  using WriteName = std::pair<WriteSession, uint64_t>;

  WriteMemory& Memory();
  void IndexRows();
  void Unindex(const PendingWrite& write, uint64_t place);

  const WriteMemory& applied_;
  /// With everything in flight admitted. Refused writes may have made it forget more than the region will. A copy that
  /// is made for the first write of a leadership.
  std::optional<WriteMemory> memory_;

  boost::container::deque<Slot> pending_;  ///< In the order of the log. An empty one takes no memory.
  uint64_t first_ = 1;                     ///< The place of its front.
  uint64_t doubtful_until_ = 0;
  std::vector<std::pair<uint64_t, uint64_t>>
      clocks_;  ///< Places of commands in flight that move the clock, and to where.

  std::unordered_map<RowName, LastChange, HashRowName> rows_;
  uint64_t rows_indexed_ = 1;  ///< Places below it are in rows_.
  std::map<WriteName, uint64_t> names_;
  uint64_t names_indexed_ = 1;  ///< Places below it are in names_.
};

}  // namespace orrery
