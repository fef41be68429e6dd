#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "runtime/base/status.h"
#include "runtime/base/time.h"

namespace orrery {

/// Notices that two processes run as one node: somebody started a copy of its data directory elsewhere. Each new
/// connection of the one would end those of the other, for ever, as if the node restarted again and again. But a boot
/// number that comes back after another one was no restart.
///
/// Whoever answers at the address where the node is known to live is taken for the node; the other one is the copy, and
/// is not heard. If nobody answers there, nothing tells them apart, and both are heard in turn.
class TwinWatch {
 public:
  /// A connection with the process of this boot number was greeted. `at_home`: we had called the known address. If that
  /// shows, for the first time in a while, that there are two: their addresses, for people.
  std::optional<std::string> Greeted(uint64_t boot, const std::string& address, bool at_home, Instant now);
  /// Nobody answers at the known address.
  void NotAtHome() { home_ = Seen(); }
  /// Somebody has answered at the known address.
  bool knows_home() const { return home_.boot != 0; }
  /// Whether to hear a process that calls. kWrongTarget: it is the copy; says where both are.
  Status Admit(uint64_t boot, const std::string& address, Instant now);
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
  Seen home_;
  uint32_t returns_ = 0;  ///< How often the one before was back, with no long rest.
  Instant returned_at_ = Instant::Min();
  bool two_ = false;
  bool home_asked_ = false;
};

}  // namespace orrery
