#include "pd/settings.h"

#include <fmt/format.h>

#include <variant>

#include "api/pd/labels.h"
#include "pd/decisions.h"
#include "pd/settings_agreement.h"
#include "runtime/base/parse_digits.h"

namespace orrery {
namespace {

struct SettingValues {
  uint32_t replicas;
  PdConfig config;
  PdPolicy policy;
};
using SettingPlace = std::variant<uint32_t*, bool*, seconds*, std::vector<std::string>*>;

std::map<std::string, SettingPlace> SettingPlaces(SettingValues& values) {
  PdConfig& config = values.config;
  return {{"replicas", &values.replicas},
          {"location_labels", &config.location_labels},
          {"silent_after_ms", &config.silent_after},
          {"down_after_ms", &config.down_after},
          {"moves_per_store", &config.moves_per_store},
          {"leader_moves", &config.leader_moves},
          {"full_percent", &config.full_percent},
          {"merge_bytes", &values.policy.merge_bytes},
          {"merge_after_ms", &values.policy.merge_after},
          {"hot_requests", &values.policy.hot_requests},
          {"adapt_raw", &values.policy.adapt_raw},
          {"balance_leaders", &config.balance_leaders},
          {"balance_regions", &config.balance_regions}};
}

std::string SettingText(const uint32_t* number) {
  return std::to_string(*number);
}
std::string SettingText(const bool* flag) {
  return *flag ? "true" : "false";
}
std::string SettingText(const seconds* span) {
  return std::to_string(milliseconds(*span).count());
}
std::string SettingText(const std::vector<std::string>* names) {
  return fmt::format("{}", fmt::join(*names, ","));
}

/// These return what the text should have been; empty if it was.
std::string_view ParseSetting(const std::string& text, uint32_t* number) {
  const std::optional<uint32_t> parsed = ParseDigits<uint32_t>(text);
  *number = parsed.value_or(*number);
  return parsed ? "" : "a whole number below 2^32";
}
std::string_view ParseSetting(const std::string& text, bool* flag) {
  *flag = text == "true";
  return *flag || text == "false" ? "" : "true or false";
}
std::string_view ParseSetting(const std::string& text, seconds* span) {
  uint32_t ms = 0;
  if (!ParseSetting(text, &ms).empty() || ms % 1000 != 0) return "whole seconds, in milliseconds, up to 30 days";
  *span = seconds(ms / 1000);
  return "";
}
std::string_view ParseSetting(const std::string& text, std::vector<std::string>* names) {
  names->clear();
  for (size_t begin = 0; !text.empty() && begin <= text.size();) {
    const size_t end = std::min(text.find(',', begin), text.size());
    names->push_back(text.substr(begin, end - begin));
    if (!IsLabelText(names->back())) return "label names separated by commas";
    begin = end + 1;
  }
  return "";
}

}  // namespace

std::map<std::string, std::string> SettingsOf(const PdState& state) {
  SettingValues values{.replicas = state.cluster().replicas, .config = state.config(), .policy = state.policy()};
  std::map<std::string, std::string> settings;
  for (const auto& [name, place] : SettingPlaces(values)) {
    settings[name] = std::visit([](const auto* value) { return SettingText(value); }, place);
  }
  return settings;
}

Result<PdCommand> DecidePdValues(const PdState& state, const std::map<std::string, std::string>& changes) {
  SettingValues values{.replicas = state.cluster().replicas, .config = state.config(), .policy = state.policy()};
  const std::map<std::string, SettingPlace> places = SettingPlaces(values);
  for (const auto& change : changes) {
    const auto place = places.find(change.first);
    if (place == places.end()) {
      std::string known;
      for (const auto& each : places) known += (known.empty() ? "" : ", ") + each.first;
      for (const SharedSetting& each : SharedSettings()) {
        if (each.kind != SharedSetting::Kind::kPdValue) known += fmt::format(", {}", each.name);
      }
      return Status(StatusCode::kInvalidArgument,
                    "there is no setting \"" + Printable(change.first) + "\"; there are " + known);
    }
    const std::string_view wanted =
        std::visit([&change](auto* value) { return ParseSetting(change.second, value); }, place->second);
    if (wanted.empty()) continue;
    return Status(StatusCode::kInvalidArgument,
                  fmt::format("{} is \"{}\", must be {}", change.first, Printable(change.second), wanted));
  }
  ORRERY_ASSIGN_OR_RETURN(PdCommand command, DecideConfig(state, values.config));
  ORRERY_ASSIGN_OR_RETURN(const PdCommand replicas, DecideReplicas(state, values.replicas));
  command.records.insert(command.records.end(), replicas.records.begin(), replicas.records.end());
  if (values.policy == state.policy()) return command;
  ORRERY_RETURN_IF_ERROR(values.policy.Validate());
  if (!Has(state.version(), Feature::kPdPolicy)) {
    return Status(StatusCode::kConflict, "the settings for merges and load need cluster version 2: see ctl upgrade");
  }
  command.records.emplace_back(values.policy);
  return command;
}

Result<PdCommand> DecideSettings(const PdState& state, const std::map<std::string, std::string>& changes,
                                 const std::vector<RegionMember>& members) {
  const bool is_recorded = Has(state.version(), Feature::kClusterSettings);
  std::map<std::string, std::string> pd_values;
  SettingMap decided = state.settings();
  for (const auto& [name, text] : changes) {
    const SharedSetting* const setting = FindSharedSetting(name);
    if (setting == nullptr || setting->kind == SharedSetting::Kind::kPdValue) {
      pd_values[name] = text;
      if (setting != nullptr && is_recorded) decided[name] = {.is_explicit = true};
      continue;
    }
    if (setting->kind == SharedSetting::Kind::kTiming) {
      return Status(StatusCode::kInvalidArgument,
                    name + " cannot change online: stop all stores, and start them with the new value");
    }
    ORRERY_ASSIGN_OR_RETURN(std::string value, NormalizeSetting(*setting, text));
    if (!is_recorded) {
      return Status(StatusCode::kConflict, name + " needs cluster version 5: run `orrery ctl upgrade finalize` first");
    }
    if (setting->Protects(value)) ORRERY_RETURN_IF_ERROR(CheckAllProtected(state, members, *setting));
    decided[name] = {.text = std::move(value), .is_explicit = true};
  }
  ORRERY_ASSIGN_OR_RETURN(PdCommand command, DecidePdValues(state, pd_values));
  if (decided != state.settings()) command.records.emplace_back(SettingsRecord{std::move(decided)});
  return command;
}

}  // namespace orrery
