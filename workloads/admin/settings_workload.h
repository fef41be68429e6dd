#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "workloads/admin/admin_workload.h"
#include "workloads/admin/late_copies.h"

namespace orrery {

/// A workload in which client 0 sets two of PD's settings together, to a new number each time, and all clients read
/// them.
class SettingsWorkload final : public AdminWorkload {
 public:
  static constexpr std::string_view kName = "settings";
  static constexpr std::string_view kLaw = "settings change together, and a read shows no less than was acknowledged";

  explicit SettingsWorkload(const WorkloadOptions& options) : AdminWorkload(options, "wrong-settings") {}

  std::string_view name() const override { return kName; }
  std::string_view law() const override { return kLaw; }
  Operation Draw(uint32_t client, Random random) const override;

 protected:
  Status Perform(Step& step) override;
  Status CheckFinalState(Step& step) override;

 private:
  // These suspend.
  Status Read(Step& step);
  Status Change(Step& step);
  static Status SendInvalid(Step& step);

  std::vector<std::string> sent_;        ///< In order.
  size_t acknowledged_ = 0;              ///< Of these, so many have been overwritten or taken effect.
  std::map<size_t, LateCopies> failed_;  ///< The changes that certainly had no effect, by their count in `sent_`.
  std::optional<std::string> initial_;
};

}  // namespace orrery
