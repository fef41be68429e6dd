#pragma once

#include <string>

#include "runtime/base/bytes.h"

namespace orrery {

/// Whether a region's boundary key is the one between the raw and the transactional keys.
bool IsModeBorder(ByteView border);
/// Formats a region's boundary key for messages: "raw" or "txn", then the user key.
std::string BorderText(ByteView border);

}  // namespace orrery
