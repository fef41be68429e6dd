#pragma once

#include <map>
#include <string>

#include "faults/explain/timeline.h"

namespace orrery::faults {

/// Gives each operation its answer, keys and start timestamps from the histories, which are JSON lines by workload
/// ("bank0").
void AddAnswers(Timeline& timeline, const std::map<std::string, std::string>& histories);

/// Whether the end of an operation that the witness names, or a line of the trace, dates the violation. If not, only a
/// run that checks the invariant after every operation can.
bool IsViolationDated(const Timeline& timeline);

/// Whether only the final reads or the end of the run reveal the violation.
bool ShowsAtEnd(const Timeline& timeline);

/// Whether the violation is the end of an operation that took at least a second, so that its waits may be the cause.
bool EndsLongOperation(const Timeline& timeline);

/// Fills in `violation`, `anomaly`, `subject` and the events' `witness` of a run that failed, from its `words`.
/// `located` is the number of the event after which a check first failed; 0 if that is not known.
void MarkWitness(Timeline& timeline, uint64_t located);

}  // namespace orrery::faults
