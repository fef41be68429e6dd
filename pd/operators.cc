#include "pd/operators.h"

#include <algorithm>

#include "api/pd/pd_states.h"
#include "runtime/base/assert.h"
#include "runtime/base/tunable_duration.h"

namespace orrery {
namespace {

constexpr TunableDuration kStepTimeout("timeout.pd.operator_step", Operators::kStepTime, milliseconds(50));
constexpr TunableDuration kAddTimeout("timeout.pd.add_learner", Operators::kAddTime, milliseconds(50));

Duration TimeFor(const Step& step, const RegionReport& report) {
  if (step.kind != Step::Kind::kAddLearner) return kStepTimeout.Get();
  return kAddTimeout.Get() + seconds(report.size_bytes >> 20);
}

/// A region with fewer than two keys has no halves, and no report says so. The split then waits for keys, and must not
/// keep other requests waiting too. Nor must a merge, which waits for every member. One that its store has begun goes
/// on.
bool GivesWay(const Operators::Course& course, Instant now) {
  const Step& step = course.what.steps[course.step];
  if (step.kind == Step::Kind::kMerge) return now - course.step_began >= seconds(3);
  return step.kind == Step::Kind::kSplit && step.keys.empty() && now - course.step_began >= seconds(1);
}

/// Whether all members but those whom the step changes are as they were. A transfer names members, but changes none.
bool OthersAreUnchanged(const Step& step, const std::vector<RegionMember>& before,
                        const std::vector<RegionMember>& now) {
  const auto others = [&step](std::vector<RegionMember> members) {
    const auto concerned = [&step](const RegionMember& member) {
      return member.life == step.store || member.life == step.instead_of;
    };
    members.erase(std::remove_if(members.begin(), members.end(), concerned), members.end());
    return members;
  };
  return before == now || (step.kind != Step::Kind::kTransferLeader && others(before) == others(now));
}

}  // namespace

Result<OperatorId> Operators::Start(Operator what, const Region& region, Instant now) {
  ORRERY_ASSERT(what.region == region.id);
  ORRERY_ASSERT(!what.steps.empty());
  const auto present = under_way_.find(what.region);
  if (present != under_way_.end()) {
    const Operator& other = present->second.what;
    if (other.purpose < what.purpose || (other.purpose == what.purpose && !GivesWay(present->second, now))) {
      return Status(StatusCode::kAlreadyExists, "region " + ToString(what.region) + " has operator " +
                                                    ToString(other.id) + " already: " + other.reason);
    }
    Finish(present, End::kCancelled, "something more urgent came up: " + what.reason, now);
  }
  const OperatorId id(++started_);
  what.id = id;
  under_way_[region.id] = Course{.what = std::move(what), .members = region.members, .began = now, .step_began = now};
  return id;
}

std::optional<Instruction> Operators::Hear(const RegionReport& report, Instant now) {
  const auto at = under_way_.find(report.region.id);
  if (at == under_way_.end()) return std::nullopt;
  Course& course = at->second;
  while (true) {
    const Step& step = course.what.steps[course.step];
    const StepState state = Judge(step, report);
    if (state == StepState::kImpossible) {
      Finish(at, End::kCancelled, "the region has changed: cannot " + ToString(step), now);
      return std::nullopt;
    }
    if (!OthersAreUnchanged(step, course.members, report.region.members)) {
      Finish(at, End::kCancelled, "the region's members have changed otherwise", now);
      return std::nullopt;
    }
    if (state == StepState::kToDo) {
      course.time = TimeFor(step, report);
      return Instruction{.region = report.region.id, .epoch = report.region.epoch, .by = course.what.id, .step = step};
    }
    ++course.step;
    course.step_began = now;
    course.members = report.region.members;
    if (course.step == course.what.steps.size()) {
      Finish(at, End::kFinished, "", now);
      return std::nullopt;
    }
  }
}

void Operators::Tick(Instant now) {
  for (auto at = under_way_.begin(); at != under_way_.end();) {
    const auto next = std::next(at);
    const Course& course = at->second;
    if (now - course.step_began > course.time) {
      Finish(at, End::kTimedOut, "no report showed this step done: " + ToString(course.what.steps[course.step]), now);
    }
    at = next;
  }
}

Status Operators::Cancel(RegionId region, std::string why, Instant now) {
  const auto at = under_way_.find(region);
  if (at == under_way_.end()) {
    return Status(StatusCode::kNotFound, "region " + ToString(region) + " has no operator under way");
  }
  Finish(at, End::kCancelled, std::move(why), now);
  return Status::Ok();
}

void Operators::CancelAll(const std::string& why, Instant now) {
  while (!under_way_.empty()) Finish(under_way_.begin(), End::kCancelled, why, now);
}

void Operators::Finish(std::map<RegionId, Course>::iterator at, End end, std::string why, Instant now) {
  history_.push_back(Ended{.course = std::move(at->second), .end = end, .why = std::move(why), .at = now});
  under_way_.erase(at);
  ++ended_[static_cast<size_t>(end)];
  if (history_.size() > kHistoryMax) history_.pop_front();
}

std::string_view ToString(Operators::End end) {
  switch (end) {
    case Operators::End::kFinished: return OperatorProgressName(OperatorProgress::kFinished);
    case Operators::End::kCancelled: return OperatorProgressName(OperatorProgress::kCancelled);
    case Operators::End::kTimedOut: return OperatorProgressName(OperatorProgress::kTimedOut);
  }
  ORRERY_UNREACHABLE("end of an operator");
}

}  // namespace orrery
