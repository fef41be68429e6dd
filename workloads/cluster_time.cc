#include "workloads/cluster_time.h"

#include <algorithm>

namespace orrery {

void ClusterTime::Note(std::span<const uint64_t> times_ms) {
  Mark next{.slowest_ms = UINT64_MAX, .slowest_known_ms = UINT64_MAX};
  for (const uint64_t ms : times_ms) {
    fastest_ms_ = std::max(fastest_ms_, ms);
    next.slowest_ms = std::min(next.slowest_ms, ms);
    if (ms != 0) next.slowest_known_ms = std::min(next.slowest_known_ms, ms);
  }
  if (next.slowest_ms < now_.slowest_ms || next.slowest_known_ms < now_.slowest_known_ms) setbacks_.push_back(next);
  next.setbacks = setbacks_.size();
  now_ = next;
}

uint64_t ClusterTime::SlowestSince(const Mark& mark) const {
  uint64_t ms = mark.slowest_ms;
  for (size_t i = mark.setbacks; i < setbacks_.size(); ++i) ms = std::min(ms, setbacks_[i].slowest_ms);
  return ms;
}

uint64_t ClusterTime::SlowestKnownSince(const Mark& mark) const {
  uint64_t ms = mark.slowest_known_ms;
  for (size_t i = mark.setbacks; i < setbacks_.size(); ++i) ms = std::min(ms, setbacks_[i].slowest_known_ms);
  return ms;
}

}  // namespace orrery
