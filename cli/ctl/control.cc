#include "cli/ctl/control.h"

#include <fmt/core.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>

#include "cli/common/checks.h"
#include "cli/common/commands.h"
#include "cli/common/exit_code.h"
#include "cli/common/json_bytes.h"
#include "cli/common/output.h"
#include "cli/common/table.h"
#include "cli/ctl/ask_each.h"
#include "cli/ctl/diagnostics_control.h"
#include "cli/ctl/health_control.h"
#include "cli/ctl/hot_control.h"
#include "cli/ctl/maintenance_control.h"
#include "cli/ctl/placement_control.h"
#include "cli/ctl/upgrade_control.h"
#include "client/await_serving.h"
#include "client/backup/spread.h"
#include "client/settings_client.h"
#include "client/state_hashes.h"
#include "runtime/base/escape.h"
#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "server/store_config.h"

namespace orrery::cli {
namespace {

struct ControlArguments {
  SessionOptions session;
  uint64_t store = 0;
  uint64_t old_store = 0;
  std::string address;
  bool if_new = false;
  bool no_wait = false;
  bool wait_for_all = false;
  bool no_finalize = false;
};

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
      while (!running.contains(id) && !grace.PassedAt(session.runtime.clock.Now())) {
        if (session.admin.Identify(id, grace).ok()) running.insert(id);
        session.runtime.scheduler.SleepFor(milliseconds(25));
      }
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
  return AwaitServing(session.runtime, session.rpc, options, drivers, session.until)
      .Wrap(
          "the cluster is initialised but does not serve yet (repeat this command to wait longer, or give --no-wait)");
}

/// Upgraded clusters keep the borders of their raw regions, on which old clients may rely; a new one need not.
void AdaptRawRegions(Session& session) {
  if (session.cluster.placement.members.empty()) return;
  PdClient pd(session.runtime, session.rpc, WhomToAsk(session.cluster));
  const Status set = ChangeSettings(pd, {{"adapt_raw", "true"}}, session.until).status();
  if (!set.ok()) Print(stderr, "warning: `ctl config set adapt_raw=true` failed: {}\n", EscapeLine(set.message()));
}

/// A cluster that cannot be finalized, because a store runs an older program for instance, still works.
void FinalizeNewCluster(Session& session) {
  const Instant now = session.runtime.clock.Now();
  const Status finalized = FinalizeUpgrade(session, Deadline::After(now, (session.until.at() - now) / 2));
  if (finalized.ok()) return AdaptRawRegions(session);
  Print(stderr, "warning: the cluster version is not final; see `ctl upgrade status`: {}\n",
        EscapeLine(finalized.message()));
}

/// Nothing tells an interrupted `ctl init` from an upgrade that may still be rolled back, so the operator decides.
void WarnUnlessFinalized(Session& session) {
  const Deadline soon = session.until.Earlier(Deadline::After(session.runtime.clock.Now(), kStartGrace));
  if (IsKnownFinalized(session, soon)) return;
  Print(stderr,
        "warning: the cluster version may not be final; see `ctl upgrade status`. If an earlier `ctl init` was "
        "interrupted, finish it with `ctl upgrade finalize`{}\n",
        session.cluster.placement.members.empty() ? "" : " and `ctl config set adapt_raw=true`");
}

Status SplitAtListedKeys(Session& session) {
  const std::vector<Bytes> rows(session.cluster.split_rows.begin(), session.cluster.split_rows.end());
  PdClient pd(session.runtime, session.rpc, WhomToAsk(session.cluster));
  while (!backup::SpreadRegions(session.runtime, pd, rows)) {
    if (session.until.PassedAt(session.runtime.clock.Now())) {
      return Status(
          StatusCode::kTimeout,
          "the cluster is initialised, but not split at all of its split keys yet (repeat this command with --if-new)");
    }
    session.runtime.scheduler.SleepFor(milliseconds(100));
  }
  return Status::Ok();
}

/// Where there is a placement driver, its members begin, and the others register with it.
Status Init(Session& session, const ControlArguments& arguments) {
  if (!arguments.session.endpoints.empty()) {
    return Status(StatusCode::kInvalidArgument, "`ctl init` needs the cluster file, which names the founding stores");
  }
  const PlacementConfig& placement = session.cluster.placement;
  std::vector<Member> stores;
  std::vector<StoreId> others;
  for (const ClusterStore& store : session.cluster.stores) {
    if (placement.members.empty() || placement.Has(store.id)) {
      stores.push_back(Member{.store = store.id, .address = store.address});
    } else {
      others.push_back(store.id);
    }
  }
  ORRERY_ASSIGN_OR_RETURN(const bool is_new, session.admin.IsNewCluster(stores, others, session.until));
  const Status initialised = session.admin.Initialise(session.cluster.cluster, stores, session.until);
  const bool existed = arguments.if_new && initialised.code() == StatusCode::kAlreadyExists;
  if (!existed) ORRERY_RETURN_IF_ERROR(initialised);
  if (is_new && !existed && !arguments.no_finalize) FinalizeNewCluster(session);
  if (!arguments.no_wait) ORRERY_RETURN_IF_ERROR(AwaitListedStores(session, arguments.wait_for_all));
  if (!is_new && !arguments.no_finalize && !arguments.no_wait) WarnUnlessFinalized(session);
  if (!session.cluster.split_rows.empty() && arguments.no_wait) {
    Print(stderr, "warning: with --no-wait the split keys are not applied; `ctl init --if-new` does that later\n");
  } else if (!session.cluster.split_rows.empty()) {
    ORRERY_RETURN_IF_ERROR(SplitAtListedKeys(session));
  }
  const uint64_t cluster = session.cluster.cluster.value();
  if (arguments.session.json) {
    Print("{}\n", DumpJson({{"cluster", cluster}, {"stores", session.cluster.stores.size()}}));
  } else if (existed) {
    Print("cluster {} already exists\n", cluster);
  } else {
    Print("cluster {} is initialised with {} stores\n", cluster, session.cluster.stores.size());
  }
  return Status::Ok();
}

std::string IdsOf(const std::vector<Member>& members) {
  std::string ids;
  for (const Member& member : members) ids += (ids.empty() ? "" : ", ") + ToString(member.store);
  return ids;
}

/// Names what a wrong id would make of the wish; a change that was begun before may be asked for again.
Status CheckWish(const MembersResponse& now, const MemberWish& wish) {
  const auto find = [&](StoreId store) {
    return std::find_if(now.members.begin(), now.members.end(), [&](const Member& m) { return m.store == store; });
  };
  if (!wish.leaving) return Status::Ok();
  const std::string leaving = ToString(*wish.leaving);
  if (find(*wish.leaving) == now.members.end()) {
    return Status(StatusCode::kNotMember, "store " + leaving + " is not a member; members are " + IdsOf(now.members));
  }
  if (!wish.coming || wish.coming->store == *wish.leaving) return Status::Ok();
  const auto place = find(wish.coming->store);
  if (place == now.members.end() || place->role != MemberRole::kVoter) return Status::Ok();
  return Status(StatusCode::kAlreadyExists, "store " + ToString(wish.coming->store) + " is a member already; `" +
                                                wish.remove_command + " --store " + leaving +
                                                "` would remove the other one");
}

/// The placement driver would take back what is done by hand.
Status CheckPlacedByHand(const Session& session) {
  if (session.cluster.placement.members.empty()) return Status::Ok();
  return Status(StatusCode::kInvalidArgument,
                "this cluster has a placement driver. A new store that is started receives replicas automatically; "
                "`ctl store drain` and `ctl store remove` take one away, `ctl region transfer` and `ctl region move` "
                "place single regions, and `ctl member` changes the members of the placement driver");
}

Status Change(Session& session, const MemberWish& wish) {
  ORRERY_RETURN_IF_ERROR(CheckPlacedByHand(session));
  return ChangeMembers(session, session.admin, wish, session.until);
}

constexpr char kRemoveCommand[] = "ctl remove";

Status AddStore(Session& session, const ControlArguments& arguments) {
  return Change(session, {.leaving = std::nullopt,
                          .coming = Member{.store = StoreId(arguments.store), .address = arguments.address},
                          .remove_command = kRemoveCommand});
}

Status RemoveStore(Session& session, const ControlArguments& arguments) {
  return Change(session,
                {.leaving = StoreId(arguments.store), .coming = std::nullopt, .remove_command = kRemoveCommand});
}

Status ReplaceStore(Session& session, const ControlArguments& arguments) {
  return Change(session, {.leaving = StoreId(arguments.old_store),
                          .coming = Member{.store = StoreId(arguments.store), .address = arguments.address},
                          .remove_command = kRemoveCommand});
}

Status Transfer(Session& session, const ControlArguments& arguments) {
  ORRERY_RETURN_IF_ERROR(CheckPlacedByHand(session));
  return session.admin.TransferLeader(StoreId(arguments.store), session.until);
}

/// kConflict if replicas differ as of one log position, kBusy if they stood at different ones.
Status CompareChecksums(const nlohmann::json& rows) {
  std::map<uint64_t, std::string> as_of;
  for (const auto& row : rows) {
    const auto [place, first] = as_of.try_emplace(row["applied"], row["checksum"]);
    if (first || row["checksum"] == place->second) continue;
    return Status(StatusCode::kConflict, fmt::format("replicas differ as of log position {}", place->first));
  }
  if (as_of.size() <= 1) return Status::Ok();
  return Status(StatusCode::kBusy,
                "the replicas were at different log positions; try again while nothing is being written");
}

Status PrintChecksums(Session& session, const ControlArguments& arguments) {
  if (!session.cluster.placement.members.empty()) {
    return RunWithPd(session, PdArguments{.session = arguments.session}, CompareRegions);
  }
  Table table({"store", "applied", "pairs", "checksum"});
  nlohmann::json rows = nlohmann::json::array();
  ORRERY_ASSIGN_OR_RETURN(const MembersResponse known, session.admin.Members(session.until));
  std::vector<StoreId> stores;
  for (const Member& member : known.members) stores.push_back(member.store);
  ORRERY_ASSIGN_OR_RETURN(const std::vector<ChecksumResponse> answers,
                          ChecksumReplicas(session.runtime, session.rpc, kFirstRegion, stores, session.until));
  for (size_t i = 0; i < stores.size(); ++i) {
    const StoreId store = stores[i];
    const ChecksumResponse& answer = answers[i];
    const std::string checksum = fmt::format("{:016x}", answer.checksum);
    table.Add({ToString(store), ToString(answer.applied), std::to_string(answer.pairs), checksum});
    rows.push_back({{"store", store.value()},
                    {"applied", answer.applied.value()},
                    {"pairs", answer.pairs},
                    {"checksum", checksum}});
  }
  Print("{}", arguments.session.json ? DumpJson(rows) + "\n" : table.ToString());
  return CompareChecksums(rows);
}

using Arguments = std::shared_ptr<ControlArguments>;

template <class Function>
CLI::App* AddCommand(CLI::App& control, const Arguments& arguments, Action& action, const char* name, const char* help,
                     Function function) {
  CLI::App* command = control.add_subcommand(name, help);
  AddSessionOptions(*command, arguments->session);
  command->callback([arguments, &action, function] {
    action = [arguments, function] {
      return RunSession(arguments->session, [&](Session& session) { return function(session, *arguments); });
    };
  });
  return command;
}

void AddStoreOptions(CLI::App& command, ControlArguments& arguments) {
  command.add_option("--store", arguments.store, "Id of the store")->required()->check(StoreIdCheck());
}

}  // namespace

