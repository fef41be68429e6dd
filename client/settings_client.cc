#include "client/settings_client.h"

#include "api/cluster_api.h"

namespace orrery {
namespace {

Result<clusterpb::Settings> AskSettings(PdClient& pd, const clusterpb::Settings& request, Deadline deadline) {
  const Result<Bytes> answer = pd.Ask(ClusterMethod::kSettings, request.SerializeAsString(), deadline);
  if (answer.ok()) return ParseClusterMessage<clusterpb::Settings>(*answer);
  if (answer.code() != StatusCode::kVersionMismatch) return answer.status();
  return Status(answer.code(), answer.status().reason(),
                "a member of the placement driver runs a release without online settings");
}

ClusterSettings SettingsByName(const clusterpb::Settings& message) {
  ClusterSettings settings;
  for (const clusterpb::Setting& setting : message.settings()) settings[setting.name()] = setting.value();
  return settings;
}

}  // namespace

Result<ClusterSettings> ReadSettings(PdClient& pd, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const clusterpb::Settings answer, AskSettings(pd, {}, deadline));
  return SettingsByName(answer);
}

Result<ClusterSettings> ChangeSettings(PdClient& pd, const ClusterSettings& changes, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(clusterpb::Settings answer, AskSettings(pd, {}, deadline));
  clusterpb::Settings request;
  for (const auto& [name, value] : changes) {
    clusterpb::Setting& setting = *request.add_settings();
    setting.set_name(name);
    setting.set_value(value);
  }
  for (bool may_be_applied = false;; may_be_applied = true) {
    request.set_revision(answer.revision());
    Result<clusterpb::Settings> next = AskSettings(pd, request, deadline);
    // The change that outdated the last attempt may have been a copy of it whose answer was lost.
    if (may_be_applied && !next.ok()) return Status(StatusCode::kUnknownOutcome, std::string(next.status().message()));
    ORRERY_ASSIGN_OR_RETURN(answer, std::move(next));
    if (!answer.outdated()) return SettingsByName(answer);
  }
}

}  // namespace orrery
