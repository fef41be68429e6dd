#pragma once

#include <set>

#include "runtime/base/ids.h"
#include "runtime/fiber/task.h"

namespace orrery {

class ProcessService;
class RpcClient;
struct Runtime;

/// Checks that other stores have this store's lease timing, because a lease is safe only if leader and voters count
/// time alike. The returned task polls each of `peers` until it is known to agree. It ends this process with
/// kInvalidArgument if a peer that started earlier has another raft.tick_ms or raft.election_ticks, unless neither uses
/// lease reads. The references must outlive the task. Does not suspend.
Task CheckLeaseSettings(Runtime& runtime, RpcClient& rpc, const ProcessService& self, std::set<StoreId> peers);

}  // namespace orrery
