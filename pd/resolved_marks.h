#pragma once

#include <cstdint>
#include <map>

#include "api/timestamp.h"
#include "runtime/base/function_ref.h"
#include "runtime/base/key_range_map.h"

namespace orrery {

/// Tracks each key's *mark*: the timestamp up to which a leader has reported its locks as resolved. Marks are kept by
/// key range instead of by region, so that splits and merges lose none. A key that nobody has reported has the mark
/// zero. It is a plain value, and never suspends.
class ResolvedMarks {
 public:
  ResolvedMarks();

  /// Raises the marks within [begin, end) to at least `to`. An empty `end` is the end of all keys. The work depends
  /// only on the number of ranges of equal marks there.
  void Raise(ByteView begin, ByteView end, Timestamp to);
  /// The smallest mark of any transactional key. Takes constant time.
  Timestamp Least() const;
  /// Calls `visit(begin, end)` for the ranges of transactional keys whose mark is at most `mark`, in key order, until
  /// it returns false.
  void VisitAtMost(Timestamp mark, FunctionRef<bool(ByteView, ByteView)> visit) const;

  const KeyRangeMap<Timestamp>& by_key() const { return marks_; }
  /// The number of ranges that Raise has examined so far, a measure of work as in pd/plan/plan_budget.h.
  uint64_t steps() const { return steps_; }

 private:
  /// Calls `visit(first_key, mark)` for the ranges that begin from `begin` to `end`, both included.
  template <class Visit>
  void VisitBeginnings(ByteView begin, ByteView end, const Visit& visit);

  Bytes first_key_;  ///< The smallest row key of transactional data.
  KeyRangeMap<Timestamp> marks_;
  /// For each mark in use, the number of its ranges that begin after `first_key_`.
  std::map<Timestamp, size_t> counts_;
  uint64_t steps_ = 0;
};

}  // namespace orrery
