#pragma once

#include <string_view>

namespace orrery {

/// While a recovery plan is being applied, StoreIdent::cluster is this prefix followed by the new cluster id. No
/// configuration names such a cluster, so no store of any release opens the directory.
inline constexpr std::string_view kRecoveryMark = "unfinished recovery to ";

}  // namespace orrery
