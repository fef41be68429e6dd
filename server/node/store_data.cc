#include "server/node/store_data.h"

#include <utility>

#include "pd/state/pd_machine.h"
#include "raft/kv/data_machine.h"
#include "runtime/address_book.h"
#include "runtime/runtime.h"
#include "server/store/static_placement.h"
#include "server/store/store_fitness.h"
#include "storage/store_directory.h"

namespace orrery {

void StoreData::Leaderships::OnLeadershipBegins(Leadership& leadership) {
  for (LeadershipListener* listener : Of(leadership.region().id)) listener->OnLeadershipBegins(leadership);
}

void StoreData::Leaderships::OnRegionChanged(const Region& region) {
  for (LeadershipListener* listener : Of(region.id)) listener->OnRegionChanged(region);
}

void StoreData::Leaderships::OnLeadershipEnds(RegionId region) {
  for (LeadershipListener* listener : Of(region)) listener->OnLeadershipEnds(region);
}

std::span<LeadershipListener* const> StoreData::Leaderships::Of(RegionId region) {
  if (region != kPdRegion) return data_;
  ORRERY_ASSERT(pd_.front() != nullptr);
  return pd_;
}

StoreData::StoreData(Parts parts)
    : parts_(std::move(parts)),
      settings_(runtime(), parts_.config),
      policy_(runtime(), config().cluster, config().auth.required),
      admission_(runtime(), directory().engine(), config().options),
      raw_reads_(runtime().domain, "comparisons", config().options.slow_reads_max),
      raw_({.time = time(), .reads = raw_reads_, .process = runtime().process, .probes = runtime().probes},
           [this](RegionId region) -> const WriteMemory& {
             return store_.Find(region)->machine_as<DataMachine>().memory();
           }),
      pd_leader_(MakePdLeader()),
      etcd_leader_(runtime(), config().store,
                   [this]() -> const PdMachine& { return store_.Find(kPdRegion)->machine_as<PdMachine>(); }),
      transactional_(runtime(),
                     [this](RegionId region) -> const GarbagePoints& {
                       return store_.Find(region)->machine_as<DataMachine>().garbage();
                     }),
      leaderships_(raw_, transactional_, pd_leader(), etcd_leader_),
      store_(MakeStoreParts()),
      traffic_(runtime()) {}

/// Also where the driver is not held yet: it may come while the process runs.
std::optional<PdLeader> StoreData::MakePdLeader() {
  if (!driver_hint()) return std::nullopt;
  const PlacementConfig& placement = config().placement;
  return std::optional<PdLeader>(
      std::in_place, runtime(),
      PdLeader::Facts{.cluster = config().cluster,
                      .replicas = placement.replicas,
                      .plans = placement.plans,
                      .eager_start = config().options.eager_start,
                      .config = {.silent_after = std::chrono::floor<seconds>(placement.silent_after),
                                 .down_after = std::chrono::floor<seconds>(placement.down_after)},
                      .load_window = config().options.load_window},
      [this]() -> const PdState& { return store_.Find(kPdRegion)->machine_as<PdMachine>().state(); },
      [this](const std::set<StoreId>& voters, bool waits_for_all) {
        return listener().ReadClocks(voters, waits_for_all);
      });
}

StoreParts StoreData::MakeStoreParts() {
  return {.runtime = runtime(),
          .engine = directory().engine(),
          .committer = directory().committer(),
          .logs = directory().logs(),
          .options = config().options.region,
          .cluster = config().cluster,
          .self = {config().store, directory().ident().incarnation},
          .make_machine = [this](RegionId region) -> std::unique_ptr<StateMachine> {
            if (region == kPdRegion) return std::make_unique<PdMachine>(config().version_max);
            return std::make_unique<DataMachine>(region, runtime().probes);
          },
          .leaderships = &leaderships_,
          .observer = config().observer,
          .on_removed =
              [this](const Region& region) {
                if (listener_ != nullptr) listener_->OnReplicaRemoved(region);
              },
          .has_room = [this](const Peer& peer, ReplicaInput input) { return listener().HasRoom(peer, input); },
          // A store that was just downgraded ignores partial snapshot chunks. The next attempt sends it whole chunks.
          .takes_snapshot_parts = [this](StoreId store) { return !links().table().RunsEarlierRelease(store); },
          .on_hashed = [this](const Peer& peer, LogIndex index) { listener().OnHashed(peer, index); },
          .outlasts_damage = config().RebuildsIfDamaged()};
}

StoreData::Listener& StoreData::listener() {
  ORRERY_ASSERT(listener_ != nullptr);
  return *listener_;
}

Status StoreData::Load() {
  ORRERY_ASSERT(!is_loaded_);
  ORRERY_RETURN_IF_ERROR(store_.Load());
  traffic_.Load();
  ORRERY_ASSIGN_OR_RETURN(started_in_maintenance_, IsInMaintenance(runtime()));
  if (config().auth.required) {
    policy_.Load();
    access_.emplace(runtime(), config().auth, policy_);
  }
  if (!config().placement.members.empty()) ORRERY_RETURN_IF_ERROR(StaticPlacement::CheckNotStatic(store_));
  if (driver_hint()) {
    if (Has(config().version_max, Feature::kClusterSettings)) {
      settings_.Load(directory().ident().format, !store_.peers().empty());
    }
    settings_.Subscribe([this, &placement = config().placement] {
      pd_leader_->Reconfigure(placement.split_bytes, placement.plans && placement.pd_members > 0);
    });
  }
  is_loaded_ = true;
  return Status::Ok();
}

void StoreData::Start(Listener& listener) {
  ORRERY_ASSERT(is_loaded_);
  ORRERY_ASSERT(listener_ == nullptr);
  listener_ = &listener;
  store_.Start();
}

std::set<StoreId> StoreData::KnownPeers() const {
  std::set<StoreId> peers;
  if (const std::optional<DriverHint>& hint = driver_hint()) {
    const std::vector<StoreId>& known = hint->known.drivers;
    for (const StoreId store : known.empty() ? hint->members : known) peers.insert(store);
  } else if (store_.peers().empty()) {
    for (const auto& [node, address] : parts_.runtime.addresses.all()) {
      if (!IsClientNode(node)) peers.emplace(node.value());
    }
  }
  for (const auto& [region, peer] : store_.peers()) {
    for (const RegionMember& member : peer->region().members) peers.insert(member.life.store);
  }
  peers.erase(config().store);
  return peers;
}

}  // namespace orrery
