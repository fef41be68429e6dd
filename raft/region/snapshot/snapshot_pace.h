#pragma once

#include <algorithm>
#include <cstddef>

#include "runtime/base/time.h"
#include "runtime/base/tunable_size.h"

namespace orrery {

/// Sizes the messages of one snapshot so that its window fills the link, but keeps other traffic waiting for only about
/// kQueueTarget. Queueing shows as the round trip above the shortest one seen. Pure.
class SnapshotPace {
 public:
  static constexpr Duration kQueueTarget = milliseconds(50);
  static constexpr size_t kPartBytesMin = size_t{4} << 10;

  /// The most chunk bytes for the next message; positive.
  size_t part_bytes() const { return part_bytes_; }
  /// Of the last message that was taken; zero before the first.
  Duration round_trip() const { return round_trip_; }

  /// A message with so many chunk bytes was acknowledged `took` after it was sent.
  void OnTaken(size_t bytes, Duration took) {
    round_trip_ = std::max<Duration>(took, microseconds(1));
    shortest_ = std::min(shortest_, round_trip_);
    // From the message that was measured, so that the others of its window do not multiply the change.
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
