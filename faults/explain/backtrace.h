#pragma once

#include <string>

namespace orrery::faults {

/// Replaces the offsets into this program in each line "at 0x12 0x34" of `text` by the innermost functions that are not
/// the runtime's or a library's. It drops such a line if there are none.
std::string WithNamedPlaces(const std::string& text);

}  // namespace orrery::faults
