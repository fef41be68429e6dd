#pragma once

#include <string>
#include <string_view>

namespace orrery::faults {

/// Replaces invalid UTF-8, and characters that XML 1.0 cannot hold, by U+FFFD. pugixml checks neither.
std::string ValidXmlText(std::string_view text);

/// ValidXmlText with markup escaped: for HTML, between tags or in quoted attributes.
std::string Escape(std::string_view text);

}  // namespace orrery::faults
