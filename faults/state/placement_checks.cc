// What the leader of the placement driver keeps in memory.

#include <algorithm>

#include "faults/state/component_checks.h"
#include "pd/pd_machine.h"
#include "server/node/store_data.h"

namespace orrery::faults {

void NoteDriverLog(StoreData& data, ClusterHistory::Logged& logged) {
  const Peer* const peer = data.store().Find(kPdRegion);
  if (peer == nullptr || peer->machine_ == nullptr) return;
  const PdState& state = peer->machine_as<PdMachine>().state();
  logged.timestamps_below_ms = std::max(logged.timestamps_below_ms, state.timestamps_below_ms());
  logged.safe_point = std::max(logged.safe_point, state.gc_safe_point().value());
}

void CheckPlacementDriver(const Inspection& at) {
  const PdLeader* const leader = at.layers.data.pd_leader();
  if (leader == nullptr || leader->leadership_ == nullptr) return;
  NoteDriverLog(at.layers.data, at.cluster.logged);
  at.cluster.logged.is_complete = true;
  const PdState& state = leader->state_of_();
  at.rules.About(at.store, kPdRegion);
  const TimestampOracle& timestamps = leader->timestamps_;
  const uint64_t next_timestamp = MakeTimestamp(timestamps.next_ms_, 0).value() + timestamps.next_number_;
  const StatePosition position{.epoch = leader->leadership_->term().value(), .step = ++at.cluster.driver_looks};
  const auto is_issued_once = [&](const char* item, uint64_t next, uint64_t limit) {
    at.rules.Monotonic(item, "", "", {position, next}, at.cluster.watermarks[item]);
    at.rules.ClaimedAtMost(item, next, limit);
  };
  is_issued_once("next-timestamp", next_timestamp, MakeTimestamp(state.timestamps_below_ms(), 0).value());
  is_issued_once("next-id", leader->ids_.next_, state.ids_below());
  at.rules.ClaimedAtMost("timestamp-window", timestamps.below_ms_, state.timestamps_below_ms());
  at.rules.ClaimedAtMost("id-window", leader->ids_.below_, state.ids_below());
  at.cluster.next_timestamp = std::max(at.cluster.next_timestamp, next_timestamp);
}

void CheckPlacementIndex(const Inspection& at) {
  const PdLeader* const leader = at.layers.data.pd_leader();
  if (leader == nullptr || leader->coordinator() == nullptr) return;
  const ClusterView& view = leader->coordinator()->view();
  RegionIndex rebuilt;
  rebuilt.topology_ = view.index().topology();
  for (const auto& [id, report] : view.regions().by_id()) rebuilt.Add(report);
  at.rules.About(at.store, kPdRegion);
  at.rules.Derived("placement-weight", view.index().weight(), rebuilt.weight());
  const auto is_right = [&](const auto& entry) { return entry.second == rebuilt.Of(entry.first); };
  const auto& stores = view.index().stores();
  at.rules.Derived("placement-index-stores", stores.size(),
                   static_cast<uint64_t>(std::ranges::count_if(stores, is_right)));
}

}  // namespace orrery::faults
