#pragma once

#include <optional>
#include <string>

#include "faults/explain/timeline.h"
#include "runtime/base/status.h"

namespace orrery::faults {

/// The options of `orrery-sim explain`.
struct ExplainOptions {
  Subject asked;  ///< Empty: the subject of the violation.
  /// As `count` of ChooseExcerpt. By default 40 around a violation, 12 for a stall, and all of what is asked for.
  std::optional<size_t> lines;
  std::optional<uint64_t> until_event;  ///< Ends the excerpt there.
  bool full = false;                    ///< No line is shortened.
  std::string command;                  ///< What explains the run on a command line.
};

/// The text of `orrery-sim explain` (docs/simulate/explain.md). kNotFound if the run has nothing about a key,
/// transaction or region that is asked for; the message suggests similar keys.
Result<std::string> Explain(Timeline timeline, ExplainOptions options);

/// `text` with each long list cut down to the elements that name one of `keys`, or else to its first ones.
std::string WithShortLists(std::string_view text, const std::set<std::string>& keys);

}  // namespace orrery::faults
