#pragma once

#include <vector>

#include "runtime/base/ids.h"
#include "runtime/fiber/task.h"

namespace orrery {

class RpcClient;
struct Runtime;

/// Starts a fiber that fetches the addresses of all stores every two seconds, and adds them to the process's address
/// book. Router::Miss finds them there, so even an idle client survives the replacement of its initial stores. Start
/// one per client process. `stores` must not be empty, and the references must outlive the task. Does not suspend.
[[nodiscard]] Task TrackStores(Runtime& runtime, RpcClient& rpc, std::vector<StoreId> stores);

}  // namespace orrery
