#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "runtime/base/time.h"

namespace orrery::cli {

/// Counts the operations that ended in each whole second of a run. Nothing here suspends.
class SecondCounts {
 public:
  SecondCounts() = default;
  explicit SecondCounts(double run_seconds) : counts_(static_cast<size_t>(run_seconds)) {}

  /// An operation has ended so long after the start. One before it, or after the last whole second, is ignored.
  void Add(Duration since_start) {
    if (since_start < Duration(0)) return;
    const auto second = static_cast<size_t>(since_start / seconds(1));
    if (second < counts_.size()) ++counts_[second];
  }
  /// The count of the worst second; nothing if there is no whole one.
  std::optional<uint64_t> Least() const {
    return counts_.empty() ? std::nullopt : std::optional(std::ranges::min(counts_));
  }

 private:
  std::vector<uint64_t> counts_;
};

}  // namespace orrery::cli
