#include "pd/region_index.h"

#include "runtime/base/assert.h"

namespace orrery {
namespace {

using IndexEntries = std::vector<RegionIndex::Entry>;

IndexEntries::iterator EntryAtOrAfter(IndexEntries& entries, RegionId region) {
  // New regions have the largest ids, and a new leader of the placement driver adds all in that order.
  if (entries.empty() || entries.back().region < region) return entries.end();
  return std::ranges::lower_bound(entries, region, {}, &RegionIndex::Entry::region);
}

/// An entry of the group no longer has `weight`.
void ForgetWeight(RegionIndex::Group& group, uint64_t weight) {
  if (weight != group.lightest) return;
  group.lightest = UINT64_MAX;
  for (const RegionIndex::Entry& entry : group.entries) {
    group.lightest = std::min(group.lightest, entry.weight);
    if (group.lightest == weight) return;
  }
}

bool NamesAStoreTwice(const Region& region) {
  return std::ranges::any_of(region.members,
                             [&](const RegionMember& member) { return region.MemberOn(member.life.store) != &member; });
}

}  // namespace

RegionIndex::Shape RegionIndex::ShapeOf(const RegionReport& report) const {
  Shape shape{.is_regular = report.silent.empty(), .members = static_cast<uint32_t>(report.region.members.size())};
  std::vector<const Location*> earlier;
  earlier.reserve(shape.members);
  for (const RegionMember& member : report.region.members) {
    const Location* location = topology_.Find(member.life.store);
    if (member.learner || location == nullptr || location->life != member.life) shape.is_regular = false;
    if (location == nullptr) continue;
    ++shape.in_zone[location->zone];
    for (const Location* other : earlier) AddPair(*location, *other, shape.closeness);
    shape.mixes_shards |= !earlier.empty() && earlier.back()->shard != location->shard;
    earlier.push_back(location);
  }
  return shape;
}

void RegionIndex::Add(const RegionReport& report) {
  const Entry entry{.region = report.region.id, .weight = BalanceWeight(report)};
  const RegionMember* leader = report.Leader();
  Shape shape = ShapeOf(report);
  weight_ += entry.weight;
  for (const RegionMember& member : report.region.members) {
    shape.leads = &member == leader;
    Holdings& store = stores_[member.life.store];
    ++store.replicas;
    store.leaders += shape.leads ? 1 : 0;
    store.weight += entry.weight;
    Group& group = store.groups[shape];
    group.entries.insert(EntryAtOrAfter(group.entries, entry.region), entry);
    group.lightest = std::min(group.lightest, entry.weight);
    if (leader == nullptr || shape.leads) continue;
    auto& followers = stores_[leader->life.store].followers;
    const std::pair follower(member.life.store, entry.region);
    followers.insert(std::ranges::lower_bound(followers, follower), follower);
  }
}

void RegionIndex::Remove(const RegionReport& report) {
  const Entry entry{.region = report.region.id, .weight = BalanceWeight(report)};
  const RegionMember* leader = report.Leader();
  Shape shape = ShapeOf(report);
  weight_ -= entry.weight;
  for (const RegionMember& member : report.region.members) {
    shape.leads = &member == leader;
    Holdings& store = stores_.at(member.life.store);
    --store.replicas;
    store.leaders -= shape.leads ? 1 : 0;
    store.weight -= entry.weight;
    Group& group = store.groups.at(shape);
    const auto at = EntryAtOrAfter(group.entries, entry.region);
    ORRERY_ASSERT(at != group.entries.end() && *at == entry);
    group.entries.erase(at);
    ForgetWeight(group, entry.weight);
    if (group.entries.empty()) store.groups.erase(shape);
    if (leader == nullptr || shape.leads) continue;
    auto& followers = stores_.at(leader->life.store).followers;
    followers.erase(std::ranges::lower_bound(followers, std::pair(member.life.store, entry.region)));
  }
  for (const RegionMember& member : report.region.members) {
    if (Of(member.life.store).replicas == 0) stores_.erase(member.life.store);
  }
}

void RegionIndex::Replace(const RegionReport& before, const RegionReport& after) {
  if (before.region.members != after.region.members || before.leader != after.leader ||
      before.silent.empty() != after.silent.empty() || NamesAStoreTwice(after.region)) {
    Remove(before);
    Add(after);
    return;
  }
  const uint64_t old_weight = BalanceWeight(before);
  const uint64_t weight = BalanceWeight(after);
  if (weight == old_weight) return;
  const RegionMember* leader = after.Leader();
  Shape shape = ShapeOf(after);
  weight_ += weight - old_weight;  // Unsigned numbers wrap, and so come out right.
  for (const RegionMember& member : after.region.members) {
    shape.leads = &member == leader;
    Holdings& store = stores_.at(member.life.store);
    store.weight += weight - old_weight;
    Group& group = store.groups.at(shape);
    EntryAtOrAfter(group.entries, after.region.id)->weight = weight;
    group.lightest = std::min(group.lightest, weight);
    ForgetWeight(group, old_weight);
  }
}

void RegionIndex::Relocate(const std::map<StoreId, StoreRecord>& stores, const std::vector<std::string>& labels,
                           const RegionMap<RegionReport>& regions) {
  Topology next = topology_;
  next.Update(stores, labels);
  std::vector<RegionId> affected;
  for (const auto& [id, holdings] : stores_) {
    const Location* before = topology_.Find(id);
    const Location* after = next.Find(id);
    if (before == nullptr ? after == nullptr : after != nullptr && *before == *after) continue;
    const std::vector<RegionId> held = RegionsOn(id);
    affected.insert(affected.end(), held.begin(), held.end());
    if (affected.size() > regions.size()) {  // Starting over is cheaper.
      *this = RegionIndex();
      topology_ = std::move(next);
      for (const auto& [region, report] : regions.by_id()) Add(report);
      return;
    }
  }
  std::ranges::sort(affected);
  affected.erase(std::unique(affected.begin(), affected.end()), affected.end());
  // From the back, where erasing moves the fewest entries.
  for (auto id = affected.rbegin(); id != affected.rend(); ++id) Remove(*regions.Find(*id));
  topology_ = std::move(next);
  for (const RegionId id : affected) Add(*regions.Find(id));
}

const RegionIndex::Holdings& RegionIndex::Of(StoreId store) const {
  const auto found = stores_.find(store);
  return found == stores_.end() ? nothing_ : found->second;
}

std::vector<RegionId> RegionIndex::RegionsOn(StoreId store) const {
  std::vector<RegionId> regions;
  for (const auto& [shape, group] : Of(store).groups) {
    for (const Entry& entry : group.entries) regions.push_back(entry.region);
  }
  std::ranges::sort(regions);
  return regions;
}

}  // namespace orrery
