#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "runtime/base/time.h"

namespace orrery {

/// Notices that two processes run as one node: somebody started a copy of its data directory elsewhere. Each new
/// connection of the one would end those of the other, for ever, as if the node restarted again and again. But a boot
/// number that comes back after another one was no restart.
///
/// RealNetwork decides which one to use. If neither answers at the node's known address, both are used in turn.
class TwinWatch {
 public:
  /// A connection with the process of this boot number was greeted. If that shows, for the first time in a while, that
  /// there are two: their addresses, for people.
  std::optional<std::string> Greeted(uint64_t boot, const std::string& address, Instant now);
  /// A process that was greeted earlier has called from `address` while another one is connected. Returns as Greeted.
  std::optional<std::string> Refused(const std::string& address, Instant now);
  /// Whether this process was greeted before.
  bool Knows(uint64_t boot) const;
  /// Whether the process that was greeted last first appeared after the one of `boot`.
  bool IsSuperseded(uint64_t boot) const;

 private:
  struct Seen {
    uint64_t boot = 0;
    std::string address;
  };

  std::vector<uint64_t> boots_;  ///< The most recent ones, in order of first appearance.
  Seen last_;
  Seen before_;
  uint32_t returns_ = 0;  ///< How often the one before was back, with no long rest.
  Instant returned_at_ = Instant::Min();
  bool two_ = false;
};

}  // namespace orrery
