#pragma once

#include <string>

#include "faults/explain/timeline.h"

namespace orrery::faults {

/// One HTML file that shows `timeline` and needs nothing else (docs/simulate/explain.md). `explain_command` is the
/// shell command that explains this run; the page adds options to it. Texts may hold any bytes: invalid UTF-8 becomes
/// U+FFFD.
std::string RenderTimelinePage(const Timeline& timeline, const std::string& explain_command);

}  // namespace orrery::faults
