#include "server/store/static_placement.h"

#include <algorithm>

#include "kv/known_time.h"
#include "raft/region/store.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "runtime/wall_ms.h"

namespace orrery {
namespace {

/// Client sessions must expire, because a region remembers a limited number of them. Never returns.
void FollowWallClock(Runtime& runtime, KnownTime& time) {
  while (true) {
    time.Note(MakeTimestamp(WallMs(runtime.clock), 0));
    runtime.scheduler.SleepFor(seconds(1));
  }
}

}  // namespace

bool StaticPlacement::Allows(const std::vector<RegionId>& groups) {
  return std::all_of(groups.begin(), groups.end(), [](RegionId region) { return region == kFirstRawRegion; });
}

Status StaticPlacement::CheckNotStatic(Store& store) {
  const Peer* first = store.Find(kFirstRawRegion);
  if (first == nullptr || !first->initialised() || !first->region().end.empty()) return Status::Ok();
  return Status(StatusCode::kInvalidArgument,
                "this cluster was founded without a placement driver, but the configuration gives stores the role "
                "\"pd\": leave out \"roles\" and [placement], or load the data into a new cluster");
}

StaticPlacement::StaticPlacement(Runtime& runtime, KnownTime& time)
    : clock_(runtime.domain.Spawn("calendar", [&runtime, &time] { FollowWallClock(runtime, time); })) {}

}  // namespace orrery
