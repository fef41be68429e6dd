#include <nlohmann/json.hpp>

#include "cli/common/json_bytes.h"
#include "cli/common/output.h"
#include "cli/common/table.h"
#include "cli/ctl/placement_control.h"
#include "client/keyspace_client.h"

namespace orrery::cli {
namespace {

Status Show(const PdSession& session, const KeyspaceList& list, const KeyspaceDeletions& deletions) {
  nlohmann::json all = nlohmann::json::array();
  Table table({"keyspace", "number", "state"});
  for (const KeyspaceOverview& keyspace : list.keyspaces) {
    const char* const state = deletions.Find(keyspace.id) == nullptr ? "active" : "deleting";
    all.push_back({{"keyspace", keyspace.name}, {"number", keyspace.id}, {"state", state}});
    table.Add({keyspace.name, std::to_string(keyspace.id), state});
  }
  Print("{}", session.json() ? DumpJson(all) + "\n" : table.ToString());
  return Status::Ok();
}

/// The change is made, so the command succeeds even if the states cannot be learned.
Status ShowAfterChange(const PdSession& session, const KeyspaceList& list) {
  return Show(session, list, ListKeyspaceDeletions(session.pd, session.until()).value_or(KeyspaceDeletions()));
}

Status ListKeyspaces(const PdSession& session) {
  // In this order, a deletion that ends between the two requests is not shown as active.
  ORRERY_ASSIGN_OR_RETURN(const KeyspaceDeletions deletions, ListKeyspaceDeletions(session.pd, session.until()));
  ORRERY_ASSIGN_OR_RETURN(const KeyspaceList list, session.Ask<KeyspaceList>(PdAdminMethod::kKeyspaces));
  return Show(session, list, deletions);
}

Status CreateKeyspace(const PdSession& session) {
  const KeyspaceOverview wanted{.name = session.arguments.keyspace};
  ORRERY_ASSIGN_OR_RETURN(const KeyspaceList list,
                          session.Ask<KeyspaceList>(PdAdminMethod::kCreateKeyspace, EncodePd(wanted)));
  return ShowAfterChange(session, list);
}

Status DeleteKeyspaceNamed(const PdSession& session) {
  Session& own = session.session;
  ORRERY_ASSIGN_OR_RETURN(const KeyspaceOverview keyspace,
                          FindKeyspace(session.pd, session.arguments.keyspace, session.until()));
  ORRERY_ASSIGN_OR_RETURN(const KeyspaceList left,
                          DeleteKeyspace(own.runtime, own.rpc, session.pd, own.client_options(), keyspace,
                                         StepDeadlines(own, "deleting, steps done:")));
  return ShowAfterChange(session, left);
}

}  // namespace

void AddKeyspaceCommands(CLI::App& control, Action& action, const std::shared_ptr<PdArguments>& arguments) {
  CLI::App* noun = control.add_subcommand("keyspace", "Manage keyspaces (TiKV's API V2)");
  noun->require_subcommand(1);
  AddPdCommand(*noun, action, arguments, "list", "List the keyspaces", ListKeyspaces);
  AddPdCommand(*noun, action, arguments, "create", "Create a keyspace", CreateKeyspace)
      ->add_option("name", arguments->keyspace, "Letters, digits, \"_\" and \"-\"")
      ->required();
  AddPdCommand(*noun, action, arguments, "delete", "Delete a keyspace with all its data", DeleteKeyspaceNamed)
      ->add_option("name", arguments->keyspace, "Name of the keyspace")
      ->required();
}

}  // namespace orrery::cli
