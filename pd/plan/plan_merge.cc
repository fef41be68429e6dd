#include <algorithm>

#include "pd/plan/placement.h"
#include "pd/plan/rules.h"
#include "runtime/base/tunable_size.h"

namespace orrery {
namespace {

constexpr TunableSize kMergesAtOnce("size.pd.merges", 32);

std::optional<Operator> MoveTowards(const Outlook& outlook, const RegionReport& moving, const RegionReport& staying,
                                    Purpose purpose) {
  for (const RegionMember& leaving : moving.region.members) {
    if (staying.region.MemberOn(leaving.life.store) != nullptr) continue;
    for (const RegionMember& wanted : staying.region.members) {
      const auto moves = FindMoves(outlook, moving, leaving.life.store, *outlook.Find(wanted.life.store));
      if (!moves) continue;
      Operator move =
          ReplaceAll(outlook, moving, *moves, purpose, "it is to be merged with region " + ToString(staying.region.id));
      move.partner = staying.region.id;
      return move;
    }
  }
  return std::nullopt;
}

bool ShouldMerge(const Outlook& outlook, const RegionReport& source, const RegionReport& target) {
  const ClusterView& view = outlook.view();
  const PdPolicy& policy = view.policy();
  // The result stays well below the size at which it would be split again. It has a limit of its own as well, so that
  // raising that size starts no merges.
  constexpr uint64_t kMergedBytesMax = uint64_t{72} << 20;
  const uint64_t merged_max =
      std::min(view.split_bytes() / 4 * 3, std::max(kMergedBytesMax, uint64_t{2} * policy.merge_bytes));
  if (std::min(source.size_bytes, target.size_bytes) > policy.merge_bytes ||
      source.size_bytes + target.size_bytes > merged_max) {
    return false;
  }
  const auto is_ready = [&](const RegionReport& report) {
    return view.activity().ColdFor(report.region.id) >= policy.merge_after && IsSettled(outlook, report);
  };
  return source.region.end == target.region.begin && (policy.adapt_raw || HoldsTransactions(source.region)) &&
         is_ready(source) && is_ready(target) && MayMergeAt(source.region.end) &&
         !view.activity().IsMergePaused(target.region.id, source.region.begin);
}

void PlanMerge(Outlook& outlook, const RegionReport& source, const RegionReport& target) {
  outlook.Spend(kStepsPerRegion);
  if (!ShouldMerge(outlook, source, target)) return;
  if (auto next = NextMergeStep(outlook, source, target, Purpose::kBalance)) outlook.Add(*std::move(next));
}

/// The first keys of the pairs that have an operator.
std::set<Bytes> PairsInProgress(const Outlook& outlook) {
  std::set<Bytes> pairs;
  const auto note = [&](const Operator& what) {
    if (!what.partner.valid()) return;
    const RegionReport* region = outlook.view().regions().Find(what.region);
    const RegionReport* partner = outlook.view().regions().Find(what.partner);
    if (region != nullptr && partner != nullptr) pairs.insert(std::min(region->region.begin, partner->region.begin));
  };
  for (const auto& [id, course] : outlook.under_way()) note(course.what);
  for (const auto& [id, what] : outlook.made()) note(what);
  return pairs;
}

}  // namespace

std::optional<Operator> NextMergeStep(const Outlook& outlook, const RegionReport& source, const RegionReport& target,
                                      Purpose purpose) {
  if (HaveSameVoters(source.region, target.region)) {
    return Operator{.region = target.region.id,
                    .purpose = purpose,
                    .reason = "absorbs region " + ToString(source.region.id) +
                              (purpose == Purpose::kRequest ? " on request" : ": both are cold"),
                    .steps = {Absorb(target.region, source.region)},
                    .partner = source.region.id};
  }
  return source.size_bytes <= target.size_bytes ? MoveTowards(outlook, source, target, purpose)
                                                : MoveTowards(outlook, target, source, purpose);
}

void PlanMerges(Outlook& outlook, PlanBookmark& bookmark) {
  const Bytes from = std::exchange(bookmark.merge_from, {});
  const std::set<Bytes> merging = std::exchange(bookmark.merging, {});
  const ClusterView& view = outlook.view();
  const PdPolicy& policy = view.policy();
  if (!view.may_merge() || policy.merge_bytes == 0 || view.activity().observed_for() < policy.merge_after) return;
  // These cannot wait until the search comes round again: balancing might move them apart meanwhile.
  for (const Bytes& key : merging) {
    const RegionReport* source = view.regions().FindByKey(key);
    const RegionReport* target = source == nullptr ? nullptr : view.regions().FindByKey(source->region.end);
    if (target == nullptr || target == source || kMergesAtOnce.ReachedBy(outlook.merges())) continue;
    PlanMerge(outlook, *source, *target);
  }
  const uint64_t limit = outlook.steps() + kStepsPerRule;
  const RegionReport* previous = nullptr;
  view.regions().VisitFrom(from, [&](const RegionReport& target) {
    const RegionReport* source = std::exchange(previous, &target);
    if (source == nullptr) return true;
    if (kMergesAtOnce.ReachedBy(outlook.merges()) || outlook.steps() >= limit) {
      bookmark.merge_from = source->region.begin;
      return false;
    }
    PlanMerge(outlook, *source, target);
    return true;
  });
  bookmark.merging = PairsInProgress(outlook);
}

}  // namespace orrery