nlohmann::json MemberJson(const Member& member) {
  return {{"store", member.store.value()},
          {"incarnation", fmt::format("{:016x}", member.incarnation.value())},
          {"peer", member.peer.value()},
          {"role", std::string(MemberRoleName(member.role))},
          {"address", member.address}};
}

Status ChangeMembers(Session& session, AdminClient& admin, const MemberWish& wish, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const MembersResponse now, admin.Members(deadline));
  ORRERY_RETURN_IF_ERROR(CheckWish(now, wish));
  std::vector<Member> add;
  std::vector<StoreId> remove;
  if (wish.coming) add.push_back(*wish.coming);
  if (wish.leaving) remove.push_back(*wish.leaving);
  session.store_tracker.Cancel();  // A new member must answer at the given address, not at one that the cluster knows.
  ORRERY_RETURN_IF_ERROR(admin.ChangeMembers(std::move(add), std::move(remove), deadline));
  return PrintMembers(session, admin, session.json, deadline);
}

namespace {

/// How each member is. What a member's process has promised is gone with its data directory: another process of the
/// same store is not that member, whoever counts on it. A member that has moved gets its present address.
std::vector<std::string> StatesOf(Session& session, AdminClient& admin, std::vector<Member>& members,
                                  Deadline deadline) {
  std::vector<StoreId> stores;
  for (const Member& member : members) stores.push_back(member.store);
  const auto answers = AskEach(session.runtime, admin, stores, &AdminClient::Identify,
                               deadline.Earlier(Deadline::After(session.runtime.clock.Now(), kStatusPatience)));
  std::vector<std::string> states;
  for (size_t i = 0; i < members.size(); ++i) {
    const bool same = answers[i].ok() && answers[i]->incarnation == members[i].incarnation;
    if (same) members[i].address = answers[i]->address;
    states.push_back(!answers[i].ok() ? "down: " + answers[i].status().ToString()
                     : same           ? "up"
                                      : "lost: the store now has a different data directory");
  }
  return states;
}

}  // namespace

