// How the operator initialises a cluster.

#include "client/access_client.h"
#include "client/inspect.h"
#include "client/upgrade_client.h"
#include "faults/cluster/needed_voters.h"
#include "faults/cluster/sim_cluster.h"
#include "faults/cluster/sim_dialer.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/log.h"
#include "server/join/founding.h"
#include "workloads/access/tenants.h"

namespace orrery::faults {
namespace {

constexpr Duration kInitialisePatience = seconds(120);
/// Two voters get the time of their pauses on top of that, up to so much.
constexpr Duration kPausesRepaidMax = seconds(50);

bool HasTwoVoters(const ClusterShape& shape) {
  return shape.stores == 2 || shape.replicas() == 2;
}

Duration PausesOfVoters(SimCluster& cluster) {
  std::vector<Electorate> groups = {{.members = cluster.members(), .halves = {cluster.members()}}};
  for (const RegionId region : cluster.Regions()) groups.push_back(cluster.oracle().ElectorateOf(region));
  return PausesOfNeededVoters(groups,
                              [&](StoreId store) { return cluster.world().PausedWithinTurns(NodeIdOf(store)); });
}

/// A store sends nothing while its write queue is full, and two voters need each other. If a few batches fill the
/// queue, a slow disk is therefore no fault that they tolerate. A founding by `ctl init --endpoints` needs every
/// founder.
bool SlowFounderStopsService(const ClusterShape& shape) {
  constexpr uint32_t kFewBatches = 4;
  if (shape.founding.by_joining && shape.founding.slow_founder_factor > kNeededFounderFactorMax) return true;
  return HasTwoVoters(shape) && shape.options.committer.queue_batches_max <= kFewBatches;
}

}  // namespace

void ClusterOperator::Initialise() {
  const StoreId slow = shape_.founding.slow_founder;
  if (slow.valid()) world_.SetDiskSlow(NodeIdOf(slow), shape_.founding.slow_founder_factor);
  if (slow.valid() && SlowFounderStopsService(shape_)) {
    world_.Schedule(world_.Now() + kInitialisePatience / 2, "founder's disk recovers", [this, slow] {
      if (!initialised_) world_.SetDiskSlow(NodeIdOf(slow), 1);
    });
  }
  Enqueue([this, slow](ClientHost& host) {
    initialised_ = RunInitialisation(host);
    if (!initialised_) return;  // The run ends without progress, which says so.
    if (slow.valid()) world_.SetDiskSlow(NodeIdOf(slow), 1);
    cluster_.OnInitialised();
  });
}

bool ClusterOperator::RunInitialisation(ClientHost& host) {
  Deadline patience = host.DeadlineIn(kInitialisePatience);
  bool may_be_paused = HasTwoVoters(shape_);
  const auto retry = [&](std::string_view goal, const auto& step) {
    for (Status status = step(); !status.ok(); status = step()) {
      ORRERY_LOG(host.runtime().log, LogLevel::kWarn, "operator", "cannot {}: {}", goal, status.ToString());
      if (patience.PassedAt(host.runtime().clock.Now())) {
        // A pause of either voter takes the quorum away, so their progress is judged after the pauses.
        if (!std::exchange(may_be_paused, false)) return false;
        world_.EndFreshJumps();
        patience = Deadline::After(patience.at(), std::min(PausesOfVoters(cluster_), kPausesRepaidMax));
        if (patience.PassedAt(host.runtime().clock.Now())) return false;
      }
      host.PauseBeforeRetry();  // A store may be busy; asking again is harmless.
    }
    return true;
  };
  const FoundingShape& founding = shape_.founding;
  const auto found = [&] {
    return founding.by_joining ? FoundByJoining(host, patience) : Found(host.admin(), patience);
  };
  if (!retry("found the cluster", found)) return false;
  // With a placement driver this goes on behind the answer.
  if (!retry("list the members", [&] { return host.admin().Members(host.DeadlineIn(seconds(5))).status(); }))
    return false;
  UpgradeClient upgrade(host.runtime(), host.admin(), shape_.placement ? &host.pd() : nullptr);
  const auto finalize = [&] { return upgrade.Finalize(patience); };
  if (shape_.finalized && !founding.by_joining && !retry("finalize the version", finalize)) return false;
  const bool raises_version = !shape_.finalized && founding.version > kFirstClusterVersion;
  if (raises_version && !retry("raise the version", [&] { return RaiseVersion(host, founding.version, patience); }))
    return false;
  const auto create_users = [&] {
    return CreateUsers(host, patience) ? Status::Ok() : Status(StatusCode::kTimeout, "not every store has them");
  };
  return shape_.access_clients == 0 || retry("create the users", create_users);
}

Status ClusterOperator::Found(AdminClient& admin, Deadline deadline) {
  std::vector<Member> founders;
  for (const StoreId store : members_) founders.push_back(SimCluster::AsMember(store));
  ORRERY_RETURN_IF_ERROR(admin.Initialise(cluster_.site().id, founders, deadline));
  for (const StoreId store : members_) cluster_.machines().StartAsExisting(store);
  return Status::Ok();
}

/// As `ctl init --endpoints`, with the founders as the endpoints. It then waits for every machine that is on.
Status ClusterOperator::FoundByJoining(ClientHost& host, Deadline deadline) {
  SimDialer dialer(cluster_.machines(), host.runtime(), host.rpc());
  std::vector<std::string> endpoints;
  for (const StoreId store : members_) endpoints.push_back(AddressOf(store));
  ORRERY_ASSIGN_OR_RETURN(const joining::FoundedCluster founded,
                          joining::FoundCluster(host.runtime(), dialer, endpoints, shape_.finalized, deadline));
  ORRERY_RETURN_IF_ERROR(founded.not_finalized);
  for (const StoreId store : cluster_.stores()) {
    if (!members_.contains(store) && world_.BootCount(NodeIdOf(store)) > 0) endpoints.push_back(AddressOf(store));
  }
  return joining::AwaitEndpoints(host.runtime(), dialer, founded.cluster, endpoints, deadline);
}

Status ClusterOperator::RaiseVersion(ClientHost& host, uint32_t version, Deadline deadline) {
  UpgradeClient upgrade(host.runtime(), host.admin(), shape_.placement ? &host.pd() : nullptr);
  ORRERY_ASSIGN_OR_RETURN(const UpgradeStatus status, upgrade.Show(deadline));
  clusterpb::FinalizeVersionRequest request;
  request.set_version(version);
  for (const UpgradeProcess& process : status.processes) {
    ORRERY_RETURN_IF_ERROR(process.answer);
    ORRERY_RETURN_IF_ERROR(
        PrepareVersion(host.runtime(), host.rpc(), {process.store, process.incarnation}, version, deadline));
    clusterpb::Process& prepared = *request.add_prepared();
    prepared.set_store(process.store.value());
    prepared.set_incarnation(process.incarnation.value());
  }
  ORRERY_PROBE(host.runtime().probes, "faults.operator.earlier_version");
  if (!shape_.placement) return Status::Ok();
  return host.pd().Ask(ClusterMethod::kFinalizeVersion, request.SerializeAsString(), deadline).status();
}

bool ClusterOperator::CreateUsers(ClientHost& host, Deadline deadline) {
  AccessClient access(host.runtime(), host.rpc(), host.pd());
  while (!deadline.PassedAt(host.runtime().clock.Now())) {
    const Result<uint64_t> revision = access.Change(CreateTenants(shape_.access_clients - 1), deadline);
    if (revision.ok()) return access.Sync(*revision, cluster_.stores(), deadline).unreached.empty();
    host.PauseBeforeRetry();
  }
  return false;
}

}  // namespace orrery::faults
