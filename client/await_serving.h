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
/// `drivers`: whom to ask for the placement driver; empty if there is none, and then only the raw read counts.
/// kUnavailable at the deadline, naming what is missing. Suspends. Requires: options.Validate().ok().
Status AwaitServing(Runtime& runtime, RpcClient& rpc, ClientOptions options, const std::vector<StoreId>& drivers,
                    Deadline deadline);

}  // namespace orrery
