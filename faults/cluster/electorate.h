#pragma once

#include <set>
#include <vector>

#include "runtime/base/ids.h"

namespace orrery::raft {
struct ConfState;
}  // namespace orrery::raft

namespace orrery::faults {

/// Who belongs to a group and who decides in it, as stores.
struct Electorate {
  std::set<StoreId> members;              ///< Learners, too.
  std::vector<std::set<StoreId>> halves;  ///< A majority of each decides; one set unless a change is under way.

  /// Whether `stores` decide by themselves. False without voters.
  bool IsQuorum(const std::set<StoreId>& stores) const;
  /// Whether `stores` can elect a leader, if only the `informed` ones have applied the change that led here. The others
  /// count the votes as in the `previous` electorate, which has no voters if there was none (raft/core/README.md).
  bool CanElect(const std::set<StoreId>& stores, const Electorate& previous, const std::set<StoreId>& informed) const;
  friend bool operator==(const Electorate&, const Electorate&) = default;
};
/// Requires: the members' contexts name stores.
Electorate ElectorateOf(const raft::ConfState& conf);

}  // namespace orrery::faults
