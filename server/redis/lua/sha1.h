#pragma once

#include "runtime/base/bytes.h"

namespace orrery::lua {

/// Returns the SHA-1 of `data` as 40 lowercase hexadecimal digits. May yield.
Bytes Sha1Hex(ByteView data);

}  // namespace orrery::lua
