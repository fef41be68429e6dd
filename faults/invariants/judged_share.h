#pragma once

#include <cstdint>
#include <map>
#include <string>

namespace orrery::faults {

/// Counts how often a liveness invariant was checked, as opposed to being excused by a fault.
struct JudgedShare {
  uint64_t judged = 0;
  uint64_t total = 0;

  void Count(bool in_force) {
    judged += in_force ? 1 : 0;
    ++total;
  }
  JudgedShare& operator+=(const JudgedShare& other) {
    judged += other.judged;
    total += other.total;
    return *this;
  }
};

/// "the availability checks covered 91 % of the replicas' time, 69 % of the operations for failures"; empty if nothing
/// was counted.
inline std::string ToString(const std::map<std::string, JudgedShare>& shares) {
  std::string text;
  for (const auto& [name, share] : shares) {
    if (share.total == 0) continue;
    text += text.empty() ? "the availability checks covered " : ", ";
    text += std::to_string(100 * share.judged / share.total) + " % ";
    text += name == "catch_up" ? "of the replicas' time" : "of the operations for " + name;
  }
  return text;
}

}  // namespace orrery::faults
