#include "faults/invariants/region_laws.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

namespace orrery::faults {
namespace {

/// By version first: whoever knows of a later split knows of all members that there were before it.
bool IsNewer(const RegionEpoch& a, const RegionEpoch& b) {
  return std::pair(a.version, a.conf_version) > std::pair(b.version, b.conf_version);
}

}  // namespace

void RegionLaws::OnRegion(StoreId store, const Region& region, PeerId peer) {
  if (region.id == kPdRegion) {  // It has no keys.
    const bool newer = driver_group_.members.empty() || IsNewer(region.epoch, driver_group_.epoch);
    if (newer && !region.members.empty()) driver_group_ = region;
    return CheckVoters(driver_group_);
  }
  CheckEpoch(store, region, peer);
  CheckStore(store, region);
  Held& held = held_[store][region.id];
  held = {.peer = peer, .region = region, .merging = held.merging && held.peer == peer};
  if (region.members.empty()) return;  // It was introduced by a leader and waits for its snapshot.
  CheckMerge(region);
  CheckRange(region);
  CheckMembers(region);
  if (WasAbsorbed(region.id)) return;
  const auto [known, first] = newest_.emplace(region.id, region);
  if (!first && IsNewer(region.epoch, known->second.epoch)) known->second = region;
  CheckVoters(known->second);
}

void RegionLaws::OnRemoved(StoreId store) {
  removed_.insert(store);
  CheckVoters(driver_group_);
  for (const auto& [id, region] : newest_) CheckVoters(region);
}

void RegionLaws::CheckVoters(const Region& region) {
  for (const RegionMember& member : region.members) {
    if (member.learner || !removed_.contains(member.life.store)) continue;
    break_("region-store",
           fmt::format("store {} was removed, and has a vote in {}", member.life.store.value(), ToString(region)), "");
  }
}

bool RegionLaws::OnMerging(StoreId store, RegionId region, bool merging) {
  const auto held = held_[store].find(region);
  return held != held_[store].end() && std::exchange(held->second.merging, merging) != merging;
}

void RegionLaws::CheckMerge(const Region& region) {
  if (WasAbsorbed(region.id)) {
    const Region* last = LastBeforeMerge(region.id, region.epoch.version);
    if (last != nullptr && !IsNewer(region.epoch, last->epoch)) return;
    return break_("region-merge", ToString(region) + " has changed since it was merged", "revived");
  }
  const auto known = newest_.find(region.id);
  if (known == newest_.end()) return;
  const Region& target = known->second;
  if (!IsNewer(region.epoch, target.epoch) || target.Covers(region.begin, region.end)) return;
  const auto source = std::ranges::find_if(newest_, [&](const auto& each) {
    return each.second.begin == region.begin && each.second.end == target.begin && !target.begin.empty();
  });
  if (source == newest_.end() || region.end != target.end ||
      region.epoch.version <= std::max(target.epoch.version, source->second.epoch.version)) {
    return break_("region-merge", ToString(target) + " became " + ToString(region) + ", which no merge does", "growth");
  }
  before_merge_[{target.id, target.epoch.version}] = target;
  before_merge_[{source->first, source->second.epoch.version}] = source->second;
  merges_.push_back({.region = region.id, .version = region.epoch.version, .begin = region.begin, .end = region.end});
  absorbed_.insert(source->first);
  newest_.erase(source);
}

bool RegionLaws::IsMergeBetween(const Range& earlier, const Range& later) const {
  return std::ranges::any_of(merges_, [&](const Range& merge) {
    return earlier.version < merge.version && merge.version <= later.version &&
           RangesOverlap(merge.begin, merge.end, later.begin, later.end);
  });
}

const Region* RegionLaws::LastBeforeMerge(RegionId region, uint64_t version) const {
  const auto merged = before_merge_.lower_bound({region, version});
  if (merged != before_merge_.end() && merged->first.first == region) return &merged->second;
  const auto newest = newest_.find(region);
  return newest == newest_.end() ? nullptr : &newest->second;
}

bool RegionLaws::WasMergedAt(ByteView border) const {
  return std::ranges::any_of(before_merge_, [&](const auto& each) { return each.second.begin == border; });
}

bool RegionLaws::HadBorderIn(ByteView first, ByteView last) const {
  const auto begins_there = [&](const auto& each) { return first < each.second.begin && each.second.begin <= last; };
  return std::ranges::any_of(newest_, begins_there) || std::ranges::any_of(before_merge_, begins_there);
}

std::string RegionLaws::MergeLeftover() const {
  for (const auto& [store, replicas] : held_) {
    for (const auto& [id, held] : replicas) {
      if (!held.merging && !WasAbsorbed(id)) continue;
      return fmt::format("store {} holds {}, which {}", store.value(), ToString(held.region),
                         WasAbsorbed(id) ? "was merged" : "is in a merge");
    }
  }
  return "";
}

void RegionLaws::CheckEpoch(StoreId store, const Region& region, PeerId peer) {
  const auto found = held_[store].find(region.id);
  if (found == held_[store].end() || found->second.peer != peer) return;
  if (found->second.region.members.empty()) return;  // That was what a leader said of it.
  const RegionEpoch& before = found->second.region.epoch;
  if (region.epoch.version >= before.version && region.epoch.conf_version >= before.conf_version) return;
  break_("region-epoch",
         fmt::format("store {}: its replica had applied epoch {}.{}, and holds {} now", store.value(), before.version,
                     before.conf_version, ToString(region)),
         "back");
}

void RegionLaws::CheckStore(StoreId store, const Region& region) {
  if (region.members.empty()) return;  // It waits for its snapshot, and holds nothing yet.
  for (const auto& [id, other] : held_[store]) {
    if (other.region.members.empty()) continue;
    if (id == region.id || !RangesOverlap(region.begin, region.end, other.region.begin, other.region.end)) continue;
    break_("region-map",
           fmt::format("store {} holds keys twice: {} and {}", store.value(), ToString(region), ToString(other.region)),
           "one-store");
  }
}

void RegionLaws::CheckRange(const Region& region) {
  const Range range{.region = region.id, .version = region.epoch.version, .begin = region.begin, .end = region.end};
  const auto [known, first] = ranges_.emplace(std::pair(region.id, range.version), range);
  if (!first) {
    if (known->second.begin == range.begin && known->second.end == range.end) return;
    return break_("region-epoch",
                  fmt::format("{}: another replica has another range at this version", ToString(region)), "range");
  }
  for (const auto& [key, other] : ranges_) {
    if (other.region == range.region || !RangesOverlap(range.begin, range.end, other.begin, other.end)) continue;
    const auto& [earlier, later] = other.version < range.version ? std::pair(other, range) : std::pair(range, other);
    const Region around{.id = earlier.region, .epoch = {}, .begin = earlier.begin, .end = earlier.end, .members = {}};
    if (earlier.version < later.version && around.Covers(later.begin, later.end)) continue;
    if (IsMergeBetween(earlier, later)) continue;
    const Region inner{.id = later.region, .epoch = {}, .begin = later.begin, .end = later.end, .members = {}};
    break_("region-map",
           fmt::format("version {} of {} and version {} of {} hold the same keys", earlier.version, ToString(around),
                       later.version, ToString(inner)),
           "overlap");
  }
}

void RegionLaws::CheckMembers(const Region& region) {
  const auto [known, first] = members_.emplace(std::pair(region.id, region.epoch.conf_version), region.members);
  if (first || known->second == region.members) return;
  break_("region-epoch", fmt::format("{}: another replica has other members at this epoch", ToString(region)),
         "members");
}

void RegionLaws::OnLeaseRead(StoreId store, RegionId region) {
  const auto here = held_.find(store);
  if (here == held_.end() || !here->second.contains(region)) return;
  const Region& held = here->second.at(region).region;
  const auto is_split = [&](const auto& later) {
    return later.second.begin > held.begin || later.second.end != held.end;
  };
  if (!WasAbsorbed(region) && std::none_of(ranges_.upper_bound({region, held.epoch.version}),
                                           ranges_.upper_bound({region, UINT64_MAX}), is_split)) {
    return;
  }
  break_("region-lease",
         fmt::format("store {} answers a read by its lease from {}, while another replica has {} it", store.value(),
                     ToString(held), WasAbsorbed(region) ? "merged" : "split"),
         "");
}

size_t RegionLaws::ReplicasOn(StoreId store) const {
  const auto found = held_.find(store);
  return found == held_.end() ? 0 : found->second.size();
}

std::string RegionLaws::MissingReplica(const Region& region) const {
  for (const RegionMember& member : region.members) {
    const auto store = held_.find(member.life.store);
    const bool here = store != held_.end() && store->second.contains(region.id);
    if (here && store->second.at(region.id).region == region) continue;
    return fmt::format("store {} does not hold {} as it is now", member.life.store.value(), ToString(region));
  }
  return "";
}

std::string RegionLaws::Gap() const {
  std::vector<const Region*> by_key;
  for (const auto& [id, region] : newest_) by_key.push_back(&region);
  std::sort(by_key.begin(), by_key.end(), [](const Region* a, const Region* b) { return a->begin < b->begin; });
  if (by_key.empty()) return "there is no region";
  if (!by_key.front()->begin.empty()) return "nobody holds the first keys";
  for (size_t i = 0; i < by_key.size(); ++i) {
    const Region& region = *by_key[i];
    const bool last = i + 1 == by_key.size();
    if (last != region.end.empty() || (!last && region.end != by_key[i + 1]->begin)) {
      return "behind " + ToString(region) + (last ? " there is nothing" : " comes " + ToString(*by_key[i + 1]));
    }
    if (std::string missing = MissingReplica(region); !missing.empty()) return missing;
    for (const auto& [store, replicas] : held_) {
      const auto held = replicas.find(region.id);
      if (held == replicas.end() || held->second.region.members.empty() || region.MemberOn(store) != nullptr) continue;
      return fmt::format("store {} still holds a replica of {}, which has removed it", store.value(), ToString(region));
    }
  }
  return MergeLeftover();
}

}  // namespace orrery::faults
