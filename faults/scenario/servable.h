#pragma once

#include <string>

#include "faults/scenario/scenario.h"
#include "runtime/base/status.h"

namespace orrery::faults {

/// Returns kInvalidArgument, with `name` in front, if the scenario's cluster cannot serve a user's program.
inline Status CheckServable(const Scenario& scenario, const std::string& name) {
  if (!scenario.placement || scenario.loses_majority) {
    return {StatusCode::kInvalidArgument,
            name + ": serve needs a scenario with cluster.placement and without cluster.loses_majority"};
  }
  if (scenario.joins) return {StatusCode::kInvalidArgument, name + ": serve needs a scenario without cluster.joins"};
  return Status::Ok();
}

}  // namespace orrery::faults
