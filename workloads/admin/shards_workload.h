#pragma once

#include "workloads/admin/admin_workload.h"

namespace orrery {

/// Gives every machine of the cluster a second shard, and moves single replicas there and back.
class ShardsWorkload final : public AdminWorkload {
 public:
  static constexpr std::string_view kName = "shards";
  static constexpr std::string_view kInvariant =
      "every region ends with all its replicas, on different machines and on shards of one number";

  explicit ShardsWorkload(const WorkloadOptions& options) : AdminWorkload(options, "mismatched-shards") {}

  std::string_view name() const override { return kName; }
  std::string_view law() const override { return kInvariant; }
  Operation Draw(uint32_t client, Random random) const override;

 protected:
  Status Perform(Step& step) override;
  Status CheckFinalState(Step& step) override;
};

}  // namespace orrery
