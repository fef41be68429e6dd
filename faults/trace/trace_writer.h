#pragma once

#include <functional>
#include <string>
#include <string_view>

namespace orrery::faults {

/// Writes one line of the trace for the store that is running now. Does not suspend.
using TraceWriter = std::function<void(std::string_view kind, const std::string& text)>;

/// Fails the run, as ClusterOracle::Break. Does not suspend.
using ViolationSink = std::function<void(std::string invariant, std::string words, std::string kind)>;

}  // namespace orrery::faults
