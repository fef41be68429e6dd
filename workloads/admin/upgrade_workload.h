#pragma once

#include "client/upgrade_client.h"
#include "workloads/admin/admin_workload.h"

namespace orrery {

/// Shows the cluster version and tries to finalize it, while stores start as the current or the previous release, as
/// in a rolling upgrade and its rollback. The simulated cluster itself checks that an old store ends only after a
/// finalization has begun, and never meets the new version's record.
class UpgradeWorkload final : public AdminWorkload {
 public:
  static constexpr std::string_view kName = "upgrade";
  static constexpr std::string_view kLaw =
      "the cluster version never falls, and rises exactly when every process has durably given up the old release";

  explicit UpgradeWorkload(const WorkloadOptions& options) : AdminWorkload(options, "wrong-cluster-version") {}

  std::string_view name() const override { return kName; }
  std::string_view law() const override { return kLaw; }
  Operation Draw(uint32_t client, Random random) const override;

 protected:
  Status Perform(Step& step) override;
  Status CheckFinalState(Step& step) override;

 private:
  // These suspend.
  Result<UpgradeStatus> Show(Step& step);
  Status Finalize(Step& step);

  bool requested_ = false;
  bool finalized_ = false;
};

}  // namespace orrery
