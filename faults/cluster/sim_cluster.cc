#include "faults/cluster/sim_cluster.h"

#include <fmt/core.h>

#include <memory>

#include "api/access/access_policy.h"
#include "faults/invariants/clock_watch.h"
#include "faults/invariants/disk_invariants.h"
#include "runtime/base/probe.h"
#include "server/health/damage_repair.h"
#include "server/store/store_fitness.h"
#include "workloads/access/tenants.h"

namespace orrery::faults {
namespace {

/// Whether errors of the disk were injected, after which a store may rightly stop.
bool SawDiskErrors(const sim::SimDisk& disk) {
  using sim::DiskFault;
  uint64_t errors = 0;
  for (const DiskFault fault :
       {DiskFault::kWriteError, DiskFault::kShortWrite, DiskFault::kReadError, DiskFault::kSyncError,
        DiskFault::kDirectorySyncError, DiskFault::kNoSpace, DiskFault::kMidOperation}) {
    errors += disk.fault_counts().at(static_cast<size_t>(fault));
  }
  return errors > 0;
}

/// Impatient clients find a new leader within the lease of the one before; patient ones stay with whom they know.
Duration AttemptTimeoutOf(Runtime& runtime) {
  constexpr Duration kTimeouts[] = {milliseconds(40), milliseconds(150), milliseconds(400), milliseconds(1000)};
  Random draw = runtime.random.Split("attempt_timeout");
  return kTimeouts[draw.Below(std::size(kTimeouts))];
}

}  // namespace

SimCluster::SimCluster(sim::World& world, const ClusterShape& shape, ClusterSite site, SimCluster* earlier)
    : world_(world),
      shape_(shape),
      site_(std::move(site)),
      stores_(site_.has_issued_ids ? std::vector<StoreId>() : site_.machines),
      oracle_(ClocksOf(world)),
      machines_(world, shape_, site_,
                {.on_place = std::bind_front(&SimCluster::OnPlaceFound, this),
                 .on_start = std::bind_front(&SimCluster::OnStart, this),
                 .on_exit = std::bind_front(&SimCluster::OnExit, this)}) {
  for (const StoreId store : stores_) invariants_.OnStoreAdded(store);
  if (earlier == nullptr) return;
  if (shape.access_clients > 0) IssueCertificates();
  earlier->machines_.Retire();
  invariants_.Get<ClockWatch>().ContinueFrom(earlier->invariants_.Get<ClockWatch>());
  invariants_.Get<DiskInvariants>().ContinueFrom(earlier->invariants_.Get<DiskInvariants>());
}

SimCluster::SimCluster(sim::World& world, const ClusterShape& shape)
    : SimCluster(world, shape, ClusterSite::Of(shape), nullptr) {
  AddClients();
  if (shape.access_clients > 0) IssueCertificates();
  // A release that cannot join needs the cluster's id, which does not exist yet.
  machines_.AllowOldReleases(shape.mixed_releases && !shape.founding.by_joining);
  BootAll();
  for (const NodeId node : world.nodes()) {
    if (IsClientNode(node) && !world.IsUp(node)) world.Boot(node);
  }
}

void SimCluster::AddClients() {
  const std::vector<StoreId> founders = site_.founders;
  clients_.resize(shape_.clients);
  for (uint32_t i = 0; i < shape_.clients; ++i) {
    world_.AddNode(ClientNode(i),
                   [this, founders, i](Runtime& runtime) {
                     TikvNetwork::AddressesOf doors;
                     if (shape_.tikv_clients) doors = [](NodeId store) { return TikvAddressesOf(StoreOf(store)); };
                     auto host = shape_.client_options
                                     ? std::make_unique<ClientHost>(runtime, founders, *shape_.client_options)
                                     : std::make_unique<ClientHost>(
                                           runtime, founders, AttemptTimeoutOf(runtime), doors,
                                           shape_.large_requests ? ClusterOperator::kAttempt : Duration());
                     clients_[i] = host.get();
                     return host;
                   },
                   {.name = "client" + std::to_string(i), .has_engine = false});
  }
  world_.AddNode(kStrangerNode,
                 [this, founders](Runtime& runtime) {
                   auto host = std::make_unique<ClientHost>(runtime, founders, ClusterOperator::kAttempt);
                   stranger_ = host.get();
                   return host;
                 },
                 {.name = "stranger", .has_engine = false});
}

void SimCluster::IssueCertificates() {
  for (const NodeId node : world_.nodes()) {
    world_.SetIdentity(node, IsClientNode(node) ? PeerIdentity{.store = {}, .user = std::string(kRootUser)}
                                                : PeerIdentity{.store = StoreOf(node), .user = {}});
  }
  for (uint32_t tenant = 1; tenant < shape_.access_clients; ++tenant) {
    world_.SetIdentity(ClientNode(shape_.first_access_client + tenant), {.store = {}, .user = TenantUser(tenant)});
  }
}

void SimCluster::BootAll() {
  for (const StoreId machine : site_.machines) {
    if (!LatenessOf(machine)) EnsureUp(machine);
  }
  if (!world_.IsUp(site_.operator_node)) world_.Boot(site_.operator_node);
}

std::optional<Duration> SimCluster::LatenessOf(StoreId store) const {
  constexpr double kLateShare = 0.5;
  constexpr int64_t kLatenessMillisMax = 8000;
  // Users are created on every store before the workloads begin.
  if (!shape_.founding.by_joining || KnownToClients(store) || shape_.access_clients > 0) return std::nullopt;
  Random draw = world_.choices().Of(sim::ChoiceStream::kNode, "late spares").Split(store.value());
  if (!draw.Chance(kLateShare)) return std::nullopt;
  return milliseconds(draw.Between(0, kLatenessMillisMax));
}

void SimCluster::OnInitialised() {
  machines_.AllowOldReleases(shape_.mixed_releases && !healed_);
  machines_.stray_settings().Allow(!healed_);
  versions_at_founding_ = world_.SightingOf("pd.version.proposed").count;
  for (const StoreId store : stores_) {
    if (const std::optional<Duration> lateness = LatenessOf(store)) machines_.BootLater(store, *lateness);
    if (shape_.lying_fsync) world_.DiskOf(NodeIdOf(store)).SetLyingSync(true);
  }
}

void SimCluster::OnPlaceFound(StoreId machine, const joining::Place& place) {
  if (on_place_) on_place_(machine, place);
  if (!site_.has_issued_ids) {
    if (initialised() && !healed_ && LatenessOf(machine)) ORRERY_PROBE(world_.probes(), "faults.store.joined_late");
    if (place.store == machine && place.cluster == machines_.cluster()) return;
    return Break("joining-keeps-place",
                 fmt::format("the machine of store {} of cluster {} has become store {} of cluster {}", machine.value(),
                             machines_.cluster().value(), place.store.value(), place.cluster.value()),
                 "");
  }
  if (std::ranges::count(stores_, place.store) > 0) return;
  std::erase_if(stores_, [&](StoreId store) {
    const bool was_here = world_.MachineOf(NodeIdOf(store)) == NodeIdOf(machine);
    if (was_here) oracle_.OnDiskLost(store);  // Its directory has been taken away, or is in quarantine.
    return was_here;
  });
  stores_.insert(std::ranges::upper_bound(stores_, place.store), place.store);
  invariants_.OnStoreAdded(place.store);
}

void SimCluster::OnStart(Runtime& runtime, StoreConfig& config) {
  config.on_directory_open = [this, store = config.store, configured = config.on_directory_open] {
    damage_.OnDirectoryOpen(store);
    return configured ? configured() : Status::Ok();
  };
  invariants_.OnBoot(config.store, runtime, config);
}

void SimCluster::OnExit(StoreId store, const sim::NodeExit& exit, std::optional<Duration> next_step_after) {
  if (std::ranges::count(site_.machines, store) == 0) return;  // A drill has added it, and judges it.
  if (!Explains(store, exit.reason)) {
    if (unexplained_exit_.empty()) {
      unexplained_reason_ = exit.reason;
      unexplained_exit_ = fmt::format("{} exited by itself at {:.3f} s: {}", world_.NameOf(exit.node),
                                      static_cast<double>(exit.at.count()) / 1e9, exit.reason.ToString());
    }
    return;
  }
  if (exit.reason.message().ends_with(kRestartsToRebuild)) damage_.OnLeavesForRepair(store, "restarts");
  if (next_step_after == Duration(0)) return EnsureUp(store);
  if (!shape_.restarts_stores) return;
  const bool useless = exit.reason.code() == StatusCode::kCorruption || exit.reason.code() == StatusCode::kNotMember;
  if (useless && !damage_.MustRebuild(store)) {
    LoseDisk(store);
  } else {
    machines_.BootLater(store, next_step_after.value_or(kRestartAfterExit));
  }
}

bool SimCluster::Explains(StoreId store, const Status& reason) {
  const sim::SimDisk& disk = world_.DiskOf(NodeIdOf(store));
  if (IsRefusedAsOld(store, reason) || expected_exits_.contains({store, reason.code()})) return true;
  switch (reason.code()) {
    case StatusCode::kOk: return true;
    case StatusCode::kIoError:
    case StatusCode::kNoSpace: return SawDiskErrors(disk);
    case StatusCode::kCorruption: return damage_.IsRotten(store);
    case StatusCode::kNotMember: return !Holders().contains(store);
    case StatusCode::kConflict: return leaving_.contains(store);
    case StatusCode::kWrongTarget: return machines_.stray_settings().LacksProtection(store);
    default: return false;
  }
}

bool SimCluster::IsRefusedAsOld(StoreId store, const Status& reason) const {
  if (!machines_.RanOldRelease(store)) return false;
  // At its directory, or at the placement driver with an empty one. Never by what its log holds.
  if (reason.code() == StatusCode::kVersionMismatch) {
    return world_.SightingOf("server.version.preparing").count > 0 &&
           world_.SightingOf("workload.upgrade.requested").count > 0 &&
           reason.reason() == StatusReason::kUnknownStoreFormat;
  }
  return reason.code() == StatusCode::kConflict &&
         world_.SightingOf("pd.version.proposed").count > versions_at_founding_;
}

void SimCluster::WipeDisk(StoreId store) {
  machines_.WipeDisk(store);
  damage_.OnDirectoryReplaced(store);
}

std::vector<std::string> SimCluster::RedisAddresses() const {
  std::vector<std::string> addresses;
  for (const StoreId store : stores_) addresses.push_back(RedisAddressOf(store));
  return addresses;
}

void SimCluster::RunOnStranger(FiberName name, std::function<void(ClientHost&)> body) {
  world_.RunInNode(kStrangerNode, [this, name, body = std::move(body)](Runtime&) { stranger_->Spawn(name, body); });
}

bool SimCluster::IsInMaintenance(StoreId store) const {
  return world_.DiskOf(NodeIdOf(store)).Peek(kMaintenanceFile).has_value();
}

MaintenanceInvariant::Electorates SimCluster::Electorates() const {
  MaintenanceInvariant::Electorates electorates;
  for (const RegionId region : Regions()) electorates[region] = oracle_.ElectorateOf(region);
  return electorates;
}

void SimCluster::AfterEvent() {
  invariants_.AfterEvent();
  damage_.AfterEvent();
  low_space_.AfterEvent();
}

std::optional<Failure> SimCluster::RunChecked(Duration span, const std::function<bool()>& until) {
  const LawReport& verdict = oracle_.verdict();
  const auto is_broken = [&] { return verdict.verdict == LawReport::Verdict::kBroken; };
  const auto has_ended = [&] {
    if (!skips_invariants_) AfterEvent();
    return is_broken() || !unexplained_exit_.empty() || (until && until());
  };
  const sim::RunOutcome outcome = world_.RunUntil(has_ended, span);
  if (is_broken()) return Failure{sim::ExitCode::kSafety, verdict.law, verdict.kind, "in a drill: " + verdict.words};
  if (!unexplained_exit_.empty())
    return Failure{sim::ExitCode::kNodeCrashed, "unexplained-exit", "drill", unexplained_exit_};
  if (outcome != sim::RunOutcome::kEventBudget && outcome != sim::RunOutcome::kBusyLoop) return std::nullopt;
  return Failure{sim::ExitCode::kLiveness, std::string(sim::RunOutcomeName(outcome)), "drill", world_.Describe()};
}

}  // namespace orrery::faults
