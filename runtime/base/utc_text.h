#pragma once

#include <cstdint>
#include <ctime>
#include <string>

namespace orrery {

/// Formats a time such as "2026-12-26 18:37:28 UTC".
std::string UtcText(const std::tm& utc);
/// The same. Times after the year 9999 show as its last second.
std::string UtcText(uint64_t ms_since_1970);

}  // namespace orrery
