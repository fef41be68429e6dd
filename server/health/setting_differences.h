#pragma once

#include <string_view>
#include <vector>

#include "server/health/diagnosis.h"

namespace orrery {

/// The kind of the problems that DiagnoseSettings returns.
inline constexpr std::string_view kSettingDiffers = "setting_differs";

/// Returns a problem for each shared setting on which the stores that answer differ from each other or from the
/// cluster. Stores of release 0.4.0 and earlier report no settings. Pure.
std::vector<Problem> DiagnoseSettings(const ClusterFindings& findings);

}  // namespace orrery
