#pragma once

#include <cstddef>

namespace orrery {

/// The longest transactional key that a store accepts, in bytes.
inline constexpr size_t kTxnKeyBytesMax = size_t{8} << 10;

}  // namespace orrery
