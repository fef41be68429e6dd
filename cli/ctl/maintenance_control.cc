#include "cli/ctl/maintenance_control.h"

#include <CLI/CLI.hpp>
#include <memory>
#include <nlohmann/json.hpp>

#include "api/cluster_api.h"
#include "cli/common/checks.h"
#include "cli/common/json_bytes.h"
#include "cli/common/log_options.h"
#include "cli/common/output.h"
#include "cli/common/pd_session.h"
#include "cli/common/table.h"
#include "client/caller.h"
#include "runtime/address_book.h"
#include "runtime/base/escape.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/retry.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/fiber/task_group.h"
#include "runtime/runtime.h"
#include "server/store_config.h"

namespace orrery::cli {
namespace {

constexpr Duration kMaintenanceCallTimeout = seconds(3);
constexpr Duration kCompactionPollInterval = milliseconds(200);

struct MaintenanceArguments {
  SessionOptions session;
  uint64_t store = 0;  ///< 0: all.
  bool no_wait = false;
  std::string level;
};

/// What to print about a store that did as it was asked.
using StoreTask = std::function<Result<std::string>(StoreId, nlohmann::json& row)>;

/// The listed stores. If the cluster answers, with those that have joined since, and without those that were removed
/// and shards that have not registered yet. Suspends.
Result<std::set<StoreId>> ChosenStores(Session& session, const MaintenanceArguments& arguments) {
  std::set<StoreId> stores;
  for (const ClusterStore& store : session.cluster.stores) stores.insert(store.id);
  const StoreId chosen(arguments.store);
  if (stores.contains(chosen)) return std::set{chosen};
  const Instant now = session.runtime.scheduler.now();
  const Deadline soon = Deadline::After(now, std::min(kMaintenanceCallTimeout, (session.until.at() - now) / 2));
  if (session.cluster.placement.members.empty()) {
    const MembersResponse group = session.admin.Members(soon).value_or(MembersResponse());
    for (const Member& member : group.members) stores.insert(member.store);
  } else {
    PdClient pd(session.runtime, session.rpc, WhomToAsk(session.cluster));
    const PdOverview overview = pd.Overview(soon).value_or(PdOverview());
    for (const ClusterStore& store : session.cluster.stores) {
      if (store.shard > 0 && !overview.stores.empty()) stores.erase(store.id);
    }
    for (const StoreOverview& store : overview.stores) {
      stores.insert(store.store);
      session.runtime.addresses.AddFallback(NodeIdOf(store.store), store.address);
      if (store.condition() == StoreCondition::kTombstone) stores.erase(store.store);
    }
  }
  if (!chosen.valid()) return stores;
  if (stores.contains(chosen)) return std::set{chosen};
  return Status(StatusCode::kNotFound, "store " + ToString(chosen) + " is not known");
}

/// Runs `task` for all chosen stores at once, prints a row for each, and returns the first failure. Suspends.
Status RunOnStores(Session& session, const MaintenanceArguments& arguments, const StoreTask& task) {
  ORRERY_ASSIGN_OR_RETURN(const std::set<StoreId> stores, ChosenStores(session, arguments));
  std::map<StoreId, nlohmann::json> rows;
  std::map<StoreId, Result<std::string>> results;
  TaskGroup tasks(session.runtime.domain, "maintenance", stores.size());
  for (const StoreId store : stores) {
    tasks.Spawn({"store", store.value()}, [&, store] { results.emplace(store, task(store, rows[store])); });
  }
  tasks.JoinAll();
  Table table({"store", "result"});
  nlohmann::json all = nlohmann::json::array();
  Status failure;
  for (const auto& [store, result] : results) {
    table.Add({ToString(store), result.ok() ? *result : EscapeLine(result.status().ToString())});
    rows[store]["store"] = store.value();
    if (!result.ok()) rows[store]["error"] = result.status().ToString();
    if (!result.ok() && failure.ok()) failure = result.status().Wrap("store " + ToString(store));
    all.push_back(rows[store]);
  }
  Print("{}", session.json ? DumpJson(all) + "\n" : table.ToString());
  return failure;
}

RpcReply CallStore(Session& session, StoreId store, ClusterMethod method, const Bytes& request) {
  const Deadline soon = Deadline::After(session.runtime.scheduler.now(), kMaintenanceCallTimeout);
  return Caller(session.runtime, session.rpc).CallPastBusy(store, {method, request}, session.until.Earlier(soon));
}

Result<std::string> CompactStore(Session& session, StoreId store, bool wait, nlohmann::json& row) {
  clusterpb::CompactRequest request;
  StepDeadlines next_step(session, fmt::format("compacting store {}, steps done:", store.value()));
  Deadline until = session.until;
  uint64_t steps = 0;
  clusterpb::CompactResponse state;
  request.set_start(true);
  // Each step that the store reports extends the time, so the attempt keeps the deadline itself.
  const auto poll = [&]() -> NextTry {
    const RpcReply reply = CallStore(session, store, ClusterMethod::kCompact, request.SerializeAsString());
    request.set_start(false);
    ORRERY_RETURN_IF_ERROR(reply.status);
    ORRERY_ASSIGN_OR_RETURN(state, ParseClusterMessage<clusterpb::CompactResponse>(reply.payload));
    row["running"] = state.running();
    if (!state.running() || !wait) return Status::Ok();
    if (std::exchange(steps, state.steps()) != state.steps()) until = next_step();
    const Status late(StatusCode::kTimeout,
                      "the compaction continues, and the store logs its end; --timeout waits longer");
    return until.PassedAt(session.runtime.scheduler.now() + 2 * kCompactionPollInterval) ? late : NextTry::Later(late);
  };
  ORRERY_RETURN_IF_ERROR(Retry(session.runtime, Backoff::Every(kCompactionPollInterval), Deadline::Never(), poll));
  if (state.running()) return std::string("started");
  if (!state.failure().empty()) return Status(StatusCode::kIoError, state.failure());
  row["bytes_before"] = state.bytes_before();
  row["bytes_after"] = state.bytes_after();
  return fmt::format("compacted from {} to {} bytes", state.bytes_before(), state.bytes_after());
}

Status CompactStores(Session& session, const MaintenanceArguments& arguments) {
  return RunOnStores(session, arguments, [&](StoreId store, nlohmann::json& row) {
    return CompactStore(session, store, !arguments.no_wait, row);
  });
}

Status SetLogLevels(Session& session, const MaintenanceArguments& arguments) {
  clusterpb::LogLevelRequest request;
  request.set_level(arguments.level);
  return RunOnStores(session, arguments, [&](StoreId store, nlohmann::json& row) -> Result<std::string> {
    ORRERY_RETURN_IF_ERROR(CallStore(session, store, ClusterMethod::kLogLevel, request.SerializeAsString()).status);
    row["level"] = arguments.level;
    return "logs at level " + arguments.level;
  });
}

}  // namespace

void AddMaintenanceCommands(CLI::App& control, Action& action) {
  const auto arguments = std::make_shared<MaintenanceArguments>();
  const auto add = [&](const char* name, const char* help, Status (*command)(Session&, const MaintenanceArguments&)) {
    CLI::App* verb = control.add_subcommand(name, help);
    AddSessionOptions(*verb, arguments->session);
    verb->add_option("--store", arguments->store, "Only this store")->check(StoreIdCheck());
    verb->callback([arguments, &action, command] {
      action = [arguments, command] {
        return RunSession(arguments->session, [&](Session& session) { return command(session, *arguments); });
      };
    });
    return verb;
  };
  add("compact", "Rewrite the stores' files without deleted data", CompactStores)
      ->add_flag("--no-wait", arguments->no_wait, "Only start it");
  add("log-level", "Change how much the stores log, until they restart", SetLogLevels)
      ->add_option("level", arguments->level, "The new level")
      ->required()
      ->check(LogLevelCheck());
}

}  // namespace orrery::cli
