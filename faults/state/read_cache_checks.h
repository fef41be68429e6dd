#pragma once

#include <cstddef>
#include <set>
#include <utility>

#include "api/timestamp.h"

namespace orrery::faults {

struct Inspection;

/// Compares the rows that the Redis transactions of one process have cached with the versions in the logs, whenever a
/// cache has grown. Internal to StateChecker.
class RedisCacheWatch {
 public:
  void Look(const Inspection& at);

 private:
  std::set<std::pair<Timestamp, size_t>> judged_;  ///< The snapshot and the size of each cache at the last look.
};

}  // namespace orrery::faults
