#include <algorithm>

#include "pd/placement.h"
#include "pd/rules.h"

namespace orrery {
namespace {

constexpr size_t kMergesAtOnce = 32;

std::optional<Operator> MoveTowards(const Outlook& outlook, const RegionReport& moving, const RegionReport& staying,
                                    Purpose purpose) {
  for (const RegionMember& leaving : moving.region.members) {
    if (staying.region.MemberOn(leaving.life.store) != nullptr) continue;
    for (const RegionMember& wanted : staying.region.members) {
      if (!MayMove(outlook, moving, leaving.life.store, *outlook.Find(wanted.life.store))) continue;
      Operator move = Replace(outlook, moving, leaving, wanted.life, purpose,
                              "it is to be merged with region " + ToString(staying.region.id));
      move.partner = staying.region.id;
      return move;
    }
  }
  return std::nullopt;
}

bool ShouldMerge(const Outlook& outlook, const RegionReport& source, const RegionReport& target) {
  const ClusterView& view = outlook.view();
  const PdPolicy& policy = view.policy();
  // The result stays well below the size at which it would be split again.
  if (std::min(source.size_bytes, target.size_bytes) > policy.merge_bytes ||
      source.size_bytes + target.size_bytes > view.split_bytes() / 4 * 3) {
    return false;
  }
  const auto is_ready = [&](const RegionReport& report) {
    return view.activity().ColdFor(report.region.id) >= policy.merge_after && IsSettled(outlook, report);
  };
  return source.region.end == target.region.begin && (policy.adapt_raw || HoldsTransactions(source.region)) &&
         is_ready(source) && is_ready(target) && MayMergeAt(source.region.end) &&
         !view.activity().IsMergePaused(target.region.id, source.region.begin);
}

}  // namespace

std::optional<Operator> NextMergeStep(const Outlook& outlook, const RegionReport& source, const RegionReport& target,
                                      Purpose purpose) {
  if (HaveSameVoters(source.region, target.region)) {
    return Operator{.region = target.region.id,
                    .purpose = purpose,
                    .reason = "absorbs region " + ToString(source.region.id) +
                              (purpose == Purpose::kRequest ? " because somebody asked for it" : ": both are cold"),
                    .steps = {Absorb(target.region, source.region)},
                    .partner = source.region.id};
  }
  return source.size_bytes <= target.size_bytes ? MoveTowards(outlook, source, target, purpose)
                                                : MoveTowards(outlook, target, source, purpose);
}

void PlanMerges(Outlook& outlook) {
  const ClusterView& view = outlook.view();
  const PdPolicy& policy = view.policy();
  if (!view.may_merge() || policy.merge_bytes == 0 || view.activity().observed_for() < policy.merge_after) return;
  const RegionReport* previous = nullptr;
  view.regions().VisitFrom("", [&](const RegionReport& target) {
    if (outlook.merges() >= kMergesAtOnce) return false;
    const RegionReport* source = std::exchange(previous, &target);
    if (source == nullptr || !ShouldMerge(outlook, *source, target)) return true;
    if (auto next = NextMergeStep(outlook, *source, target, Purpose::kBalance)) outlook.Add(*std::move(next));
    return true;
  });
}

}  // namespace orrery
