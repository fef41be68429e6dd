#include "cli/ctl/control.h"

#include <fmt/core.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>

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
#include "cli/ctl/init_control.h"
#include "cli/ctl/maintenance_control.h"
#include "cli/ctl/placement_control.h"
#include "cli/ctl/reconcile_control.h"
#include "cli/ctl/upgrade_control.h"
#include "client/state_hashes.h"
#include "runtime/clock.h"
#include "runtime/fiber/change_scope.h"
#include "server/store_config.h"

namespace orrery::cli {
namespace {

struct ControlArguments {
  SessionOptions session;
  uint64_t store = 0;
  uint64_t old_store = 0;
  std::string address;
};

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
  ChangeScope change;
  ORRERY_RETURN_IF_ERROR(admin.ChangeMembers(std::move(add), std::move(remove), deadline));
  return change.Conclude(PrintMembers(session, admin, session.json, deadline));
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

  AddInitCommand(*control, action);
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
  AddReconcileCommand(*control, action);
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
