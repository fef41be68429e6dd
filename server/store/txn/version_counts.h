#pragma once

#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "api/timestamp.h"
#include "runtime/base/span_set.h"
#include "runtime/base/time.h"

namespace orrery {

/// Paces the search for garbage in one key range. It counts the versions written since this store last searched the
/// range, and tracks the current search. Each version that becomes removable earns credit for reading ten live rows, so
/// a search reaches the end once a tenth of the rows have been written. Nothing suspends.
class RangeVersions {
 public:
  explicit RangeVersions(Timestamp floor = {}) : floor_(floor) {}

  /// Records `count` new versions with timestamps up to `at`. Those within an eighth of `retention` fall due together.
  void Count(Timestamp at, uint64_t count, Duration retention);
  /// Marks the versions above `floor` as unknown. The next search reads all of them, and counts them again.
  void Forget(Timestamp floor = {});
  /// Raises floor() to `removable` if the range is clean.
  void RaiseFloor(Timestamp removable);
  /// Adds the counts and the unfinished work of `other`, whose range overlaps this one. Its search starts over.
  void Inherit(const RangeVersions& other, Duration retention);

  /// Records that versions up to `removable` may be removed. Begins a search if there are any, and none is under way.
  /// Requires: the next snapshot that is read contains every version that was counted.
  void OnRemovable(Timestamp removable, Instant now);
  /// Returns how many live rows the search may read now; 0 if there is no search. A search needs no credit once it has
  /// waited for one `retention` per 4,096 rows of the range, or for a day.
  uint64_t Allowance(Instant now, Duration retention) const;
  bool is_searching() const { return search_.has_value(); }
  /// Returns the key at which the search continues; empty means the range's beginning. Requires: is_searching().
  const Bytes& position() const { return search_->position; }
  /// Returns whether the search must also count the versions that are not removable yet. Requires: is_searching().
  bool recounts() const { return search_->recounts; }
  /// Returns the floor for txn::FindGarbage. It is zero if so much was written that reading all rows is cheaper.
  /// Requires: is_searching().
  Timestamp SearchFloor() const { return search_->is_sparse ? floor_ : Timestamp(); }
  /// Records that the search read `kept_rows` live rows and left no garbage before `position`. An empty one ends it.
  void OnSearched(Bytes position, uint64_t kept_rows);

  /// Returns a timestamp such that no key would have garbage if it had only its versions up to then.
  Timestamp floor() const { return floor_; }
  /// Returns the number of counted versions that are not removable yet.
  uint64_t young() const;
  /// Returns whether no search is due or under way, so that only the versions in young() can become garbage.
  bool is_swept() const { return !search_ && !due_since_ && !is_unknown_; }
  bool is_clean() const { return is_swept() && young_.empty(); }

  /// The removal timestamp at which this follower found garbage, which only the leader can remove; zero if none.
  Timestamp stuck_at;

 private:
  /// The number of versions that were written in one time slot, and their newest timestamp.
  struct Bucket {
    uint64_t slot = 0;
    Timestamp newest = {};
    uint64_t count = 0;
  };
  /// The progress of one search for garbage through the range.
  struct Search {
    Instant since;  ///< When the versions that caused the search became removable.
    bool recounts = false;
    bool is_sparse = false;
    Timestamp floor = {};  ///< The range's floor once the search has ended.
    Bytes position = {};
    uint64_t rows = 0;
  };

  void FallDue(Instant since, uint64_t credit);
  void LowerFloor(Timestamp floor);

  Timestamp floor_;
  std::vector<Bucket> young_;  ///< The counts of the versions that are not removable yet, sorted by time slot.
  bool is_unknown_ = false;
  /// When versions first became removable that no search covers yet; nullopt if there are none.
  std::optional<Instant> due_since_;
  std::optional<Search> search_;
  uint64_t credit_ = 0;  ///< The number of live rows that searches may still read.
  uint64_t rows_ = 0;    ///< The number of live rows that the last complete search read.
};

/// Tracks where on this store old versions may be, with a RangeVersions for the transactional keys of each replica and
/// for each gap between replicas. A count may be too high, but is never too low. Keys are row keys. Nothing suspends.
class VersionCounts {
 public:
  /// A lower bound on RangeVersions::floor for some keys.
  struct Floor {
    KeySpan keys;
    Timestamp at;
  };

  explicit VersionCounts(Duration retention);

  /// Returns the transactional part of [begin, end), or nullopt if there is none. An empty `end` means no upper bound.
  static std::optional<KeySpan> KeysIn(const Bytes& begin, const Bytes& end);
  Duration retention() const { return retention_; }
  void set_retention(Duration retention) { retention_ = retention; }

  /// Calls RangeVersions::Count on the range that holds `key`. Keys that are not transactional are ignored.
  void Count(ByteView key, Timestamp at, uint64_t count);
  /// Marks the contents of the ranges that overlap [begin, end) as unknown, so that they are searched in full.
  void Forget(const Bytes& begin, const Bytes& end);
  /// Calls RangeVersions::RaiseFloor on all ranges.
  void RaiseFloors(Timestamp removable);
  /// Continues from the outline() and the Floors() of the previous run. Without floors, the ranges that overlap
  /// `outline` are searched in full. Requires: nothing has been counted yet.
  void Restore(const std::vector<KeySpan>& outline, const std::vector<Floor>& floors);
  /// Redraws the ranges so that each of `replicas`, which are results of KeysIn, has its own. `all` says that the store
  /// has no rows outside them, so that the gaps between them become clean.
  void Align(std::vector<KeySpan> replicas, bool all);
  /// Returns the range with exactly the bounds `keys`, or null if Align made none. Valid until the next Align.
  RangeVersions* Find(const KeySpan& keys);

  /// Returns a few spans with short bounds that cover every range that may hold old versions. Only Align shrinks them.
  const SpanSet& outline() const { return outline_; }
  /// Returns a few spans with short bounds that together cover all transactional keys. They may overlap.
  std::vector<Floor> Floors() const;
  /// Returns whether outline() and Floors() must be stored again.
  bool TakeOutlineChange() { return std::exchange(outline_changed_, false); }

  /// The number of rows that searches have read, for the metrics. VersionSweeper updates it.
  uint64_t read_rows = 0;
  /// When the oldest unfinished or failed round of searches began; nullopt after a complete round.
  std::optional<Instant> behind_since;

 private:
  using Ranges = std::map<Bytes, RangeVersions, std::less<>>;  ///< The ranges by their first key.

  ByteView EndOf(Ranges::const_iterator range) const;
  RangeVersions TakeFor(const KeySpan& keys);
  void AddToOutline(Ranges::const_iterator range);

  Duration retention_;
  Ranges ranges_;
  SpanSet outline_;
  bool outline_changed_ = false;
  Timestamp floors_stored_at_;  ///< The removal timestamp at which risen floors were last reported as a change.
};

}  // namespace orrery
