#include "cli/ctl/init_control.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>

#include "cli/common/json_bytes.h"
#include "cli/common/output.h"
#include "cli/common/pd_session.h"
#include "cli/common/session.h"
#include "cli/ctl/upgrade_control.h"
#include "client/await_serving.h"
#include "client/backup/spread.h"
#include "runtime/base/escape.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/retry.h"
#include "runtime/runtime.h"
#include "server/join/founding.h"
#include "server/store_config.h"

namespace orrery::cli {
namespace {

struct InitArguments {
  SessionOptions session;
  bool if_new = false;
  bool no_wait = false;
  bool wait_for_all = false;
  bool no_finalize = false;
};

constexpr char kNotServing[] =
    "the cluster is initialised but does not serve yet (repeat this command to wait longer, or give --no-wait)";

/// How long `ctl init` gives a listed store to show that it is running.
constexpr Duration kStartGrace = seconds(3);

/// The listed stores that answer within kStartGrace. Warns of the others.
std::vector<StoreId> RunningStores(Session& session) {
  const Instant now = session.runtime.clock.Now();
  const Deadline grace = Deadline::After(now, std::min(kStartGrace, (session.until.at() - now) / 2));
  const std::vector<StoreId>& founders = session.cluster.placement.members;
  std::set<StoreId> running(founders.begin(), founders.end());
  std::vector<Task> probes;
  for (const ClusterStore& store : session.cluster.stores) {
    probes.push_back(session.runtime.domain.Spawn("probe", [&, id = store.id] {
      const auto runs = [&] { return running.contains(id) || session.admin.Identify(id, grace).ok(); };
      if (PollUntil(session.runtime, milliseconds(25), grace, runs)) running.insert(id);
    }));
  }
  for (Task& probe : probes) probe.Join();
  for (const ClusterStore& store : session.cluster.stores) {
    if (!running.contains(store.id)) Print(stderr, "warning: store {} is not running yet\n", store.id.value());
  }
  return {running.begin(), running.end()};
}

/// Scripts may initialise the placement driver first and start the stores afterwards, so only running stores count.
Status AwaitListedStores(Session& session, bool all) {
  const ClusterConfig& cluster = session.cluster;
  ClientOptions options = session.client_options();
  std::vector<StoreId> drivers;
  if (!cluster.placement.members.empty()) options.stores = drivers = WhomToAsk(cluster);
  if (!drivers.empty() && !all) {
    options.stores = RunningStores(session);
    const auto holds_data = [&](StoreId store) { return cluster.Find(store)->stores_data; };
    if (std::count_if(options.stores.begin(), options.stores.end(), holds_data) < cluster.placement.replicas) {
      Print(stderr, "warning: the cluster serves only once {} stores are running; --wait-for-all waits for that\n",
            cluster.placement.replicas);
      return Status::Ok();
    }
  }
  return AwaitServing(session.runtime, session.rpc, options, drivers, session.until).Wrap(kNotServing);
}

void WarnNotFinal(const Status& why) {
  if (why.ok()) return;
  const bool may_repeat = why.code() != StatusCode::kVersionMismatch;
  Print(stderr, "warning: the cluster version is not final; {}: {}\n",
        may_repeat ? "repeat this command" : "see `ctl upgrade status`", EscapeLine(why.message()));
}

/// A cluster that cannot be finalized, because a store runs an older program for instance, still works.
void FinishListedFounding(Session& session, const joining::Completion& completion) {
  const Instant now = session.runtime.clock.Now();
  PdClient pd(session.runtime, session.rpc, WhomToAsk(session.cluster));
  WarnNotFinal(joining::FinishFounding({session.runtime, session.rpc}, session.admin,
                                       session.cluster.placement.members.empty() ? nullptr : &pd, completion,
                                       Deadline::After(now, (session.until.at() - now) / 2)));
}

/// Without a record of the founding this may be an upgrade that can still be rolled back, so the operator decides.
void WarnUnlessFinalized(Session& session) {
  const Deadline soon = session.until.Earlier(Deadline::After(session.runtime.clock.Now(), kStartGrace));
  if (IsKnownFinalized(session, soon)) return;
  Print(stderr,
        "warning: the cluster version may not be final; see `ctl upgrade status`. If the cluster was created with "
        "--no-finalize, finish it with `ctl upgrade finalize`{}\n",
        session.cluster.placement.members.empty() ? "" : " and `ctl config set adapt_raw=true`");
}

Status SplitAtListedKeys(Session& session) {
  const std::vector<Bytes> rows(session.cluster.split_rows.begin(), session.cluster.split_rows.end());
  PdClient pd(session.runtime, session.rpc, WhomToAsk(session.cluster));
  return Retry(session.runtime, Backoff::Every(milliseconds(100)), session.until, [&]() -> NextTry {
    if (backup::SpreadRegions(session.runtime, pd, rows)) return Status::Ok();
    return NextTry::Later(
        {StatusCode::kTimeout,
         "the cluster is initialised, but not split at all of its split keys yet (repeat this command with --if-new)"});
  });
}

void PrintInitialised(const InitArguments& arguments, ClusterId cluster, size_t stores, bool existed) {
  if (arguments.session.json) {
    Print("{}\n", DumpJson({{"cluster", cluster.value()}, {"stores", stores}}));
  } else if (existed) {
    Print("cluster {} already exists\n", cluster.value());
  } else {
    Print("cluster {} is initialised with {} stores\n", cluster.value(), stores);
  }
}

/// Where there is a placement driver, its members begin, and the others register with it.
Status InitFromFile(Session& session, const InitArguments& arguments) {
  const PlacementConfig& placement = session.cluster.placement;
  joining::Completion completion{.cluster = session.cluster.cluster, .stores = {}, .finalizes = !arguments.no_finalize};
  std::vector<Member> founders;
  std::vector<StoreId> others;
  for (const ClusterStore& store : session.cluster.stores) {
    if (placement.members.empty() || placement.Has(store.id)) {
      founders.push_back(Member{.store = store.id, .address = store.address});
      completion.stores.push_back(store.id);
    } else {
      others.push_back(store.id);
    }
  }
  const joining::ClusterLine line{session.runtime, session.rpc};
  ORRERY_ASSIGN_OR_RETURN(const bool is_new, session.admin.IsNewCluster(founders, others, session.until));
  if (is_new && completion.finalizes) {
    ORRERY_RETURN_IF_ERROR(joining::BeginFounding(line, completion.cluster, completion.stores, session.until));
  }
  const Status initialised = session.admin.Initialise(session.cluster.cluster, founders, session.until);
  const bool existed = arguments.if_new && initialised.code() == StatusCode::kAlreadyExists;
  if (!existed) ORRERY_RETURN_IF_ERROR(initialised);
  const bool finishes = (is_new && !existed) || joining::IsFoundingUnfinished(line, completion.stores, session.until);
  if (finishes) FinishListedFounding(session, completion);
  if (!arguments.no_wait) ORRERY_RETURN_IF_ERROR(AwaitListedStores(session, arguments.wait_for_all));
  if (!finishes && !arguments.no_finalize && !arguments.no_wait) WarnUnlessFinalized(session);
  if (!session.cluster.split_rows.empty() && arguments.no_wait) {
    Print(stderr, "warning: with --no-wait the split keys are not applied; `ctl init --if-new` does that later\n");
  } else if (!session.cluster.split_rows.empty()) {
    ORRERY_RETURN_IF_ERROR(SplitAtListedKeys(session));
  }
  PrintInitialised(arguments, session.cluster.cluster, session.cluster.stores.size(), existed);
  return Status::Ok();
}

Status InitAtEndpoints(Runtime& runtime, joining::Dialer& dialer, const std::vector<std::string>& endpoints,
                       const InitArguments& arguments) {
  const auto deadline = [&] { return Deadline::After(runtime.clock.Now(), arguments.session.timeout()); };
  ORRERY_ASSIGN_OR_RETURN(const joining::FoundedCluster founded,
                          joining::FoundCluster(runtime, dialer, endpoints, !arguments.no_finalize, deadline()));
  WarnNotFinal(founded.not_finalized);
  if (!founded.existed && founded.endpoints < 3) {
    Print(stderr,
          "warning: with fewer than three endpoints, the data does not survive the loss of a store unless "
          "placement.replicas is set; once three stores have joined, run `ctl config set replicas=3`\n");
  }
  if (!arguments.no_wait) {
    const Status serves = joining::AwaitEndpoints(runtime, dialer, founded.cluster, endpoints, deadline());
    ORRERY_RETURN_IF_ERROR(serves.Wrap(kNotServing));
  }
  PrintInitialised(arguments, founded.cluster, founded.endpoints, founded.existed);
  return Status::Ok();
}

int RunInit(const InitArguments& arguments) {
  if (arguments.session.endpoints.empty()) {
    return RunSession(arguments.session, [&](Session& session) { return InitFromFile(session, arguments); });
  }
  return RunAtEndpoints(arguments.session,
                        [&](Runtime& runtime, joining::Dialer& dialer, const std::vector<std::string>& endpoints) {
                          return InitAtEndpoints(runtime, dialer, endpoints, arguments);
                        });
}

}  // namespace

void AddInitCommand(CLI::App& control, Action& action) {
  const auto arguments = std::make_shared<InitArguments>();
  CLI::App* init = control.add_subcommand(
      "init", "Initialize a cluster of the stores at --endpoints or in the file, and wait until it is ready");
  AddSessionOptions(*init, arguments->session);
  init->add_flag("--wait-for-all", arguments->wait_for_all, "Also wait for listed stores that are not running yet");
  init->add_flag("--no-wait", arguments->no_wait, "Do not wait until it serves")->excludes("--wait-for-all");
  init->add_flag("--if-new", arguments->if_new, "Succeed if the cluster is already initialized, whatever its members");
  init->add_flag("--no-finalize", arguments->no_finalize, "Keep cluster version 1, so that older programs can join");
  init->footer("With --endpoints, every endpoint must answer, and the first three found the cluster. Safe to repeat.");
  init->callback([arguments, &action] { action = [arguments] { return RunInit(*arguments); }; });
}

}  // namespace orrery::cli
