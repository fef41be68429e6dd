#pragma once

#include <string_view>

namespace orrery {

/// Log::Write keeps the lines of this component whatever the log level is.
inline constexpr std::string_view kAuditComponent = "audit";

}  // namespace orrery
