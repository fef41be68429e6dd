#pragma once

#include <vector>

#include "runtime/rpc/rpc_types.h"
#include "workloads/workload.h"

namespace orrery {

/// Returns the methods of stores, the placement driver and backup that SendAdminRequest draws from.
std::vector<RpcMethod> GeneratedAdminMethods();

/// Sends one generated request that changes nothing: it only reads, or names a store or region that does not exist. No
/// model predicts the answer. Ok if it is well-formed, or a clear error about the arguments; else kCorruption. kTimeout
/// if there is none. kVersionMismatch: the store does not know the method. Suspends. Requires: one of
/// GeneratedAdminMethods(), and a client with `observer`, `pd` and `rpc`.
Status SendAdminRequest(WorkloadClient& client, RpcMethod method, Random random, Deadline deadline);

}  // namespace orrery
