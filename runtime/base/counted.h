#pragma once

#include <cstddef>

namespace orrery {

/// Adds one to `count` for the length of a scope, also in a fiber that is cancelled. `count` outlives it.
class [[nodiscard]] Counted {
 public:
  explicit Counted(size_t& count) : count_(++count) {}
  ~Counted() { --count_; }
  Counted(const Counted&) = delete;
  Counted& operator=(const Counted&) = delete;

 private:
  size_t& count_;
};

}  // namespace orrery
