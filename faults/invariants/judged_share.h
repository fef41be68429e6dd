#pragma once

#include <cstdint>
#include <map>
#include <string>

namespace orrery::faults {

/// How often a liveness invariant was in force, and not excused by a fault.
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

/// "judged under faults: catch_up 91 %, failures 69 %"; empty if nothing was counted.
inline std::string ToString(const std::map<std::string, JudgedShare>& shares) {
  std::string text;
  for (const auto& [name, share] : shares) {
    if (share.total == 0) continue;
    text += text.empty() ? "judged under faults: " : ", ";
    text += name + " " + std::to_string(100 * share.judged / share.total) + " %";
  }
  return text;
}

}  // namespace orrery::faults
