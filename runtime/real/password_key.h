#pragma once

#include <cstdint>

#include "runtime/base/bytes.h"

namespace orrery {

/// Derives a 32-byte key with PBKDF2-HMAC-SHA256. Blocking, in proportion to `iterations`; any thread may call it.
/// Requires: 1 to INT_MAX iterations, and arguments shorter than 2 GiB.
Bytes DerivePasswordKey(ByteView password, ByteView salt, uint32_t iterations);

}  // namespace orrery
