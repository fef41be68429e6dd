#pragma once

#include <array>
#include <deque>
#include <map>
#include <optional>
#include <string>

#include "pd/operator.h"
#include "runtime/base/time.h"

namespace orrery {

/// The operators under way, at most one for each region, and what became of earlier ones. A step is done when a report
/// of the region shows it, never because somebody was told to do it. Every operator ends: finished, cancelled or timed
/// out. Pure: time and reports are told to it.
class Operators {
 public:
  enum class End : uint8_t { kFinished, kCancelled, kTimedOut };
  static constexpr size_t kEnds = 3;

  /// How long a step may take. Adding a replica may take longer by a second for each MiB of the region.
  static constexpr Duration kStepTime = minutes(2);
  static constexpr Duration kAddTime = minutes(10);
  /// So many ended ones are remembered.
  static constexpr size_t kHistoryMax = 1000;

  /// An operator and how far it is.
  struct Course {
    Operator what;
    /// The region's when the present step began. If others than those whom the step concerns change, then what the
    /// operator was made for no longer holds: it may have been planned on old news, or somebody else is at work.
    std::vector<RegionMember> members;
    size_t step = 0;  ///< Of what.steps; all of them once it is finished.
    Instant began;
    Instant step_began;
    Duration time = kAddTime;  ///< What the step may take.
  };
  struct Ended {
    Course course;
    End end = End::kFinished;
    std::string why;  ///< Of what is not finished.
    Instant at;
  };

  /// `region` is what it was planned on. Requires: steps. kAlreadyExists if the region has one that is as urgent; one
  /// that is less urgent is cancelled.
  Result<OperatorId> Start(Operator what, const Region& region, Instant now);

  /// Takes note of an accepted report; answers what the region's leader shall do next, if anything.
  std::optional<Instruction> Hear(const RegionReport& report, Instant now);
  /// Ends what takes too long.
  void Tick(Instant now);

  /// kNotFound: none is under way.
  Status Cancel(RegionId region, std::string why, Instant now);
  /// Leadership is lost, say: whoever leads next begins anew.
  void CancelAll(const std::string& why, Instant now);

  const std::map<RegionId, Course>& under_way() const { return under_way_; }
  /// The last ones, the latest at the end.
  const std::deque<Ended>& history() const { return history_; }
  /// How many ended like this, those that are forgotten, too.
  uint64_t ended(End end) const { return ended_[static_cast<size_t>(end)]; }

 private:
  void Finish(std::map<RegionId, Course>::iterator at, End end, std::string why, Instant now);

  uint64_t started_ = 0;
  std::map<RegionId, Course> under_way_;
  std::deque<Ended> history_;
  std::array<uint64_t, kEnds> ended_{};
};

/// "finished", "cancelled", "timed out".
std::string_view ToString(Operators::End end);

}  // namespace orrery
