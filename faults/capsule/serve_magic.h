#pragma once

#include <string_view>

namespace orrery::faults {

/// How a recording of `orrery-sim serve` begins, in every format version. No capsule does.
constexpr std::string_view kServeRecordingMagic = "orrery-sim recording ";

}  // namespace orrery::faults
