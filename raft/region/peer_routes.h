#pragma once

#include <map>
#include <utility>

#include "runtime/base/assert.h"
#include "runtime/base/ids.h"

namespace orrery {

/// Maps the peers of one region to their stores, so that a replica can address its messages.
class PeerRoutes {
 public:
  using Stores = std::map<PeerId, StoreLife>;

  /// The members of the applied configuration.
  const Stores& members() const { return members_; }
  bool IsMember(PeerId peer) const { return members_.contains(peer); }
  bool IsMemberOn(PeerId peer, const StoreLife& store) const { return IsMember(peer) && members_.at(peer) == store; }
  /// Replaces the members, and returns the previous ones.
  Stores ReplaceMembers(Stores members) { return std::exchange(members_, std::move(members)); }

  /// Records the store of a non-member that may need an answer, because it sent a message or was a member before.
  void AddStranger(PeerId peer, const StoreLife& store) { strangers_[peer] = store; }
  bool has_strangers() const { return !strangers_.empty(); }

  /// Returns the store of `peer`. Requires: it is a member or was passed to AddStranger. Raft sends to nobody else.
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
