#pragma once

#include <string>
#include <string_view>

#include "faults/campaign/history/run_record.h"
#include "runtime/base/status.h"

namespace orrery::faults {

/// The best example of a failure in a history.
struct RecordedFailure {
  FailureExample example;
  std::string capsule;  ///< Its path. Empty if the history has only the scenario and the seed.
};

/// Whether `text` has the form of a failure's id. Pure.
bool IsFailureId(std::string_view text);
/// kNotFound if the folder has no history, or no such failure. kInvalidArgument if one run of the simulator cannot
/// repeat it; the message then says what can. Blocks.
Result<RecordedFailure> FindRecordedFailure(const std::string& history_folder, const std::string& id);

}  // namespace orrery::faults
