#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "faults/campaign/history/failure_states.h"
#include "sim/exit_codes.h"

// The HTML building blocks of the pages of a campaign and of a history. Arguments are plain text, unless their name
// says HTML.
namespace orrery::faults {

/// A whole page, which may neither run scripts nor load anything.
std::string HtmlPage(std::string_view title, std::string_view body_html);
std::string HtmlSection(std::string_view heading, std::string_view body_html);
std::string HtmlVerdict(sim::ExitCode verdict, const RunRecord& run);
std::string HtmlBadge(FailureState state);
/// A block of text that keeps its blanks and line breaks. Empty for an empty text.
std::string HtmlBlock(std::string_view text);
/// A list, or a paragraph with `otherwise` if there is no item.
std::string HtmlList(const std::vector<std::string>& items, std::string_view otherwise);
/// A table row whose cells after the first are numbers. `tag` is "td" or "th".
std::string HtmlNumberRow(const std::vector<std::string>& cells, std::string_view tag);

}  // namespace orrery::faults
