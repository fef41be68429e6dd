#include "cli/ctl/health_control.h"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <functional>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>

#include "api/access/access_denied.h"
#include "cli/common/exit_code.h"
#include "cli/common/json_bytes.h"
#include "cli/common/output.h"
#include "cli/common/pd_session.h"
#include "cli/ctl/local_stop.h"
#include "cli/ctl/named_store.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/fiber/task_group.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/runtime.h"
#include "server/health/diagnosis.h"
#include "server/health/machines.h"
#include "server/health/setting_differences.h"
#include "server/page/survey_json.h"
#include "server/store_config.h"

namespace orrery::cli {
namespace {

/// An election or a split is over by then.
constexpr Duration kSurveyAgainAfter = seconds(1);

struct HealthArguments {
  SessionOptions session;
  std::string store;  ///< An id or an address.
  bool wait = false;
  bool no_wait = false;
  bool end = false;
  bool is_local = false;
  int exit_code = kExitOk;  ///< Of a command that has run to its end.
};

/// Also makes the store's address known. kNotFound.
Result<ClusterFindings> SurveyWithStore(Session& session, StoreId store) {
  ORRERY_ASSIGN_OR_RETURN(ClusterFindings findings, SurveyCluster(session));
  if (findings.Find(store) != nullptr || session.cluster.Find(store) != nullptr) return findings;
  return Status(StatusCode::kNotFound, "store " + ToString(store) + " is not known");
}

/// A first shard stands for its further ones. If it is listed with shards, it stands for all that `orrery host` stops.
std::vector<StoreId> StoppingWith(const ClusterConfig& cluster, const ClusterFindings& findings, StoreId store) {
  const ClusterStore* const first = cluster.Find(store);
  if (first == nullptr || first->shards == 1 || first->shard > 0) return WithItsShards(findings, store);
  std::vector<StoreId> stores = {store};
  for (const ClusterStore& other : cluster.stores) {
    const auto host = other.labels.find("host");
    if (&other != first && host != other.labels.end() && host->second == first->labels.at("host"))
      stores.push_back(other.id);
  }
  return stores;
}

/// False if the command's time is over.
bool PauseBeforeNextSurvey(Session& session) {
  if (session.until.PassedAt(session.runtime.scheduler.now() + kSurveyAgainAfter)) return false;
  session.runtime.scheduler.SleepFor(kSurveyAgainAfter);
  return true;
}

int ExitCodeOf(const std::vector<Problem>& problems) {
  if (problems.empty() || problems.front().severity == Severity::kNotice) return kExitOk;
  return problems.front().severity == Severity::kWarning ? kExitDegraded : kExitCritical;
}

/// Every rolling change of a setting passes through such differences, and its script waits for health after each store.
void ExcuseSettings(std::vector<Problem>& problems) {
  for (Problem& problem : problems) {
    if (problem.kind == kSettingDiffers) problem.severity = Severity::kNotice;
  }
  std::ranges::stable_sort(problems, std::greater(), &Problem::severity);
}

Status PrintHealth(Session& session, HealthArguments& arguments) {
  std::vector<Problem> problems;
  for (int surveys = 1;; ++surveys) {
    ORRERY_ASSIGN_OR_RETURN(const ClusterFindings findings, SurveyCluster(session));
    problems = Diagnose(findings);
    if (arguments.wait) ExcuseSettings(problems);
    arguments.exit_code = ExitCodeOf(problems);
    if (arguments.exit_code == kExitOk || (surveys > 1 && !arguments.wait) || !PauseBeforeNextSurvey(session)) break;
  }
  const char* const verdict = arguments.exit_code == kExitOk         ? "healthy"
                              : arguments.exit_code == kExitDegraded ? "degraded"
                                                                     : "critical";
  if (session.json) {
    Print("{}\n", DumpJson({{"health", verdict}, {"problems", ProblemsJson(problems)}}));
    return Status::Ok();
  }
  Print("{}\n", verdict);
  for (const Problem& problem : problems) {
    Print("{}: {}\n  {}\n", SeverityName(problem.severity), problem.text, problem.remedy);
  }
  return Status::Ok();
}

Status CheckCanStop(Session& session, HealthArguments& arguments) {
  ORRERY_ASSIGN_OR_RETURN(const NamedStore named, FindNamedStore(session, arguments.store));
  const StoreId store = named.id;
  std::vector<std::string> obstacles;
  while (!named.is_removed) {
    ORRERY_ASSIGN_OR_RETURN(const ClusterFindings findings, SurveyWithStore(session, store));
    obstacles = ObstaclesToStoppingAll(findings, StoppingWith(session.cluster, findings, store));
    if (obstacles.empty() || !arguments.wait || !PauseBeforeNextSurvey(session)) break;
  }
  arguments.exit_code = obstacles.empty() ? kExitOk : kExitRefused;
  if (session.json) {
    Print("{}\n", DumpJson({{"store", store.value()}, {"can_stop", obstacles.empty()}, {"obstacles", obstacles}}));
    return Status::Ok();
  }
  Print("store {} {} stop now\n", store.value(), obstacles.empty() ? "can" : "cannot");
  for (const std::string& obstacle : obstacles) Print("  {}\n", obstacle);
  return Status::Ok();
}

/// Times out only while the number does not fall.
Status AwaitNoLeaders(Session& session, StoreId store) {
  for (Countdown countdown(session);;) {
    ORRERY_ASSIGN_OR_RETURN(const ClusterFindings findings, SurveyCluster(session));
    const StoreFindings* found = findings.Find(store);
    if (found == nullptr || found->activity() == nullptr) {
      return Status(StatusCode::kUnavailable, "store " + ToString(store) + " is in maintenance, but no longer answers");
    }
    uint64_t leaders = 0;
    for (const clusterpb::ReplicaSet& set : found->activity()->replica_sets()) leaders += set.led() ? set.regions() : 0;
    if (leaders == 0) return Status::Ok();
    countdown.Note(leaders);
    if (PauseBeforeNextSurvey(session)) continue;
    return Status(StatusCode::kTimeout,
                  fmt::format("store {} is in maintenance, but still has {} leaders that no other store takes; see "
                              "`ctl health`",
                              store.value(), leaders));
  }
}

Status AskForMaintenance(Session& session, StoreId store, bool on) {
  clusterpb::MaintenanceRequest request;
  request.set_on(on);
  Status set;
  do {  // It may have just been started.
    set = session.rpc
              .Call(Endpoint{NodeIdOf(store)}, ClusterMethod::kMaintenance, request.SerializeAsString(), session.until)
              .status();
  } while (IsRetryable(set.code()) && PauseBeforeNextSurvey(session));
  if (set.code() == StatusCode::kVersionMismatch) {
    return Status(StatusCode::kVersionMismatch,
                  "store " + ToString(store) + " runs a release without a maintenance mode");
  }
  return set.Wrap("store " + ToString(store));
}

/// Asks all at once, so that one that is down does not keep the others from hearing of it. The first failure names
/// the stores that have changed. Suspends.
Status AskAllForMaintenance(Session& session, const std::vector<StoreId>& stores, bool on) {
  std::vector<Status> answers(stores.size());
  TaskGroup tasks(session.runtime.domain, "maintenance", stores.size());
  for (size_t i = 0; i < stores.size(); ++i) {
    tasks.Spawn({"store", i}, [&, i] { answers[i] = AskForMaintenance(session, stores[i], on); });
  }
  tasks.JoinAll();
  const auto failure = std::ranges::find_if_not(answers, &Status::ok);
  if (failure == answers.end()) return Status::Ok();
  std::string message(failure->message());
  for (size_t i = 0; i < stores.size(); ++i) {
    if (answers[i].ok()) message += fmt::format("; store {} is {}in maintenance", stores[i].value(), on ? "" : "not ");
  }
  return Status(failure->code(), message);
}

/// As StoppingWith, without the other stores of the machine that the cluster does not have. To begin a maintenance,
/// those that are known to be down are left out too, since they lead nothing. Suspends.
Result<std::vector<StoreId>> StoresToMaintain(Session& session, StoreId store, bool begins) {
  ORRERY_ASSIGN_OR_RETURN(const ClusterFindings findings, SurveyWithStore(session, store));
  std::vector<StoreId> stores = StoppingWith(session.cluster, findings, store);
  std::erase_if(stores, [&](StoreId other) {
    const StoreFindings* const found = findings.Find(other);
    if (other == store || (found != nullptr && found->reached.ok())) return false;
    const bool is_down = found != nullptr && (found->overview.condition() == StoreCondition::kSilent ||
                                              found->overview.condition() == StoreCondition::kDown);
    const bool is_unknown = findings.IsUnknownToPd(other) && !session.cluster.placement.Has(other);
    if (!is_unknown && !(begins && is_down)) return false;
    Print(stderr, "warning: store {} is skipped, because it is {}\n", other.value(),
          is_unknown ? "not registered" : "down");
    return true;
  });
  return stores;
}

Status SetMaintenance(Session& session, HealthArguments& arguments) {
  ORRERY_ASSIGN_OR_RETURN(const NamedStore named, FindNamedStore(session, arguments.store));
  const StoreId store = named.id;
  ORRERY_ASSIGN_OR_RETURN(const std::vector<StoreId> stores, StoresToMaintain(session, store, !arguments.end));
  ORRERY_RETURN_IF_ERROR(AskAllForMaintenance(session, stores, !arguments.end));
  const bool waits = !arguments.end && !arguments.no_wait;
  for (size_t i = 0; waits && i < stores.size(); ++i) ORRERY_RETURN_IF_ERROR(AwaitNoLeaders(session, stores[i]));
  if (session.json) {
    Print("{}\n", DumpJson({{"store", store.value()}, {"maintenance", !arguments.end}}));
  } else {
    Print("store {} is {}in maintenance{}\n", store.value(), arguments.end ? "not " : "",
          waits ? " and leads nothing" : "");
  }
  return Status::Ok();
}

}  // namespace

Result<ClusterFindings> SurveyCluster(Session& session) {
  std::optional<PdClient> pd;
  if (!session.cluster.placement.members.empty()) pd.emplace(session.runtime, session.rpc, WhomToAsk(session.cluster));
  ClusterSurvey survey({.runtime = session.runtime,
                        .store = nullptr,
                        .rpc = session.rpc,
                        .pd = pd ? &*pd : nullptr,
                        .patience = std::min(ClusterSurvey::kPatience, session.timeout / 2)});
  survey.Run();
  ClusterFindings findings = survey.findings();
  for (const ClusterStore& store : session.cluster.stores) {
    // Members of the placement driver are known as its voters.
    if (session.cluster.placement.Has(store.id) || !store.stores_data) continue;
    findings.listed.push_back({.id = store.id, .is_further_shard = store.shard > 0});
  }
  // Such a caller must not be told that stores are down.
  if (IsAccessDenied(findings.pd_reached)) return findings.pd_reached;
  for (const StoreFindings& store : findings.stores) {
    if (IsAccessDenied(store.reached)) return store.reached;
  }
  return findings;
}

void AddHealthCommands(CLI::App& control, Action& action) {
  const auto arguments = std::make_shared<HealthArguments>();
  const auto add = [&](CLI::App& noun, const char* name, const char* help,
                       Status (*command)(Session&, HealthArguments&)) {
    CLI::App* verb = noun.add_subcommand(name, help);
    AddSessionOptions(*verb, arguments->session);
    verb->callback([arguments, &action, command] {
      action = [arguments, command] {
        if (arguments->is_local) return CheckLocalStop(arguments->session, arguments->store, arguments->wait);
        arguments->session.awaits_stores = arguments->wait;
        const int code = RunSession(arguments->session, [&](Session& session) { return command(session, *arguments); });
        return code == kExitOk ? arguments->exit_code : code;
      };
    });
    return verb;
  };
  add(control, "health", "List the cluster's problems with their remedies; exits with 7 if degraded, 8 if critical",
      PrintHealth)
      ->add_flag("--wait", arguments->wait, "Wait until it is healthy, up to --timeout");
  CLI::App& store = *control.get_subcommand("store");
  CLI::App* can_stop = add(
      store, "can-stop", "Check that every region keeps a majority without a store; exits with 6 if not", CheckCanStop);
  can_stop->add_flag("--wait", arguments->wait, "Wait until it does, up to --timeout");
  can_stop->add_flag("--local", arguments->is_local,
                     "For a stop hook: let the store on this machine judge, which needs no name server");
  CLI::App* maintenance =
      add(store, "maintenance", "Keep leaders off a store, also across its restarts", SetMaintenance);
  maintenance->add_flag("--end", arguments->end, "Let it lead again");
  maintenance->add_flag("--no-wait", arguments->no_wait, "Do not wait until it leads nothing")->excludes("--end");
  for (CLI::App* verb : {can_stop, maintenance}) AddNamedStoreOption(*verb, arguments->store);
}

}  // namespace orrery::cli
