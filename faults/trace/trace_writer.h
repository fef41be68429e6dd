#pragma once

#include <functional>
#include <string>
#include <string_view>

namespace orrery::faults {

/// Writes one line of the trace for the store whose turn it is. Does not suspend.
using TraceWriter = std::function<void(std::string_view kind, const std::string& text)>;

}  // namespace orrery::faults
