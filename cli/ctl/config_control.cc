#include <nlohmann/json.hpp>

#include "cli/common/json_bytes.h"
#include "cli/common/output.h"
#include "cli/common/table.h"
#include "cli/ctl/health_control.h"
#include "cli/ctl/placement_control.h"
#include "client/settings_client.h"
#include "runtime/base/escape.h"
#include "runtime/base/user_text.h"
#include "server/health/setting_differences.h"
#include "server/quantity.h"
#include "server/setting_scopes.h"

namespace orrery::cli {
namespace {

Status PrintSettings(const PdSession& session, const Result<ClusterSettings>& settings) {
  ORRERY_RETURN_IF_ERROR(settings.status());
  Table table({"setting", "value"});
  for (const auto& [name, value] : *settings) table.Add({name, EscapeLine(value)});
  Print("{}", session.json() ? DumpJson(nlohmann::json(*settings)) + "\n" : table.ToString());
  return Status::Ok();
}

/// PD's own settings, such as `full_percent`, are no keys of the cluster file, so only `ctl config set` changes them.
std::string SourceOf(const std::string& name, const SettingValue& value) {
  if (FindSharedSetting(name) == nullptr) return "pd";
  return value.is_explicit ? "set" : "stores";
}

Status ShowSettings(const PdSession& session) {
  ORRERY_ASSIGN_OR_RETURN(const SettingMap settings, ReadSettingValues(session.pd, session.until()));
  ORRERY_ASSIGN_OR_RETURN(const ClusterFindings findings, SurveyCluster(session.session));
  const std::vector<Problem> differences = DiagnoseSettings(findings);
  if (session.json()) {
    nlohmann::json json = nlohmann::json::object();
    for (const auto& [name, value] : settings) json[name] = value.text;
    for (const Problem& difference : differences) json["differences"].push_back(difference.text);
    Print("{}\n", DumpJson(json));
    return Status::Ok();
  }
  Table table({"setting", "value", "scope", "source"});
  for (const auto& [name, value] : settings) {
    const SharedSetting* const shared = FindSharedSetting(name);
    const SettingScope scope = shared == nullptr ? SettingScope::kCluster : shared->scope();
    table.Add({name, value.text.empty() ? "\"\"" : EscapeLine(value.text), std::string(ScopeName(scope)),
               SourceOf(name, value)});
  }
  Print("{}", table.ToString());
  for (const Problem& difference : differences) Print("difference: {}\n", difference.text);
  return Status::Ok();
}

Status SetSettings(const PdSession& session) {
  ClusterSettings changes;
  for (const std::string& word : session.arguments.settings) {
    const size_t equals = word.find('=');
    if (equals == std::string::npos) {
      return Status(StatusCode::kInvalidArgument, "\"" + Printable(word) + "\" is not NAME=VALUE");
    }
    const std::string key(Trimmed(std::string_view(word).substr(0, equals)));
    const std::string name(SettingNameOf(key));
    const std::optional<SettingScope> scope = ScopeOfKey(key);
    if (scope && FindSharedSetting(name) == nullptr) {
      return Status(StatusCode::kInvalidArgument,
                    key + (scope == SettingScope::kStore
                               ? " is each store's own: change it in the store's flags or file, and restart the store"
                               : " names a store's own file; `ctl config show` lists the requirement that it meets"));
    }
    std::string value(Trimmed(std::string_view(word).substr(equals + 1)));
    if (const auto number = ParseQuantity(value, name.substr(name.rfind('_') + 1))) value = std::to_string(*number);
    if (changes.emplace(name, value).second) continue;
    return Status(StatusCode::kInvalidArgument, Printable(name) + " is given twice");
  }
  return PrintSettings(session, ChangeSettings(session.pd, changes, session.until()));
}

}  // namespace

void AddConfigCommands(CLI::App& control, Action& action, const std::shared_ptr<PdArguments>& arguments) {
  CLI::App* noun =
      control.add_subcommand("config", "The cluster's settings, and the requirements that each store must meet");
  noun->require_subcommand(1);
  AddPdCommand(*noun, action, arguments, "show", "Every setting, its value, and the stores that differ", ShowSettings);
  AddPdCommand(*noun, action, arguments, "set", "Change settings, all or none, while the cluster runs", SetSettings)
      ->add_option("settings", arguments->settings, "NAME=VALUE, such as replicas=5")
      ->required();
}

}  // namespace orrery::cli
