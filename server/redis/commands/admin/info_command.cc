#include <fmt/core.h>

#include <algorithm>
#include <charconv>
#include <map>

#include "runtime/clock.h"
#include "runtime/process.h"
#include "runtime/runtime.h"
#include "server/redis/cluster/roster.h"
#include "server/redis/commands/admin/commands.h"
#include "server/redis/commands/admin/monitor.h"
#include "server/redis/commands/shared.h"
#include "server/redis/data/backups.h"

namespace orrery {
namespace {

std::string ServerSection(RedisCall& call) {
  const RedisMonitor& monitor = *call.shared.monitor;
  const int64_t uptime = (monitor.runtime.clock.Now() - monitor.started) / seconds(1);
  const std::string& address = call.choices.is_cluster_client ? call.shared.cluster_address : call.shared.address;
  return fmt::format(
      "redis_version:7.0.0\r\nredis_mode:{}\r\nserver_name:orrery\r\ntcp_address:{}\r\ntcp_port:{}\r\n"
      "arch_bits:{}\r\nrun_id:{}\r\nserver_time_usec:{}\r\nuptime_in_seconds:{}\r\nuptime_in_days:{}\r\n",
      call.choices.is_cluster_client ? "cluster" : "standalone", address, RedisStore::At(0, address).port,
      8 * sizeof(void*), monitor.run_id, monitor.runtime.clock.WallNow().nanos / 1000, uptime, uptime / 86400);
}

std::string ClientsSection(RedisCall& call) {
  const RedisCounts& counts = call.shared.counts;
  return fmt::format("connected_clients:{}\r\nblocked_clients:{}\r\ntracking_clients:{}\r\n", counts.connected,
                     counts.blocked, call.shared.tracking.clients());
}

/// Leaves out what the host does not measure.
std::string MemorySection(RedisCall& call) {
  constexpr std::pair<std::string_view, std::string_view> kFields[] = {
      {"used_memory", "\norrery_resident_memory_bytes "},
      {"used_memory_rss", "\norrery_resident_memory_bytes "},
      {"used_memory_peak", "\norrery_resident_memory_peak_bytes "}};
  MetricsText metrics;
  call.shared.monitor->runtime.process.WriteMetrics(metrics);
  const std::string measured = std::move(metrics).Take();
  std::string lines;
  std::map<std::string_view, double> values;
  for (const auto& [field, series] : kFields) {
    const size_t at = measured.find(series);
    if (at == std::string::npos) continue;
    uint64_t bytes = 0;
    std::from_chars(measured.data() + at + series.size(), measured.data() + measured.size(), bytes);
    lines += fmt::format("{0}:{1}\r\n{0}_human:{2:.2f}M\r\n", field, bytes, static_cast<double>(bytes) / (1 << 20));
    values[field] = static_cast<double>(bytes);
  }
  if (const double peak = std::max(values["used_memory_peak"], values["used_memory"]); peak > 0) {
    lines += fmt::format("used_memory_peak_perc:{:.2f}%\r\n", 100 * values["used_memory"] / peak);
  }
  return lines + "maxmemory:0\r\nmaxmemory_policy:noeviction\r\n";
}

std::string PersistenceSection(RedisCall& call) {
  std::string lines = "loading:0\r\naof_enabled:1\r\n";
  if (call.transaction.backups() == nullptr) return lines;
  const RedisBackups::State& state = call.transaction.backups()->state();
  return fmt::format(
      "{}rdb_bgsave_in_progress:{}\r\nrdb_last_save_time:{}\r\nrdb_last_bgsave_status:{}\r\nlast_backup_id:{}\r\n",
      lines, state.is_running ? 1 : 0, state.taken_ms / 1000, state.has_failed ? "err" : "ok", state.id);
}

std::string StatsSection(RedisCall& call) {
  const RedisSweepCounts& sweeps = *call.shared.sweeps;
  const RedisCounts& counts = call.shared.counts;
  const RedisMonitor::Baseline& base = call.shared.monitor->at_reset;
  const RedisChannels& channels = call.shared.channels;
  const std::pair<std::string_view, uint64_t> fields[] = {
      {"total_connections_received", counts.connections - base.counts.connections},
      {"total_commands_processed", counts.commands - base.counts.commands},
      {"instantaneous_ops_per_sec", call.shared.monitor->CommandsInLastSecond()},
      {"expired_keys", sweeps.expired_keys - base.sweeps.expired_keys},
      {"evicted_keys", 0},
      {"keyspace_hits", counts.hits - base.counts.hits},
      {"keyspace_misses", counts.misses - base.counts.misses},
      {"pubsub_channels", channels.names(RedisTopic::kChannel).size()},
      {"pubsub_patterns", channels.names(RedisTopic::kPattern).size()},
      {"pubsubshard_channels", channels.names(RedisTopic::kShardChannel).size()},
      {"total_error_replies", call.shared.monitor->errors.total},
      {"sweep_removed_rows", sweeps.removed_rows - base.sweeps.removed_rows},
      {"sweep_foreign_rows", sweeps.foreign_rows - base.sweeps.foreign_rows},
      {"sweep_failures", sweeps.failures - base.sweeps.failures}};
  std::string lines;
  for (const auto& [name, value] : fields) lines += fmt::format("{}:{}\r\n", name, value);
  return lines;
}

std::string CommandsSection(RedisCall& call) {
  std::string lines;
  for (const auto& [name, method] : call.shared.monitor->requests.methods()) {
    const RequestStats::Method& base = call.shared.monitor->at_reset.requests.Of(name);
    const uint64_t calls = method.micros.count() - base.micros.count();
    const uint64_t micros = method.micros.sum() - base.micros.sum();
    const uint64_t rejected = call.shared.monitor->errors.rejected_calls[name];
    if (calls + rejected == 0) continue;
    lines += fmt::format("cmdstat_{}:calls={},usec={},usec_per_call={:.2f},rejected_calls={},failed_calls={}\r\n", name,
                         calls, micros, static_cast<double>(micros) / std::max(static_cast<double>(calls), 1.0),
                         rejected, method.errors - base.errors);
  }
  return lines;
}

std::string ErrorsSection(RedisCall& call) {
  std::string lines;
  for (const auto& [kind, count] : call.shared.monitor->errors.by_kind) {
    lines += fmt::format("errorstat_{}:count={}\r\n", kind, count);
  }
  return lines;
}

std::string CpuSection(RedisCall& call) {
  const ProcessUsage usage = call.shared.monitor->runtime.process.Usage();
  const auto in_seconds = [](Duration time) { return static_cast<double>(time / microseconds(1)) / 1e6; };
  return fmt::format("used_cpu_sys:{:.6f}\r\nused_cpu_user:{:.6f}\r\n", in_seconds(usage.kernel_cpu),
                     in_seconds(usage.cpu - usage.kernel_cpu));
}

/// Only the databases of which the user may ask DBSIZE. A cluster client gets its node's share of the counts.
std::string KeyspaceSection(RedisCall& call) {
  const RedisMonitor::Keyspace keyspace = call.shared.monitor->CountKeys();
  const Rights* limits = call.transaction.limits();
  const RedisSlots slots = call.scope == RedisScope::kConnections ? call.shared.slots : RedisSlots();
  std::string lines;
  for (uint32_t database = 0; database < kRedisDatabases; ++database) {
    const RedisMonitor::KeyCounts& counts = keyspace[database];
    const DataScope scope{.kind = DataKind::kRedis, .id = database};
    if (counts.keys == 0 || (limits != nullptr && !limits->CheckPrefix(scope, "", kMayRead).ok())) continue;
    lines += fmt::format("db{}:keys={},expires={},avg_ttl={:.0f}\r\n", database, slots.ShareOf(counts.keys),
                         slots.ShareOf(counts.expiring),
                         counts.ttl_sum_ms / static_cast<double>(std::max<uint64_t>(counts.expiring, 1)));
  }
  return lines;
}

struct InfoSection {
  std::string_view name;
  std::string (*lines)(RedisCall&);
  bool by_default = true;
};

constexpr InfoSection kInfoSections[] = {
    {"Server", ServerSection},
    {"Clients", ClientsSection},
    {"Memory", MemorySection},
    {"Persistence", PersistenceSection},
    {"Stats", StatsSection},
    {"Replication", [](RedisCall&) { return std::string("role:master\r\nconnected_slaves:0\r\n"); }},
    {"CPU", CpuSection},
    {"Commandstats", CommandsSection, false},
    {"Errorstats", ErrorsSection},
    {"Cluster",
     [](RedisCall& call) { return fmt::format("cluster_enabled:{:d}\r\n", call.choices.is_cluster_client); }},
    {"Keyspace", KeyspaceSection},
};

}  // namespace

Status RunRedisInfo(RedisCall& call) {
  std::string text;
  for (const InfoSection& section : kInfoSections) {
    const auto names_it = [&section](const Bytes& word) {
      return ToLower(word) == ToLower(section.name) || IsWord(word, "ALL") || IsWord(word, "EVERYTHING") ||
             (section.by_default && IsWord(word, "DEFAULT"));
    };
    if (call.size() == 1 ? section.by_default : std::any_of(call.words.begin() + 1, call.words.end(), names_it)) {
      text += fmt::format("{}# {}\r\n{}", text.empty() ? "" : "\r\n", section.name, section.lines(call));
    }
  }
  call.reply.Verbatim(text);
  return Status::Ok();
}

}  // namespace orrery
