#include "faults/cluster/sim_cluster.h"

#include <fmt/core.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "api/pd/labels.h"
#include "client/upgrade_client.h"
#include "faults/cluster/needed_voters.h"
#include "faults/cluster/sim_ports.h"
#include "faults/scenario/knobs.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "server/health/damage_repair.h"
#include "server/node.h"
#include "server/redis/cluster/door_name.h"
#include "workloads/access/tenants.h"
#include "workloads/redis/operations/redelivery_operations.h"

namespace orrery::faults {
namespace {

const ClusterId kSimulatedCluster{7};

constexpr Duration kOperatorAttempt = milliseconds(1000);
constexpr Duration kInitialisePatience = seconds(120);
/// Two voters get the time of their pauses on top of that, up to so much.
constexpr Duration kPausesRepaidMax = seconds(50);
constexpr Duration kChangeAttempt = seconds(10);
constexpr Duration kChangePatience = seconds(600);
constexpr Duration kTransferPatience = seconds(5);
constexpr Duration kRestartAfterExit = milliseconds(500);
constexpr size_t kOperatorJobsMax = 4;
/// As small as it may be, so that regions split all the time.
constexpr uint64_t kSplitBytes = uint64_t{64} << 10;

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
/// queue, a slow disk is therefore no fault that they tolerate.
bool SlowFounderStopsService(const ClusterShape& shape) {
  constexpr uint32_t kFewBatches = 4;
  return HasTwoVoters(shape) && shape.options.committer.queue_batches_max <= kFewBatches;
}

std::string RedisAddressOf(const sim::World& world, StoreId store) {
  return world.NameOf(NodeIdOf(store)) + ":6379";
}

TikvAddresses TikvAddressesOf(const sim::World& world, NodeId store) {
  const std::string host = world.NameOf(store);
  return {.store = host + kStorePort,
          .placement = host + kPdV2Port,
          .placement_v1 = host + kPdTxnPort,
          .placement_v1_raw = host + kPdRawPort};
}

}  // namespace

SimCluster::SimCluster(sim::World& world, const ClusterShape& shape)
    : world_(world),
      shape_(shape),
      oracle_(ClocksOf(world)),
      budget_(oracle_, shape.replicas()),
      clients_(shape.clients, nullptr) {
  for (uint64_t id = 1; id <= shape.stores + shape.spares; ++id) {
    stores_.push_back(StoreId(id));
    if (id <= shape.stores) members_.insert(StoreId(id));
  }
  for (const StoreId store : stores_) AddStore(store);
  const std::vector<StoreId> founders(members_.begin(), members_.end());
  world.AddNode(kOperatorNode,
                [this, founders](Runtime& runtime) {
                  auto host = shape_.client_options
                                  ? std::make_unique<ClientHost>(runtime, founders, *shape_.client_options)
                                  : std::make_unique<ClientHost>(runtime, founders, kOperatorAttempt);
                  operator_ = host.get();
                  return host;
                },
                {.name = "operator", .has_engine = false});
  for (uint32_t i = 0; i < shape.clients; ++i) {
    world.AddNode(ClientNode(i),
                  [this, founders, i](Runtime& runtime) {
                    TikvNetwork::AddressesOf doors;
                    if (shape_.tikv_clients) doors = [this](NodeId store) { return TikvAddressesOf(world_, store); };
                    auto host =
                        shape_.client_options
                            ? std::make_unique<ClientHost>(runtime, founders, *shape_.client_options)
                            : std::make_unique<ClientHost>(runtime, founders, AttemptTimeoutOf(runtime), doors,
                                                           shape_.large_requests ? kOperatorAttempt : Duration());
                    clients_[i] = host.get();
                    return host;
                  },
                  {.name = "client" + std::to_string(i), .has_engine = false});
  }
  world.AddNode(kStrangerNode,
                [this, founders](Runtime& runtime) {
                  auto host = std::make_unique<ClientHost>(runtime, founders, kOperatorAttempt);
                  stranger_ = host.get();
                  return host;
                },
                {.name = "stranger", .has_engine = false});
  world.OnExit([this](const sim::NodeExit& exit) { OnExit(exit); });
  if (shape.access_clients > 0) IssueCertificates();
  world.BootAll();
}

ClusterId SimCluster::Id() {
  return kSimulatedCluster;
}

void SimCluster::AddStore(StoreId store) {
  fresh_.insert(store);
  world_.AddNode(NodeIdOf(store),
                 [this, store](Runtime& runtime) {
                   StoreConfig config = ConfigOf(store, runtime);
                   config.on_directory_open = [this, store, configured = config.on_directory_open] {
                     OnDirectoryOpen(store);
                     return configured ? configured() : Status::Ok();
                   };
                   invariants_.OnBoot(store, runtime, config);
                   return CreateNode(runtime, config);
                 },
                 {.encrypts = shape_.encrypted});
  invariants_.OnStoreAdded(store);
}

StoreConfig SimCluster::ConfigOf(StoreId store, Runtime& runtime) {
  StoreConfig config;
  config.cluster = kSimulatedCluster;
  config.store = store;
  config.address = AddressOf(store);
  config.start = fresh_.contains(store) ? StartMode::kNew : StartMode::kExisting;
  config.options = shape_.options;
  if (shape_.options_seed != 0) {
    const Random own = Random(shape_.options_seed).Split(store.value()).Split(world_.BootCount(NodeIdOf(store)));
    config.options = DrawOwnStoreOptions(own, shape_.options);
    ORRERY_PROBE(runtime.probes, "faults.store.own_options");
  }
  config.version_max = DrawRelease(store, runtime);
  config.placement.versions_kept = shape_.driver.versions_kept;
  config.placement.silent_after = shape_.driver.silent_after;
  config.placement.down_after = shape_.driver.down_after;
  config.placement.labels = LabelsOf(store);
  if (shape_.labels && shape_.driver.zones.empty() && shape_.options_seed % 3 == 1) {
    ORRERY_PROBE(runtime.probes, "faults.store.leader_zones");
    config.placement.leader_zones = {"zone2"};
  }
  for (uint64_t id = 1; shape_.placement && id <= shape_.stores; ++id) config.placement.members.push_back(StoreId(id));
  config.placement.replicas = shape_.replicas();
  if (shape_.redis) config.doors[kRedisDoor] = RedisAddressOf(world_, store);
  if (shape_.public_addresses.empty()) {
    config.placement.split_bytes = kSplitBytes;
    config.redis_password = RedisPassword();
    config.redis_redeliver_prefixes = {std::string(RedeliveryOperations::kRedeliveredPrefix)};
    config.redis_spread_slots = shape_.options_seed % 2 == 1;
  } else {
    config.doors = shape_.public_addresses.at(store);
  }
  config.auth = {.required = shape_.access_clients > 0, .derive_key = SimulatedPasswordKey};
  if (config.auth.required) config.status_address = world_.NameOf(NodeIdOf(store)) + kSimulatedStatusPort;
  if (shape_.tikv_clients) {
    const TikvAddresses doors = TikvAddressesOf(world_, NodeIdOf(store));
    config.doors[kTikvDoor] = doors.store;
    if (store.value() <= shape_.stores) {
      config.doors[kPdV2Door] = doors.placement;
      config.doors[kPdDoor] = doors.placement_v1;
      config.doors[kPdRawDoor] = doors.placement_v1_raw;
    }
  }
  if (shape_.configure) shape_.configure(config);
  return config;
}

uint32_t SimCluster::DrawRelease(StoreId store, Runtime& runtime) {
  constexpr double kOldShare = 0.15;
  old_release_.erase(store);
  if (!shape_.mixed_releases || healed_ || !runtime.random.Split("release").Chance(kOldShare)) return kClusterVersion;
  ORRERY_PROBE(runtime.probes, "faults.store.old_release");
  old_release_.insert(store);
  return kFirstClusterVersion;
}

bool SimCluster::IsRefusedAsOld(StoreId store, const Status& reason) const {
  if (!old_release_.contains(store)) return false;
  // At its directory, or at the placement driver with an empty one. Never by what its log holds.
  if (reason.code() == StatusCode::kVersionMismatch) {
    return world_.SightingOf("server.version.preparing").count > 0 &&
           reason.reason() == StatusReason::kUnknownStoreFormat;
  }
  return reason.code() == StatusCode::kConflict && world_.SightingOf("pd.version.proposed").count > 0;
}

std::vector<std::string> SimCluster::RedisAddresses() const {
  std::vector<std::string> addresses;
  for (const StoreId store : stores_) addresses.push_back(RedisAddressOf(world_, store));
  return addresses;
}

TikvAddresses SimCluster::GrpcAddressesOf(StoreId store) const {
  return TikvAddressesOf(world_, NodeIdOf(store));
}

uint64_t SimCluster::HostOf(StoreId store) const {
  return shape_.shards ? (store.value() - 1) % shape_.stores + 1 : store.value();
}

std::map<std::string, std::string> SimCluster::LabelsOf(StoreId store) const {
  std::map<std::string, std::string> labels;
  if (shape_.labels) labels["zone"] = fmt::format("zone{}", (HostOf(store) + 1) / 2);
  const std::vector<std::string>& zones = shape_.driver.zones;
  if (!zones.empty()) labels["zone"] = zones[(HostOf(store) - 1) % zones.size()];
  if (shape_.labels || shape_.shards) labels["host"] = fmt::format("host{}", HostOf(store));
  if (shape_.shards) labels[kShardLabel] = std::to_string((store.value() - 1) / shape_.stores);
  return labels;
}

Status SimCluster::Found(AdminClient& admin, Deadline deadline) {
  std::vector<Member> founders;
  for (const StoreId store : members_) founders.push_back(AsMember(store));
  ORRERY_RETURN_IF_ERROR(admin.Initialise(kSimulatedCluster, founders, deadline));
  for (const StoreId store : members_) fresh_.erase(store);
  return Status::Ok();
}

void SimCluster::Initialise() {
  if (shape_.slow_founder.valid()) world_.SetDiskSlow(NodeIdOf(shape_.slow_founder), shape_.slow_founder_factor);
  if (shape_.slow_founder.valid() && SlowFounderStopsService(shape_)) {
    world_.Schedule(world_.Now() + kInitialisePatience / 2, "founder's disk recovers", [this] {
      if (!initialised_) world_.SetDiskSlow(NodeIdOf(shape_.slow_founder), 1);
    });
  }
  Enqueue([this](ClientHost& host) {
    Deadline patience = host.DeadlineIn(kInitialisePatience);
    bool may_be_paused = HasTwoVoters(shape_);
    // False: the run ends without progress, which says so.
    const auto retry = [&](const auto& step) {
      while (!step()) {
        if (patience.PassedAt(host.runtime().clock.Now())) {
          // A pause of either voter takes the quorum away, so their progress is judged after the pauses.
          if (!std::exchange(may_be_paused, false)) return false;
          world_.EndFreshJumps();
          patience = Deadline::After(patience.at(), std::min(PausesOfVoters(*this), kPausesRepaidMax));
          if (patience.PassedAt(host.runtime().clock.Now())) return false;
        }
        host.PauseBeforeRetry();  // A store may be busy; asking again is harmless.
      }
      return true;
    };
    if (!retry([&] { return Found(host.admin(), patience).ok(); })) return;
    // With a placement driver this goes on behind the answer.
    if (!retry([&] { return host.admin().Members(host.DeadlineIn(seconds(5))).ok(); })) return;
    UpgradeClient upgrade(host.runtime(), host.admin(), shape_.placement ? &host.pd() : nullptr);
    if (shape_.finalized && !retry([&] { return upgrade.Finalize(patience).ok(); })) return;
    if (shape_.access_clients > 0 && !retry([&] { return CreateUsers(host, patience); })) return;
    initialised_ = true;
    if (shape_.slow_founder.valid()) world_.SetDiskSlow(NodeIdOf(shape_.slow_founder), 1);
    if (!shape_.lying_fsync) return;
    for (const StoreId store : stores_) world_.DiskOf(NodeIdOf(store)).SetLyingSync(true);
  });
}

void SimCluster::RunOnOperator(FiberName name, std::function<void(ClientHost&)> body) {
  world_.RunInNode(kOperatorNode, [this, name, body = std::move(body)](Runtime&) { operator_->Spawn(name, body); });
}

void SimCluster::RunOnStranger(FiberName name, std::function<void(ClientHost&)> body) {
  world_.RunInNode(kStrangerNode, [this, name, body = std::move(body)](Runtime&) { stranger_->Spawn(name, body); });
}

bool SimCluster::MayDamage(StoreId store) const {
  if (shape_.placement) {
    std::set<StoreId> damaged = damaged_;
    damaged.insert(store);
    return budget_.Tolerates(damaged, absent_);
  }
  if (!members_.contains(store)) return true;
  if (damaged_.contains(store)) return true;
  return damaged_.size() < (members_.size() - 1) / 2 && OperatorIdle();
}

void SimCluster::HoldDown(StoreId store, bool held) {
  if (held) {
    held_down_.insert(store);
  } else {
    held_down_.erase(store);
  }
}

void SimCluster::EnsureUp(StoreId store) {
  if (absent_.contains(store)) return;
  if (!world_.IsUp(NodeIdOf(store)) && !held_down_.contains(store)) world_.Boot(NodeIdOf(store));
}

void SimCluster::WipeDisk(StoreId store) {
  world_.WipeDisk(NodeIdOf(store));
  ++disks_lost_[store];
  rotten_.erase(store);
  rebuilding_.erase(store);
  refusing_.erase(store);
  incarnations_.erase(store);
  unable_to_start_.erase(store);
  oracle_.OnDiskLost(store);
  oracle_.ForbidToRun(store, false);
  fresh_.insert(store);
}

void SimCluster::LoseDisk(StoreId store) {
  world_.Crash(NodeIdOf(store), sim::CrashKind::kPowerLoss);
  WipeDisk(store);
  if (shape_.placement) {  // The placement driver repairs it.
    damaged_.insert(store);
    budget_.OnReplicasLost(store);
  } else if (members_.contains(store)) {
    damaged_.insert(store);
    AskToReplace(store, store);
  }
  BootLater(store, kRestartAfterExit);
}

void SimCluster::OnExit(const sim::NodeExit& exit) {
  if (IsClientNode(exit.node)) return;
  const StoreId store = StoreOf(exit.node);
  if (!Explains(store, exit.reason)) {
    if (unexplained_exit_.empty()) {
      unexplained_reason_ = exit.reason;
      unexplained_exit_ = fmt::format("{} exited by itself at {:.3f} s: {}", world_.NameOf(exit.node),
                                      static_cast<double>(exit.at.count()) / 1e9, exit.reason.ToString());
    }
    return;
  }
  if (exit.reason.message().ends_with(kRestartsToRebuild)) OnLeavesForRepair(store, "restarts");
  if (!shape_.restarts_stores) return;
  const bool useless = exit.reason.code() == StatusCode::kCorruption || exit.reason.code() == StatusCode::kNotMember;
  if (useless && !rebuilding_.contains(store)) {
    LoseDisk(store);
  } else {
    BootLater(store, kRestartAfterExit);
  }
}

bool SimCluster::Explains(StoreId store, const Status& reason) {
  const sim::SimDisk& disk = world_.DiskOf(NodeIdOf(store));
  if (IsRefusedAsOld(store, reason) || expected_exits_.contains({store, reason.code()})) return true;
  switch (reason.code()) {
    case StatusCode::kOk: return true;
    case StatusCode::kIoError:
    case StatusCode::kNoSpace: return SawDiskErrors(disk);
    case StatusCode::kCorruption: return rotten_.contains(store);
    case StatusCode::kNotMember: return !Holders().contains(store);
    case StatusCode::kConflict: return leaving_.contains(store);
    default: return false;
  }
}

void SimCluster::BootLater(StoreId store, Duration after) {
  const std::string name = fmt::format("boot/store{}/{}", store.value(), ++boots_asked_[store]);
  world_.Schedule(world_.Now() + after, name, [this, store] { EnsureUp(store); });
}

void SimCluster::Enqueue(OperatorJob job) {
  operator_jobs_.push_back(std::move(job));
  if (operator_busy_) return;
  operator_busy_ = true;
  world_.RunInNode(kOperatorNode,
                   [this](Runtime&) { operator_->Spawn("operator", [this](ClientHost& host) { RunOperator(host); }); });
}

void SimCluster::RunOperator(ClientHost& host) {
  while (!operator_jobs_.empty()) {
    const OperatorJob job = std::move(operator_jobs_.front());
    operator_jobs_.erase(operator_jobs_.begin());
    job(host);
  }
  operator_busy_ = false;
}

void SimCluster::AskToReplace(StoreId old_store, StoreId new_store) {
  Enqueue([this, old_store, new_store](ClientHost& host) { ReplaceUntilDone(host, old_store, new_store); });
}

void SimCluster::ReplaceUntilDone(ClientHost& host, StoreId old_store, StoreId new_store) {
  const Instant give_up = host.runtime().clock.Now() + kChangePatience;
  bool asked = false;
  bool done = false;
  while (host.runtime().clock.Now() < give_up) {
    const uint64_t lost_before = disks_lost_[new_store];
    const Result<IdentifyResponse> identity = host.admin().Identify(new_store, host.DeadlineIn(seconds(1)));
    const Result<MembersResponse> members = host.admin().Members(host.DeadlineIn(seconds(5)));
    if (identity.ok() && members.ok()) {
      const auto is_new = [&](const Member& member) {
        return member.store == new_store && member.incarnation == identity->incarnation &&
               member.role == MemberRole::kVoter;
      };
      const auto is_old = [&](const Member& member) {
        return member.store == old_store && !(old_store == new_store && is_new(member));
      };
      const std::vector<Member>& list = members->members;
      const bool arrived = std::any_of(list.begin(), list.end(), is_new);
      const bool left = std::none_of(list.begin(), list.end(), is_old);
      if (!std::exchange(asked, true)) CheckMembersStand(*members);
      // Who lost its disk since it was asked is no longer the one that arrived.
      done = arrived && left && !members->joint && disks_lost_[new_store] == lost_before;
      if (done) {
        membership_law_.Carried(*members);
        break;
      }
      std::vector<Member> add;
      if (!arrived) add.push_back(AsMember(new_store));
      std::vector<StoreId> remove;
      if (!left) remove.push_back(old_store);
      host.admin().ChangeMembers(add, remove, host.DeadlineIn(kChangeAttempt)).IgnoreError();  // Looked at above.
    }
    host.PauseBeforeRetry();
    if (!members_.contains(old_store)) return membership_law_.GaveUp();  // Another change has made this one pointless.
  }
  if (!done) membership_law_.GaveUp();
  members_.erase(old_store);
  members_.insert(new_store);
  damaged_.erase(old_store);
  fresh_.erase(new_store);
  ++replaced_;
  if (rotten_.contains(new_store)) {
    // Hit again since its disk was lost: what it holds cannot be trusted either, and the budget goes on counting it.
    damaged_.insert(new_store);
    world_.Schedule(world_.Now(), fmt::format("hit again/store{}/{}", new_store.value(), replaced_),
                    [this, new_store] { LoseDisk(new_store); });
  } else {
    damaged_.erase(new_store);
  }
  if (old_store == new_store) return;
  // Whoever left may come back one day, as a new store.
  world_.Schedule(world_.Now(), fmt::format("retire/store{}/{}", old_store.value(), ++retirements_[old_store]),
                  [this, old_store] { LoseDisk(old_store); });
}

void SimCluster::AskToReadd(StoreId store) {
  Enqueue([this, store](ClientHost& host) { ReaddUntilDone(host, store); });
}

void SimCluster::Release(StoreId store) {
  if (!held_down_.contains(store)) return;
  HoldDown(store, false);
  BootLater(store, Duration(0));
}

/// The peer that leaves is named by its id: the one that comes has another, on the same disk.
void SimCluster::ReaddUntilDone(ClientHost& host, StoreId store) {
  const Instant give_up = host.runtime().clock.Now() + kChangePatience;
  std::optional<PeerId> leaving;
  std::optional<uint64_t> boots_between;
  bool asked = false;
  while (host.runtime().clock.Now() < give_up) {
    const Result<MembersResponse> members = host.admin().Members(host.DeadlineIn(seconds(5)));
    if (members.ok()) {
      const auto here = std::find_if(members->members.begin(), members->members.end(),
                                     [store](const Member& member) { return member.store == store; });
      const bool present = here != members->members.end();
      if (!std::exchange(asked, true)) CheckMembersStand(*members);
      if (present && !leaving) leaving = here->peer;
      if (!present) Release(store);
      if (!present && !boots_between) {
        boots_between = BootsWithout(store);
        oracle_.OnBetweenChanges();
      }
      const bool arrived = present && here->peer != leaving && here->role == MemberRole::kVoter;
      if (arrived && !members->joint) {
        const bool restarted = boots_between && BootsWithout(store) > *boots_between;
        if (restarted) ORRERY_PROBE(host.runtime().probes, "faults.operator.restart_between_changes");
        return membership_law_.Carried(*members);
      }
      std::vector<Member> add;
      std::vector<StoreId> remove;
      if (present && here->peer == leaving) remove.push_back(store);
      if (!present || here->peer != leaving) add.push_back(AsMember(store));
      host.admin().ChangeMembers(add, remove, host.DeadlineIn(kChangeAttempt)).IgnoreError();  // Looked at above.
    }
    host.PauseBeforeRetry();
  }
  membership_law_.GaveUp();
}

uint64_t SimCluster::BootsWithout(StoreId store) const {
  uint64_t boots = 0;
  for (const StoreId member : members_) boots += member == store ? 0 : world_.BootCount(NodeIdOf(member));
  return boots;
}

void SimCluster::CheckMembersStand(const MembersResponse& now) {
  const std::string words = membership_law_.Check(now);
  if (!words.empty()) oracle_.Break("membership-kept", words);
}

void SimCluster::AskToTransfer(StoreId to) {
  if (operator_jobs_.size() >= kOperatorJobsMax) return;
  Enqueue([this, to](ClientHost& host) {
    transferring_ = true;
    host.admin().TransferLeader(to, host.DeadlineIn(kTransferPatience)).IgnoreError();  // It may not be possible.
    transferring_ = false;
  });
}

void SimCluster::AskToCompact(StoreId store) {
  if (operator_jobs_.size() >= kOperatorJobsMax) return;
  Enqueue([store](ClientHost& host) {
    const Bytes request = Encode(ChecksumRequest{.region = kFirstRegion});
    host.rpc()
        .Call(Endpoint{NodeIdOf(store)}, KvMethod::kCompactLog, request, host.DeadlineIn(kTransferPatience))
        .status()
        .IgnoreError();  // It may not be possible.
  });
}

void SimCluster::AfterEvent() {
  invariants_.AfterEvent();
  if (shape_.placement) LookAtRepairs();
  LookAtDamagedStores();
}

}  // namespace orrery::faults
