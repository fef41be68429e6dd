#pragma once

#include "runtime/fiber/task.h"
#include "server/store/addresses/dialer.h"
#include "server/store_config.h"

namespace orrery {

class PdClient;

/// Starts a task that greets the addresses of --join whenever PD has been silent for a while, and adds the stores that
/// answer to the address book and to `pd`. So stores find each other even if all of them have moved. The arguments must
/// outlive the task. Does not suspend.
Task GreetWhilePdIsSilent(Runtime& runtime, const StoreConfig& config, joining::Dialer& dialer, PdClient& pd);

}  // namespace orrery
