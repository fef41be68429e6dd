#include <map>
#include <nlohmann/json.hpp>

#include "api/pd/leader_rank.h"
#include "cli/common/checks.h"
#include "cli/common/json_bytes.h"
#include "cli/common/output.h"
#include "cli/common/table.h"
#include "cli/ctl/control.h"
#include "cli/ctl/placement_control.h"
#include "client/admin_client.h"
#include "client/inspect.h"
#include "client/kv_client.h"
#include "runtime/fiber/change_scope.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "server/store_config.h"

namespace orrery::cli {
namespace {

/// Works on the Raft group of the placement driver itself.
Status WithDriver(const PdSession& session, const std::function<Status(AdminClient&)>& body) {
  // Who holds the driver may have changed since the file was written; the placement driver knows.
  ORRERY_ASSIGN_OR_RETURN(const PdOverview overview, session.pd.Overview(session.until()));
  ClientOptions options = session.session.client_options();
  options.stores = {session.pd.believed_leader()};
  for (const StoreOverview& store : overview.stores) {
    if (store.condition() != StoreCondition::kTombstone && store.store != options.stores.front())
      options.stores.push_back(store.store);
  }
  KvClient kv(session.session.runtime, session.session.rpc, options);
  AdminClient driver(session.session.runtime, session.session.rpc, kv, kPdRegion);
  return body(driver);
}

Status ListMembers(const PdSession& session) {
  return WithDriver(session, [&](AdminClient& driver) {
    return PrintMembers(session.session, driver, session.json(), session.until());
  });
}

/// The store `id` with the address that the placement driver knows; a process without data is not known there.
Result<Member> Registered(const PdSession& session, StoreId id) {
  if (!session.arguments.address.empty()) return Member{.store = id, .address = session.arguments.address};
  ORRERY_ASSIGN_OR_RETURN(const StoreDetail store,
                          session.Ask<StoreDetail>(PdAdminMethod::kShowStore, EncodePd(id.value())));
  if (store.condition() == StoreCondition::kUp) return Member{.store = id, .address = store.address};
  return Status(StatusCode::kConflict,
                "store " + ToString(id) + " cannot hold the placement driver: it is " + store.state);
}

Status Change(const PdSession& session, std::optional<StoreId> leaving, std::optional<StoreId> coming) {
  MemberWish wish{.leaving = leaving, .coming = std::nullopt, .remove_command = "ctl member remove"};
  if (coming) {
    ORRERY_ASSIGN_OR_RETURN(wish.coming, Registered(session, *coming));
  }
  return WithDriver(session,
                    [&](AdminClient& driver) { return ChangeMembers(session.session, driver, wish, session.until()); });
}

/// Timestamps pause during a transfer, so none begins that would fail or be undone.
Status CheckSuccessor(const PdSession& session, StoreId from, StoreId to) {
  const ProcessInfos infos =
      InspectProcesses(session.session.runtime, session.session.rpc, {from, to}, session.until());
  const Result<clusterpb::ProcessInfo>& successor = infos.at(to);
  if (successor.code() == StatusCode::kVersionMismatch) return Status::Ok();
  ORRERY_RETURN_IF_ERROR(successor.status().Wrap("store " + ToString(to)));
  const uint32_t rank = successor->fitness().leader_rank();
  if (!infos.at(from).ok() || rank <= infos.at(from)->fitness().leader_rank()) return Status::Ok();
  return Status(StatusCode::kConflict,
                fmt::format("store {} {}, and would hand the leadership back", to.value(), LeaderRankReason(rank)));
}

/// Until the store leads. A transfer is abandoned if its target is behind, so it is asked for again.
Status TransferDriver(const PdSession& session) {
  constexpr Duration kTransferPoll = milliseconds(200);
  const StoreId to(session.arguments.store);
  Runtime& runtime = session.session.runtime;
  ChangeScope transfers;
  return transfers.Conclude(WithDriver(session, [&](AdminClient& driver) -> Status {
    while (true) {
      ORRERY_ASSIGN_OR_RETURN(const MembersResponse now, driver.Members(session.until()));
      if (now.leader_store == to) return PrintMembers(session.session, driver, session.json(), session.until());
      if (std::ranges::count(now.members, to, &Member::store) == 0) {
        return Status(StatusCode::kNotMember, "store " + ToString(to) + " is not a member of the placement driver");
      }
      ORRERY_RETURN_IF_ERROR(CheckSuccessor(session, now.leader_store, to));
      ORRERY_RETURN_IF_ERROR(driver.TransferLeader(to, session.until()));
      runtime.scheduler.SleepFor(kTransferPoll);
    }
  }));
}

/// A member of the cluster as people see it.
struct Row {
  std::string state;
  std::string address;
  bool holds_driver = false;
};

}  // namespace

Status ListCluster(const PdSession& session) {
  ORRERY_ASSIGN_OR_RETURN(const PdOverview overview, session.pd.Overview(session.until()));
  MembersResponse drivers;
  const Status asked = WithDriver(session, [&](AdminClient& driver) -> Status {
    ORRERY_ASSIGN_OR_RETURN(drivers, driver.Members(session.until()));
    return Status::Ok();
  });
  ORRERY_RETURN_IF_ERROR(asked);
  std::map<StoreId, Row> rows;
  for (const StoreOverview& store : overview.stores) {
    if (store.condition() != StoreCondition::kTombstone)
      rows[store.store] = {.state = store.state, .address = store.address};
  }
  for (const Member& member : drivers.members) {
    const auto [row, is_no_store] = rows.try_emplace(member.store, Row{"holds no data", member.address});
    row->second.holds_driver = true;
  }
  Table table({"store", "state", "driver", "address"});
  nlohmann::json members = nlohmann::json::array();
  for (const auto& [store, row] : rows) {
    const std::string driver = store == drivers.leader_store ? "leads" : "holds";
    table.Add({ToString(store), row.state, row.holds_driver ? driver : "", row.address});
    members.push_back(
        {{"store", store.value()}, {"state", row.state}, {"holds_driver", row.holds_driver}, {"address", row.address}});
  }
  const nlohmann::json all = {{"leader_store", drivers.leader_store.value()}, {"members", members}};
  Print("{}", session.json() ? DumpJson(all) + "\n" : table.ToString());
  return Status::Ok();
}

void AddMemberCommands(CLI::App& control, Action& action, const std::shared_ptr<PdArguments>& arguments) {
  CLI::App* noun = control.add_subcommand("member", "Manage the members of the placement driver");
  noun->require_subcommand(1);
  const auto add = [&](const char* name, const char* help, PdCommand command) {
    return AddPdCommand(*noun, action, arguments, name, help, std::move(command));
  };
  add("list", "List the members and their leader", ListMembers);
  CLI::App* join = add("add", "Add a store's process as a member", [](const PdSession& session) {
    return Change(session, std::nullopt, StoreId(session.arguments.store));
  });
  CLI::App* leave = add("remove", "Remove a member; its store keeps running", [](const PdSession& session) {
    return Change(session, StoreId(session.arguments.store), std::nullopt);
  });
  CLI::App* replace = add("replace", "Replace a member in one change", [](const PdSession& session) {
    return Change(session, StoreId(session.arguments.old_store), StoreId(session.arguments.store));
  });
  CLI::App* transfer = add("transfer", "Make a member the leader", TransferDriver);
  for (CLI::App* verb : {join, leave, replace, transfer})
    AddStoreOption(*verb, arguments->store, "--store", "Id of the store");
  for (CLI::App* verb : {join, replace}) {
    verb->add_option("--address", arguments->address, "Address of a process that holds no data (orrery pd)")
        ->check(AddressCheck());
  }
  AddStoreOption(*replace, arguments->old_store, "--old", "Id of the store whose process is removed");
}

}  // namespace orrery::cli
