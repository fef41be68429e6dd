#pragma once

#include <algorithm>
#include <cstddef>

#include "runtime/base/time.h"
#include "runtime/base/tunable_size.h"

namespace orrery {

/// Sizes the messages of one snapshot so that its send window fills the link, but delays other traffic by only about
/// kQueueTarget. It estimates the queueing delay as the round trip time minus the shortest one seen.
class SnapshotPace {
 public:
  static constexpr Duration kQueueTarget = milliseconds(50);
  static constexpr size_t kPartBytesMin = size_t{4} << 10;

  /// Returns the maximum number of chunk bytes for the next message, which is never zero.
  size_t part_bytes() const { return part_bytes_; }
  /// Returns the round trip time of the last acknowledged message; zero before the first.
  Duration round_trip() const { return round_trip_; }

  /// Adapts the message size after a message with `bytes` chunk bytes was acknowledged `took` after it was sent.
  void OnTaken(size_t bytes, Duration took) {
    round_trip_ = std::max<Duration>(took, microseconds(1));
    shortest_ = std::min(shortest_, round_trip_);
    // Scale from the measured message's size, so that the other messages of its window do not compound the change.
    const auto allowed_us = static_cast<uint64_t>((shortest_ + kQueueTarget) / microseconds(1));
    const uint64_t fitting = bytes * allowed_us / static_cast<uint64_t>(round_trip_ / microseconds(1));
    if (round_trip_ <= shortest_ + kQueueTarget) {
      part_bytes_ = std::max<size_t>(part_bytes_, std::min<uint64_t>(fitting, 2 * bytes));
    } else {
      part_bytes_ = std::max<size_t>({std::min(kPartBytesMin, part_bytes_), fitting, part_bytes_ / 2});
    }
  }

 private:
  static constexpr TunableSize kFirstPartBytes{"size.raft.first_snapshot_part", size_t{16} << 10};

  size_t part_bytes_ = std::max<size_t>(kFirstPartBytes.Get(), 256);
  Duration round_trip_{};
  Duration shortest_ = hours(1);
};

}  // namespace orrery
