#pragma once

#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "api/timestamp.h"
#include "runtime/base/span_set.h"
#include "runtime/base/time.h"

namespace orrery {

/// How many versions were written to one range of keys since this store last searched it, and how far the present
/// search has come. Each version that has fallen behind the removal point pays for reading ten rows that stay, so a
/// search reaches the end once a tenth of the rows have been written. A value; nothing suspends.
class RangeVersions {
 public:
  /// `count` versions up to `at` were written. Those within an eighth of the `retention` fall due together.
  void Count(Timestamp at, uint64_t count, Duration retention);
  /// Nobody knows what the range holds. The next search reads all of it, and counts anew.
  void Forget() { is_unknown_ = true; }
  /// Takes on all that `other` has yet to do, whose range overlaps this one. Its search begins anew.
  void Inherit(const RangeVersions& other, Duration retention);

  /// Versions up to `removable` may go. Begins a search if there are some, and none is under way. Requires: the next
  /// state that is read shows all that was counted.
  void OnRemovable(Timestamp removable, Instant now);
  /// How many rows that stay the search may read now. It needs no payment once it has waited for one `retention` for
  /// each 4,096 rows of the range, or for a day.
  uint64_t Allowance(Instant now, Duration retention) const;
  bool is_searching() const { return search_.has_value(); }
  /// Where the search goes on; empty: at the beginning. Requires: there is one.
  const Bytes& position() const { return search_->position; }
  /// Whether its reader has to count the versions above the removal point. Requires: there is a search.
  bool recounts() const { return search_->recounts; }
  /// The search has read `kept_rows`, and no garbage is left before `position`. An empty one is the end.
  void OnSearched(Bytes position, uint64_t kept_rows);

  /// Versions that are not yet due.
  uint64_t young() const;
  /// Whether only young versions can make garbage.
  bool is_swept() const { return !search_ && !due_since_ && !is_unknown_; }
  bool is_clean() const { return is_swept() && young_.empty(); }

  /// The removal point at which a follower has met garbage, which only its leader can remove.
  Timestamp stuck_at;

 private:
  struct Bucket {
    uint64_t slot = 0;
    Timestamp newest = {};
    uint64_t count = 0;
  };
  struct Search {
    Instant since;  ///< When its versions fell due.
    bool recounts = false;
    Bytes position = {};
    uint64_t rows = 0;
  };

  void FallDue(Instant since, uint64_t credit);

  std::vector<Bucket> young_;  ///< By slot.
  bool is_unknown_ = false;
  std::optional<Instant> due_since_;  ///< Of versions that have fallen due since the search began.
  std::optional<Search> search_;
  uint64_t credit_ = 0;  ///< In rows.
  uint64_t rows_ = 0;    ///< That the last whole search has kept.
};

/// Where on this store old versions may be: a RangeVersions for the transactional keys of each replica, and for each
/// gap between two. A count may be too high, but is never too low. Keys are row keys. Nothing suspends.
class VersionCounts {
 public:
  explicit VersionCounts(Duration retention);

  /// The transactional keys of [begin, end); nothing if there are none. An empty `end` is "no upper end".
  static std::optional<KeySpan> KeysIn(const Bytes& begin, const Bytes& end);
  Duration retention() const { return retention_; }

  /// As RangeVersions::Count, for the range that holds `key`. Other keys than transactional ones are ignored.
  void Count(ByteView key, Timestamp at, uint64_t count);
  /// As RangeVersions::Forget, for the ranges that overlap [begin, end).
  void Forget(const Bytes& begin, const Bytes& end);
  /// Gives each of `replicas`, which are results of KeysIn, a range of its own. If they are `all` that holds rows, the
  /// gaps between them become clean.
  void Align(std::vector<KeySpan> replicas, bool all);
  /// Null unless `keys` were aligned. Valid until the next Align.
  RangeVersions* Find(const KeySpan& keys);

  /// A few short spans that contain all ranges which are not clean. It shrinks only in Align.
  const SpanSet& outline() const { return outline_; }
  bool TakeOutlineChange() { return std::exchange(outline_changed_, false); }

  /// For the metrics. Whoever searches keeps them.
  uint64_t read_rows = 0;
  std::optional<Instant> behind_since;  ///< No round of searches has been completed since then.

 private:
  using Ranges = std::map<Bytes, RangeVersions, std::less<>>;  ///< By first key.

  ByteView EndOf(Ranges::const_iterator range) const;
  RangeVersions TakeFor(const KeySpan& keys);
  void AddToOutline(Ranges::const_iterator range);

  Duration retention_;
  Ranges ranges_;
  SpanSet outline_;
  bool outline_changed_ = false;
};

}  // namespace orrery
