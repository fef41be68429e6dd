#pragma once

#include "runtime/base/bytes.h"

namespace orrery {

/// Needs a large stack, as does the next one.
Bytes Gzip(ByteView bytes);

/// What was packed. kTooLarge: it is more than `bytes_max`, of which nobody makes more. kCorruption: it is no gzip, or
/// not all of it.
Result<Bytes> Gunzip(ByteView packed, size_t bytes_max);

}  // namespace orrery
