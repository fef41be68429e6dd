#pragma once

#include <map>
#include <set>
#include <vector>

#include "api/cluster_api.h"
#include "api/kv_api.h"
#include "runtime/base/ids.h"
#include "runtime/base/time.h"
#include "runtime/rpc/rpc_types.h"

/// Requests to single processes about themselves. One that only reads is repeated if the process is busy and time is
/// left. Errors are those of Caller::CallOnce, and kVersionMismatch from a process of release 0.1.0.
namespace orrery {

class RpcClient;
struct Runtime;

using ProcessInfos = std::map<StoreId, Result<clusterpb::ProcessInfo>>;

/// Decodes the reply to ClusterMethod::kInspect. Does not suspend.
Result<clusterpb::ProcessInfo> ProcessInfoOf(const RpcReply& reply);
/// Requests the ProcessInfo of all `stores` in parallel. Suspends until each has answered or `deadline` has passed.
ProcessInfos InspectProcesses(Runtime& runtime, RpcClient& rpc, const std::set<StoreId>& stores, Deadline deadline);
/// Requests the identity of all `stores` in parallel. Every user may call it, and every release answers. Suspends.
std::map<StoreId, Result<IdentifyResponse>> IdentifyStores(Runtime& runtime, RpcClient& rpc,
                                                           const std::vector<StoreId>& stores, Deadline deadline);
/// Makes the process's data directory durably refuse programs that do not support cluster version `version`. It is safe
/// to repeat. Fails with kVersionMismatch if the process's own program does not support the version, and with
/// kUnavailable if the store has another incarnation. Unless `answer` is null, it receives the process's own settings.
/// Suspends.
Status PrepareVersion(Runtime& runtime, RpcClient& rpc, const StoreLife& process, uint32_t version, Deadline deadline,
                      clusterpb::Process* answer = nullptr);

}  // namespace orrery
