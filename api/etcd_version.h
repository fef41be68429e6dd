#pragma once

#include <cstdint>

namespace orrery {

/// The first cluster version whose placement driver stores keys and leases of etcd's API.
inline constexpr uint32_t kEtcdClusterVersion = 3;

}  // namespace orrery
