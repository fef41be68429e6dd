#pragma once

#include "runtime/base/bytes.h"

namespace orrery::lua {

/// Forty small hexadecimal digits. May yield.
Bytes Sha1Hex(ByteView data);

}  // namespace orrery::lua
