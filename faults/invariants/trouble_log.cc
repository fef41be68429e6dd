#include "faults/invariants/trouble_log.h"

#include <algorithm>

#include "api/pd/pd_api.h"
#include "runtime/base/assert.h"

namespace orrery::faults {
namespace {

/// A store registers, and is told the time, within a few of its heartbeats.
constexpr Duration kMeetsDriverWithin = seconds(3);

std::string_view TroubleOf(Hearing hearing) {
  switch (hearing) {
    case Hearing::kNot: return "cut off";
    case Hearing::kLate: return "slow";
    case Hearing::kWell: return "";
  }
  ORRERY_UNREACHABLE("hearing");
}

}  // namespace

void TroubleLog::Spell::Note(std::string_view trouble_now, Duration now) {
  if (!trouble_now.empty()) {
    if (!ill) fell = now;
    trouble = trouble_now;
    since = now;
  }
  ill = !trouble_now.empty();
}

const TroubleLog::Spell& TroubleLog::Of(NodeId node) const {
  const auto found = nodes_.find(node);
  return found == nodes_.end() ? never_seen_ : found->second;
}

const TroubleLog::Spell& TroubleLog::Between(NodeId a, NodeId b) const {
  const auto found = ways_.find(std::minmax(a, b));
  return found == ways_.end() ? never_seen_ : found->second;
}

void TroubleLog::Look(const RegionSights& sights, const std::map<NodeId, std::string_view>& clients) {
  ORRERY_ASSERT(!sights.empty());
  const ClusterSight& any = sights.begin()->second;
  NoteStores(any);
  for (const auto& [client, ails] : clients) {
    nodes_[client].Note(ails, any.now);
    for (const ClusterSight::Store& store : any.stores) {
      const NodeId node = NodeIdOf(store.id);
      ways_[std::minmax(client, node)].Note(TroubleOf(any.hearing(client, node)), any.now);
    }
  }
  std::erase_if(regions_, [&](const auto& region) { return !sights.contains(region.first); });
  for (const auto& [id, sight] : sights) NoteRegion(sight, regions_[id]);
  NoteContactWithDriver(any);
  NoteCalm(any);
}

void TroubleLog::NoteStores(const ClusterSight& sight) {
  just_fell_.clear();
  for (const ClusterSight::Store& store : sight.stores) {
    const NodeId node = NodeIdOf(store.id);
    const auto [boot, is_new] = boots_.try_emplace(store.id, store.life);
    const bool restarted = std::exchange(boot->second, store.life) != store.life;
    Spell& own = nodes_[node];
    if (restarted) met_driver_.erase(store.id);
    if (restarted) own.ill = false;  // Another trouble, even right behind the last one.
    own.Note(restarted ? "restarted" : store.ails, sight.now);
    if (own.ill && own.fell == sight.now) just_fell_.insert(store.id);
    for (const ClusterSight::Store& other : sight.stores) {
      if (other.id <= store.id) continue;
      Spell& way = ways_[{node, NodeIdOf(other.id)}];
      way.Note(TroubleOf(sight.hearing(node, NodeIdOf(other.id))), sight.now);
      if (way.ill && way.fell == sight.now) just_fell_.insert({store.id, other.id});
    }
  }
}

void TroubleLog::NoteRegion(const ClusterSight& sight, RegionLog& region) {
  const bool changed = !region.electorate.members.empty() && !(sight.electorate == region.electorate);
  if (changed || region.electorate.members.empty()) region.electorate = sight.electorate;
  const std::string_view transfer = sight.transferring ? "leadership handed over" : "";
  region.voters.Note(changed ? "voters changed" : transfer, sight.now);
  region.needs_all.Note(sight.needs_all, sight.now);
  if (just_fell_.contains(sight.leader)) region.lost[sight.leader] = sight.now;
  std::set<StoreId> helpers;
  bool leads = false;
  for (const ClusterSight::Store& store : sight.stores) {
    if (!sight.electorate.members.contains(store.id)) continue;
    region.behind[store.id].Note(store.behind ? "behind" : "", sight.now);
    const NodeId node = NodeIdOf(store.id);
    if (Of(node).ill || store.behind || Between(node, NodeIdOf(sight.leader)).ill) continue;
    helpers.insert(store.id);
    leads = leads || (store.id == sight.leader && store.leads);
  }
  const bool served = leads && !sight.transferring && sight.electorate.IsQuorum(helpers);
  if (served) region.server = sight.leader;
  const auto touched = [&] {
    const Duration last = LastTrouble(sight.electorate.members);
    return region.unserved.ill || sight.transferring || (last > Duration(0) && sight.now - last <= recovery_);
  };
  region.unserved.Note(!served && touched() ? "no healthy leader of a healthy quorum" : "", sight.now);
}

void TroubleLog::NoteContactWithDriver(const ClusterSight& sight) {
  const auto driver = regions_.find(kPdRegion);
  if (driver == regions_.end()) return;
  for (const ClusterSight::Store& store : sight.stores) {
    const NodeId node = NodeIdOf(store.id);
    const Duration hindered =
        std::max({Of(node).since, driver->second.unserved.since, Between(node, NodeIdOf(driver->second.server)).since});
    if (sight.now - hindered > kMeetsDriverWithin) met_driver_.insert(store.id);
  }
}

void TroubleLog::NoteCalm(const ClusterSight& sight) {
  const auto is_troubled = [&](const ClusterSight::Store& store) {
    const auto needs_it = [&](const auto& region) { return region.second.electorate.members.contains(store.id); };
    return Of(NodeIdOf(store.id)).ill && (store.awake || std::ranges::any_of(regions_, needs_it));
  };
  const auto is_now = [&](const auto& entry) { return entry.second.ill && entry.second.since == sight.now; };
  const auto is_client_now = [&](const auto& entry) { return IsClientNode(entry.first) && is_now(entry); };
  if (std::ranges::none_of(sight.stores, is_troubled) && std::ranges::none_of(ways_, is_now) &&
      std::ranges::none_of(nodes_, is_client_now)) {
    return;
  }
  if (sight.now > calm_from_) calms_.emplace_back(calm_from_, sight.now);
  calm_from_ = sight.now + recovery_;
}

Duration TroubleLog::LastTrouble(const std::set<StoreId>& stores) const {
  return LastNewTrouble(stores, Duration::max());
}

Duration TroubleLog::LastNewTrouble(const std::set<StoreId>& stores, Duration noticed_within) const {
  Duration last{};
  const auto note = [&](const Spell& spell) {
    last = std::max(last, spell.fell + std::min(spell.since - spell.fell, noticed_within));
  };
  for (auto store = stores.begin(); store != stores.end(); ++store) {
    note(Of(NodeIdOf(*store)));
    for (auto other = std::next(store); other != stores.end(); ++other)
      note(Between(NodeIdOf(*store), NodeIdOf(*other)));
  }
  return last;
}

Duration TroubleLog::LastTrouble(NodeId client, const std::set<StoreId>& stores) const {
  Duration last = Of(client).since;
  for (const StoreId store : stores) last = std::max(last, Between(client, NodeIdOf(store)).since);
  return last;
}

Duration TroubleLog::LongestCalm(Duration begin, Duration end) const {
  Duration longest = end - std::max(begin, calm_from_);
  for (const auto& [from, to] : calms_) longest = std::max(longest, std::min(to, end) - std::max(from, begin));
  return longest;
}

}  // namespace orrery::faults
