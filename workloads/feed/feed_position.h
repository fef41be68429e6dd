#pragma once

#include <string>

#include "api/timestamp.h"

namespace orrery {

/// Checks the timestamps of the events and checkpoints that one feed delivers. Each function returns what is wrong, or
/// an empty string. Nothing here suspends.
class FeedPosition {
 public:
  /// The options of the feed that is checked. The fields mean the same as in FeedOptions.
  struct Bounds {
    Timestamp from;
    Timestamp until = {};
    bool snapshot = false;
    bool ordered = true;
  };

  explicit FeedPosition(const Bounds& bounds)
      : bounds_(bounds), checkpoint_(bounds.snapshot ? bounds.from.Previous() : bounds.from) {}

  std::string OnEvent(Timestamp commit);
  /// `cursor` and `has_ended` are what the feed says of itself afterwards.
  std::string OnCheckpoint(Timestamp checkpoint, Timestamp cursor, bool has_ended);

 private:
  Bounds bounds_;
  Timestamp checkpoint_;
  Timestamp newest_event_;
};

}  // namespace orrery
