#include "faults/cluster/electorate.h"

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

bool Electorate::CanElect(const std::set<StoreId>& stores, const Electorate& previous,
                          const std::set<StoreId>& informed) const {
  const auto campaigns = [&](StoreId store) {
    return stores.contains(store) &&
           std::ranges::any_of(halves, [store](const std::set<StoreId>& half) { return half.contains(store); });
  };
  return IsQuorum(stores) &&
         (previous.halves.empty() || previous.IsQuorum(stores) || std::ranges::any_of(informed, campaigns));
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

}  // namespace orrery::faults
