#include "server/store/settings/own_settings.h"

#include <string>
#include <string_view>

#include "runtime/base/parse_digits.h"

namespace orrery {
namespace {

std::string FlagText(bool flag) {
  return flag ? "true" : "false";
}

std::string MillisText(Duration span) {
  return std::to_string(span / milliseconds(1));
}

std::string TlsModeText(const StoreConfig& config) {
  if (config.requires_certificates) return "require";
  if (config.declared.cluster_tls_mode == ClusterTlsMode::kAccept) return "accept";
  return config.declared.cluster_tls_mode == ClusterTlsMode::kDial ? "dial" : "off";
}

void AddRequirements(const StoreConfig& config, SettingMap& own) {
  own["auth.required"].text = FlagText(config.auth.required);
  own["cluster_tls.mode"].text = TlsModeText(config);
  own["encryption"].text = FlagText(config.declared.is_encrypted);
  // With access control, a store without the password admits fewer clients, not more.
  if (config.doors.contains(kRedisDoor) && !config.auth.required) {
    own["redis.password"].text = FlagText(!config.redis_password.empty());
  }
  if (!config.doors.empty()) {
    own["tls"].text = FlagText(config.tls.wanted());
    own["tls.client_certificates"].text = FlagText(config.tls.has_ca());
  }
  if (!config.status_address.empty()) own["tls.status"].text = FlagText(config.tls.status);
  if (const RegionOptions& region = config.options.region; region.lease_reads) {
    own["raft.tick_ms"].text = MillisText(region.tick);
    own["raft.election_ticks"].text = std::to_string(region.raft.election_ticks);
  }
}

}  // namespace

SettingMap OwnSettingsOf(const StoreConfig& config) {
  const PlacementConfig& placement = config.placement;
  SettingMap own;
  own["replicas"].text = std::to_string(placement.replicas);
  own["silent_after_ms"].text = MillisText(std::chrono::floor<seconds>(placement.silent_after));
  own["down_after_ms"].text = MillisText(std::chrono::floor<seconds>(placement.down_after));
  own["versions_kept_ms"].text = MillisText(placement.versions_kept);
  own["split_bytes"].text = std::to_string(placement.split_bytes);
  own["pd_members"].text = placement.derives_pd_members ? kAutoMembers : std::to_string(placement.pd_members);
  own["leader_zones"].text = SettingListText(placement.leader_zones);
  own["redis.redeliver_prefixes"].text = SettingListText(config.redis_redeliver_prefixes);
  own["redis.simple_layout"].text = FlagText(config.redis_simple_layout);
  own["redis.spread_slots"].text = FlagText(config.redis_spread_slots);
  own["redis.standalone"].text = FlagText(config.redis_standalone);
  AddRequirements(config, own);
  for (auto& [name, value] : own) value.is_explicit = config.declared.stated_settings.contains(name);
  std::erase_if(own, [](const auto& each) {
    return FindSharedSetting(each.first)->kind == SharedSetting::Kind::kPdValue && !each.second.is_explicit;
  });
  return own;
}

void ApplyClusterSettings(const SettingMap& cluster, const SettingMap& own, StoreConfig& config) {
  const auto text = [&](std::string_view name) -> const std::string& {
    const SettingValue* const decided = FindValue(cluster, name);
    return decided != nullptr ? decided->text : own.find(name)->second.text;
  };
  const auto number = [&](std::string_view name) { return ParseDigits<uint64_t>(text(name)).value(); };
  PlacementConfig& placement = config.placement;
  placement.versions_kept = milliseconds(static_cast<int64_t>(number("versions_kept_ms")));
  placement.split_bytes = number("split_bytes");
  placement.derives_pd_members = text("pd_members") == kAutoMembers;
  const uint64_t replicas = cluster.contains("replicas") ? number("replicas") : placement.replicas;
  placement.pd_members = placement.derives_pd_members ? PdMembersFor(static_cast<uint32_t>(replicas))
                                                      : static_cast<uint32_t>(number("pd_members"));
  placement.leader_zones = ReadSettingList(text("leader_zones"));
  config.redis_redeliver_prefixes = ReadSettingList(text("redis.redeliver_prefixes"));
  config.redis_simple_layout = text("redis.simple_layout") == "true";
  config.redis_spread_slots = text("redis.spread_slots") == "true";
  config.redis_standalone = text("redis.standalone") == "true";
}

}  // namespace orrery
