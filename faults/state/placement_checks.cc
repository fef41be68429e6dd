// What the leader of the placement driver keeps in memory.

#include <algorithm>
#include <map>
#include <utility>

#include "faults/state/component_checks.h"
#include "pd/plan/operator_safety.h"
#include "pd/state/pd_machine.h"
#include "server/node/store_data.h"
#include "server/node/store_services.h"
#include "sim/world.h"

namespace orrery::faults {
namespace {

uint64_t NextTimestampOf(const PdLeader& leader) {
  return MakeTimestamp(leader.timestamps_.next_ms_, 0).value() + leader.timestamps_.next_number_;
}

/// Null while no store that serves is known to lead the placement driver.
const PdLeader* LeadingDriver(const Inspection& at) {
  const std::optional<NodeLayers> driver = at.layers_of(at.cluster.driver);
  const PdLeader* const leader = driver ? driver->data.pd_leader() : nullptr;
  return leader != nullptr && leader->leads() ? leader : nullptr;
}

/// Null if the store does not report to a placement driver.
const StoreAgent* AgentOf(const Inspection& at) {
  const DriverPlacement* const placement = at.layers.services.driver();
  return placement == nullptr ? nullptr : placement->agent();
}

}  // namespace

uint64_t ClusterHistory::Logged::ReachedMs() const {
  constexpr uint64_t kWindowMs = TimestampOracle::kWindowMs;
  return timestamps_below_ms > kWindowMs ? timestamps_below_ms - kWindowMs : timestamps_below_ms;
}

uint64_t IssuedBelow(const Inspection& at, uint64_t wanted) {
  if (wanted <= at.cluster.next_timestamp) return at.cluster.next_timestamp;
  const uint64_t limit_ms = at.cluster.logged.timestamps_below_ms;
  const PdLeader* const leader = LeadingDriver(at);
  // A successor logs a new limit before it issues anything. What a leader did just before it ended is not known.
  const bool is_latest = leader != nullptr && leader->state_of_().timestamps_below_ms() >= limit_ms;
  return is_latest ? NextTimestampOf(*leader) : MakeTimestamp(limit_ms, 0).value();
}

void CheckTimeReached(const Inspection& at, const char* item, uint64_t ms) {
  const ClusterHistory::Logged& logged = at.cluster.logged;
  if (!logged.is_complete || ms <= logged.ReachedMs()) return;
  const Timestamp wanted = MakeTimestamp(std::min(ms, logged.timestamps_below_ms), 0);
  at.rules.ClaimedAtMost(item, ms,
                         std::max(logged.ReachedMs(), PhysicalMs(Timestamp(IssuedBelow(at, wanted.value())))));
}

void NoteDriverLog(StoreData& data, ClusterHistory::Logged& logged) {
  const Peer* const peer = data.store().Find(kPdRegion);
  if (peer == nullptr || peer->machine_ == nullptr) return;
  const PdState& state = peer->machine_as<PdMachine>().state();
  logged.timestamps_below_ms = std::max(logged.timestamps_below_ms, state.timestamps_below_ms());
  logged.safe_point = std::max(logged.safe_point, state.gc_safe_point().value());
  logged.access_revision = std::max(logged.access_revision, state.access().revision);
}

/// The leader's memory is bounded by the replicated limits, and by what all earlier leaders were seen to issue.
void CheckPlacementDriver(const Inspection& at) {
  const PdLeader* const leader = at.layers.data.pd_leader();
  if (leader == nullptr || leader->leadership_ == nullptr) return;
  NoteDriverLog(at.layers.data, at.cluster.logged);
  at.cluster.logged.is_complete = true;
  at.cluster.driver = at.store;
  const PdState& state = leader->state_of_();
  at.rules.About(at.store, kPdRegion);
  const TimestampOracle& timestamps = leader->timestamps_;
  const uint64_t next_timestamp = NextTimestampOf(*leader);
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

/// A sleeping region is not reported again, so what its store takes for heard must have been.
void CheckRegionReports(const Inspection& at) {
  const StoreAgent* const agent = AgentOf(at);
  const PdLeader* const leader = LeadingDriver(at);
  if (agent == nullptr || leader == nullptr) return;
  for (const auto& [region, last] : agent->reported_) {
    const RegionReport* const known = leader->coordinator()->view().regions().Find(region);
    if (last.heard_by != leader->term() || known == nullptr || known->region.epoch != last.epoch) continue;
    at.rules.About(at.store, region);
    at.rules.ClaimedAtMost("reported-term", last.term.value(), known->term.value());
  }
}

void CheckReportsFollow(const Inspection& at) {
  std::map<RegionId, ProcessHistory::ReportLags> earlier = std::exchange(at.process.report_lags, {});
  const PdLeader* const driver = LeadingDriver(at);
  if (AgentOf(at) == nullptr || driver == nullptr) return;
  const RegionReport unreported;
  for (const auto& [region, peer] : at.layers.data.store().peers()) {
    if (region == kPdRegion || !peer->is_leader()) continue;
    ProcessHistory::ReportLags& lags = at.process.report_lags[region] = earlier[region];
    if (const std::pair terms(driver->term(), peer->term()); lags.terms != terms) lags = {.terms = terms};
    const RegionReport* const found = driver->coordinator()->view().regions().Find(region);
    const RegionReport& known = found == nullptr ? unreported : *found;
    const auto has_caught_up = [&raft = peer->raft()](const raft::Progress& member) {
      // A leader sends nothing to itself, so its own progress stays in the state kProbe.
      if (member.peer == raft.id()) return true;
      return member.state == raft::ProgressState::kReplicate && member.match >= raft.commit();
    };
    const auto caught_up = static_cast<uint64_t>(std::ranges::count_if(peer->raft().progress(), has_caught_up));
    const size_t members = known.region.members.size();
    at.rules.About(at.store, region);
    at.rules.Follows("reported-index", known.applied.value(), peer->applied().value(), at.world.Now(), lags.applied);
    at.rules.Follows("reported-caught-up", members - std::min(members, known.pending.size()), caught_up, at.world.Now(),
                     lags.caught_up);
  }
}

/// The index is rebuilt by the driver's own code, so this finds a missed update, but not a wrong way of counting.
void CheckPlacementIndex(const Inspection& at) {
  const PdLeader* const leader = at.layers.data.pd_leader();
  if (leader == nullptr || leader->coordinator() == nullptr) return;
  const ClusterView& view = leader->coordinator()->view();
  RegionIndex rebuilt;
  rebuilt.topology_ = view.index().topology();
  for (const auto& [id, report] : view.regions().by_id()) rebuilt.Add(report);
  at.rules.About(at.store, kPdRegion);
  at.rules.Derived("placement-weight", view.index().weight(), rebuilt.weight());
  const auto is_unsafe = [](const Operators::Ended& ended) { return ended.why.starts_with(kBreaksRule); };
  const auto unsafe = std::ranges::count_if(leader->coordinator()->operators().history(), is_unsafe);
  at.rules.ClaimedAtMost("unsafe-operators", static_cast<uint64_t>(unsafe), 0);
  const auto is_right = [&](const auto& entry) { return entry.second == rebuilt.Of(entry.first); };
  const auto& stores = view.index().stores();
  at.rules.Derived("placement-index-stores", stores.size(), rebuilt.stores().size());
  at.rules.Derived("placement-index-stores", stores.size(),
                   static_cast<uint64_t>(std::ranges::count_if(stores, is_right)));
}

}  // namespace orrery::faults
