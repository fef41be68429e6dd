#pragma once

#include <memory>
#include <string_view>
#include <vector>

#include "faults/invariants/invariant.h"
#include "runtime/base/assert.h"

namespace orrery::faults {

class SimCluster;

/// The name under which a violation is reported, and the rule that has been violated.
struct InvariantRule {
  std::string_view name;
  std::string_view sentence;
};

/// Every rule that a simulated cluster is held to, besides those of its workloads and drills.
std::vector<InvariantRule> AllInvariantRules();

/// One instance of each invariant of the list. It passes every call on to all of them, in the order of the list.
class Invariants final : public Invariant {
 public:
  /// `cluster` outlives it, and it outlives the world's processes. Requires: the cluster has booted no store yet.
  explicit Invariants(SimCluster& cluster);

  /// The instance of that class. It searches the list, so keep the result rather than asking after every event.
  template <class Class>
  Class& Get() const {
    for (const std::unique_ptr<Invariant>& each : all_) {
      if (auto* const found = dynamic_cast<Class*>(each.get())) return *found;
    }
    ORRERY_UNREACHABLE("the class is not on the list of invariants");
  }

  void OnStoreAdded(StoreId store) override;
  void OnBoot(StoreId store, Runtime& runtime, StoreConfig& config) override;
  void OnFault(const FaultEntry& fault) override;
  void OnHealed() override;
  void AfterEvent() override;
  void AtEnd() override;

 private:
  std::vector<std::unique_ptr<Invariant>> all_;
};

}  // namespace orrery::faults
