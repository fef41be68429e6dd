#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <set>

#include "server/redis/commands/admin/commands.h"
#include "server/redis/commands/admin/monitor.h"
#include "server/redis/commands/shared.h"
#include "server/redis/data/event_setting.h"
#include "server/redis/data/glob.h"

namespace orrery {
namespace {

/// The settings that clients ask for, as they are.
constexpr std::pair<std::string_view, std::string_view> kFixedSettings[] = {
    {"appendfsync", "always"},          {"appendonly", "yes"}, {"databases", "16"},
    {"latency-monitor-threshold", "0"}, {"maxmemory", "0"},    {"maxmemory-policy", "noeviction"},
    {"proto-max-bulk-len", "16777216"}, {"save", ""},          {"timeout", "43200"},
};

struct NumberSetting {
  std::string_view name;
  int64_t RedisMonitor::*value;
  int64_t least;
  int64_t most;
};

/// Of this process, until it ends.
constexpr NumberSetting kNumberSettings[] = {
    {"slowlog-log-slower-than", &RedisMonitor::slow_micros, -1, INT64_MAX},
    {"slowlog-max-len", &RedisMonitor::slow_entries_max, 0, 1024},
};

static_assert(RespLimits().argument_bytes_max == 16777216, "proto-max-bulk-len reports this limit");

constexpr std::string_view kEventSettingName = "notify-keyspace-events";

Status GetSettings(RedisCall& call) {
  const auto is_asked = [&call](std::string_view name) {
    const auto matches = [name](const Bytes& pattern) { return MatchesGlob(ToLower(pattern), name); };
    return std::any_of(call.words.begin() + 2, call.words.end(), matches);
  };
  std::map<std::string_view, std::string> found;
  for (const auto& [name, value] : kFixedSettings) {
    if (is_asked(name)) found.emplace(name, value);
  }
  for (const NumberSetting& setting : kNumberSettings) {
    if (call.shared.monitor == nullptr || !is_asked(setting.name)) continue;
    found.emplace(setting.name, std::to_string(call.shared.monitor->*setting.value));
  }
  if (call.shared.events != nullptr && is_asked(kEventSettingName)) {
    // The other settings need no quorum.
    const Status read = call.shared.events->Read();
    if (!call.shared.events->known()) return read;
    found.emplace(kEventSettingName, call.shared.events->known()->ToString());
  }
  call.reply.Map(found.size());
  for (const auto& [name, value] : found) call.reply.Field(name, value);
  return Status::Ok();
}

Status UnsupportedConfig() {
  return RedisError(
      "ERR only CONFIG GET, CONFIG RESETSTAT and CONFIG SET of notify-keyspace-events, slowlog-log-slower-than and "
      "slowlog-max-len are supported: settings are in cluster.toml");
}

/// All or none.
Status SetSettings(RedisCall& call) {
  std::optional<RedisEventFlags> flags;
  std::optional<int64_t> numbers[std::size(kNumberSettings)];
  std::set<Bytes> named;
  for (size_t i = 2; i < call.size(); i += 2) {
    const Bytes name = ToLower(call[i]);
    if (!named.insert(name).second) return RedisError("ERR CONFIG SET failed: duplicate parameter " + EchoedWord(name));
    const std::pair<std::string_view, std::string_view> wanted(name, call[i + 1]);
    if (std::ranges::count(kFixedSettings, wanted) != 0) continue;  // It has that value already.
    if (name == kEventSettingName) {
      ORRERY_ASSIGN_OR_RETURN(flags, RedisEventFlags::Parse(call[i + 1]));
      continue;
    }
    const auto* setting = std::ranges::find(kNumberSettings, name, &NumberSetting::name);
    if (setting == std::end(kNumberSettings)) return UnsupportedConfig();
    const std::optional<int64_t> number = ParseInteger(call[i + 1]);
    if (!number || *number < setting->least || *number > setting->most) {
      return RedisError(
          fmt::format("ERR CONFIG SET failed: {} must be between {} and {}", name, setting->least, setting->most));
    }
    numbers[setting - kNumberSettings] = number;
  }
  if (flags) ORRERY_RETURN_IF_ERROR(call.shared.changes->SetEventFlags(*flags));
  for (size_t i = 0; i < std::size(kNumberSettings); ++i) {
    if (numbers[i]) call.shared.monitor->*kNumberSettings[i].value = *numbers[i];
  }
  return Status::Ok();
}

}  // namespace

bool IsRedisSetting(ByteView name) {
  constexpr size_t kNameBytesMax = 64;
  const Bytes lower = ToLower(name.substr(0, kNameBytesMax));
  return lower == kEventSettingName || std::ranges::count(kNumberSettings, lower, &NumberSetting::name) != 0 ||
         std::ranges::any_of(kFixedSettings, [&lower](const auto& setting) { return setting.first == lower; });
}

Status RunRedisConfig(RedisCall& call) {
  if (IsWord(call[1], "GET") && call.size() >= 3) return GetSettings(call);
  RedisMonitor* const monitor = call.shared.monitor;
  if (monitor == nullptr) return UnsupportedConfig();
  if (IsWord(call[1], "SET") && call.size() >= 4 && call.size() % 2 == 0) {
    ORRERY_RETURN_IF_ERROR(SetSettings(call));
  } else if (IsWord(call[1], "RESETSTAT") && call.size() == 2) {
    monitor->at_reset = {.counts = call.shared.counts, .sweeps = *call.shared.sweeps, .requests = monitor->requests};
    monitor->errors = {};
  } else {
    return UnsupportedConfig();
  }
  return call.ReplyOk();
}

}  // namespace orrery
