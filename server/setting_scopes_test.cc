#include "server/setting_scopes.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "server/config_knobs.h"
#include "server/store/settings/own_settings.h"

namespace orrery {
namespace {

StoreConfig StoreWith(const std::string& settings) {
  const std::string file = "cluster_id = 7\n[[store]]\nid = 1\naddress = \"a:1\"\nroles = [\"store\", \"pd\"]\n";
  return ParseClusterConfig(file + settings, "c.toml").value().ForStore(StoreId(1), StartMode::kNew).value();
}

TEST_CASE("Setting scopes: every key of the cluster file has one") {
  StoreOptions options;
  for (const ConfigKnob& knob : ConfigKnobs(options)) CHECK_MESSAGE(ScopeOfKey(knob.key), knob.key);
  for (const std::string_view key : kConfigRootKeys) CHECK_MESSAGE(ScopeOfKey(key), key);
  CHECK(ScopeOfKey("placement.versions_kept_ms") == SettingScope::kCluster);
  CHECK(ScopeOfKey("encryption.key_file") == SettingScope::kRequirement);
  CHECK(ScopeOfKey("raft.tick_ms") == SettingScope::kRequirement);
  CHECK(ScopeOfKey("limits.memory_bytes") == SettingScope::kStore);
  CHECK_FALSE(ScopeOfKey("limits.nothing"));
}

TEST_CASE("Setting scopes: a store reports what its file states, in the spelling that PD accepts") {
  const SettingMap own = OwnSettingsOf(StoreWith("[placement]\nversions_kept_ms = \"1d\"\nreplicas = 1\n"));
  CHECK(own.at("versions_kept_ms") == SettingValue{"86400000", true});
  CHECK(own.at("replicas") == SettingValue{"1", true});
  CHECK_FALSE(own.at("split_bytes").is_explicit);
  CHECK_FALSE(own.contains("down_after_ms"));
  CHECK_FALSE(own.contains("redis.password"));  // It has no such port.
  for (const auto& [name, value] : own)
    CHECK(NormalizeSetting(*FindSharedSetting(name), value.text).value() == value.text);
}

TEST_CASE(
    "Setting scopes: every value of the cluster's scope reaches the configuration, and a store's own one returns") {
  StoreConfig config = StoreWith("");
  const SettingMap own = OwnSettingsOf(config);
  const SettingMap cluster = OwnSettingsOf(StoreWith(
      "[placement]\nversions_kept_ms = 5000\nsplit_bytes = 70000\npd_members = 5\nleader_zones = [\"a\", \"b\"]\n"
      "[redis]\nredeliver_prefixes = [\"q:\"]\nsimple_layout = true\nspread_slots = true\nstandalone = true\n"));
  ApplyClusterSettings(cluster, own, config);
  for (const SharedSetting& setting : SharedSettings()) {
    if (setting.kind != SharedSetting::Kind::kValue) continue;
    const std::string name(setting.name);
    CHECK(cluster.at(name).text != own.at(name).text);
    CHECK(OwnSettingsOf(config).at(name).text == cluster.at(name).text);
  }
  ApplyClusterSettings({{"pd_members", {"auto"}}, {"replicas", {"4"}}}, own, config);
  CHECK(config.placement.pd_members == 5);
  ApplyClusterSettings({}, own, config);
  CHECK(OwnSettingsOf(config) == own);
}

TEST_CASE("Setting scopes: lists keep any text, and may be typed as in the file") {
  const std::vector<std::string> entries = {"plain", "", "a,b", " padded ", "\"'\\", "[x]", "back\\", "\n"};
  CHECK(ReadSettingList(SettingListText(entries)) == entries);
  const SharedSetting& zones = *FindSharedSetting("leader_zones");
  CHECK(NormalizeSetting(zones, R"( ["a", 'b'] )").value() == "a,b");
  CHECK(NormalizeSetting(zones, "").value().empty());
  CHECK(NormalizeSetting(zones, "a b").code() == StatusCode::kInvalidArgument);
}

}  // namespace
}  // namespace orrery
