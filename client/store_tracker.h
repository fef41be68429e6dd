#pragma once

#include <vector>

#include "runtime/base/ids.h"
#include "runtime/fiber/task.h"

namespace orrery {

class RpcClient;
struct Runtime;

/// Starts a fiber that asks one store for the addresses of all stores every two seconds, and adds them to the process's
/// address book. Router::Miss finds them there, so even an idle client outlasts the stores that it began with.
/// One per client process. `stores` is not empty; the references outlive the task. Does not suspend.
[[nodiscard]] Task TrackStores(Runtime& runtime, RpcClient& rpc, std::vector<StoreId> stores);

}  // namespace orrery
