#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace orrery::faults {

/// "1 fault", "3 faults". For nouns whose plural adds an s.
inline std::string CountText(uint64_t count, std::string_view noun) {
  return std::to_string(count) + " " + std::string(noun) + (count == 1 ? "" : "s");
}

}  // namespace orrery::faults
