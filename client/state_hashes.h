#pragma once

#include <span>
#include <vector>

#include "api/kv_api.h"
#include "runtime/base/function_ref.h"
#include "runtime/base/time.h"

/// The hashes of a region's replicas as of one log entry (ClusterMethod::kStateHash). Both functions suspend.
namespace orrery {

class RpcClient;
struct Runtime;

struct HashedEntry {
  RegionId region;
  LogIndex index;
};

/// Gives the answer of each of `stores` to `take`, with its position, until that returns false. Waits for replicas that
/// are still hashing: they answer kBusy at the deadline. kCompacted: one has skipped this entry's hash.
void CollectStateHashes(Runtime& runtime, RpcClient& rpc, HashedEntry entry, std::span<const StoreId> stores,
                        Deadline deadline, FunctionRef<bool(size_t, const Result<ChecksumResponse>&)> take);

/// The checksums of the replicas on `stores`, in that order, all as of one log position even under writes. Without a
/// leader, or with stores of 0.2.0 and earlier, each is of its replica's present position. Errors of the first store
/// that gives none; kUnavailable and kBusy may pass.
Result<std::vector<ChecksumResponse>> ChecksumReplicas(Runtime& runtime, RpcClient& rpc, RegionId region,
                                                       std::span<const StoreId> stores, Deadline deadline);

}  // namespace orrery
