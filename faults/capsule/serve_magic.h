#pragma once

#include <string_view>

namespace orrery::faults {

/// The first bytes of a recording of `orrery-sim serve`, in every format version. No capsule begins with them.
constexpr std::string_view kServeRecordingMagic = "orrery-sim recording ";

}  // namespace orrery::faults
