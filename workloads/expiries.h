#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "workloads/cluster_time.h"
#include "workloads/recorder.h"

namespace orrery {

/// The earliest and the latest time at which something with a TTL may expire, in milliseconds since 1970. A checker
/// computes the first from a time before the request, and the second from a time after its acknowledgement.
struct ExpiryBounds {
  /// No run reaches this time, and it stands for all later ones.
  static constexpr uint64_t kNever = INT64_MAX;

  /// The end of a TTL of `ttl_s` seconds that begins at `start_ms`, or kNever if that is earlier.
  static uint64_t EndOf(uint64_t start_ms, uint64_t ttl_s);

  /// Whether some time lies within both.
  bool Overlaps(const ExpiryBounds& other) const {
    return earliest_ms <= other.latest_ms && other.earliest_ms <= latest_ms;
  }
  /// For reports, such as "at 5 ms" or "between 5 and 9 ms".
  std::string ToString() const;

  uint64_t earliest_ms = 0;
  uint64_t latest_ms = kNever;
};

/// The time by which PD counts the TTL of a hold may differ from its timestamps by this many milliseconds.
inline constexpr uint64_t kHoldClockErrorMs = 3000;

/// Checks that register values with a TTL disappear at the right time. A TTL counts from the time that the leader
/// knows, rounded up to a whole second.
///
/// Too early: the history allows a value to turn into nil only once some store has reached its earliest expiry, so the
/// linearizability check finds an earlier loss. Too late: no operation may see a value if every store was past its
/// latest expiry for the whole operation.
///
/// Without a ClusterTime, as on a real cluster, a value may expire at any time or never.
class Expiries {
 public:
  /// `recorder` outlives this.
  explicit Expiries(Recorder& recorder) : recorder_(recorder) {}

  /// An operation begins. `time` may be null; it is the same in all calls and outlives this.
  ClusterTime::Mark Begin(const ClusterTime* time);
  /// A write of `value` begins. `ttl_s` 0: it never expires.
  void Write(check::Value key, check::Value value, uint64_t ttl_s);
  /// That write was acknowledged.
  void Written(check::Value key, check::Value value);
  /// Records the expiries that have become possible. Call it before recording any answer.
  void Advance();
  /// An operation that began at `began` has found `value`.
  void Saw(const ClusterTime::Mark& began, check::Value key, check::Value value);

  /// The first value that outlived its TTL, in words; empty if none did.
  const std::string& overdue() const { return overdue_; }

 private:
  struct Expiring {
    check::Value key;
    check::Value value;
    uint64_t ttl_s = 0;
    ClusterTime::Mark began;
    /// An acknowledgement of the write sets both bounds. Without one, the first read of the value sets the latest.
    ExpiryBounds expiry = {};
  };

  uint64_t EarliestMs(const Expiring& value) const;

  Recorder& recorder_;
  const ClusterTime* time_ = nullptr;
  std::map<std::pair<uint32_t, uint32_t>, Expiring> values_;  ///< By the codes of key and value.
  std::vector<const Expiring*> protected_;                    ///< Those that must not expire yet.
  std::string overdue_;
};

}  // namespace orrery
