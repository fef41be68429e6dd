#include "cli/ctl/upgrade_control.h"

#include <CLI/CLI.hpp>
#include <memory>
#include <nlohmann/json.hpp>

#include "cli/common/json_bytes.h"
#include "cli/common/output.h"
#include "cli/common/pd_session.h"
#include "cli/common/table.h"
#include "client/upgrade_client.h"
#include "runtime/base/escape.h"
#include "server/store_config.h"

namespace orrery::cli {
namespace {

template <class Answer>
Answer CallUpgradeClient(Session& session, Answer (UpgradeClient::*call)(Deadline), Deadline deadline) {
  PdClient pd(session.runtime, session.rpc, WhomToAsk(session.cluster));
  UpgradeClient client(session.runtime, session.admin, session.cluster.placement.members.empty() ? nullptr : &pd);
  return (client.*call)(deadline);
}

bool IsFinalized(const UpgradeStatus& status) {
  return status.version >= kClusterVersion && std::ranges::all_of(status.processes, [](const UpgradeProcess& process) {
           return !process.answer.ok() || process.prepared_version >= kClusterVersion;
         });
}

std::string UpgradeAdvice(const UpgradeStatus& status) {
  if (IsFinalized(status)) return "finalized";
  const Status ready = status.CheckReady();
  return std::string(status.MayRollBack() ? "rollback is possible"
                                          : "finalization has begun, so there is no rollback") +
         "; " + (ready.ok() ? "ready for `ctl upgrade finalize`" : EscapeLine(ready.message()));
}

Status ShowUpgrade(Session& session) {
  ORRERY_ASSIGN_OR_RETURN(const UpgradeStatus status, CallUpgradeClient(session, &UpgradeClient::Show, session.until));
  Table table({"store", "program", "supports", "prepared", "state"});
  nlohmann::json rows = nlohmann::json::array();
  for (const UpgradeProcess& process : status.processes) {
    if (!process.answer.ok()) {
      table.Add({ToString(process.store), "-", "-", "-", process.answer.ToString()});
      rows.push_back({{"store", process.store.value()}, {"error", process.answer.ToString()}});
      continue;
    }
    table.Add({ToString(process.store), process.software, std::to_string(process.version_max),
               std::to_string(process.prepared_version), "up"});
    rows.push_back({{"store", process.store.value()},
                    {"program", process.software},
                    {"supports", process.version_max},
                    {"prepared", process.prepared_version}});
  }
  if (session.json) {
    Print("{}\n", DumpJson({{"cluster_version", status.version},
                            {"finalized", IsFinalized(status)},
                            {"can_finalize", status.CheckReady().ok()},
                            {"can_roll_back", status.MayRollBack()},
                            {"stores", rows}}));
  } else {
    Print("cluster version {}: {}\n{}", status.version, UpgradeAdvice(status), table.ToString());
  }
  return Status::Ok();
}

Status FinalizeAndReport(Session& session) {
  ORRERY_RETURN_IF_ERROR(CallUpgradeClient(session, &UpgradeClient::Finalize, session.until));
  if (session.json) {
    Print("{}\n", DumpJson({{"cluster_version", kClusterVersion}}));
  } else {
    Print("the cluster has version {}\n", kClusterVersion);
  }
  return Status::Ok();
}

}  // namespace

bool IsKnownFinalized(Session& session, Deadline deadline) {
  const Result<UpgradeStatus> status = CallUpgradeClient(session, &UpgradeClient::Show, deadline);
  return status.ok() && IsFinalized(*status);
}

void AddUpgradeCommands(CLI::App& control, Action& action) {
  CLI::App* noun =
      control.add_subcommand("upgrade", "The cluster version, which decides whether a rollback is possible");
  noun->require_subcommand(1);
  const auto options = std::make_shared<SessionOptions>();
  const auto add = [&](const char* name, const char* help, Status (*command)(Session&)) {
    CLI::App* verb = noun->add_subcommand(name, help);
    AddSessionOptions(*verb, *options);
    verb->callback(
        [options, &action, command] { action = [options, command] { return RunSession(*options, command); }; });
  };
  add("status", "The cluster version, and what each process supports", ShowUpgrade);
  add("finalize", "Raise the cluster version; older programs can never run again", FinalizeAndReport);
}

}  // namespace orrery::cli
