#pragma once

#include <vector>

#include "client/options.h"

namespace orrery {

class RpcClient;
struct Runtime;

/// Waits until a cluster serves: every process in `options.stores` has joined, every region has a leader, and a raw and
/// a transactional read succeed. Stores that joined once and are now down or removed are not waited for. Writes no
/// data.
///
/// `drivers` are the stores to ask for PD. If it is empty, the cluster has no PD, and only the raw read is checked. At
/// the deadline it fails with kUnavailable, naming what is missing. Suspends. Requires: options.Validate().ok().
Status AwaitServing(Runtime& runtime, RpcClient& rpc, ClientOptions options, const std::vector<StoreId>& drivers,
                    Deadline deadline);

}  // namespace orrery
