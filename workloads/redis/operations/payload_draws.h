#pragma once

#include "runtime/base/bytes.h"
#include "runtime/base/random.h"

namespace orrery {

/// Draws a small payload for RESTORE, of any type and encoding. Some have bytes changed under a valid checksum.
/// Expiries of fields lie in the far past or future. May yield.
Bytes DrawRedisPayload(Random& random);

}  // namespace orrery
