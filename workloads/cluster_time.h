#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

namespace orrery {

/// Tracks bounds on the time by which stores expire values, in milliseconds since 1970. Every store has its own time:
/// the newest that it has learned from the placement driver, or read from its wall clock. Clock steps, partitions,
/// pauses and restarts therefore widen the bounds by as much as they separate the stores, and no further.
class ClusterTime {
 public:
  /// The lower bounds on the stores' times at one point of the run.
  struct Mark {
    uint64_t slowest_ms = 0;
    uint64_t slowest_known_ms = 0;
    size_t setbacks = 0;
  };

  /// The times of all running stores, 0 for one that knows none. Call it whenever one of them may have changed.
  void Note(std::span<const uint64_t> times_ms);

  /// No store has ever known a later time.
  uint64_t fastest_ms() const { return fastest_ms_; }
  Mark mark() const { return now_; }
  /// No store has been behind this time since `mark`; 0 if one knew none.
  uint64_t SlowestSince(const Mark& mark) const;
  /// The same among the stores that knew a time. Only those may accept a write with a TTL.
  uint64_t SlowestKnownSince(const Mark& mark) const;

 private:
  uint64_t fastest_ms_ = 0;
  Mark now_;
  std::vector<Mark> setbacks_;  ///< The moments at which a lower bound fell.
};

}  // namespace orrery