Status PrintMembers(Session& session, AdminClient& admin, bool json, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(MembersResponse answer, admin.Members(deadline));
  const std::vector<std::string> states = StatesOf(session, admin, answer.members, deadline);
  Table table({"store", "role", "leads", "peer", "incarnation", "address", "state"});
  nlohmann::json rows = nlohmann::json::array();
  for (size_t i = 0; i < answer.members.size(); ++i) {
    const Member& member = answer.members[i];
    rows.push_back(MemberJson(member));
    rows.back()["state"] = states[i];
    table.Add({ToString(member.store), std::string(MemberRoleName(member.role)),
               member.store == answer.leader_store ? "yes" : "", ToString(member.peer),
               fmt::format("{:016x}", member.incarnation.value()), member.address, states[i]});
  }
  const nlohmann::json all = {{"leader_store", answer.leader_store.value()},
                              {"term", answer.term.value()},
                              {"joint", answer.joint},
                              {"members", rows}};
  Print("{}", json ? DumpJson(all) + "\n" : table.ToString());
  return Status::Ok();
}

Status PrintCluster(Session& session, bool json, Deadline deadline) {
  if (session.cluster.placement.members.empty()) return PrintMembers(session, session.admin, json, deadline);
  Session now = session;
  now.until = deadline;
  PdArguments arguments;
  arguments.session.json = json;
  return RunWithPd(now, arguments, ListCluster);
}

