#include "raft/region/store_routes.h"

#include <algorithm>
#include <utility>

#include "runtime/base/assert.h"

namespace orrery {
namespace {

/// By then a leader that has lost its quorum has stepped down, which serves clients better than a relay.
constexpr uint64_t kSilentPeriods = 2;
/// A relay survives the loss of one probe.
constexpr uint64_t kRelayPeriods = 2;
/// A store that was sent nothing for so long may have left the cluster.
constexpr uint64_t kUnusedPeriods = 30;
constexpr size_t kCandidatesPerPeriod = 4;

}  // namespace

StoreRoutes::StoreRoutes(uint32_t period_ticks) : period_(period_ticks) {
  ORRERY_ASSERT(period_ticks > 0);
}

StoreId StoreRoutes::NextHop(StoreId to) const {
  const auto link = unproven_.find(to);
  return link != unproven_.end() && link->second.relay.valid() ? link->second.relay : to;
}

StoreRoutes::Link& StoreRoutes::Use(const StoreLife& to) {
  Link& link = unproven_.try_emplace(to.store, Link{.probe_at = now_ + kSilentPeriods * period_}).first->second;
  link.to = to;
  link.used_at = now_;
  return link;
}

void StoreRoutes::OnSent(const StoreLife& to) {
  Use(to);
}

void StoreRoutes::OnFrame(StoreId from, StoreId hop) {
  neighbours_.insert(hop);
  const auto link = unproven_.find(from);
  if (hop == from && link != unproven_.end() && !link->second.suspect) unproven_.erase(link);
}

/// A relayed probe says that its sender gets nothing from this store, although the reverse may not be true.
void StoreRoutes::OnProbe(const StoreLife& from, StoreId hop) {
  const auto known = unproven_.find(from.store);
  if (hop == from.store || (known != unproven_.end() && known->second.suspect)) return;
  Link& link = Use(from);
  link.suspect = true;
  link.probe_at = now_;
}

void StoreRoutes::OnAnswer(StoreId from, StoreId hop) {
  if (hop == from) unproven_.erase(from);
  const auto found = unproven_.find(from);
  if (found == unproven_.end() || !found->second.probed) return;
  Link& link = found->second;
  if (!link.relay.valid()) link.relay = hop;
  if (link.relay == hop) link.relay_answered_at = now_;
}

std::vector<StoreRoutes::Probe> StoreRoutes::Tick() {
  ++now_;
  std::erase_if(unproven_, [this](const auto& link) { return now_ > link.second.used_at + kUnusedPeriods * period_; });
  std::vector<Probe> probes;
  for (auto& [store, link] : unproven_) {
    if (now_ < link.probe_at) continue;
    link.probe_at = now_ + period_;
    link.suspect = true;
    neighbours_.erase(store);
    probes.push_back({.to = link.to, .hop = store});
    if (now_ > link.relay_answered_at + kRelayPeriods * period_) link.relay = StoreId();
    if (std::exchange(link.probed, true)) ProbeRelays(link, probes);
  }
  return probes;
}

void StoreRoutes::ProbeRelays(Link& link, std::vector<Probe>& probes) const {
  if (link.relay.valid()) return probes.push_back({.to = link.to, .hop = link.relay});
  for (size_t left = std::min(kCandidatesPerPeriod, neighbours_.size()); left > 0; --left) {
    const auto next = neighbours_.upper_bound(link.last_candidate);
    link.last_candidate = next == neighbours_.end() ? *neighbours_.begin() : *next;
    probes.push_back({.to = link.to, .hop = link.last_candidate});
  }
}

}  // namespace orrery
