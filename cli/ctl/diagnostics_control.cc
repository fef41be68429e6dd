// Only named fields are copied, so that nothing that a later change adds to a survey can leak into a bundle.

#include "cli/ctl/diagnostics_control.h"
#include "cli/common/output_file.h"

#include <CLI/CLI.hpp>
#include <memory>
#include <nlohmann/json.hpp>

#include "cli/common/json_bytes.h"
#include "cli/common/output.h"
#include "cli/common/pd_session.h"
#include "cli/ctl/health_control.h"
#include "client/caller.h"
#include "client/settings_client.h"
#include "server/config_knobs.h"
#include "server/page/survey_json.h"
#include "server/version.h"

namespace orrery::cli {
namespace {

struct DiagnosticsArguments {
  SessionOptions session;
  std::string path;
};

nlohmann::json StoreDiagnostics(Session& session, const StoreFindings& store) {
  nlohmann::json json = StoreJson(store);
  if (!store.reached.ok()) return json;
  const StoreId id = store.overview.store;
  const StatusResponse status = session.admin.GetStatus(id, session.deadline()).value_or(StatusResponse());
  for (const Counter& counter : status.counters) json["counters"][counter.name] = counter.value;
  Result<Bytes> reply =
      Caller(session.runtime, session.rpc).CallPastBusy(id, {ClusterMethod::kHistory}, session.deadline()).ToResult();
  const auto history = ParseClusterMessage<clusterpb::History>(std::move(reply).value_or(Bytes()));
  if (history.ok()) json["history"] = nlohmann::json::parse(HistoryJson({{id, *history}})).front();
  return json;
}

/// Without its bounds, which are keys.
nlohmann::json RegionDiagnostics(const RegionOverview& each) {
  nlohmann::json json = {{"id", each.region.id.value()},
                         {"version", each.region.epoch.version},
                         {"conf_version", each.region.epoch.conf_version},
                         {"leader", each.leader.value()},
                         {"bytes", each.size_bytes},
                         {"has_operator", !each.doing.empty()}};
  for (const RegionMember& member : each.region.members) {
    json[member.learner ? "learners" : "voters"].push_back(member.life.store.value());
  }
  return json;
}

Status WriteDiagnostics(Session& session, const std::string& path) {
  ORRERY_ASSIGN_OR_RETURN(const ClusterFindings findings, SurveyCluster(session));
  nlohmann::json json = {{"program", kVersion},
                         {"problems", ProblemsJson(Diagnose(findings))},
                         {"pd_leader", findings.pd_leader.value()},
                         {"stores", nlohmann::json::array()},
                         {"regions", nlohmann::json::array()}};
  for (const StoreFindings& store : findings.stores) json["stores"].push_back(StoreDiagnostics(session, store));
  for (const RegionOverview& region : findings.regions) json["regions"].push_back(RegionDiagnostics(region));
  StoreOptions options = session.cluster.options;
  for (const ConfigKnob& knob : ConfigKnobs(options)) {
    if (session.cluster.stated_knobs.contains(knob.key))
      json["file_settings"][std::string(knob.key)] = knob.target.Get();
  }
  if (findings.has_pd && findings.pd_reached.ok()) {
    PdClient pd(session.runtime, session.rpc, WhomToAsk(session.cluster));
    json["pd_settings"] = ReadSettings(pd, session.deadline()).value_or(ClusterSettings());
  }
  ORRERY_RETURN_IF_ERROR(WriteOutputFile(path, DumpJson(json) + "\n", DataSource::kPlain));
  const nlohmann::json summary = {
      {"file", path}, {"stores", findings.stores.size()}, {"regions", findings.regions.size()}};
  Print("{}\n", session.json ? DumpJson(summary)
                             : fmt::format("wrote {} stores and {} regions to {}", findings.stores.size(),
                                           findings.regions.size(), path));
  return Status::Ok();
}

}  // namespace

void AddDiagnosticsCommand(CLI::App& control, Action& action) {
  const auto arguments = std::make_shared<DiagnosticsArguments>();
  CLI::App* command = control.add_subcommand(
      "diagnostics", "Write the cluster's state to a JSON file, without keys, values or secrets");
  AddSessionOptions(*command, arguments->session);
  command->add_option("file", arguments->path, "The file to write")->required();
  command->callback([arguments, &action] {
    action = [arguments] {
      return RunSession(arguments->session,
                        [&](Session& session) { return WriteDiagnostics(session, arguments->path); });
    };
  });
}

}  // namespace orrery::cli
