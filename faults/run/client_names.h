#pragma once

#include <fmt/core.h>

#include <string>
#include <vector>

#include "faults/cluster/sim_cluster.h"
#include "faults/scenario/run_plan.h"
#include "sim/trace.h"

namespace orrery::faults {

/// The name that each client of a run has in traces, witnesses and histories: "bank0/client2". Clients are numbered
/// across all workloads.
class ClientNames {
 public:
  /// Also gives each client's machine that name in `trace`, which may be null.
  ClientNames(const RunPlan& plan, sim::Trace* trace) {
    const bool together = plan.shape.clients_together;
    for (size_t i = 0; i < plan.workloads.size(); ++i) {
      const auto first = static_cast<uint32_t>(names_.size());
      const std::string workload = fmt::format("{}{}", plan.workloads[i].name, i);
      for (uint32_t client = 0; client < plan.workloads[i].options.clients; ++client) {
        const std::string& name = names_.emplace_back(fmt::format("{}/client{}", workload, client));
        if (trace == nullptr) continue;
        const std::string machine = NodeText(SimCluster::ClientNode(together ? first : first + client));
        trace->Line(0, 0, name, "machine", machine);
        trace->NameProcesses(machine, together ? workload + "/clients" : name);
        if (!together || client == 0) continue;
        trace->NameProcesses(NodeText(SimCluster::ClientNode(first + client)),
                             fmt::format("{}/idle{}", workload, client));
      }
    }
  }

  const std::string& Of(size_t number) const { return names_[number]; }

 private:
  std::vector<std::string> names_;
};

}  // namespace orrery::faults
