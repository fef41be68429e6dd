#include "faults/serve/served_run.h"

#include <fmt/core.h>

#include <algorithm>
#include <memory>
#include <optional>

#include "faults/run/count_text.h"
#include "faults/serve/gateway.h"
#include "faults/serve/traffic_trace.h"
#include "runtime/process.h"
#include "runtime/runtime.h"
#include "sim/world.h"

namespace orrery::faults {
namespace {

/// Carries traffic between the program and the gateway, in an event of its own at every tick. The events are the same
/// whether the program is live or recorded.
class TrafficPump final : public ExternalClients {
 public:
  TrafficPump(const std::vector<ServeEndpoint>& endpoints, Program& program)
      : endpoints_(endpoints), program_(program) {}

  void Start(sim::World& world) override {
    world_ = &world;
    if (world.Now() < kServeWarmUp) world.RunFor(kServeWarmUp - world.Now());
    if (world.trace() != nullptr) trace_.emplace(world, endpoints_);
    std::vector<std::string> addresses;
    for (const ServeEndpoint& endpoint : endpoints_) {
      addresses.push_back(fmt::format("{}:{}", world.NameOf(NodeIdOf(endpoint.store)), endpoint.port));
    }
    world.AddNode(
        kProgramNode,
        [this, addresses](Runtime& runtime) { return std::make_unique<Gateway>(runtime, addresses, output_); },
        {.name = NodeText(kProgramNode), .has_engine = false});
    world.Boot(kProgramNode);
    ScheduleTick(0);
  }

  bool finished() const override { return finished_; }
  uint64_t answers() const override { return answers_; }

 private:
  void ScheduleTick(uint64_t tick) {
    world_->Schedule(world_->Now() + kServeTick, "serve/pump", [this, tick] { Tick(tick); });
  }

  void Tick(uint64_t tick) {
    input_.clear();
    finished_ = !program_.Exchange(tick, output_, input_);
    if (trace_) {
      for (const ClusterOutput& output : output_) trace_->Add(output);
      for (const ProgramInput& input : input_) trace_->Add(input);
    }
    answers_ += std::ranges::count(output_, ClusterOutput::Kind::kBytes, &ClusterOutput::kind);
    output_.clear();
    if (finished_) {
      // Closes what the program left open, so that nothing waits for it while the cluster is checked.
      world_->RunInNode(kProgramNode, [](Runtime& runtime) { runtime.process.Exit(Status::Ok()); });
      return;
    }
    if (!input_.empty()) {
      auto& gateway = static_cast<Gateway&>(*world_->NodeOf(kProgramNode));
      world_->RunInNode(kProgramNode, [&](Runtime&) {
        for (const ProgramInput& input : input_) gateway.Inject(input);
      });
    }
    ScheduleTick(tick + 1);
  }

  const std::vector<ServeEndpoint>& endpoints_;
  Program& program_;
  sim::World* world_ = nullptr;
  std::optional<TrafficTrace> trace_;
  std::vector<ProgramInput> input_;
  std::vector<ClusterOutput> output_;
  uint64_t answers_ = 0;
  bool finished_ = false;
};

}  // namespace

SimulationReport RunServed(const ServePlan& plan, Program& program, SimulationOptions options) {
  TrafficPump pump(plan.endpoints, program);
  options.external = &pump;
  SimulationReport report = RunPlanned(plan.run, options);
  // A disk counts every end of a process as a kill, but the gateway's exit is no fault.
  const auto kills = report.faults.find("disk_process_kill");
  if (pump.finished() && kills != report.faults.end() && --kills->second == 0) report.faults.erase(kills);
  return report;
}

std::string ServedReportText(const SimulationReport& report) {
  uint64_t faults = 0;
  for (const auto& [kind, count] : report.tally.begun) faults += count;
  std::string text = fmt::format(
      "{} seed {}: cluster {}\n"
      "  {:.1f} virtual s, {}, {}, {}, {}, fingerprint {}\n",
      report.scenario, report.seed, report.exit_code == sim::ExitCode::kOk ? "ok" : "FAILED: " + report.outcome,
      report.virtual_seconds, CountText(report.stores, "store"), CountText(faults, "fault"),
      CountText(report.restarts, "restart"), CountText(report.elections, "election"), report.fingerprint.ToString());
  return report.words.empty() ? text : text + report.words + "\n";
}

bool RecordedProgram::Exchange(uint64_t tick, const std::vector<ClusterOutput>& /*output*/,
                               std::vector<ProgramInput>& input) {
  if (next_ < recording_.ticks.size() && recording_.ticks[next_].tick == tick) input = recording_.ticks[next_++].input;
  return tick < recording_.ending.last_tick;
}

}  // namespace orrery::faults
