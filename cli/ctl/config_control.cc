#include <nlohmann/json.hpp>

#include "cli/common/json_bytes.h"
#include "cli/common/output.h"
#include "cli/common/table.h"
#include "cli/ctl/placement_control.h"
#include "client/settings_client.h"
#include "server/quantity.h"

namespace orrery::cli {
namespace {

Status PrintSettings(const PdSession& session, const Result<ClusterSettings>& settings) {
  ORRERY_RETURN_IF_ERROR(settings.status());
  Table table({"setting", "value"});
  for (const auto& [name, value] : *settings) table.Add({name, value});
  Print("{}", session.json() ? DumpJson(nlohmann::json(*settings)) + "\n" : table.ToString());
  return Status::Ok();
}

Status ShowSettings(const PdSession& session) {
  return PrintSettings(session, ReadSettings(session.pd, session.until()));
}

Status SetSettings(const PdSession& session) {
  ClusterSettings changes;
  for (const std::string& word : session.arguments.settings) {
    const size_t equals = word.find('=');
    if (equals == std::string::npos) {
      return Status(StatusCode::kInvalidArgument, "\"" + Printable(word) + "\" is not NAME=VALUE");
    }
    const std::string name = word.substr(0, equals);
    std::string value = word.substr(equals + 1);
    if (const auto number = ParseQuantity(value, name.substr(name.rfind('_') + 1))) value = std::to_string(*number);
    if (changes.emplace(name, value).second) continue;
    return Status(StatusCode::kInvalidArgument, Printable(name) + " is given twice");
  }
  return PrintSettings(session, ChangeSettings(session.pd, changes, session.until()));
}

}  // namespace

void AddConfigCommands(CLI::App& control, Action& action, const std::shared_ptr<PdArguments>& arguments) {
  CLI::App* noun = control.add_subcommand("config", "The replica count and the placement driver's settings");
  noun->require_subcommand(1);
  AddPdCommand(*noun, action, arguments, "show", "Every setting and its value", ShowSettings);
  AddPdCommand(*noun, action, arguments, "set", "Change settings, all or none, while the cluster runs", SetSettings)
      ->add_option("settings", arguments->settings, "NAME=VALUE, such as replicas=5")
      ->required();
}

}  // namespace orrery::cli
