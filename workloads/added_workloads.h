#pragma once

#include <functional>
#include <memory>
#include <string>

#include "runtime/base/status.h"
#include "workloads/workload.h"

namespace orrery {

using WorkloadFactory = std::function<std::unique_ptr<Workload>(const WorkloadOptions&)>;

/// Adds a workload whose operations are all OperationKind::kStep to those of AllWorkloads and MakeWorkload, for the
/// rest of the process. For main(), before any run. kAlreadyExists if the name is taken.
Status AddWorkload(std::string name, std::string description, WorkloadFactory make);

}  // namespace orrery
