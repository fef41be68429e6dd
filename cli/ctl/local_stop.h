#pragma once

#include <string>

#include "cli/common/session.h"

namespace orrery::cli {

/// Runs `ctl store can-stop --local`: asks the store on this machine, which advertises `address`, over the loopback.
/// With `waits`, it asks until the store can stop or the timeout of `options` has passed. Prints the verdict, and
/// returns the exit code.
int CheckLocalStop(SessionOptions options, const std::string& address, bool waits);

}  // namespace orrery::cli
