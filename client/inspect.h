#pragma once

#include <map>
#include <set>
#include <vector>

#include "api/cluster_api.h"
#include "api/kv_api.h"
#include "runtime/base/ids.h"
#include "runtime/base/time.h"
#include "runtime/rpc/rpc_types.h"

/// Requests to single processes about themselves. None is retried. Errors are those of Caller::CallOnce, and
/// kVersionMismatch from a process of release 0.1.0.
namespace orrery {

class RpcClient;
struct Runtime;

using ProcessInfos = std::map<StoreId, Result<clusterpb::ProcessInfo>>;

/// Decodes the reply to ClusterMethod::kInspect. Does not suspend.
Result<clusterpb::ProcessInfo> ProcessInfoOf(const RpcReply& reply);
/// Asks all of `stores` at once. Suspends until each has answered or `deadline` has passed.
ProcessInfos InspectProcesses(Runtime& runtime, RpcClient& rpc, const std::set<StoreId>& stores, Deadline deadline);
/// Asks all of `stores` at once who they are. Every user may, and every release answers. Suspends.
std::map<StoreId, Result<IdentifyResponse>> IdentifyStores(Runtime& runtime, RpcClient& rpc,
                                                           const std::vector<StoreId>& stores, Deadline deadline);
/// Ok once the process's directory durably refuses programs that do not support `version`. Safe to repeat.
/// kVersionMismatch: its program does not support it. kUnavailable: the store has another incarnation. Suspends.
Status PrepareVersion(Runtime& runtime, RpcClient& rpc, const StoreLife& process, uint32_t version, Deadline deadline);

}  // namespace orrery
