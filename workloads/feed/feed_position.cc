#include "workloads/feed/feed_position.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

namespace orrery {

std::string FeedPosition::OnEvent(Timestamp commit) {
  if (commit <= checkpoint_ || (bounds_.ordered && commit < newest_event_)) {
    return fmt::format("a feed has delivered commit {} too late", commit.value());
  }
  newest_event_ = std::max(newest_event_, commit);
  if (bounds_.until == Timestamp() || commit <= bounds_.until) return "";
  return fmt::format("a feed has delivered commit {} after its end", commit.value());
}

std::string FeedPosition::OnCheckpoint(Timestamp checkpoint, Timestamp cursor, bool has_ended) {
  const auto wrong = [checkpoint](const char* words) {
    return fmt::format("a feed's checkpoint {} {}", checkpoint.value(), words);
  };
  const Timestamp before = std::exchange(checkpoint_, checkpoint);
  const bool has_end = bounds_.until != Timestamp();
  // A feed that begins at its end reports that as its only checkpoint.
  if (checkpoint < before || (checkpoint == before && !has_ended)) return wrong("has not moved on");
  if (checkpoint < newest_event_) return wrong("is behind its events");
  if (checkpoint != cursor) return wrong("is not its cursor");
  if (has_end && checkpoint > bounds_.until) return wrong("is beyond its end");
  if (has_ended != (has_end && checkpoint == bounds_.until)) return wrong(has_ended ? "ends it" : "does not end it");
  return "";
}

}  // namespace orrery
