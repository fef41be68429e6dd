#include "api/pd/pd_reports.h"

#include <algorithm>

namespace orrery {

const RegionMember* RegionReport::Leader() const {
  const auto found = std::find_if(region.members.begin(), region.members.end(),
                                  [this](const RegionMember& member) { return member.peer == leader; });
  return found == region.members.end() ? nullptr : &*found;
}

bool RegionReport::IsPending(PeerId peer) const {
  return std::find(pending.begin(), pending.end(), peer) != pending.end();
}

seconds RegionReport::SilentSince(PeerId peer) const {
  const auto found = std::find_if(silent.begin(), silent.end(), [peer](const Silent& one) { return one.peer == peer; });
  return found == silent.end() ? seconds(0) : found->since;
}

}  // namespace orrery
