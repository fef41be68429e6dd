#pragma once

#include <cstdint>
#include <map>
#include <string>

namespace orrery::faults {

/// Counts how often a liveness invariant was checked, as opposed to falling into the phase of changing faults.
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

/// "the availability checks covered 12 % of the operations"; empty if nothing was counted.
inline std::string ToString(const std::map<std::string, JudgedShare>& shares) {
  const auto operations = shares.find("timeouts");
  if (operations == shares.end() || operations->second.total == 0) return "";
  return "the availability checks covered " +
         std::to_string(100 * operations->second.judged / operations->second.total) + " % of the operations";
}

}  // namespace orrery::faults
