#pragma once

#include <cstdint>
#include <map>

#include "api/timestamp.h"
#include "runtime/base/function_ref.h"
#include "runtime/base/key_range_map.h"

namespace orrery {

/// For each key, the timestamp up to which a leader has reported its locks as resolved, and the least of those over all
/// transactional keys. By key, so that splits and merges lose nothing of it. A key that nobody has reported counts as
/// zero. A value; never suspends.
class ResolvedMarks {
 public:
  ResolvedMarks();

  /// Replaces the smaller marks within [begin, end). An empty `end` is the end of all keys. The work depends only on
  /// the ranges of equal marks that lie there.
  void Raise(ByteView begin, ByteView end, Timestamp to);
  /// Over all transactional keys, in constant time.
  Timestamp Least() const;
  /// Calls `visit(begin, end)` for the ranges of transactional keys whose mark is at most `mark`, in the order of their
  /// keys, until it says false.
  void VisitAtMost(Timestamp mark, FunctionRef<bool(ByteView, ByteView)> visit) const;

  const KeyRangeMap<Timestamp>& by_key() const { return marks_; }
  /// How many ranges Raise has looked at so far, as in pd/plan_budget.h.
  uint64_t steps() const { return steps_; }

 private:
  /// Calls `visit(first_key, mark)` for the ranges that begin from `begin` to `end`, both included.
  template <class Visit>
  void VisitBeginnings(ByteView begin, ByteView end, const Visit& visit);

  Bytes first_key_;  ///< Of transactional data.
  KeyRangeMap<Timestamp> marks_;
  std::map<Timestamp, size_t> counts_;  ///< By mark: the ranges that begin behind first_key_. None is 0.
  uint64_t steps_ = 0;
};

}  // namespace orrery
