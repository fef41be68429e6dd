#include <nlohmann/json.hpp>

#include "cli/common/json_bytes.h"
#include "cli/common/output.h"
#include "cli/common/table.h"
#include "cli/ctl/placement_control.h"
#include "client/keyspace_client.h"

namespace orrery::cli {
namespace {

Status Show(const PdSession& session, const KeyspaceList& list) {
  nlohmann::json all = nlohmann::json::array();
  Table table({"keyspace", "number"});
  for (const KeyspaceOverview& keyspace : list.keyspaces) {
    all.push_back({{"keyspace", keyspace.name}, {"number", keyspace.id}});
    table.Add({keyspace.name, std::to_string(keyspace.id)});
  }
  Print("{}", session.json() ? DumpJson(all) + "\n" : table.ToString());
  return Status::Ok();
}

Status ListKeyspaces(const PdSession& session) {
  ORRERY_ASSIGN_OR_RETURN(const KeyspaceList list, session.Ask<KeyspaceList>(PdAdminMethod::kKeyspaces));
  return Show(session, list);
}

Status CreateKeyspace(const PdSession& session) {
  const KeyspaceOverview wanted{.name = session.arguments.keyspace};
  ORRERY_ASSIGN_OR_RETURN(const KeyspaceList list,
                          session.Ask<KeyspaceList>(PdAdminMethod::kCreateKeyspace, EncodePd(wanted)));
  return Show(session, list);
}

Status DeleteKeyspaceNamed(const PdSession& session) {
  Session& own = session.session;
  ORRERY_ASSIGN_OR_RETURN(const KeyspaceOverview keyspace,
                          FindKeyspace(session.pd, session.arguments.keyspace, session.until()));
  ORRERY_ASSIGN_OR_RETURN(const KeyspaceList left,
                          DeleteKeyspace(own.runtime, own.rpc, session.pd, own.client_options(), keyspace,
                                         StepDeadlines(own, "deleting, requests done:")));
  return Show(session, left);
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
