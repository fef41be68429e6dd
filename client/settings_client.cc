#include "client/settings_client.h"

#include "api/cluster_api.h"
#include "runtime/fiber/change_scope.h"

namespace orrery {
namespace {

Result<clusterpb::Settings> CallSettings(PdClient& pd, const clusterpb::Settings& request, Deadline deadline) {
  const MethodEffect effect = request.settings().empty() ? MethodEffect::kRead : MethodEffect::kIdempotent;
  const Result<Bytes> answer = pd.Ask({ClusterMethod::kSettings, request.SerializeAsString(), effect}, deadline);
  if (answer.ok()) return ParseClusterMessage<clusterpb::Settings>(*answer);
  if (answer.code() != StatusCode::kVersionMismatch) return answer.status();
  return Status(answer.code(), answer.status().reason(),
                "a member of the placement driver runs a release without online settings");
}

/// A leader of release 0.4.0 or earlier takes the settings of cluster version 5 for misspelt names.
Status ExplainRefusal(const Status& refusal, const ClusterSettings& changes) {
  if (refusal.code() != StatusCode::kInvalidArgument) return refusal;
  for (const auto& [name, value] : changes) {
    const SharedSetting* const setting = FindSharedSetting(name);
    if (setting == nullptr || setting->kind == SharedSetting::Kind::kTiming) continue;
    if (!refusal.message().starts_with("there is no setting \"" + name + "\"")) continue;
    return {StatusCode::kConflict,
            name + " needs cluster version 5: upgrade all stores, and run `orrery ctl upgrade finalize` first"};
  }
  return refusal;
}

ClusterSettings SettingsByName(const clusterpb::Settings& message) {
  ClusterSettings settings;
  for (const clusterpb::Setting& setting : message.settings()) settings[setting.name()] = setting.value();
  return settings;
}

}  // namespace

Result<ClusterSettings> ReadSettings(PdClient& pd, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const clusterpb::Settings answer, CallSettings(pd, {}, deadline));
  return SettingsByName(answer);
}

Result<SettingMap> ReadSettingValues(PdClient& pd, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const clusterpb::Settings answer, CallSettings(pd, {}, deadline));
  SettingMap values;
  for (const clusterpb::Setting& each : answer.settings()) values[each.name()] = {each.value(), each.is_explicit()};
  return values;
}

Result<ClusterSettings> ChangeSettings(PdClient& pd, const ClusterSettings& changes, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(clusterpb::Settings answer, CallSettings(pd, {}, deadline));
  clusterpb::Settings request;
  for (const auto& [name, value] : changes) {
    clusterpb::Setting& setting = *request.add_settings();
    setting.set_name(name);
    setting.set_value(value);
  }
  // The change that outdates an attempt may be a copy of it whose answer was lost.
  ChangeScope attempts;
  do {
    request.set_revision(answer.revision());
    const Result<clusterpb::Settings> changed = attempts.Conclude(CallSettings(pd, request, deadline));
    if (!changed.ok()) return ExplainRefusal(changed.status(), changes);
    answer = *changed;
  } while (answer.outdated());
  return SettingsByName(answer);
}

}  // namespace orrery
