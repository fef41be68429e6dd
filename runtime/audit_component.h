#pragma once

#include <string_view>

namespace orrery {

/// Log::Write keeps the lines of this component whatever the log level is.
inline constexpr std::string_view kAuditComponent = "audit";
/// The lines of this one may have a file of their own.
inline constexpr std::string_view kSlowComponent = "slow";

}  // namespace orrery
