#include "server/store/static_placement.h"

#include <algorithm>
#include <set>

#include "raft/kv/known_time.h"
#include "raft/region/store/store.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr Duration kStaticClockInterval = seconds(5);
constexpr Duration kStaticClockRetryMin = milliseconds(20);
constexpr Duration kStaticClockRetryMax = milliseconds(500);

/// Empty while the store has no replica.
std::set<StoreId> FirstRegionVoters(Store& store) {
  const Peer* peer = store.Find(kFirstRawRegion);
  if (peer == nullptr || !peer->initialised()) return {};
  return VotingStores(peer->region());
}

}  // namespace

bool StaticPlacement::Allows(const std::vector<RegionId>& groups) {
  return std::all_of(groups.begin(), groups.end(), [](RegionId region) { return region == kFirstRawRegion; });
}

Status StaticPlacement::CheckNotStatic(Store& store) {
  const Peer* first = store.Find(kFirstRawRegion);
  if (first == nullptr || !first->initialised() || !first->region().end.empty()) return Status::Ok();
  return Status(StatusCode::kInvalidArgument,
                "this cluster was created without a placement driver, but the configuration gives stores the role "
                "\"pd\": leave out \"roles\" and [placement], or load the data into a new cluster");
}

StaticPlacement::StaticPlacement(Runtime& runtime, Store& store, MajorityClock& clocks, KnownTime& time) {
  poll_ = runtime.domain.Spawn("majority clock",
                               [this, &runtime, &store, &clocks, &time] { PollClocks(runtime, store, clocks, time); });
  // Client sessions must expire, because a region remembers a limited number of them.
  clock_ = runtime.domain.Spawn("calendar", [this, &runtime, &time] {
    while (true) {
      runtime.scheduler.SleepFor(seconds(1));
      if (reading_) time.Note(MakeTimestamp(reading_->WallMsAt(runtime.clock.Now()), 0), runtime.clock.Now());
    }
  });
}

/// Never returns.
void StaticPlacement::PollClocks(Runtime& runtime, Store& store, MajorityClock& clocks, KnownTime& time) {
  for (Duration retry = kStaticClockRetryMin;;) {
    const std::set<StoreId> voters = FirstRegionVoters(store);
    const std::optional<ClockReading> reading =
        voters.empty() ? std::nullopt : clocks.Read(voters, reading_.has_value());
    // A reading that no majority agrees with may be that of a clock which is behind.
    if (reading && (reading->agreed || !reading_ || reading->wall_ms > reading_->WallMsAt(reading->at))) {
      reading_ = reading;
      time.Note(MakeTimestamp(reading->wall_ms, 0), runtime.clock.Now());
    }
    runtime.scheduler.SleepFor(reading_ && reading_->agreed ? kStaticClockInterval : retry);
    if (!voters.empty()) retry = std::min(2 * retry, kStaticClockRetryMax);
  }
}

}  // namespace orrery
