#pragma once

#include <cstdint>
#include <optional>

#include "runtime/base/status.h"

namespace orrery {

/// Gives out ids that nobody gives out again. The leader takes them in blocks: it gives out only what lies below a
/// limit that its log holds already (IdsBelow), and a new leader begins there. Pure.
class IdPool {
 public:
  static constexpr uint64_t kBlock = 1000;

  /// A leadership begins. `below` is the limit that the log holds, this leadership's first entry being applied.
  void Begin(uint64_t below);
  void End() { leads_ = false; }

  /// The first of `count` ids in a row. kNotLeader; kBusy until a new limit is in the log; kInvalidArgument unless
  /// 1 <= count <= kBlock.
  Result<uint64_t> Take(uint64_t count);

  /// The limit to propose now, if any: asked for when half a block is left or a Take needs more, and once each. Ask
  /// after every Take.
  std::optional<uint64_t> NextLimit();
  /// The log holds this limit now.
  void OnLimit(uint64_t below);
  /// What NextLimit wanted was not proposed after all.
  void OnLimitRefused() { asked_ = below_; }

 private:
  bool leads_ = false;
  uint64_t next_ = 0;
  uint64_t below_ = 0;
  uint64_t asked_ = 0;
  uint64_t wanted_ = 0;  ///< The limit that satisfies every Take so far.
};

}  // namespace orrery
