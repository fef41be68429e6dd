#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "faults/capsule/capsule.h"

namespace orrery::faults {

/// Tells the user what a shrink did: how the scenario changed, and what each pass removed.
class ShrinkSummary {
 public:
  explicit ShrinkSummary(const Capsule& start) : start_(start), best_(start) {}

  /// `pass` has replaced the best capsule by `best`.
  void Add(std::string_view pass, const Capsule& best);
  /// Several lines, each with its newline. Passes are in the order of their first success.
  std::string Text() const;

 private:
  struct Pass {
    std::string name;
    int64_t steps = 0;
    int64_t reseeded = 0;  ///< Steps that failed with another seed or other salts.
    int64_t faults = 0;    ///< Removed, as are the operations.
    int64_t operations = 0;
  };

  const Capsule start_;
  Capsule best_;
  std::vector<Pass> passes_;
};

}  // namespace orrery::faults
