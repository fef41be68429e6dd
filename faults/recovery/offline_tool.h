#pragma once

#include <functional>
#include <optional>

#include "sim/world.h"

namespace orrery::faults {

/// Boots the machine `node` with a process that runs `body` on a fiber, and runs the world until that process has
/// ended. Returns the status of `body`, or nothing if the process crashed. `after_boot` may be empty, or arm a crash.
/// The node keeps this factory. Requires: it is down, and nobody else boots it.
std::optional<Status> RunOfflineTool(sim::World& world, NodeId node, std::function<Status(Runtime&)> body,
                                     const std::function<void()>& after_boot = {});
/// The same, but after each crash it runs the command again, as an operator would.
Status RunOfflineToolToEnd(sim::World& world, NodeId node, const std::function<Status(Runtime&)>& body);

}  // namespace orrery::faults
