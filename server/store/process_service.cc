#include "server/store/process_service.h"

#include "raft/region/store/store.h"
#include "runtime/address_book.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"
#include "runtime/slow_log.h"
#include "runtime/wall_ms.h"
#include "server/store/admission.h"
#include "server/store/disk_watch.h"
#include "server/store/links/link_table.h"
#include "server/store/replica_sets.h"
#include "server/store/settings/settings_keeper.h"
#include "server/store/space_watch.h"
#include "server/store/store_fitness.h"
#include "server/version.h"

namespace orrery {

ProcessService::ProcessService(const Parts& parts) : parts_(parts), started_(parts.runtime.clock.Now()) {}

void ProcessService::RegisterAt(RpcServer& server) {
  server.Register(ClusterMethod::kInspect, MethodName(ClusterMethod::kInspect),
                  [this](const RpcContext&, ByteView request) { return Inspect(request); });
  server.Register(ClusterMethod::kPrepareVersion, MethodName(ClusterMethod::kPrepareVersion),
                  [this](const RpcContext&, ByteView request) { return RpcReply(Prepare(request)); });
}

clusterpb::ProcessInfo ProcessService::Describe() const {
  const RegionOptions& region = parts_.config.options.region;
  clusterpb::ProcessInfo info;
  info.set_store(parts_.config.store.value());
  info.set_incarnation(parts_.gate.incarnation().value());
  info.set_software(kVersion);
  info.set_version_max(parts_.config.version_max);
  info.set_prepared_version(parts_.gate.prepared_version());
  info.set_uptime_ms(static_cast<uint64_t>((parts_.runtime.clock.Now() - started_) / milliseconds(1)));
  info.set_wall_ms(WallMs(parts_.runtime.clock));
  info.set_tick_ns(static_cast<uint64_t>(region.tick.count()));
  info.set_election_ticks(region.raft.election_ticks);
  info.set_lease_reads(region.lease_reads);
  info.set_sync_waiting_ms(static_cast<uint64_t>(parts_.disk.sync_waiting() / milliseconds(1)));
  *info.mutable_fitness() = parts_.fitness.Describe();
  return info;
}

RpcReply ProcessService::Inspect(ByteView request) const {
  const auto inspect = ParseClusterMessage<clusterpb::InspectRequest>(request);
  if (!inspect.ok()) return inspect.status();
  clusterpb::ProcessInfo info = Describe();
  for (const std::string& address : parts_.runtime.addresses.Candidates(NodeId(inspect->locate_store()))) {
    info.add_located(address);
  }
  if (inspect->activity()) *info.mutable_activity() = DescribeActivity();
  if (inspect->activity() && Has(parts_.config.version_max, Feature::kClusterSettings)) {
    ToMessages(parts_.settings.own(), *info.mutable_own_settings());
    ToMessages(parts_.settings.cluster(), *info.mutable_cluster_settings());
  }
  return info.SerializeAsString();
}

clusterpb::Activity ProcessService::DescribeActivity() const {
  StoreReport report;
  parts_.space.Describe(report);
  clusterpb::Activity activity;
  activity.set_disk_slow(parts_.disk.slow());
  activity.set_space_level(static_cast<uint32_t>(report.space));
  // The report's capacity is older than its free bytes, so their difference would include what others have written.
  if (report.capacity_bytes > 0) activity.set_capacity_bytes(parts_.space.used_bytes() + report.free_bytes);
  activity.set_free_bytes(report.free_bytes);
  for (const SlowLog::Entry& entry : parts_.slow_log.recent()) {
    clusterpb::SlowRequest& slow = *activity.add_slow_requests();
    slow.set_request(entry.request);
    slow.set_stages(entry.stages);
    slow.set_took_ms(static_cast<uint64_t>(entry.took / milliseconds(1)));
    slow.set_age_ms(static_cast<uint64_t>((parts_.runtime.clock.Now() - entry.ended) / milliseconds(1)));
  }
  parts_.links.Describe(*activity.mutable_links());
  DescribeReplicas(parts_.store, activity);
  const std::map<std::string, std::string>& labels = parts_.config.placement.labels;
  if (labels.contains("zone")) activity.set_zone(labels.at("zone"));
  const EngineBacklog backlog = parts_.store.parts().engine.Backlog();
  activity.set_compaction_bytes(backlog.compaction_bytes);
  activity.set_writes_throttled(WriteWindow(backlog, parts_.config.options) <
                                parts_.config.options.write_bytes_max / 4);
  parts_.fitness.addresses().Describe(activity);
  const LoopLoad& load = parts_.fitness.loop_load();
  activity.set_shard(parts_.config.declared.shard);
  activity.set_shards(parts_.config.declared.shards);
  activity.set_cores(load.cores());
  activity.set_loop_percent(load.loop_percent());
  activity.set_idle_core_percent(load.idle_percent());
  parts_.describe_damage(activity);
  return activity;
}

Result<Bytes> ProcessService::Prepare(ByteView request) {
  ORRERY_ASSIGN_OR_RETURN(const auto prepare, ParseClusterMessage<clusterpb::PrepareVersionRequest>(request));
  if (prepare.incarnation() != parts_.gate.incarnation().value()) {
    return Status(StatusCode::kUnavailable, "the store now has a different data directory");
  }
  // Whoever adds a member prepares it first, so a process that PD has not admitted gets no replica.
  if (Has(prepare.version(), Feature::kClusterSettings)) ORRERY_RETURN_IF_ERROR(parts_.settings.admission());
  ORRERY_RETURN_IF_ERROR(parts_.gate.Prepare(prepare.version()));
  clusterpb::Process answer;
  ToMessages(parts_.settings.own(), *answer.mutable_settings());
  return answer.SerializeAsString();
}

}  // namespace orrery
