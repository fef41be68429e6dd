#include "faults/cluster/cluster_sight.h"

#include <algorithm>

#include "raft/core/conf_state.h"
#include "raft/region/store/envelope.h"

namespace orrery::faults {

bool Electorate::IsQuorum(const std::set<StoreId>& stores) const {
  const auto decides = [&](const std::set<StoreId>& half) {
    const auto present = std::count_if(half.begin(), half.end(), [&](StoreId voter) { return stores.contains(voter); });
    return static_cast<size_t>(present) > half.size() / 2;
  };
  return !halves.empty() && std::all_of(halves.begin(), halves.end(), decides);
}

Electorate ElectorateOf(const raft::ConfState& conf) {
  Electorate electorate;
  std::set<StoreId> now;
  std::set<StoreId> before;
  for (const raft::Member& member : conf.members) {
    const Result<PeerAddress> address = DecodePeerAddress(member.context.view());
    ORRERY_ASSERT_THAT(address.ok(), address.status().ToString());  // The store itself stops for it.
    electorate.members.insert(address->life.store);
    if (raft::VotesInNew(member.role)) now.insert(address->life.store);
    if (raft::VotesInOld(member.role)) before.insert(address->life.store);
  }
  if (!now.empty()) electorate.halves.push_back(std::move(now));
  if (conf.IsJoint()) electorate.halves.push_back(std::move(before));
  return electorate;
}

const ClusterSight::Store* ClusterSight::Find(StoreId store) const {
  const auto found = std::find_if(stores.begin(), stores.end(), [&](const Store& each) { return each.id == store; });
  return found == stores.end() ? nullptr : &*found;
}

std::set<StoreId> ClusterSight::Around(StoreId store) const {
  std::set<StoreId> around = {store};
  for (const Store& other : stores) {
    if (other.id == store || !other.awake) continue;
    if (hearing(NodeIdOf(store), NodeIdOf(other.id)) != Hearing::kNot) around.insert(other.id);
  }
  return around;
}

bool ClusterSight::HasPath(StoreId a, StoreId b) const {
  const Hearing direct = hearing(NodeIdOf(a), NodeIdOf(b));
  if (direct != Hearing::kNot) return direct == Hearing::kWell;
  bool found = false;
  for (const Store& relay : stores) {
    if (relay.id == a || relay.id == b || !relay.awake) continue;
    const Hearing worse = std::min(hearing(NodeIdOf(a), NodeIdOf(relay.id)), hearing(NodeIdOf(relay.id), NodeIdOf(b)));
    if (worse == Hearing::kNot) continue;
    if (worse == Hearing::kLate || !relay.ails.empty()) return false;
    found = found || electorate.members.contains(relay.id);
  }
  return found;
}

}  // namespace orrery::faults
