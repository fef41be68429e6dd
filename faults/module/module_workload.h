#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <typeinfo>
#include <utility>

#include "faults/module/simulation.h"
#include "runtime/base/ids.h"
#include "sim/crash/call_stack.h"
#include "workloads/workload.h"

namespace orrery::faults {

/// Adapts a user's workload to the simulator's Workload interface. Each operation is one call of the user's Run, with a
/// seed of its own.
class ModuleWorkload final : public Workload {
 public:
  /// The facts about the run that a user's workload needs.
  struct Setting {
    std::string name;  ///< In traces and witnesses: "tickets0".
    ClusterId cluster;
    /// Adds a line to the run's trace, if there is one.
    std::function<void(std::string_view actor, std::string_view kind, std::string_view text)> trace;
  };

  /// `make` is first called by SetUp, so that checking a scenario runs none of the user's code.
  ModuleWorkload(std::string name, simulation::Workload* (*make)(), const WorkloadOptions& options)
      : name_(std::move(name)), make_(make), timeout_(options.operation_timeout) {}
  ~ModuleWorkload() override;

  /// Call it before SetUp.
  void JoinRun(Setting setting) { setting_ = std::move(setting); }
  /// Call it before Run. Repeats the user's SetUp until it succeeds, or fails after `deadline`. Suspends.
  Status SetUp(WorkloadClient& client, Deadline deadline);
  /// Whether the user's code has reported a violation.
  bool has_failed() const { return verdict_.verdict == LawReport::Verdict::kBroken; }
  /// Whether a step has called the cluster, and has succeeded.
  bool has_worked() const { return has_worked_; }

  std::string_view name() const override { return name_; }
  std::string_view law() const override { return "The module reports no violation."; }
  bool needs_placement() const override { return true; }
  bool needs_simulator() const override { return true; }
  Operation Draw(uint32_t client, Random random) const override;
  void Run(WorkloadClient& client, const Operation& operation) override;
  Status Finish(WorkloadClient& client, Deadline deadline) override;

 private:
  class Call;
  using Method = Status (simulation::Workload::*)(simulation::Step&);
  /// The exception that has failed the run.
  struct Thrown {
    const std::type_info* type = nullptr;
    sim::CallStack stack;
  };

  LawReport JudgeOperations() override;
  Status Invoke(Method method, Call& call);
  Status Insist(Method method, std::string_view actor, WorkloadClient& client, Deadline deadline);

  const std::string name_;
  simulation::Workload* (*const make_)();
  const Duration timeout_;
  Setting setting_;
  std::unique_ptr<simulation::Workload> user_;
  LawReport verdict_;
  std::optional<Thrown> thrown_;  ///< Until `verdict_` names its place.
  bool has_worked_ = false;
};

}  // namespace orrery::faults
