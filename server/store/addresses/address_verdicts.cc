#include "server/store/addresses/address_verdicts.h"

#include <algorithm>

namespace orrery {

bool AddressVerdicts::Record(const std::string& kind, const std::string& address, const joining::AddressTally& tally) {
  const uint32_t before = FailedRounds(kind);
  if (tally.is_conclusive()) {
    verdicts_[kind] = {.address = address,
                       .failed_rounds = tally.is_failure() ? std::min(before + 1, kFailedRoundsMin) : 0,
                       .problem = tally.problem};
  }
  const uint32_t after = FailedRounds(kind);
  // A first failure awaits the next round. Checkers that cannot tell must not hold a store back for ever.
  if (kind == kOwn && (!tally.is_failure() || after == kFailedRoundsMin)) is_unchecked_ = false;
  return (before == kFailedRoundsMin) != (after == kFailedRoundsMin);
}

uint32_t AddressVerdicts::FailedRounds(const std::string& kind) const {
  const auto found = verdicts_.find(kind);
  return found == verdicts_.end() ? 0 : found->second.failed_rounds;
}

std::string AddressVerdicts::Problem(const std::string& kind) const {
  return FailedRounds(kind) == kFailedRoundsMin ? verdicts_.at(kind).problem : "";
}

bool AddressVerdicts::is_unreachable() const {
  return FailedRounds(kOwn) == kFailedRoundsMin;
}

bool AddressVerdicts::HasFailed(const std::string& kind) const {
  return FailedRounds(kind) > 0;
}

bool AddressVerdicts::IsAnyUndecided() const {
  return std::ranges::any_of(verdicts_, [](const auto& entry) { return entry.second.failed_rounds == 1; });
}

void AddressVerdicts::Describe(clusterpb::Activity& activity) const {
  for (const auto& [kind, verdict] : verdicts_) {
    if (verdict.failed_rounds == 1) continue;
    clusterpb::CheckedAddress& checked = *activity.add_addresses();
    checked.set_kind(kind);
    checked.set_address(verdict.address);
    checked.set_problem(Problem(kind));
  }
}

}  // namespace orrery
