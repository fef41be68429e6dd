#include "faults/invariants/read_law.h"

#include <fmt/core.h>

#include <algorithm>

namespace orrery::faults {

void ReadLaw::OnLeaderApplied(RegionId region, LogIndex index) {
  LogIndex& acknowledged = acknowledged_[region];
  acknowledged = std::max(acknowledged, index);
}

ReadArrival ReadLaw::Arrival(StoreId store, RegionId region) const {
  const auto acknowledged = acknowledged_.find(region);
  const auto confirmations = confirmations_.find({store, region});
  return {.acknowledged = acknowledged == acknowledged_.end() ? LogIndex() : acknowledged->second,
          .confirmations = confirmations == confirmations_.end() ? 0 : confirmations->second};
}

std::string ReadLaw::Check(StoreId store, RegionId region, ReadArrival came, LogIndex applied) const {
  if (applied < came.acknowledged) {
    return fmt::format(
        "region {}: store {} answers a read from the state as of {}; when it came, a leader had applied {} and may "
        "have acknowledged it",
        region.value(), store.value(), applied.value(), came.acknowledged.value());
  }
  if (Arrival(store, region).confirmations > came.confirmations) return "";
  return fmt::format(
      "region {}: store {} answers a read, but no lease or quorum has confirmed that it leads since the read came",
      region.value(), store.value());
}

}  // namespace orrery::faults
