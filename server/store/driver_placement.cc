#include "server/store/driver_placement.h"

#include "api/known_methods.h"
#include "runtime/address_book.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/offload.h"
#include "runtime/runtime.h"
#include "server/store/addresses/join_greeter.h"
#include "server/store/merge_service.h"
#include "server/store/static_placement.h"

namespace orrery {
namespace {

/// Empty if it cannot be read: it is only a hint. Blocking.
KnownCluster OpenKnownCluster(Runtime& runtime) {
  Result<std::optional<KnownCluster>> known = ReadKnownCluster(runtime.disk);
  if (known.ok()) return std::move(known).value().value_or(KnownCluster());
  ORRERY_PROBE(runtime.probes, "server.node.known_cluster_unreadable");
  ORRERY_LOG(runtime.log, LogLevel::kWarn, "node", "{}", known.status().ToString());
  return KnownCluster();
}

}  // namespace

std::optional<DriverHint> FindDriver(Runtime& runtime, const StoreConfig& config, const std::vector<RegionId>& groups) {
  DriverHint hint{.members = config.placement.members};
  if (hint.members.empty() && StaticPlacement::Allows(groups)) return std::nullopt;
  runtime.offload.Run(Lane::kBackground, [&] { hint.known = OpenKnownCluster(runtime); });
  if (hint.members.empty()) hint.members = hint.known.drivers;
  if (hint.members.empty()) return std::nullopt;
  // Members and addresses may have changed since the configuration was written.
  for (const StoreAddress& store : hint.known.stores) {
    if (!store.address.empty()) runtime.addresses.AddFallback(NodeIdOf(store.store), store.address);
  }
  return hint;
}

DriverPlacement::DriverPlacement(const Parts& parts)
    : parts_(parts),
      pd_(parts.runtime, parts.rpc, parts.hint.members),
      keyspaces_(
          {.runtime = parts.runtime, .leader = parts.leader, .rpc = parts.rpc, .self = parts.store.parts().self.store}),
      service_(parts.leader, parts.etcd, keyspaces_, parts.store, pd_),
      dialer_(parts.config.dialing.make_dialer ? parts.config.dialing.make_dialer(parts.runtime, parts.rpc) : nullptr),
      address_service_(
          {.runtime = parts.runtime, .config = parts.config, .links = parts.links, .dialer = dialer_.get()}) {
  pd_.Learn(parts.hint.known.drivers);
}

void DriverPlacement::RegisterAt(RpcServer& server) {
  service_.RegisterAt(server);
  service_.RegisterClusterMethods(server);
  ServeMerges(server, parts_.store);
  address_service_.RegisterAt(server);
}

void DriverPlacement::WatchAddresses() {
  if (dialer_ == nullptr) return;
  if (!parts_.config.dialing.join.empty())
    greeter_ = GreetWhilePdIsSilent(parts_.runtime, parts_.config, *dialer_, pd_);
  if (!KnowsMethod(parts_.config.version_max, ClusterMethod::kCheckAddress)) return;
  address_watch_.emplace(AddressWatch::Parts{.runtime = parts_.runtime,
                                             .config = parts_.config,
                                             .rpc = parts_.rpc,
                                             .pd = pd_,
                                             .links = parts_.links,
                                             .verdicts = parts_.fitness.addresses()});
}

void DriverPlacement::Start() {
  keyspaces_.Start();
  WatchAddresses();
  if (const PlacementConfig& placement = parts_.config.placement; placement.plans) {
    members_.emplace(PdMemberKeeper::Parts{.runtime = parts_.runtime,
                                           .store = parts_.store,
                                           .leader = parts_.leader,
                                           .gate = parts_.gate,
                                           .placement = placement});
  }
  if (Has(parts_.config.version_max, Feature::kClusterSettings)) {
    parts_.rpc.set_send_check(std::bind_front(&SettingsKeeper::CheckSend, &parts_.settings));
    settings_follower_ = parts_.settings.Follow(pd_, parts_.gate);
  }
  if (!parts_.config.stores_data) {
    clock_ = parts_.runtime.domain.Spawn("driver's clock", [this] { FollowTime(); });
    return;
  }
  merges_.emplace(parts_.runtime, parts_.store, parts_.rpc, pd_);
  agent_.emplace(StoreAgent::Parts{.runtime = parts_.runtime,
                                   .store = parts_.store,
                                   .pd = pd_,
                                   .time = parts_.time,
                                   .config = parts_.config,
                                   .gate = parts_.gate,
                                   .settings = parts_.settings,
                                   .disk = parts_.disk,
                                   .space = parts_.space,
                                   .fitness = parts_.fitness,
                                   .loads = parts_.loads,
                                   .merges = *merges_,
                                   .known = parts_.hint.known});
  agent_->Start();
}

/// All members of the driver may be replaced before any store has asked one of them: those that leave know who stays.
void DriverPlacement::OnReplicaRemoved(const Region& region) {
  if (region.id != kPdRegion) return;
  std::vector<StoreId> members;
  for (const RegionMember& member : region.members) members.push_back(member.life.store);
  pd_.Learn(members);
}

/// A process without data has no agent whose heartbeats bring the time, but still answers clients' region lookups.
void DriverPlacement::FollowTime() {
  Runtime& runtime = parts_.runtime;
  while (true) {
    pd_.set_eager(parts_.time.ms() == 0);
    const Result<Timestamp> now = pd_.GetTimestamp(Deadline::After(runtime.clock.Now(), seconds(5)));
    if (now.ok()) parts_.time.Note(*now, parts_.runtime.clock.Now());
    runtime.scheduler.SleepFor(milliseconds(parts_.time.ms() == 0 ? 50 : 1000));
  }
}

}  // namespace orrery
