#pragma once

#include <span>
#include <vector>

#include "api/kv_api.h"
#include "runtime/base/function_ref.h"
#include "runtime/base/time.h"

/// Fetches the hashes of a region's replicas as of one log entry (ClusterMethod::kStateHash). Both functions suspend.
namespace orrery {

class RpcClient;
struct Runtime;

/// Identifies the log entry at which the replicas of a region hash their state.
struct HashedEntry {
  RegionId region;
  LogIndex index;
};

/// Passes each store's answer and its index in `stores` to `take`, until that returns false. A replica that is still
/// hashing is retried, and reported as kBusy at the deadline. One that skipped this entry's hash answers kCompacted.
void CollectStateHashes(Runtime& runtime, RpcClient& rpc, HashedEntry entry, std::span<const StoreId> stores,
                        Deadline deadline, FunctionRef<bool(size_t, const Result<ChecksumResponse>&)> take);

/// Returns the checksums of the replicas on `stores`, in that order, all as of one log index even under writes. Without
/// a leader, or with stores of release 0.2.0 or earlier, each is as of its replica's own applied index. Fails with the
/// error of the first store that returns none; kUnavailable and kBusy are worth a retry.
Result<std::vector<ChecksumResponse>> ChecksumReplicas(Runtime& runtime, RpcClient& rpc, RegionId region,
                                                       std::span<const StoreId> stores, Deadline deadline);

}  // namespace orrery
