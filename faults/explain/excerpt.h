#pragma once

#include <cstddef>
#include <vector>

#include "faults/explain/timeline.h"

namespace orrery::faults {

/// Folds repeated calls with the same request and reply, and equal Raft messages. Excerpts then show only the first two
/// and the last, which says how many there were.
void FoldRepeats(std::vector<TimelineEvent>& events);

/// The events that tell what happened to `subject` up to the event at index `pivot` and shortly after: changes of its
/// keys and the requests for them, all steps of its transactions, what happened meanwhile to the regions that hold
/// them, and the faults of that time. About `count` of the subject's own events are chosen, the nearest to the pivot,
/// and as many of their context; 0 means all. Returns ascending indexes into `events`.
std::vector<size_t> ChooseExcerpt(const std::vector<TimelineEvent>& events, const Subject& subject, size_t pivot,
                                  size_t count);

}  // namespace orrery::faults
