#include <sys/wait.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <chrono>
#include <csignal>
#include <filesystem>
#include <memory>
#include <nlohmann/json.hpp>

#include "cli/common/cluster_file.h"
#include "cli/common/commands.h"
#include "cli/common/exit_code.h"
#include "cli/common/json_bytes.h"
#include "cli/common/log_options.h"
#include "cli/common/output.h"
#include "cli/serve/shard_folders.h"
#include "cli/serve/spawn_self.h"
#include "runtime/base/bytes.h"
#include "runtime/real/address.h"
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

/// Runs the stores of one machine, and restarts those that end. Signals are blocked and taken one at a time.
class HostSupervisor {
 public:
  HostSupervisor(HostArguments arguments, const std::vector<ClusterStore>& stores) : arguments_(std::move(arguments)) {
    for (const ClusterStore& store : stores) {
      stores_.push_back({.id = store.id, .directory = store.data_directory, .is_further_shard = store.shard > 0});
      if (store.shard > 0 || store.data_directory.empty()) continue;
      for (const std::filesystem::path& folder : UnusedShardFolders(store.data_directory, store.shards)) {
        Warn(
            fmt::format("{} is not served, because store {} has shards = {}. Raise that again, or delete the folder if "
                        "its store was removed",
                        folder.native(), store.id.value(), store.shards));
      }
    }
  }

  /// Returns once no store runs: after SIGINT or SIGTERM, or because each was refused its start.
  int Run() {
    sigset_t signals;
    sigemptyset(&signals);
    for (const int signal : {SIGCHLD, SIGINT, SIGTERM, SIGHUP}) sigaddset(&signals, signal);
    pthread_sigmask(SIG_BLOCK, &signals, nullptr);
    while (std::ranges::any_of(stores_, [](const Process& store) { return store.pid > 0 || store.wanted; })) {
      StartDueStores();
      const timespec second{.tv_sec = 1, .tv_nsec = 0};
      const int signal = sigtimedwait(&signals, nullptr, &second);
      if (signal > 0 && signal != SIGCHLD) Forward(signal == SIGHUP ? SIGHUP : SIGTERM);
      Reap();
    }
    for (const Process& store : stores_) FolderOf(store);  // For the marks of those that have just been created.
    return exit_code_;
  }

 private:
  using Time = std::chrono::steady_clock::time_point;
  struct Process {
    StoreId id;
    std::filesystem::path directory;
    bool is_further_shard = false;
    pid_t pid = -1;
    bool wanted = true;
    bool has_run = false;
    Time start_at = {};
  };

  static ShardFolder FolderOf(const Process& store) {
    return store.is_further_shard && !store.directory.empty() ? LookAtShardFolder(store.directory)
                                                              : ShardFolder::kThere;
  }

  void StartDueStores() {
    for (Process& store : stores_) {
      const ShardFolder folder = FolderOf(store);
      if (store.pid > 0 || !store.wanted || Time::clock::now() < store.start_at) continue;
      if (folder == ShardFolder::kAwaitsFirst) {
        const auto is_first = [&](const Process& other) {
          return other.directory / "" == store.directory.parent_path() / "";
        };
        store.wanted = std::ranges::find_if(stores_, is_first)->wanted;
        continue;
      }
      if (folder == ShardFolder::kLost) {
        store.wanted = false;
        exit_code_ = kExitRefused;
        Warn(fmt::format("store {} stays down: {} is missing. Put it back, or if it is lost for good, delete {}",
                         store.id.value(), store.directory.native(), MarkOfShardFolder(store.directory).native()));
        continue;
      }
      std::vector<std::string> words = {"store",
                                        "--config",
                                        arguments_.config_path,
                                        "--id",
                                        ToString(store.id),
                                        "--log-level",
                                        arguments_.log_level,
                                        "--log-format",
                                        arguments_.log_format};
      if ((!std::exchange(store.has_run, true) && arguments_.is_new) || folder == ShardFolder::kNew)
        words.emplace_back("--new");
      if (!arguments_.slow_log_path.empty())
        words.push_back("--slow-log-file=" + arguments_.slow_log_path + "." + ToString(store.id));
      if (arguments_.heap_profile) words.emplace_back("--heap-profile");
      store.pid = SpawnSelf(std::move(words));
    }
  }

  void Forward(int signal) {
    for (Process& store : stores_) {
      store.wanted &= signal != SIGTERM;
      if (store.pid > 0) kill(store.pid, signal);
    }
  }

  void Reap() {
    for (Process& store : stores_) {
      int status = 0;
      if (store.pid <= 0 || waitpid(store.pid, &status, WNOHANG) <= 0) continue;
      store.pid = -1;
      store.start_at = Time::clock::now() + std::chrono::seconds(1);
      if (!store.wanted) continue;
      const int code = WIFEXITED(status) ? WEXITSTATUS(status) : kExitUnavailable;
      store.wanted = code != kExitUsage && code != kExitRefused;  // Trying again would not help.
      if (!store.wanted) exit_code_ = code;
      Warn(fmt::format("store {} ended ({}) and {}", store.id.value(), DescribeExit(status),
                       store.wanted ? "is started again" : "stays down"));
    }
  }

  void Warn(const std::string& message) const {
    const nlohmann::json line = {{"level", "warn"}, {"process", "host"}, {"message", message}};
    Print(stderr, "{}\n", arguments_.log_format == "json" ? DumpJson(line) : "orrery: " + message);
  }

  HostArguments arguments_;
  std::vector<Process> stores_;
  int exit_code_ = kExitOk;
};

/// Shards listen in a way that lets the shards of any other cluster join them, and take half of their clients.
Status CheckSharedPortIsFree(const ClusterStore& store) {
  boost::asio::io_context io;
  for (const auto& [door, address] : store.doors) {
    if (store.shards == 1 || !IsRedisDoor(door)) continue;
    if (Status bound = BindAndListen(io, address).status(); bound.code() == StatusCode::kAlreadyExists) return bound;
  }
  return Status::Ok();
}

Result<std::vector<ClusterStore>> StoresOfHost(const HostArguments& arguments) {
  ORRERY_ASSIGN_OR_RETURN(const ClusterConfig cluster, LoadClusterFile(arguments.config_path));
  std::vector<ClusterStore> stores;
  for (const ClusterStore& store : cluster.stores) {
    if (store.labels.contains("host") && store.labels.at("host") == arguments.host) stores.push_back(store);
  }
  for (const ClusterStore& store : stores) ORRERY_RETURN_IF_ERROR(CheckSharedPortIsFree(store));
  if (!stores.empty()) return stores;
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
      const Result<std::vector<ClusterStore>> stores = StoresOfHost(*arguments);
      if (stores.ok()) return HostSupervisor(*arguments, *stores).Run();
      Print(stderr, "orrery: {}\n", stores.status().ToString());
      return ExitCodeOf(stores.status());
    };
  });
}

}  // namespace orrery::cli
