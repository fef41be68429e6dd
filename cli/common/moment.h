#pragma once

#include <string>

#include "api/timestamp.h"
#include "runtime/base/status.h"

namespace orrery::cli {

inline constexpr char kMomentHelp[] =
    "such as \"2026-12-30 14:05 Europe/Berlin\", 2026-12-30T13:05:30Z, \"14:05 +01:00\" or \"10 minutes ago\"";

/// Parses a time as people type it, and returns its first timestamp. The text is a time of day with its zone and
/// perhaps a date, a span followed by "ago", or a timestamp's number. `now_ms` is since 1970. kInvalidArgument says
/// what is missing, or that a change of the clocks makes it ambiguous. Reads the system's time zones.
Result<Timestamp> ParseMoment(const std::string& text, uint64_t now_ms);

/// "2026-12-30T13:05:30.123Z".
std::string IsoText(Timestamp timestamp);

}  // namespace orrery::cli
