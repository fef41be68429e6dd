#include "raft/region/store/log_room.h"

#include <doctest/doctest.h>

#include <vector>

#include "runtime/base/ids.h"

namespace orrery {
namespace {

TEST_CASE("LogRoom: logs that cost more than their snapshots go, and then those that save least for their size") {
  using Regions = std::vector<RegionId>;
  const std::vector<LogCost> logs = {{RegionId(1), 10, 1000}, {RegionId(2), 500, 5000}, {RegionId(3), 100, 200}};
  CHECK(LogsToGiveUp(logs, 610, 610).empty());
  CHECK(LogsToGiveUp(logs, 610, 510) == Regions{RegionId(3)});
  CHECK(LogsToGiveUp(logs, 610, 509) == Regions{RegionId(3), RegionId(2)});
  CHECK(LogsToGiveUp(logs, 610, 9).size() == 3);
  CHECK(LogsToGiveUp({{RegionId(1), 201, 200}, {RegionId(2), 200, 200}}, 401, 1000) == Regions{RegionId(1)});
}

}  // namespace
}  // namespace orrery
