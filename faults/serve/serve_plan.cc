#include "faults/serve/serve_plan.h"

#include <fmt/core.h>

#include <set>

#include "faults/scenario/servable.h"
#include "server/redis/cluster/door_name.h"

namespace orrery::faults {
namespace {

struct ServedProtocol {
  std::string_view name;
  std::string_view variable;  ///< Empty: clients learn the addresses from the placement driver.
  bool founders_only;
};
constexpr ServedProtocol kServedProtocols[] = {{kRedisDoor, "ORRERY_REDIS", false},
                                               {kPdDoor, "ORRERY_PD", true},
                                               {kPdRawDoor, "ORRERY_PD_RAW", true},
                                               {kPdV2Door, "ORRERY_PD_V2", true},
                                               {kTikvDoor, "", false}};

/// Stands for "until the program ends".
constexpr Duration kServeForever = seconds(int64_t{3650} * 24 * 3600);

}  // namespace

std::string ServeEndpoint::address() const {
  return fmt::format("127.0.0.1:{}", port);
}

Status ServePlan::AssignPorts(const std::vector<uint16_t>& ports) {
  if (ports.size() != endpoints.size() || std::set(ports.begin(), ports.end()).size() != ports.size()) {
    return Status(StatusCode::kInvalidArgument, fmt::format("the cluster needs {} different ports", endpoints.size()));
  }
  for (size_t i = 0; i < ports.size(); ++i) {
    ServeEndpoint& endpoint = endpoints[i];
    endpoint.port = ports[i];
    run.shape.public_addresses[endpoint.store][std::string(endpoint.protocol)] = endpoint.address();
  }
  return Status::Ok();
}

std::vector<std::string> ServePlan::Environment() const {
  std::vector<std::string> variables;
  for (const ServedProtocol& protocol : kServedProtocols) {
    if (protocol.variable.empty()) continue;
    std::string addresses;
    for (const ServeEndpoint& endpoint : endpoints) {
      if (endpoint.protocol == protocol.name) addresses += (addresses.empty() ? "" : ",") + endpoint.address();
    }
    variables.push_back(fmt::format("{}={}", protocol.variable, addresses));
  }
  variables.push_back("REDIS_URL=redis://" + endpoints.front().address());
  variables.push_back(fmt::format("ORRERY_SEED={}", run.choices.seed));
  return variables;
}

Result<ServePlan> DrawServePlan(const ServeSetup& setup, const std::string& file) {
  ORRERY_ASSIGN_OR_RETURN(Scenario scenario, ParseScenario(setup.scenario_text, file));
  ORRERY_RETURN_IF_ERROR(CheckServable(scenario, file));
  if (!scenario.config_path.empty())
    ORRERY_RETURN_IF_ERROR(SetConfig(scenario, setup.config_text, scenario.config_path));
  scenario.name = setup.scenario_name;
  scenario.workloads.clear();  // The program owns all keys.
  scenario.tikv_clients = false;
  scenario.safety = kServeForever;
  scenario.events_max = UINT64_MAX;
  scenario.safety_events = 0;
  scenario.safety_only_share = 0;
  sim::ChoiceOptions choices;
  choices.seed = setup.seed;
  choices.calm[static_cast<size_t>(sim::ChoiceStream::kBuggify)] = !scenario.random_knobs;
  ServePlan plan{.run = DrawPlan(scenario, choices), .endpoints = {}};
  ClusterShape& shape = plan.run.shape;
  shape.finalized = true;
  if (!scenario.random_knobs) shape.driver.versions_kept = PlacementConfig().versions_kept;
  if (!scenario.random_knobs && !scenario.cold && scenario.config_path.empty()) {
    shape.options = ProductionOptions(plan.run.faults);
  }
  for (const ServedProtocol& protocol : kServedProtocols) {
    const uint32_t stores = shape.stores + (protocol.founders_only ? 0 : shape.spares);
    for (uint64_t id = 1; id <= stores; ++id)
      plan.endpoints.push_back({.store = StoreId(id), .protocol = protocol.name});
  }
  return plan;
}

}  // namespace orrery::faults
