#pragma once

#include <string>
#include <string_view>

namespace orrery::faults {

/// Replaces invalid UTF-8, and characters that XML 1.0 cannot hold, by U+FFFD. pugixml checks neither.
std::string ValidXmlText(std::string_view text);

/// ValidXmlText with markup escaped: for HTML, between tags or in quoted attributes.
std::string Escape(std::string_view text);

/// Marks the lines of a run's or a user's own words, so that neither a reader nor a job's runner takes them for ours.
constexpr std::string_view kQuoteMargin = "  | ";

/// For a terminal or a log: each line of `text` behind `margin` and with a line break, without control characters.
std::string PlainLines(std::string_view text, std::string_view margin = {});

}  // namespace orrery::faults
