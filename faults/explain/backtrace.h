#pragma once

#include <string>

namespace orrery::faults {

/// Replaces the addresses in each line "at 0x12 0x34" of `text` by the innermost functions of `program` that are not
/// the runtime's or a library's. It drops such a line if there are none, or if addr2line is missing.
std::string WithNamedPlaces(const std::string& text, const std::string& program);

}  // namespace orrery::faults
