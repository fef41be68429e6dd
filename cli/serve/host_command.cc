#include <CLI/CLI.hpp>
#include <memory>

#include "cli/common/cluster_file.h"
#include "cli/common/commands.h"
#include "cli/common/exit_code.h"
#include "cli/common/log_options.h"
#include "cli/common/output.h"
#include "cli/serve/supervisor.h"
#include "runtime/base/bytes.h"
#include "server/redis/cluster/door_name.h"

namespace orrery::cli {
namespace {

struct HostArguments {
  std::string config_path = DefaultClusterFile();
  std::string host;
  bool is_new = false;
  std::string log_level = "info";
  std::string log_format = "text";
  std::string slow_log_path;
  bool heap_profile = false;
};

SupervisedStore SupervisedOf(const ClusterStore& listed, const HostArguments& arguments) {
  const std::string id = ToString(listed.id);
  SupervisedStore store{.name = "store " + id,
                        .directory = listed.data_directory,
                        .shard = listed.shard,
                        .shards = listed.shards,
                        .words = {"store", "--config", arguments.config_path, "--id", id, "--log-level",
                                  arguments.log_level, "--log-format", arguments.log_format}};
  if (arguments.is_new) store.first_words = {"--new"};
  if (!arguments.slow_log_path.empty()) store.words.push_back("--slow-log-file=" + arguments.slow_log_path + "." + id);
  if (arguments.heap_profile) store.words.emplace_back("--heap-profile");
  return store;
}

Result<int> RunHost(const HostArguments& arguments) {
  ORRERY_ASSIGN_OR_RETURN(const ClusterConfig cluster, LoadClusterFile(arguments.config_path));
  std::vector<SupervisedStore> stores;
  std::vector<std::string> shared_addresses;
  for (const ClusterStore& store : cluster.stores) {
    if (!store.labels.contains("host") || store.labels.at("host") != arguments.host) continue;
    for (const auto& [door, address] : store.doors) {
      if (store.shards > 1 && IsRedisDoor(door)) shared_addresses.push_back(address);
    }
    stores.push_back(SupervisedOf(store, arguments));
  }
  if (!stores.empty()) return Supervise(std::move(stores), shared_addresses, arguments.log_format == "json");
  return Status(StatusCode::kInvalidArgument,
                arguments.config_path + " lists no store with the label host = \"" + Printable(arguments.host) + "\"");
}

}  // namespace

void AddHostCommand(CLI::App& app, Action& action) {
  const auto arguments = std::make_shared<HostArguments>();
  CLI::App* host = app.add_subcommand("host", "Run all stores and shards of one machine, each in its own process");
  host->add_option("-c,--config", arguments->config_path, "The cluster file (default: ORRERY_CONFIG)")
      ->capture_default_str();
  host->add_option("--name", arguments->host, "Run the stores whose host label has this value")->required();
  host->add_flag("--new", arguments->is_new,
                 "Create the data directories; without this flag, an empty one is an error");
  host->add_option("--slow-log-file", arguments->slow_log_path, "Each shard logs slow requests to this path plus .ID");
  host->add_flag("--heap-profile", arguments->heap_profile, "Sample allocations for /debug/pprof/heap");
  AddLogOptions(*host, arguments->log_level, arguments->log_format);
  host->callback([arguments, &action] {
    action = [arguments]() -> int {
      const Result<int> code = RunHost(*arguments);
      if (code.ok()) return *code;
      Print(stderr, "orrery: {}\n", code.status().ToString());
      return ExitCodeOf(code.status());
    };
  });
}

}  // namespace orrery::cli
