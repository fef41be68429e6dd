#include "faults/invariants/maintenance_invariant.h"

#include <fmt/core.h>

#include <utility>

namespace orrery::faults {

void MaintenanceInvariant::OnAllowedToStop(StoreId store, Electorates regions) {
  allowed_ = store;
  regions_ = std::move(regions);
}

void MaintenanceInvariant::OnEnded(StoreId store) {
  if (allowed_ != store) return;
  allowed_ = StoreId();
  regions_.clear();
}

std::string MaintenanceInvariant::CheckLeaving(StoreId leaving, const Electorates& regions) const {
  if (leaving == allowed_) return "";
  for (const auto& [region, electorate] : regions) {
    const auto before = regions_.find(region);
    if (before == regions_.end() || before->second != electorate || electorate.halves.size() != 1) continue;
    std::set<StoreId> staying = electorate.halves.front();
    if (staying.erase(allowed_) + staying.erase(leaving) < 2 || electorate.IsQuorum(staying)) continue;
    return fmt::format("store {} was allowed to stop, and region {} has no majority without both", allowed_.value(),
                       region.value());
  }
  return "";
}

}  // namespace orrery::faults
