#include "server/setting_scopes.h"

#include <algorithm>
#include <string>
#include <utility>

#include "server/config_knobs.h"

namespace orrery {
namespace {

/// The keys through which a store meets a requirement that has another name.
constexpr std::pair<std::string_view, std::string_view> kRequirementKeys[] = {{"encryption.key_command", "encryption"},
                                                                              {"encryption.key_file", "encryption"},
                                                                              {"redis.password_file", "redis.password"},
                                                                              {"tls.ca", "tls.client_certificates"},
                                                                              {"tls.certificate", "tls"},
                                                                              {"tls.directory", "tls"},
                                                                              {"tls.key", "tls"}};

/// The keys outside [[store]], [raft], [storage] and [limits] that each process decides for itself.
constexpr std::string_view kStoreScopeKeys[] = {"auth.public_metrics",
                                                "cluster_id",
                                                "cluster_tls.ca",
                                                "cluster_tls.certificate",
                                                "cluster_tls.directory",
                                                "cluster_tls.key",
                                                "cluster_tls.user",
                                                "encryption.allow_plain",
                                                "name",
                                                "placement.raw_split_keys",
                                                "placement.split_keys",
                                                "redis.cluster_address",
                                                "tls.optional_at"};

}  // namespace

std::optional<SettingScope> ScopeOfKey(std::string_view key) {
  StoreOptions options;
  const bool is_knob = std::ranges::count(ConfigKnobs(options), key, &ConfigKnob::key) > 0;
  if (!is_knob && std::ranges::count(kConfigRootKeys, key) == 0) return std::nullopt;
  if (const SharedSetting* const shared = FindSharedSetting(SettingNameOf(key))) return shared->scope();
  if (std::ranges::any_of(kRequirementKeys, [key](const auto& each) { return each.first == key; })) {
    return SettingScope::kRequirement;
  }
  const bool is_own = is_knob || key.starts_with("store.") || std::ranges::count(kStoreScopeKeys, key) > 0;
  return is_own ? std::optional(SettingScope::kStore) : std::nullopt;
}

bool IsConfigSection(std::string_view name) {
  const std::string prefix = std::string(name) + ".";
  const auto is_within = [&prefix](std::string_view key) { return key.starts_with(prefix); };
  StoreOptions options;
  return std::ranges::any_of(kConfigRootKeys, is_within) ||
         std::ranges::any_of(ConfigKnobs(options), is_within, &ConfigKnob::key);
}

}  // namespace orrery
