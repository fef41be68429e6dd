#pragma once

#include "runtime/base/time.h"

namespace orrery {

/// Returns the TTL that a commit which begins now gives its locks, on top of the transaction's age. It is `configured`
/// in production, and may be shorter in a simulation with short timeouts. Does not suspend.
Duration LockLifeAtCommit(Duration configured);

}  // namespace orrery
