#include "faults/run/cost_meter.h"

#include <algorithm>

#include "server/node_time.h"

namespace orrery::faults {
namespace {

constexpr Duration kSamplingInterval = milliseconds(100);

}  // namespace

void CostMeter::Look() {
  sim::World& world = cluster_.world();
  if (world.Now() < next_look_) return;
  next_look_ = world.Now() + kSamplingInterval;
  std::map<StoreId, uint64_t> unapplied;
  for (const auto& [region, committed] : cluster_.Committed()) {
    for (const StoreId store : cluster_.ReplicasOf(region)) {
      const auto standing = cluster_.oracle().StandingOf(store, region);
      if (standing && standing->applied < committed) unapplied[store] += committed.value() - standing->applied.value();
    }
  }
  uint64_t time_ms = 0;
  for (const StoreId store : cluster_.stores()) {
    const Node* node = world.NodeOf(NodeIdOf(store));
    if (node == nullptr) continue;
    const sim::NodeCost cost = world.CostOf(NodeIdOf(store));
    queued_bytes_ = std::max(queued_bytes_, cost.queued_bytes);
    waiting_events_ = std::max(waiting_events_, cost.waiting_events);
    unapplied_entries_ = std::max(unapplied_entries_, unapplied[store]);
    time_ms = std::max(time_ms, KnownTimeMs(*node));
  }
  if (time_ms == 0) return;
  const int64_t offset_ms = static_cast<int64_t>(time_ms) - (Duration(epoch_.nanos) + world.Now()) / milliseconds(1);
  ahead_ms_ = std::max(ahead_ms_, offset_ms);
  behind_ms_ = std::max(behind_ms_, -offset_ms);
}

std::map<std::string, uint64_t> CostMeter::Costs() const {
  std::map<std::string, uint64_t> costs = {{"queued_bytes_max", queued_bytes_},
                                           {"waiting_events_max", waiting_events_},
                                           {"unapplied_entries_max", unapplied_entries_},
                                           {"time_ahead_ms_max", ahead_ms_},
                                           {"time_behind_ms_max", behind_ms_}};
  for (const StoreId store : cluster_.stores()) {
    const sim::NodeCost cost = cluster_.world().CostOf(NodeIdOf(store));
    costs["bytes_written"] += cost.bytes_written;
    costs["bytes_sent"] += cost.bytes_sent;
    costs["heap_bytes_max"] = std::max(costs["heap_bytes_max"], cost.heap_bytes_peak);
  }
  return costs;
}

}  // namespace orrery::faults
