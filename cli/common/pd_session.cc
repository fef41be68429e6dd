#include "cli/common/pd_session.h"

#include <algorithm>

#include "cli/common/checks.h"
#include "server/store_config.h"

namespace orrery::cli {

std::vector<StoreId> WhomToAsk(const ClusterConfig& cluster) {
  std::vector<StoreId> stores = cluster.placement.members;
  for (const ClusterStore& store : cluster.stores) {
    if (!cluster.placement.Has(store.id)) stores.push_back(store.id);
  }
  return stores;
}

Status RunWithPd(Session& session, const PdArguments& arguments, const PdCommand& command) {
  if (session.cluster.placement.members.empty()) {
    return Status(
        StatusCode::kInvalidArgument,
        (arguments.session.endpoints.empty() ? arguments.session.config_path + " gives no store the role \"pd\": "
                                             : "") +
            "the cluster has no placement driver, and its one region is "
            "managed with ctl members, add, remove and replace");
  }
  PdClient pd(session.runtime, session.rpc, WhomToAsk(session.cluster));
  return command(PdSession{.session = session, .pd = pd, .arguments = arguments});
}

CLI::App* AddPdCommand(CLI::App& noun, Action& action, const std::shared_ptr<PdArguments>& arguments, const char* name,
                       const char* help, PdCommand command) {
  CLI::App* verb = noun.add_subcommand(name, help);
  AddSessionOptions(*verb, arguments->session);
  verb->callback([arguments, &action, command = std::move(command)] {
    action = [arguments, command] {
      return RunSession(arguments->session, [&](Session& session) { return RunWithPd(session, *arguments, command); });
    };
  });
  return verb;
}

void AddStoreOption(CLI::App& command, uint64_t& store, const char* name, const char* help) {
  command.add_option(name, store, help)->required()->check(StoreIdCheck());
}

void AddRegionOption(CLI::App& command, PdArguments& arguments) {
  command.add_option("--region", arguments.region, "Id of the region")->required()->check(RegionIdCheck());
}

}  // namespace orrery::cli
