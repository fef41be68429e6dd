#pragma once

#include <map>
#include <utility>

#include "runtime/base/assert.h"
#include "runtime/base/ids.h"

namespace orrery {

/// Tells a replica on which store each other replica of its region lives.
class PeerRoutes {
 public:
  using Stores = std::map<PeerId, StoreLife>;

  /// The members of the applied configuration.
  const Stores& members() const { return members_; }
  bool IsMember(PeerId peer) const { return members_.contains(peer); }
  bool IsMemberOn(PeerId peer, const StoreLife& store) const { return IsMember(peer) && members_.at(peer) == store; }
  /// Returns the previous members.
  Stores ReplaceMembers(Stores members) { return std::exchange(members_, std::move(members)); }

  /// A stranger is not a member, but may need an answer: it has sent a message, or was a member before.
  void AddStranger(PeerId peer, const StoreLife& store) { strangers_[peer] = store; }
  bool has_strangers() const { return !strangers_.empty(); }

  /// Requires: `peer` is a member or a stranger. Raft sends to nobody else.
  const StoreLife& StoreOf(PeerId peer) const {
    if (const auto member = members_.find(peer); member != members_.end()) return member->second;
    ORRERY_ASSERT_THAT(strangers_.contains(peer), "peer " + ToString(peer) + " is no member and never spoke");
    return strangers_.at(peer);
  }

 private:
  Stores members_;
  Stores strangers_;
};

}  // namespace orrery
