#pragma once

#include <string>

namespace orrery::faults {

/// Replaces the frames in a crash report of `program`, "program(+0x1f)[0x...]", by their functions and source lines.
/// Runs addr2line and blocks; without it, the report stays as it is.
std::string WithNamedFrames(const std::string& report, const std::string& program);

}  // namespace orrery::faults
