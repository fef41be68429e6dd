#include "faults/invariants/clock_watch.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "pd/state/pd_machine.h"
#include "server/node/store_data.h"
#include "server/node_layers.h"
#include "server/node_time.h"

namespace orrery::faults {
namespace {

/// A placement driver with fewer members also counts the clocks of the registered stores, if that makes this many.
constexpr size_t kClocksToOutvote = 3;

std::set<NodeId> VotersOf(const Region& region) {
  std::set<NodeId> voters;
  for (const RegionMember& member : region.members) {
    if (!member.learner) voters.insert(NodeIdOf(member.life.store));
  }
  return voters;
}

}  // namespace

void ClockWatch::AfterEvent() {
  store_times_ms_.clear();
  for (const StoreId store : cluster_.stores()) {
    if (const Node* node = cluster_.world().NodeOf(NodeIdOf(store))) store_times_ms_.push_back(KnownTimeMs(*node));
  }
  cluster_time_.Note(store_times_ms_);
  // A store of release 0.1.0 cannot be asked for its clock.
  if (shape_.mixed_releases) return;
  if (shape_.placement) {
    NoteDriverVoters();
  } else {
    NoteStaticVoters();
  }
  const Duration now = cluster_.world().Now();
  if (invariant_.Look(store_times_ms_, now).empty()) return;
  // A store that was paused within its turn has already seen the time at which that ends.
  auto time_ms = store_times_ms_.begin();
  for (const StoreId store : cluster_.stores()) {
    if (cluster_.world().NodeOf(NodeIdOf(store)) == nullptr) continue;
    const Duration early = std::max(cluster_.world().LoopBusyUntil(NodeIdOf(store)), now) - now;
    *time_ms -= std::min(*time_ms, static_cast<uint64_t>(early / milliseconds(1)));
    ++time_ms;
  }
  const std::string words = invariant_.Look(store_times_ms_, now);
  if (!words.empty()) cluster_.Break("time-moved-by-minority", words, "");
}

void ClockWatch::NoteStaticVoters() {
  for (const auto& [id, region] : cluster_.oracle().region_laws().regions()) {
    if (region.epoch.conf_version == std::exchange(noted_conf_version_, region.epoch.conf_version)) continue;
    invariant_.OnVoters(VotersOf(region));
  }
}

void ClockWatch::NoteDriverVoters() {
  const StoreId leader = cluster_.oracle().LeaderOf(kPdRegion);
  if (!std::ranges::contains(cluster_.stores(), leader)) return;
  Node* const node = cluster_.world().NodeOf(NodeIdOf(leader));
  const std::optional<NodeLayers> layers = node == nullptr ? std::nullopt : LayersOf(*node);
  const Peer* const driver = layers ? layers->data.store().Find(kPdRegion) : nullptr;
  if (driver == nullptr || !driver->initialised()) return;
  const PdState& state = driver->machine_as<PdMachine>().state();
  if (driver->region().epoch.conf_version == noted_conf_version_ && state.decided_at() == noted_decision_) return;
  noted_conf_version_ = driver->region().epoch.conf_version;
  noted_decision_ = state.decided_at();
  const std::set<NodeId> members = VotersOf(driver->region());
  std::set<NodeId> all = members;
  for (const auto& [id, store] : state.stores()) {
    if (store.state != StoreState::kTombstone) all.insert(NodeIdOf(id));
  }
  invariant_.OnVoters(members.size() < kClocksToOutvote && all.size() >= kClocksToOutvote ? all : members);
}

}  // namespace orrery::faults
