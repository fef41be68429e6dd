#pragma once

#include "workloads/admin/admin_workload.h"
#include "workloads/requests/episode_runner.h"

namespace orrery {

/// A workload that compares stores with reference models. Each operation is one episode of generated requests, raw
/// (`put`) or transactional (`transact`), or a few administrative requests (`inspect`). An episode uses the default
/// keyspace through either API version, or a keyspace of its own. In a few raw episodes keys expire (`hold`), and very
/// few episodes have a value at the size limit (`import`).
class RequestsWorkload final : public AdminWorkload {
 public:
  static constexpr std::string_view kName = "requests";
  static constexpr std::string_view kLaw =
      "requests with ordinary and boundary values in every field get the response of a plain reference model";
  static constexpr char kInvariant[] = "wrong-response";

  explicit RequestsWorkload(const WorkloadOptions& options) : AdminWorkload(options, kInvariant) {}

  std::string_view name() const override { return kName; }
  std::string_view law() const override { return kLaw; }
  Operation Draw(uint32_t client, Random random) const override;

 protected:
  Status Perform(Step& step) override;
  Status CheckFinalState(Step& step) override;

 private:
  EpisodeArea DrawArea(Step& step) const;

  EpisodeRunner episodes_;
};

}  // namespace orrery
