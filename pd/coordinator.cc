#include "pd/coordinator.h"

#include <optional>

#include "pd/plan/operator_safety.h"

namespace orrery {
namespace {

/// Whether the step gives a replica or a vote to a store that drains, was removed or has lost its disk.
bool ReliesOnLeavingStore(const Step& step, const ClusterView& view) {
  if (step.kind != Step::Kind::kAddLearner && step.kind != Step::Kind::kPromote) return false;
  const auto store = view.stores().find(step.store.store);
  return store == view.stores().end() || store->second.record.life != step.store ||
         store->second.record.state != StoreState::kUp;
}

}  // namespace

Coordinator::Coordinator(const PdState& state, Instant now) : view_(state) {
  view_.Advance(now);
}

Result<std::optional<Instruction>> Coordinator::HearRegion(RegionReport report, Instant now) {
  const RegionId region = report.region.id;
  std::vector<RegionId> absorbed;
  view_.regions().VisitFrom(report.region.begin, [&](const RegionReport& other) {
    if (!Supersedes(report.region, other.region)) return false;
    absorbed.push_back(other.region.id);
    return true;
  });
  ORRERY_RETURN_IF_ERROR(view_.HearRegion(std::move(report)));
  for (const RegionId gone : absorbed) operators_.Cancel(gone, "the region was merged", now).IgnoreError();
  std::optional<Instruction> next = operators_.Hear(*view_.regions().Find(region), now);
  // The next plan would cancel the operator too, but by then a store that no longer runs might have a vote.
  if (next && ReliesOnLeavingStore(next->step, view_)) {
    operators_.Cancel(region, "store " + ToString(next->step.store.store) + " is no longer in use", now).IgnoreError();
    next.reset();
  }
  return next;
}

Result<OperatorId> Coordinator::Start(Operator what, Instant now) {
  const RegionReport* report = view_.regions().Find(what.region);
  ORRERY_ASSERT(report != nullptr);
  return operators_.Start(std::move(what), report->region, now);
}

void Coordinator::Tick(Instant now) {
  view_.Advance(now);
  operators_.Tick(now);
  Plan plan = MakePlan(view_, operators_.under_way(), std::move(bookmark_));
  bookmark_ = std::move(plan.bookmark);
  // All are judged on the view for which they were planned. A mistake of the planner must not end every leader of PD in
  // turn, so it is no assertion: the operator is cancelled before any store hears of it.
  std::vector<Plan::Cancel> unsafe;
  for (const Operator& what : plan.start) {
    const std::string_view rule = BrokenRuleOf(what, view_);
    if (!rule.empty()) unsafe.push_back({.region = what.region, .why = std::string(kBreaksRule).append(rule)});
  }
  for (Plan::Cancel& cancel : plan.cancel) {
    const Status cancelled = operators_.Cancel(cancel.region, std::move(cancel.why), now);
    ORRERY_ASSERT(cancelled.ok());
  }
  for (Operator& what : plan.start) {
    if (what.moves_load) view_.activity().NoteLoadMoved();
    if (const RegionReport* source = view_.regions().Find(what.partner);
        source != nullptr && what.steps.front().kind == Step::Kind::kMerge) {
      view_.activity().NoteMerge(what.region, source->region.begin, view_.policy().merge_after);
    }
    const Status started = Start(std::move(what), now).status();
    ORRERY_ASSERT_THAT(started.ok(), started.ToString());
  }
  for (Plan::Cancel& cancel : unsafe) operators_.Cancel(cancel.region, std::move(cancel.why), now).IgnoreError();
}

}  // namespace orrery
