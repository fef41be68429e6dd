#pragma once

#include <set>

#include "runtime/base/ids.h"
#include "runtime/fiber/task.h"

namespace orrery {

class ProcessService;
class RpcClient;
struct Runtime;

/// A leader's lease is safe only if its voters count time as it does. The returned task asks each of `peers` until it
/// has answered once, and ends this process with kInvalidArgument if one that started earlier has another raft.tick_ms
/// or raft.election_ticks, unless neither reads under a lease. The references outlive the task. Does not suspend.
Task CheckLeaseSettings(Runtime& runtime, RpcClient& rpc, const ProcessService& self, std::set<StoreId> peers);

}  // namespace orrery