void AddControlCommands(CLI::App& app, Action& action) {
  CLI::App* control = app.add_subcommand("ctl", "Administer a cluster");
  control->require_subcommand(1);
  const auto arguments = std::make_shared<ControlArguments>();

  CLI::App* init = AddCommand(*control, arguments, action, "init",
                              "Initialize the cluster of the stores in the file, and wait until it is ready", Init);
  init->add_flag("--wait-for-all", arguments->wait_for_all, "Also wait for stores that are not running yet");
  init->add_flag("--no-wait", arguments->no_wait, "Do not wait until it serves")->excludes("--wait-for-all");
  init->add_flag("--if-new", arguments->if_new, "Succeed if the cluster is already initialized, whatever its members");
  init->add_flag("--no-finalize", arguments->no_finalize, "Keep cluster version 1, so that older programs can join");
  AddCommand(
      *control, arguments, action, "members",
      "List all processes of the cluster (`member` manages those of the placement driver)",
      [](Session& session, const ControlArguments& a) { return PrintCluster(session, a.session.json, session.until); });
  AddCommand(
      *control, arguments, action, "status", "Show the status of every store",
      [](Session& session, const ControlArguments& a) { return PrintStatus(session, a.session.json, session.until); });
  AddPlacementCommands(*control, action);
  AddHealthCommands(*control, action);
  AddDiagnosticsCommand(*control, action);
  AddHotCommands(*control, action);
  AddMaintenanceCommands(*control, action);
  AddUpgradeCommands(*control, action);
  AddCommand(*control, arguments, action, "checksum", "Compare the replicas' contents", PrintChecksums);

  CLI::App* add = AddCommand(*control, arguments, action, "add",
                             "Without a placement driver: add a new store as a member", AddStore);
  AddStoreOptions(*add, *arguments);
  add->add_option("--address", arguments->address, "host:port of the store")->required()->check(AddressCheck());

  AddStoreOptions(
      *AddCommand(*control, arguments, action, "remove", "Without a placement driver: remove a member", RemoveStore),
      *arguments);

  CLI::App* replace =
      AddCommand(*control, arguments, action, "replace",
                 "Without a placement driver: replace a member with a new store, in one change", ReplaceStore);
  AddStoreOptions(*replace, *arguments);
  replace->add_option("--old", arguments->old_store, "Id of the store to remove (may be the same id)")
      ->required()
      ->check(StoreIdCheck());
  replace->add_option("--address", arguments->address, "host:port of the new store")->required()->check(AddressCheck());

  AddStoreOptions(*AddCommand(*control, arguments, action, "transfer",
                              "Without a placement driver: transfer leadership to a store", Transfer),
                  *arguments);
}

}  // namespace orrery::cli
