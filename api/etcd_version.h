#pragma once

#include <cstdint>

namespace orrery {

/// The revision at which etcd's revisions continue after a restore or rollback at `ms` milliseconds since 1970. No
/// cluster makes a revision every microsecond, so no client has seen this one.
constexpr int64_t EtcdRevisionAt(uint64_t ms) {
  return static_cast<int64_t>(ms) * 1000;
}

}  // namespace orrery
