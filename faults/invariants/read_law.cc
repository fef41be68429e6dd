#include "faults/invariants/read_law.h"

#include <fmt/core.h>

#include <algorithm>

namespace orrery::faults {

void ReadLaw::OnLeaderApplied(RegionId region, LogIndex index) {
  LogIndex& acknowledged = acknowledged_[region];
  acknowledged = std::max(acknowledged, index);
}

LogIndex ReadLaw::Acknowledged(RegionId region) const {
  const auto found = acknowledged_.find(region);
  return found == acknowledged_.end() ? LogIndex() : found->second;
}

std::string ReadLaw::Check(StoreId store, RegionId region, LogIndex acknowledged, LogIndex applied) {
  if (applied >= acknowledged) return "";
  return fmt::format(
      "region {}: store {} answers a read from the state as of {}; when it came, a leader had applied {} and may have "
      "acknowledged it",
      region.value(), store.value(), applied.value(), acknowledged.value());
}

}  // namespace orrery::faults
