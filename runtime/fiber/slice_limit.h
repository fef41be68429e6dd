#pragma once

#include <cstddef>

namespace orrery {

/// While it exists, fibers of this thread yield in YieldAfterWork after at most `units` units of work. The simulator
/// uses it so that small requests suspend wherever large ones do. Does not suspend.
class SliceLimit {
 public:
  /// 0 sets no limit.
  explicit SliceLimit(size_t units);
  ~SliceLimit();
  SliceLimit(const SliceLimit&) = delete;
  SliceLimit& operator=(const SliceLimit&) = delete;

 private:
  size_t outer_;
};

}  // namespace orrery
