#pragma once

#include <map>
#include <optional>

#include "api/pd/shared_settings.h"
#include "faults/cluster/sim_cluster.h"
#include "faults/invariants/invariant.h"

namespace orrery {
struct NodeLayers;
}

namespace orrery::faults {

/// Checks the stores against the settings in PD's newest state. "requirement-met": a store that lacks a required
/// protection has not registered, has answered no request for keys, and, if it lacks encryption, holds no replica.
/// "settings-followed": once the cluster is healed and its settings have rested, every store uses them. Changes nothing
/// in the world.
class SettingsInvariant final : public Invariant {
 public:
  /// `cluster` outlives it, and is told of a violation.
  explicit SettingsInvariant(SimCluster& cluster) : cluster_(cluster) {}

  void OnBoot(StoreId store, Runtime& runtime, StoreConfig& config) override;
  void OnHealed() override { disturbed_at_ = cluster_.world().Now(); }
  void AfterEvent() override;

 private:
  std::optional<NodeLayers> LayersOfStore(StoreId store);
  void CheckRequirements(StoreId store, const NodeLayers& layers);
  void CheckFollowed(StoreId store, const NodeLayers& layers);

  SimCluster& cluster_;
  Duration next_look_{};
  Duration disturbed_at_{};  ///< The last change of the settings, start of a store, or healing.
  LogIndex decided_at_;
  SettingMap decided_;
};

}  // namespace orrery::faults
