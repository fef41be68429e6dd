#pragma once

#include <memory>
#include <optional>
#include <span>

#include "faults/capsule/capsule.h"
#include "faults/scenario/scenario.h"
#include "runtime/base/probe.h"
#include "runtime/base/random.h"
#include "workloads/workload.h"

namespace orrery::faults {

/// What one client of a workload does next, drawn from the seed or read from a capsule.
class OperationFeed {
 public:
  /// What the run asks of the next operation. A capsule's list already reflects it.
  struct Pace {
    bool outlasts_faults = false;  ///< False: no operation begins after the safety phase.
    bool have_faults_ended = false;
    bool repeats = false;  ///< It has the kind and the key of the last one.
    Duration rest{};       ///< The shortest pause before it, once the faults have ended.
  };

  virtual ~OperationFeed() = default;

  /// The next operation and when it may begin; nullopt: there is none any more. `now` is on the client's clock since it
  /// began to work.
  virtual std::optional<OperationEntry> Next(Duration now, const Pace& pace) = 0;
};

/// Draws operations by (client, ordinal), with pauses between them.
class DrawnFeed final : public OperationFeed {
 public:
  /// `workload` outlives the feed.
  DrawnFeed(const Workload& workload, const WorkloadPlan& plan, uint32_t client, Random random, Duration safety)
      : workload_(workload), pause_(plan.pause), client_(client), random_(random), safety_(safety) {}

  std::optional<OperationEntry> Next(Duration now, const Pace& pace) override;

 private:
  const Workload& workload_;
  SpanRange pause_;
  uint32_t client_;
  Random random_;
  Duration safety_;
  uint64_t ordinal_ = 0;
  Operation last_;
};

/// Ends another feed early. The keys of its workload then go cold: no later write hides that background work was lost.
class RetiringFeed final : public OperationFeed {
 public:
  /// When the clients of one workload retire, in a run with the feature kRetiresWorkloads. Nothing if they go on.
  static std::optional<Duration> DrawEnd(Random random, Duration safety);

  /// `probes` outlives the feed.
  RetiringFeed(std::unique_ptr<OperationFeed> inner, Duration end, Probes& probes)
      : inner_(std::move(inner)), end_(end), probes_(probes) {}

  std::optional<OperationEntry> Next(Duration now, const Pace& pace) override;

 private:
  std::unique_ptr<OperationFeed> inner_;
  Duration end_;
  Probes& probes_;
};

/// Hands out the operations that a capsule lists for a client, in their order.
class ListedFeed final : public OperationFeed {
 public:
  /// `workload` outlives the feed.
  ListedFeed(const CapsuleWorkload& workload, uint32_t client);

  std::optional<OperationEntry> Next(Duration now, const Pace& pace) override;

 private:
  std::span<const OperationEntry> left_;
};

}  // namespace orrery::faults
