#pragma once

#include <map>
#include <string>

#include "faults/cluster/electorate.h"

namespace orrery::faults {

/// Checks the invariant "repair-keeps-majority": from the moment that a store in maintenance is allowed to stop until
/// its maintenance ends, no other store leaves of its own accord if a region then has no majority without the two. A
/// region whose voters have changed since the maintenance began is not checked. Pure.
class MaintenanceInvariant {
 public:
  using Electorates = std::map<RegionId, Electorate>;

  /// `regions` is as of the beginning of its maintenance.
  void OnAllowedToStop(StoreId store, Electorates regions);
  void OnEnded(StoreId store);
  /// The store that may stop; invalid if there is none.
  StoreId allowed() const { return allowed_; }

  /// Empty if `leaving` may leave now; otherwise the region that needs it, in words.
  std::string CheckLeaving(StoreId leaving, const Electorates& regions) const;

 private:
  StoreId allowed_;
  Electorates regions_;
};

}  // namespace orrery::faults
