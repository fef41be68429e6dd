#include "pd/version_decisions.h"

#include <algorithm>

namespace orrery {

Result<PdCommand> DecideVersion(const PdState& state, uint32_t version, const std::vector<StoreLife>& prepared,
                                const std::vector<RegionMember>& members) {
  PdCommand command{.decided_on = state.decided_at(), .records = {}};
  if (version <= state.version()) return command;
  std::vector<StoreLife> required;
  for (const auto& [id, store] : state.stores()) {
    if (store.state != StoreState::kTombstone) required.push_back(store.life);
  }
  for (const RegionMember& member : members) required.push_back(member.life);
  for (const StoreLife& process : required) {
    if (std::find(prepared.begin(), prepared.end(), process) != prepared.end()) continue;
    return Status(StatusCode::kConflict, "store " + ToString(process.store) +
                                             " has just joined, or has lost the directory that it joined with");
  }
  command.records.emplace_back(ClusterVersion{version});
  return command;
}

Status CheckStoreVersion(const PdState& state, StoreId store, uint32_t version_max) {
  if (version_max >= state.version()) return Status::Ok();
  return Status(StatusCode::kConflict, "the cluster has version " + std::to_string(state.version()) + ", but store " +
                                           ToString(store) + " supports only version " + std::to_string(version_max) +
                                           ": start it with a newer program");
}

}  // namespace orrery
