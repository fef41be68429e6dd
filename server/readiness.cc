#include "server/readiness.h"

#include <algorithm>

#include "runtime/clock.h"
#include "runtime/fiber/retry.h"
#include "runtime/runtime.h"
#include "server/store/links/link_table.h"
#include "server/store/store_agent.h"

namespace orrery {
namespace {

/// Probes commonly give up after a second.
constexpr Duration kReadinessTimeout = milliseconds(800);
/// No further check begins after this, so that the last one has time for its requests.
constexpr Duration kReadinessGrace = milliseconds(400);
constexpr Duration kReadinessPoll = milliseconds(50);

bool IsLeaderlessReplica(const Peer& peer) {
  return peer.initialised() && !peer.is_leader() && !peer.Leader().store.valid();
}

std::string LeaderlessProblem(RegionId region) {
  return "region " + ToString(region) +
         " has no leader: this store cannot reach a majority, or an election is in progress";
}

}  // namespace

std::string Readiness::OwnProblem() const {
  const auto is_fit = [](const clusterpb::Fitness& fitness) { return !fitness.disk_slow() && !fitness.maintenance(); };
  const clusterpb::Fitness own = parts_.fitness.Describe();
  if (is_fit(own) || !parts_.links.AnyReachable(is_fit)) return "";
  return own.disk_slow() ? "the disk is slow or stalled: an fsync took longer than storage.sync_timeout_ms"
                         : "the store is in maintenance: see ctl store maintenance --end";
}

std::string Readiness::AddressProblem() const {
  return parts_.fitness.AddressProblem();
}

std::string Readiness::Problem() {
  if (std::string problem = OwnProblem(); !problem.empty()) return problem;
  Runtime& runtime = parts_.runtime;
  const Deadline grace = Deadline::After(runtime.clock.Now(), kReadinessGrace);
  const Deadline deadline = Deadline::After(runtime.clock.Now(), kReadinessTimeout);
  std::string problem;
  const auto check = [&]() -> NextTry {
    problem = parts_.pd == nullptr ? ProblemWithoutPd() : ProblemWithPd(deadline);
    return problem.empty() ? Status::Ok() : NextTry::Later({StatusCode::kUnavailable, problem});
  };
  Retry(runtime, Backoff::Every(kReadinessPoll), grace, check).IgnoreError();  // The last problem is the result.
  return problem;
}

std::string Readiness::ProblemWithoutPd() const {
  if (parts_.store.peers().empty()) return "not a member of a cluster: see ctl init and ctl add";
  for (const auto& [region, peer] : parts_.store.peers()) {
    if (!peer->conf().IsVoter(peer->id())) return "not a voter of region " + ToString(region);
    if (IsLeaderlessReplica(*peer)) return LeaderlessProblem(region);
  }
  return "";
}

std::string Readiness::ProblemWithPd(Deadline deadline) {
  // Only a leader that has a quorum issues timestamps. Not GetTimestamp: clients would share this short deadline.
  const Result<Bytes> timestamp = parts_.pd->Ask(PdMethod::kTimestamps, EncodePd(TakeRequest()), deadline);
  if (!timestamp.ok()) {
    const bool is_new = !parts_.store.EverInitialised() && parts_.time.ms() == 0;
    return std::string("the placement driver has no reachable leader") +
           (is_new ? "; a new cluster needs ctl init, and any other a majority of its members" : "");
  }
  if (parts_.agent != nullptr && !parts_.agent->registration().ok()) {
    return "not registered with the placement driver: " + std::string(parts_.agent->registration().message());
  }
  if (parts_.time.ms() == 0) return "waiting for the first heartbeat with the placement driver";
  const auto& peers = parts_.store.peers();
  const auto leaderless = [](const auto& entry) { return IsLeaderlessReplica(*entry.second); };
  const auto has_leader = [](const auto& entry) {
    return entry.first != kPdRegion && entry.second->Leader().store.valid();
  };
  // One region with a leader shows that the store is in touch. The others are then no better off elsewhere.
  const auto is_in_touch = [&] {
    return std::ranges::any_of(peers, has_leader) || std::ranges::none_of(peers, leaderless);
  };
  if (regions_exist_ && is_in_touch()) return "";

  const Result<PdOverview> overview = parts_.pd->Overview(deadline);
  if (!overview.ok()) return std::string(overview.status().message());
  if (overview->regions.empty()) return "the first regions need " + std::to_string(overview->replicas) + " stores";
  regions_exist_ = true;
  if (is_in_touch()) return "";
  for (const RegionOverview& each : overview->regions) {
    const auto held = peers.find(each.region.id);
    // A replica that was removed while this store was down has no leader either, but no client needs it.
    const bool is_member = each.region.MemberOn(parts_.store.parts().self.store) != nullptr;
    if (is_member && held != peers.end() && leaderless(*held)) return LeaderlessProblem(each.region.id);
  }
  return "";
}

}  // namespace orrery
