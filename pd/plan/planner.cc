#include "pd/plan/planner.h"

#include <algorithm>
#include <array>

#include "pd/plan/placement.h"
#include "pd/plan/repair_queue.h"
#include "pd/plan/rules.h"

namespace orrery {
namespace {

using Rule = std::optional<Operator> (*)(const Outlook&, const RegionReport&, Reasons&);
constexpr std::array<Rule, 7> kRules = {PlanLost,    PlanMissing, PlanDown,  PlanDrain,
                                        PlanSurplus, PlanLabels,  PlanShards};

/// Whether an operator of the region could get anywhere.
bool CanChange(const Outlook& outlook, const RegionReport& report, Reasons& reasons) {
  const RegionMember* leader = report.Leader();
  if (leader == nullptr) {
    reasons.Add([] { return "Its leader has not reported yet."; });
    return false;
  }
  if (outlook.HealthOf(report, *leader) != Health::kGood) {
    reasons.Add([&] { return "Its leader, on " + Name(leader->life.store) + ", is silent."; });
    return false;
  }
  const Census census = Count(outlook, report);
  if (census.HasMajority()) return true;
  reasons.Add([&] {
    return "Only " + std::to_string(census.good_voters) + " of its " + std::to_string(census.voters) +
           " replicas answer: without a majority nothing can be changed.";
  });
  return false;
}

/// A repair takes the place of a split or a merge, which may never come: a region without two keys cannot be halved.
bool AwaitsOperator(const Outlook& outlook, RegionId region) {
  const Operator* what = outlook.OperatorOf(region);
  if (what == nullptr) return false;
  return what->steps.front().kind != Step::Kind::kSplit && what->steps.front().kind != Step::Kind::kMerge;
}

/// Rule by rule, so that the most urgent operators get the room that stores have.
void Repair(Outlook& outlook, const std::vector<RegionId>& batch) {
  Reasons nobody_asks;
  std::vector<const RegionReport*> regions;
  for (const RegionId region : batch) {
    if (AwaitsOperator(outlook, region)) continue;
    const RegionReport& report = outlook.ReportOf(region);
    if (CanChange(outlook, report, nobody_asks)) regions.push_back(&report);
  }
  for (const Rule rule : kRules) {
    for (const RegionReport* report : regions) {
      if (AwaitsOperator(outlook, report->region.id)) continue;
      if (std::optional<Operator> made = rule(outlook, *report, nobody_asks)) outlook.Add(*std::move(made));
    }
  }
}

/// Every need gets at least one batch, so that a repair that is impossible does not hold up the others.
void PlanRepairs(Outlook& outlook, PlanBookmark& bookmark) {
  const uint64_t limit = outlook.steps() + kStepsPerRule;
  const uint64_t replicas = outlook.view().replicas();
  // A repair weighs each store against each pair of replicas.
  const uint64_t steps_per_repair = kStepsPerRegion + outlook.stores().size() * replicas * replicas;
  const size_t batch_size = std::max<uint64_t>(kStepsPerRule / 2 / steps_per_repair, 1);
  for (const Need need : kNeeds) {
    RegionId& last = bookmark.repaired_to[static_cast<size_t>(need)];
    RepairQueue queue(outlook, need, last);
    while (!queue.empty()) {
      std::vector<RegionId> batch;
      while (!queue.empty() && batch.size() < batch_size) batch.push_back(queue.Pop());
      Repair(outlook, batch);
      last = batch.back();
      if (outlook.steps() >= limit) break;
    }
    if (queue.empty()) last = RegionId();
  }
}

bool MayStillMerge(const Outlook& outlook, const Operator& what) {
  const RegionReport* target = outlook.view().regions().Find(what.region);
  const RegionReport* source = outlook.view().regions().Find(what.partner);
  return target != nullptr && source != nullptr && source->region.begin == what.steps.front().keys.front() &&
         HaveSameVoters(source->region, target->region) &&
         Count(outlook, *target).good_voters == target->region.members.size();
}

/// Why an operator under way will not succeed; empty if it may.
std::string Hopeless(const Outlook& outlook, const Operators::Course& course) {
  for (size_t i = course.step; i < course.what.steps.size(); ++i) {
    const Step& step = course.what.steps[i];
    if (step.kind == Step::Kind::kRemove || step.kind == Step::Kind::kSplit) continue;
    if (step.kind == Step::Kind::kMerge) {
      return MayStillMerge(outlook, course.what) ? "" : "the regions have changed, or a replica is silent";
    }
    const StoreOutlook* store = outlook.Find(step.store.store);
    const bool is_there = store != nullptr && store->life == step.store;
    if (is_there && store->MayLead() && (!store->is_low || step.kind != Step::Kind::kAddLearner)) continue;
    if (is_there && store->is_heard && store->is_slow) return Name(step.store.store) + " has a slow disk";
    if (is_there && store->is_low) return Name(step.store.store) + " is full";
    return Name(step.store.store) + (is_there && !store->is_up ? " is draining" : " does not answer");
  }
  return "";
}

Outlook PlanAll(const ClusterView& view, const UnderWay& under_way, PlanBookmark& bookmark) {
  Outlook outlook(view, under_way);
  PlanRepairs(outlook, bookmark);
  PlanHot(outlook);
  PlanMerges(outlook, bookmark);
  PlanLeaders(outlook);
  PlanBalance(outlook, bookmark);
  return outlook;
}

std::string Sentence(std::string_view begin, const Operator& what) {
  return std::string(begin) + " Region " + ToString(what.region) + " " + what.reason + " (" + ToString(what.steps) +
         ").";
}

}  // namespace

Plan MakePlan(const ClusterView& view, const UnderWay& under_way, PlanBookmark bookmark) {
  const Outlook outlook = PlanAll(view, under_way, bookmark);
  Plan plan;
  plan.bookmark = std::move(bookmark);
  plan.steps = outlook.steps();
  for (const auto& [region, course] : under_way) {
    std::string why = Hopeless(outlook, course);
    if (!why.empty()) plan.cancel.push_back({.region = region, .why = std::move(why)});
  }
  for (const auto& [region, what] : outlook.made()) plan.start.push_back(what);
  return plan;
}

std::vector<std::string> Why(const ClusterView& view, const UnderWay& under_way, RegionId region) {
  const RegionReport* report = view.regions().Find(region);
  if (report == nullptr) return {"Region " + ToString(region) + " is not known."};
  if (const auto found = under_way.find(region); found != under_way.end()) {
    return {Sentence("An operator is under way.", found->second.what)};
  }
  PlanBookmark from_the_start;
  const Outlook planned = PlanAll(view, under_way, from_the_start);
  if (const Operator* next = planned.OperatorOf(region)) return {Sentence("An operator comes next.", *next)};
  std::vector<std::string> sentences;
  Reasons reasons(sentences);
  if (!CanChange(planned, *report, reasons)) return sentences;
  for (const Rule rule : kRules) {
    // The round may have ended before it came to this region.
    if (const auto due = rule(planned, *report, reasons)) return {Sentence("An operator comes soon.", *due)};
  }
  if (sentences.empty()) sentences.push_back("It has all its replicas, and each answers.");
  ExplainLeader(planned, *report, reasons);
  ExplainBalance(planned, *report, reasons);
  return sentences;
}

namespace {

/// A region that this leader knows only from its log may have gained members since, and so may a missing one.
std::optional<Bytes> FirstUnreportedKey(const ClusterView& view) {
  for (const auto& [id, report] : view.regions().by_id()) {
    if (report.Leader() == nullptr) return report.region.begin;
  }
  return view.regions().FirstGap();
}

}  // namespace

DrainProgress DrainProgressOf(const ClusterView& view, const UnderWay& under_way, StoreId store) {
  DrainProgress progress;
  for (const RegionId id : view.index().RegionsOn(store)) {
    ++progress.replicas;
    if (under_way.count(id) > 0) {
      ++progress.moving;
    } else if (progress.blocked.empty()) {
      progress.blocked = Why(view, under_way, id);
    }
  }
  if (progress.replicas > 0 || view.stores().at(store).record.state != StoreState::kDraining) return progress;
  const std::optional<Bytes> key = FirstUnreportedKey(view);
  if (!key) return progress;
  const std::string region = "the region of key " + Printable(*key);
  return {.replicas = 1, .blocked = {region + " has not reported yet, and may have a replica on " + Name(store)}};
}

}  // namespace orrery
