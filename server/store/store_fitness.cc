#include "server/store/store_fitness.h"

#include <algorithm>

#include "api/cluster_api.h"
#include "runtime/base/probe.h"
#include "runtime/disk.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/offload.h"
#include "runtime/rpc/rpc_server.h"
#include "runtime/runtime.h"
#include "server/store/disk_watch.h"
#include "server/store/links/link_table.h"
#include "server/store/space_watch.h"
#include "storage/store_directory.h"

namespace orrery {
namespace {

constexpr Duration kFitnessInterval = seconds(1);

uint32_t ZoneRank(const PlacementConfig& placement) {
  const std::vector<std::string>& zones = placement.leader_zones;
  const auto zone = placement.labels.find("zone");
  const auto position = zone == placement.labels.end() ? zones.end() : std::ranges::find(zones, zone->second);
  return std::min(static_cast<uint32_t>(position - zones.begin()), kZoneRankMax);
}

/// Blocking.
Status WriteMaintenance(Disk& disk, bool on) {
  if (on) return disk.WriteFileDurably(kMaintenanceFile, "");
  const Status removed = disk.Remove(kMaintenanceFile);
  return removed.ok() || removed.code() == StatusCode::kNotFound ? disk.SyncDirectory(".") : removed;
}

}  // namespace

Result<bool> IsInMaintenance(Runtime& runtime) {
  Result<bool> exists = false;
  runtime.offload.Run(Lane::kBackground, [&] { exists = runtime.disk.Exists(kMaintenanceFile); });
  return exists;
}

StoreFitness::StoreFitness(const Parts& parts)
    : parts_(parts),
      in_maintenance_(parts.in_maintenance),
      slow_(parts.config.options.slow_store),
      loop_load_(parts.runtime) {
  loop_ = parts_.runtime.domain.Spawn("fitness", [this] {
    while (true) {
      parts_.runtime.scheduler.SleepFor(kFitnessInterval);
      Update(kFitnessInterval);
      loop_load_.Update();
    }
  });
}

void StoreFitness::RegisterAt(RpcServer& server) {
  server.Register(ClusterMethod::kMaintenance, MethodName(ClusterMethod::kMaintenance),
                  [this](const RpcContext&, ByteView request) {
                    const Status set = SetMaintenance(request);
                    return set.ok() ? RpcReply(Bytes()) : RpcReply(set);
                  });
}

uint32_t StoreFitness::lasting_rank() const {
  if (addresses_.is_unreachable()) return kUnreachableRank;
  if (parts_.directory.damage()) return kDamagedRank;
  if (in_maintenance_) return kMaintenanceRank;
  return slow_.slowness() != clusterpb::Fitness::NOT_SLOW ? kSlowRank : ZoneRank(parts_.config.placement);
}

uint32_t StoreFitness::rank() const {
  if (parts_.disk.stalled()) return kStalledRank;
  return std::max(lasting_rank(), parts_.space.level() == SpaceLevel::kOk ? 0 : kLowSpaceRank);
}

void StoreFitness::AnnounceStop() {
  constexpr Duration kLasts = seconds(20);  // Longer than a survey of a cluster with silent stores.
  stop_announced_until_ = parts_.runtime.scheduler.now() + kLasts;
}

clusterpb::Fitness StoreFitness::Describe() const {
  clusterpb::Fitness fitness;
  fitness.set_leader_rank(rank());
  fitness.set_slowness(slow_.slowness());
  fitness.set_slow_next(slow_.is_next());
  fitness.set_round_trip_us(static_cast<uint64_t>(parts_.links.QuorumRoundTrip() / microseconds(1)));
  fitness.set_sync_us(static_cast<uint64_t>(parts_.disk.usual_sync() / microseconds(1)));
  fitness.set_disk_slow(parts_.disk.slow());
  fitness.set_maintenance(in_maintenance_);
  fitness.set_damaged(parts_.directory.damage().has_value());
  fitness.set_unreachable(addresses_.is_unreachable());
  fitness.set_stop_announced(parts_.runtime.scheduler.now() < stop_announced_until_);
  return fitness;
}

std::string StoreFitness::AddressProblem() const {
  const std::string& address = parts_.config.address;
  if (addresses_.is_unchecked()) return "other stores have yet to check the address " + address;
  const auto is_better_off = [](const clusterpb::Fitness& other) { return !other.unreachable(); };
  if (!addresses_.is_unreachable() || !parts_.links.AnyReachable(is_better_off)) return "";
  return "other stores cannot connect to " + address + " (" + addresses_.Problem() + ")";
}

void StoreFitness::Update(Duration passed) {
  std::vector<const clusterpb::Fitness*> others;
  for (const auto& [store, heartbeat] : parts_.links.Heartbeats()) others.push_back(&heartbeat->fitness());
  const clusterpb::Fitness own = Describe();
  slow_.Update(passed, own, others, parts_.links.LoopDelay());
  if (slow_.slowness() == own.slowness()) return;
  Runtime& runtime = parts_.runtime;
  if (slow_.slowness() == clusterpb::Fitness::NOT_SLOW) {
    ORRERY_LOG(runtime.log, LogLevel::kInfo, "node", "this store is no longer slow, and may lead again");
    return;
  }
  ORRERY_PROBE(runtime.probes, "server.fitness.slow");
  ORRERY_LOG(runtime.log, LogLevel::kWarn, "node",
             "this store is much slower than the others (round trip {} ms, fsync {} ms): handing over leaderships",
             own.round_trip_us() / 1000, own.sync_us() / 1000);
}

/// Suspends.
Status StoreFitness::SetMaintenance(ByteView request) {
  ORRERY_ASSIGN_OR_RETURN(const auto wanted, ParseClusterMessage<clusterpb::MaintenanceRequest>(request));
  const MutexLock lock(switching_);
  Runtime& runtime = parts_.runtime;
  Status written;
  runtime.offload.Run(Lane::kBackground, [&] { written = WriteMaintenance(runtime.disk, wanted.on()); });
  ORRERY_RETURN_IF_ERROR(written.Wrap(kMaintenanceFile));
  if (std::exchange(in_maintenance_, wanted.on()) == wanted.on()) return Status::Ok();
  ORRERY_PROBE(runtime.probes, "server.fitness.maintenance");
  ORRERY_LOG(runtime.log, LogLevel::kInfo, "node", "maintenance mode {}", wanted.on() ? "begins" : "ends");
  return Status::Ok();
}

}  // namespace orrery
