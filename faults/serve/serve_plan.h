#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "faults/scenario/run_plan.h"
#include "faults/serve/recording_file.h"

namespace orrery::faults {

/// The port at which one simulated store serves one protocol to the user's program.
struct ServeEndpoint {
  StoreId store;
  std::string_view protocol;  ///< A key of StoreConfig::doors.
  uint16_t port = 0;          ///< The same on the loopback interface and in the simulation.

  /// "127.0.0.1:7901".
  std::string address() const;
};

/// A scenario's cluster and faults, without its workloads and its limits on time and events.
struct ServePlan {
  RunPlan run;
  /// By protocol, then by store: Redis' come first.
  std::vector<ServeEndpoint> endpoints;

  /// kInvalidArgument unless there is one port for each endpoint and all differ.
  Status AssignPorts(const std::vector<uint16_t>& ports);
  /// "NAME=value" for the program: the addresses of each protocol, and the seed. Requires: ports are assigned.
  std::vector<std::string> Environment() const;
};

/// Uses the scenario and the seed of `setup`; ports are not assigned yet. `file` is the scenario's name in errors.
/// kInvalidArgument if the scenario is malformed or cannot be served.
Result<ServePlan> DrawServePlan(const ServeSetup& setup, const std::string& file);

}  // namespace orrery::faults
