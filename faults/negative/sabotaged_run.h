#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "faults/negative/saboteur.h"
#include "workloads/operation.h"

namespace orrery::faults {

/// A short run of one workload on a cluster with a placement driver, without any fault.
struct SabotagedRun {
  std::string workload;
  /// Clients draw only operations of these kinds, whichever client they are meant for. Empty: they draw as usual.
  std::vector<OperationKind> kinds = {};
  uint32_t clients = 2;
  uint32_t keys = 2;
  uint32_t operations = 20;           ///< Of each client.
  Duration pause = milliseconds(10);  ///< Before each operation.
};

/// The name of the invariant that the workload reports as violated under `sabotage`; "holds" if there is none. The same
/// run without the sabotage must pass: if it does not, the result describes that failure instead.
std::string ViolationUnder(const SabotagedRun& run, const Sabotage& sabotage);

}  // namespace orrery::faults
