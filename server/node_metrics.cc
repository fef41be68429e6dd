#include "server/node_metrics.h"

#include <algorithm>
#include <array>
#include <map>

#include "pd/service/pd_leader.h"
#include "raft/region/store/store.h"
#include "runtime/base/metrics.h"
#include "runtime/process.h"
#include "runtime/rpc/rpc_server.h"
#include "runtime/runtime.h"
#include "server/store/disk_watch.h"
#include "server/store/traffic/traffic.h"
#include "storage/engine_metrics.h"

namespace orrery {
namespace {

constexpr double kMicro = 1e-6;

/// The native protocol's series have no "protocol" label.
void WriteRequests(const NodeParts& parts, MetricsText& text) {
  const RpcServer& rpc = parts.rpc;
  const auto add_others = [&](auto RequestStats::Method::*what) {
    for (const auto& [protocol, requests] : {std::pair("grpc", &parts.grpc), std::pair("redis", &parts.redis)}) {
      for (const auto& [method, stats] : requests->methods())
        text.Add(stats.*what, {{"method", method}, {"protocol", protocol}});
    }
  };
  text.Histograms("orrery_request_seconds", "Time from the arrival of a request to its response.", kMicro);
  for (const auto& [method, stats] : rpc.methods()) {
    if (stats.micros.count() > 0) text.Add(stats.micros, {{"method", stats.name}});
  }
  add_others(&RequestStats::Method::micros);
  text.Counter("orrery_request_errors_total", "Requests that returned an error.");
  for (const auto& [method, stats] : rpc.methods()) {
    if (stats.micros.count() > 0) text.Add(stats.errors, {{"method", stats.name}});
  }
  add_others(&RequestStats::Method::errors);
  text.Counter("orrery_requests_refused_total", "Requests that were not served, by reason.");
  text.Add(rpc.counts().busy, {{"why", "busy"}});
  text.Add(rpc.counts().expired, {{"why", "expired"}});
  text.Add(rpc.counts().unknown_methods, {{"why", "unknown method"}});
  text.Add(parts.controls.admission.refused(), {{"why", "overload"}});
  text.Counter("orrery_slow_requests_total", "Requests that took longer than limits.slow_request_ms.");
  text.Add(parts.controls.slow_log.count());
  text.Gauge("orrery_write_bytes", "Bytes of writes in progress, and the current admission limit.");
  text.Add(parts.controls.admission.bytes(), {{"kind", "in work"}});
  text.Add(parts.controls.admission.window(), {{"kind", "window"}});
}

void WriteSpace(const SpaceWatch& space, MetricsText& text) {
  text.Gauge("orrery_disk_bytes", "Size of the data directory, free space of its file system, and the reserve.");
  text.Add(space.used_bytes(), {{"kind", "used"}});
  if (space.free_bytes()) text.Add(*space.free_bytes(), {{"kind", "free"}});
  text.Add(space.reserve_bytes(), {{"kind", "reserve"}});
  text.Gauge("orrery_disk_space_level",
             "Free disk space. 0: sufficient; 1: low; 2: critical; 3: the reserve is exhausted.");
  text.Add(static_cast<uint64_t>(space.level()));
}

void WriteRaft(const Store& store, MetricsText& text) {
  uint64_t held = 0;
  uint64_t led = 0;
  uint64_t without_leader = 0;
  uint64_t unapplied = 0;
  uint64_t log_bytes = 0;
  for (const auto& [region, peer] : store.peers()) {
    ++held;
    led += peer->is_leader() ? 1 : 0;
    without_leader += peer->Leader().store.valid() ? 0 : 1;
    const LogIndex commit = peer->raft().commit();
    unapplied += commit > peer->applied() ? commit - peer->applied() : 0;
    log_bytes += peer->log_bytes();
  }
  text.Gauge("orrery_regions",
             "Replicas on this store: all, leaders, those without a known leader, and those being merged.");
  text.Add(held, {{"role", "held"}});
  text.Add(led, {{"role", "led"}});
  text.Add(without_leader, {{"role", "leaderless"}});
  text.Add(store.merging().size(), {{"role", "merging"}});
  text.Gauge("orrery_cleanup_removed_replicas", "Replicas that were given up, and whose rows are still to be deleted.");
  text.Add(std::ranges::count_if(store.tombstones(), [](const auto& replica) { return replica.second.clearing; }));
  text.Gauge("orrery_raft_unapplied_entries", "Committed entries not yet applied, summed over all replicas.");
  text.Add(unapplied);
  text.Gauge("orrery_raft_log_bytes", "Size of the retained Raft logs, summed over all replicas.");
  text.Add(log_bytes);
  text.Counter("orrery_store_turns_total", "Iterations of the store's Raft loop.");
  text.Add(store.turns());
}

void WriteSyncs(const Store& store, MetricsText& text) {
  const CommitterStats& stats = store.parts().committer.stats();
  text.Counter("orrery_fsyncs_total", "Fsyncs of the write-ahead log.");
  text.Add(stats.syncs);
  text.Counter("orrery_fsync_batches_total", "Write batches made durable by fsyncs of the write-ahead log.");
  text.Add(stats.sync_batches);
  text.Histograms("orrery_fsync_regions", "Regions that shared an fsync.");
  text.Add(store.synced_regions().histogram());
  text.Counter("orrery_engine_written_bytes_total", "Bytes written to the storage engine.");
  text.Add(stats.bytes);
  text.Counter("orrery_engine_stalls_total", "Writes that stalled waiting for storage engine memory.");
  text.Add(stats.stalls);
}

void WriteDisk(const DiskWatch& disk, MetricsText& text) {
  text.Gauge("orrery_disk_slow", "1 while an fsync is overdue, and for 10 s afterwards.");
  text.Add(disk.slow() ? 1 : 0);
  text.Gauge("orrery_fsync_waiting_seconds", "How long writes have waited without any fsync completing.");
  text.AddSeconds(static_cast<uint64_t>(disk.sync_waiting() / microseconds(1)));
  text.Gauge("orrery_fsync_waiting_milliseconds", "The same in milliseconds.");
  text.Add(static_cast<uint64_t>(disk.sync_waiting() / milliseconds(1)));
}

/// By rank, so that there are so many series and no more, whatever the keys are.
void WriteTraffic(Traffic& traffic, MetricsText& text) {
  constexpr size_t kRanks = 5;
  const TrafficReport report = traffic.Report();
  const auto write = [&](const char* name, const char* help, const auto& hottest) {
    text.Gauge(name, help);
    for (size_t i = 0; i < std::min(kRanks, hottest.size()); ++i) {
      const std::string rank = std::to_string(i + 1);
      text.Add(hottest[i].reads, {{"rank", rank}, {"access", "read"}});
      text.Add(hottest[i].writes, {{"rank", rank}, {"access", "write"}});
    }
  };
  write("orrery_hot_key_requests", "Approximate number of requests for the hottest keys in the last minute.",
        report.keys);
  write("orrery_hot_region_requests", "Approximate number of requests to the hottest regions in the last minute.",
        report.regions);
  text.Counter("orrery_limited_requests_total", "Requests refused by a per-key rate limit.");
  text.Add(report.refused);
}

void WritePd(const PdLeader& pd, const MajorityClock& clocks, MetricsText& text) {
  text.Gauge("orrery_pd_leads", "1 on the placement driver's leader, which alone exports the other orrery_pd metrics.");
  text.Add(pd.leads() ? 1 : 0);
  const Coordinator* coordinator = pd.coordinator();
  if (coordinator == nullptr) return;
  std::map<std::string, uint64_t> stores;
  for (const auto& [id, store] : coordinator->view().stores()) {
    ++stores[StateName(store, coordinator->view().config())];
  }
  text.Gauge("orrery_pd_stores", "Stores by state.");
  for (const auto& [state, count] : stores) text.Add(count, {{"state", state}});
  text.Gauge("orrery_pd_regions", "Regions known to the placement driver.");
  text.Add(coordinator->view().regions().size());
  text.Gauge("orrery_pd_operators", "Region operators in progress.");
  text.Add(coordinator->operators().under_way().size());
  text.Counter("orrery_pd_operators_ended_total",
               "Region operators that ended since this process became leader, by outcome.");
  for (const Operators::End end : {Operators::End::kFinished, Operators::End::kCancelled, Operators::End::kTimedOut}) {
    text.Add(coordinator->operators().ended(end), {{"how", ToString(end)}});
  }
  text.Gauge("orrery_pd_wrong_clocks", "Members whose wall clock differs from the majority's by more than 2 s.");
  text.Add(clocks.wrong().size());
  text.Gauge("orrery_pd_time_lead_seconds", "How far the cluster's time is ahead of the majority's wall clocks.");
  text.AddSeconds(pd.LeadMs() * 1000);
  text.Counter("orrery_pd_timestamps_total", "Timestamps allocated by this process.");
  text.Add(pd.timestamps_given());
}

}  // namespace

void AddNodeMetrics(Metrics& metrics, const NodeParts& parts) {
  metrics.Add([parts](MetricsText& text) {
    WriteRequests(parts, text);
    WriteSpace(parts.controls.space, text);
  });
  metrics.Add([&store = parts.store](MetricsText& text) {
    WriteRaft(store, text);
    WriteSyncs(store, text);
    WriteEngineMetrics(store.parts().engine, text);
    store.parts().runtime.process.WriteMetrics(text);
  });
  metrics.Add([&traffic = parts.traffic](MetricsText& text) { WriteTraffic(traffic, text); });
  metrics.Add([&disk = parts.disk](MetricsText& text) { WriteDisk(disk, text); });
  if (parts.pd == nullptr) return;
  metrics.Add([pd = parts.pd, &clocks = parts.clocks](MetricsText& text) { WritePd(*pd, clocks, text); });
}

}  // namespace orrery
