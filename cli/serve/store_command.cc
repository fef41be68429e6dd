#include <fmt/core.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <filesystem>
#include <memory>
#include <thread>

#include "api/labels.h"
#include "cli/common/certificate_files.h"
#include "cli/common/checks.h"
#include "cli/common/cluster_file.h"
#include "cli/common/commands.h"
#include "cli/common/descriptors.h"
#include "cli/common/destroy_within.h"
#include "cli/common/exit_code.h"
#include "cli/common/input_file.h"
#include "cli/common/key_flags.h"
#include "cli/common/log_options.h"
#include "cli/common/output.h"
#include "cli/serve/open_ports.h"
#include "cli/serve/this_machine.h"
#include "cli/serve/tikv_address.h"
#include "runtime/real/os_encryption.h"
#include "runtime/real/os_random.h"
#include "runtime/real/password_key.h"
#include "runtime/real/profile/allocator.h"
#include "runtime/real/profile/heap_profiler.h"
#include "runtime/real/real_disk.h"
#include "runtime/real/real_process.h"
#include "runtime/real/tls/cluster_tls.h"
#include "runtime/runtime.h"
#include "server/node.h"
#include "server/redis/cluster/door_name.h"
#include "server/store/duplicate_search.h"
#include "server/version.h"
#include "storage/damage_record.h"
#include "storage/data_format.h"

namespace orrery::cli {
namespace {

struct StoreArguments {
  std::string config_path;
  uint64_t id = 0;
  bool is_new = false;
  std::string new_marker;  ///< Empty: none.
  bool only_pd = false;    ///< `orrery pd`.
  std::string address;
  std::string listen_address;
  std::vector<std::string> labels;  ///< NAME=VALUE.
  std::string status_address;
  Doors client_addresses;  ///< Empty ones were not given.
  std::string data_directory;
  encryption::KeySource keys;  ///< Empty: those of the cluster's file.
  std::string log_path;
  std::string slow_log_path;
  bool heap_profile = false;
  std::string log_level = "info";
  std::string log_format = "text";
  uint32_t share = 0;  ///< 0: not given.
};

LogLevel LevelOf(const std::string& name) {
  if (name == "debug") return LogLevel::kDebug;
  if (name == "warn") return LogLevel::kWarn;
  return name == "error" ? LogLevel::kError : LogLevel::kInfo;
}

/// The store's own configuration; a store that is not in the file may still join with --address.
Result<StoreConfig> ConfigOf(ClusterConfig cluster, const StoreArguments& arguments) {
  const StoreId id(arguments.id);
  if (cluster.Find(id) == nullptr) {
    if (arguments.address.empty()) {
      return Status(StatusCode::kInvalidArgument,
                    fmt::format("{} lists no store {}; a store that joins needs --address and --data-dir",
                                arguments.config_path, arguments.id));
    }
    cluster.stores.push_back(ClusterStore{.id = id});
  }
  ORRERY_ASSIGN_OR_RETURN(StoreConfig config,
                          cluster.ForStore(id, arguments.is_new ? StartMode::kNew : StartMode::kExisting));
  if (!arguments.address.empty()) config.address = arguments.address;
  if (!arguments.status_address.empty()) config.status_address = arguments.status_address;
  for (const auto& [protocol, address] : arguments.client_addresses) {
    if (!address.empty()) config.doors[protocol] = address;
  }
  config.listed_doors[id] = config.doors;
  for (const std::string& label : arguments.labels) {
    const size_t equals = label.find('=');
    if (equals == std::string::npos || !IsLabelText(label.substr(0, equals)) ||
        !IsLabelText(label.substr(equals + 1))) {
      return Status(StatusCode::kInvalidArgument,
                    fmt::format("--label \"{}\" is not NAME=VALUE; each {}", Printable(label), kLabelRule));
    }
    config.placement.labels[label.substr(0, equals)] = label.substr(equals + 1);
  }
  return config;
}

/// --new-if. A start that fails before the store exists leaves the file for the next one.
void CreateIfMarked(const std::string& marker, StoreConfig& config) {
  if (std::error_code absent; marker.empty() || !std::filesystem::exists(marker, absent)) return;
  config.start = StartMode::kNew;
  config.on_directory_open = [marker]() -> Status {
    std::error_code error;
    std::filesystem::remove(marker, error);
    if (!error) return Status::Ok();
    return {StatusCode::kInvalidArgument, "--new-if: cannot remove " + marker + ": " + error.message()};
  };
}

/// What Redis' clients must say: the first line of the file that the configuration names.
Result<std::string> RedisPassword(const ClusterConfig& cluster) {
  const std::string& path = cluster.redis_password_file;
  if (path.empty()) return std::string();
  ORRERY_ASSIGN_OR_RETURN(std::string password, ReadFirstLine(path));
  if (!password.empty()) return password;
  return Status(StatusCode::kInvalidArgument, "redis.password_file: the first line of " + path + " is empty");
}

/// `orrery pd` may be started for a process that takes the driver over later, with `ctl member`.
Status CheckRoles(const StoreConfig& config, const StoreArguments& arguments) {
  if (!arguments.only_pd || !config.placement.members.empty()) return Status::Ok();
  return Status(StatusCode::kInvalidArgument,
                arguments.config_path + " gives no store the role \"pd\": the cluster has no placement driver");
}

Result<RealOptions> ProcessOptions(const ClusterConfig& cluster, const StoreConfig& config,
                                   const StoreArguments& arguments) {
  RealOptions options{.cluster = config.cluster, .node = NodeIdOf(config.store), .listen_address = config.address};
  options.data_directory = arguments.data_directory;
  if (const ClusterStore* store = cluster.Find(config.store); store != nullptr && options.data_directory.empty()) {
    options.data_directory = store->data_directory;
  }
  if (options.data_directory.empty()) {
    return Status(StatusCode::kInvalidArgument, "store " + ToString(config.store) +
                                                    " has no data directory: specify --data-dir, or data_dir in " +
                                                    arguments.config_path);
  }
  for (const ClusterStore& store : cluster.stores) options.addresses[NodeIdOf(store.id)] = store.address;
  if (!arguments.log_path.empty() && arguments.log_path == arguments.slow_log_path) {
    return Status(StatusCode::kInvalidArgument, "--slow-log-file and --log-file must be different files");
  }
  options.log = LogOptions{.level = LevelOf(arguments.log_level),
                           .path = arguments.log_path,
                           .name = "store " + ToString(config.store),
                           .json = arguments.log_format == "json",
                           .slow_path = arguments.slow_log_path};
  if (const ClusterStore* store = cluster.Find(config.store);
      store != nullptr && store->shards > 1 && config.doors.contains(kRedisDoor)) {
    options.shared_address = config.doors.at(kRedisDoor);
  }
  options.handle_signals = true;
  options.build = {.version = kVersion, .commit = ShortCommit()};
  // The placement driver keeps the process that registers last, so Raft must not count the other's acknowledgements.
  options.network.prefer_successor = !cluster.placement.members.empty();
  options.cluster_tls = TlsOptionsOf(cluster.cluster_tls, {.store = config.store});
  ORRERY_RETURN_IF_ERROR(CheckClusterTls(options.cluster_tls, options.node));  // Before it asks others with them.
  ORRERY_ASSIGN_OR_RETURN(options.encryption,
                          encryption::LoadKeys(arguments.keys.empty() ? cluster.master_keys : arguments.keys));
  options.encryption.allows_plain = cluster.allows_plain;
  const Status unlocks = encryption::CheckKeys(options.data_directory, options.encryption);
  ORRERY_RETURN_IF_ERROR(unlocks.Wrap("data directory " + options.data_directory));
  return options;
}

/// The other addresses that clients are told of are then local only by their ports.
void ListenApart(const std::string& listen_address, const StoreConfig& config, RealOptions& options) {
  options.listen_address = listen_address;
  const std::string host = listen_address.substr(0, listen_address.rfind(':'));
  for (const auto& [protocol, address] : config.doors) {
    if (protocol != kRedisDoor) options.listen_instead[address] = host + address.substr(address.rfind(':'));
  }
}

/// How many stores share this machine: those with the same label `host`, unless --share says otherwise.
uint32_t StoresOnHost(const ClusterConfig& cluster, const StoreConfig& config, const StoreArguments& arguments) {
  const auto host = config.placement.labels.find("host");
  if (arguments.share != 0 || host == config.placement.labels.end()) return std::max(arguments.share, 1U);
  return 1 + static_cast<uint32_t>(std::ranges::count_if(cluster.stores, [&](const ClusterStore& other) {
           return other.id != config.store && other.labels.contains("host") && other.labels.at("host") == host->second;
         }));
}

/// Of the client that DuplicateSearch asks with.
RealOptions SearchOptions(const ClusterConfig& cluster, StoreId store) {
  RealOptions options{.cluster = cluster.cluster, .node = NodeId(kClientNodeBit | OsRandomU64())};
  options.log.level = LogLevel::kError;
  options.cluster_tls = DialerTlsOptionsOf(cluster.cluster_tls, {.store = store});
  for (const ClusterStore& listed : cluster.stores) options.addresses[NodeIdOf(listed.id)] = listed.address;
  return options;
}

/// Runs before the store's process exists, so that one that is refused has made no directory and greeted nobody.
Status CheckIdIsFree(const ClusterConfig& cluster, const StoreConfig& config, const std::string& listen_address) {
  ORRERY_ASSIGN_OR_RETURN(std::unique_ptr<RealProcess> process,
                          RealProcess::Create(SearchOptions(cluster, config.store)));
  const Status is_free = process->RunFiber([&](Runtime& client) {
    return DuplicateSearch({.client = client, .listen_address = listen_address}, config).CheckBeforeStart();
  });
  // Its end waits for name lookups under way.
  DestroyWithin(milliseconds(200), std::move(process));
  return is_free;
}

/// `starts_again` is set if the store has ended over damage that a new start may repair.
Status RunStoreOnce(const StoreArguments& arguments, bool& starts_again) {
  TakeAllDescriptors();
  ORRERY_ASSIGN_OR_RETURN(const ClusterConfig cluster, LoadClusterFile(arguments.config_path));
  ORRERY_ASSIGN_OR_RETURN(StoreConfig config, ConfigOf(cluster, arguments));
  ORRERY_RETURN_IF_ERROR(CheckRoles(config, arguments));
  if (arguments.only_pd) config.stores_data = false;
  CreateIfMarked(arguments.new_marker, config);
  ORRERY_ASSIGN_OR_RETURN(config.redis_password, RedisPassword(cluster));
  config.auth.derive_key = DerivePasswordKey;
  ORRERY_ASSIGN_OR_RETURN(RealOptions options, ProcessOptions(cluster, config, arguments));
  config.has_master_keys = !options.encryption.master_keys.empty();
  ORRERY_RETURN_IF_ERROR(CheckDataFormat(options.data_directory));
  std::string listen_address = arguments.listen_address;
  if (const ClusterStore* listed = cluster.Find(config.store); listed != nullptr && listen_address.empty()) {
    listen_address = listed->listen_address;
  }
  // That the directory itself is in use is the more precise message.
  if (std::error_code absent; std::filesystem::is_directory(options.data_directory, absent)) {
    ORRERY_RETURN_IF_ERROR(DirectoryLock::Take(options.data_directory).status());
  }
  ORRERY_RETURN_IF_ERROR(CheckIdIsFree(cluster, config, listen_address.empty() ? config.address : listen_address));
  const bool lacks_tikv_address = LacksTikvAddress(cluster, config);
  if (lacks_tikv_address && !config.doors.contains(kTikvDoor)) {
    ORRERY_ASSIGN_OR_RETURN(std::string address, ChooseTikvAddress(cluster, config, options.data_directory));
    config.doors[kTikvDoor] = std::move(address);
  }
  if (!listen_address.empty()) ListenApart(listen_address, config, options);
  options.tls = ClientTlsOptions(config);
  // The memory limit sizes the network's pool, and measuring the disk needs the directory.
  ORRERY_RETURN_IF_ERROR(DirectoryLock::Take(options.data_directory).status());
  FitToMachine(ThisMachine(options.data_directory, StoresOnHost(cluster, config, arguments)), cluster.stated_knobs,
               config.options);
  if (const uint64_t limit = config.options.memory_bytes; limit != 0) {
    // Each has a buffer of 16 KiB.
    options.network.connections_max = std::min<size_t>(options.network.connections_max, limit / (64 << 10));
  }
  options.network.arriving_bytes_max = config.options.buffer_bytes_max / 2;
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<RealProcess> process, RealProcess::Create(options));
  TuneAllocator(config.options.memory_bytes);
  if (!IsOptimized()) ORRERY_LOG(process->runtime().log, LogLevel::kWarn, "store", "{}", kUnoptimizedWarning);
  WarnOfOpenPorts(process->runtime().log, config, options);
  if (lacks_tikv_address) ORRERY_RETURN_IF_ERROR(RememberTikvAddress(config, options.data_directory));
  ORRERY_ASSIGN_OR_RETURN(Runtime* const client, process->AddClient(SearchOptions(cluster, config.store)));
  const auto has = [&](const char* name) {
    std::error_code absent;
    return std::filesystem::exists(options.data_directory + "/" + name, absent);
  };
  const bool had_given_up = has(kOpenQuarantine);
  // A store that is known to be damaged and does not open ends for good: its supervisor decides when to try again.
  bool is_news = !has(kDamageFile);
  config.on_directory_open = [&is_news, earlier = config.on_directory_open] {
    is_news = true;
    return earlier ? earlier() : Status::Ok();
  };
  const Status status =
      process->Run([&](Runtime& runtime) { return CreateNode(runtime, config, *client, options.listen_address); });
  is_news |= !had_given_up && has(kOpenQuarantine);
  starts_again = status.code() == StatusCode::kCorruption && config.RebuildsIfDamaged() && is_news &&
                 has(kDamageFile) && !process->stop_requested();
  return status.Wrap("data directory " + options.data_directory);
}

Status RunStore(const StoreArguments& arguments) {
  constexpr std::chrono::seconds kRestartPause(1);
  while (true) {
    bool starts_again = false;
    const Status status = RunStoreOnce(arguments, starts_again);
    if (!starts_again) return status;
    Print(stderr, "orrery: store {} starts again after {}\n", arguments.id, status.ToString());
    std::this_thread::sleep_for(kRestartPause);
  }
}

void AddClientAddressOptions(CLI::App& command, Doors& addresses) {
  command
      .add_option("--tikv-address", addresses[kTikvDoor],
                  "host:port for TiKV clients; chosen automatically if only other stores have a tikv_address")
      ->check(AddressCheck());
  command.add_option("--redis-address", addresses[kRedisDoor], "Overrides redis_address in the configuration")
      ->check(ListenCheck());
  command.add_option("--pd-address", addresses[kPdDoor], "Overrides pd_address in the configuration")
      ->check(AddressCheck());
  command.add_option("--pd-raw-address", addresses[kPdRawDoor], "Overrides pd_raw_address in the configuration")
      ->check(AddressCheck());
  command.add_option("--pd-v2-address", addresses[kPdV2Door], "Overrides pd_v2_address in the configuration")
      ->check(AddressCheck());
}

void AddProcessCommand(CLI::App& app, Action& action, const char* name, const char* help, bool only_pd) {
  const auto arguments = std::make_shared<StoreArguments>();
  arguments->only_pd = only_pd;
  CLI::App* store = app.add_subcommand(name, help);
  arguments->config_path = DefaultClusterFile();
  store->add_option("-c,--config", arguments->config_path, "The cluster file (default: ORRERY_CONFIG)")
      ->capture_default_str();
  store->add_option("--id", arguments->id, "Id of this store")->required()->check(StoreIdCheck());
  store->add_flag("--new", arguments->is_new, "Create the data directory; without this flag, an empty one is an error");
  store
      ->add_option("--new-if", arguments->new_marker, "As --new if this file exists; it is removed once the store does")
      ->type_name("FILE")
      ->check(NotEmptyCheck());
  store
      ->add_option("--address", arguments->address,
                   "Advertised host:port, for a store that has moved or is not in the configuration")
      ->check(AddressCheck());
  store
      ->add_option("--listen-address", arguments->listen_address,
                   "host:port to listen on, if it differs from the advertised address")
      ->check(ListenCheck());
  store->add_option("--label", arguments->labels, "NAME=VALUE, such as zone=a, rack=3 or host=db1; may be repeated");
  store
      ->add_option(
          "--status-address", arguments->status_address,
          "host:port for HTTP: /health, /ready, /status and /metrics; overrides status_address in the configuration")
      ->check(ListenCheck());
  AddClientAddressOptions(*store, arguments->client_addresses);
  store->add_option("--data-dir", arguments->data_directory, "Overrides data_dir in the configuration");
  AddKeyFlags(*store, arguments->keys);
  store->add_option("--log-file", arguments->log_path, "Log to this file instead of standard error; SIGHUP reopens it");
  store->add_option("--slow-log-file", arguments->slow_log_path,
                    "Log slow requests to this file instead; SIGHUP reopens it");
  store->add_flag("--heap-profile", arguments->heap_profile, "Sample allocations for /debug/pprof/heap");
  AddLogOptions(*store, arguments->log_level, arguments->log_format);
  store
      ->add_option(
          "--share", arguments->share,
          "Number of stores that share this machine's memory and disk; default: those with the same host label")
      ->check(CLI::Range(1, 1024));
  store->callback([arguments, &action] {
    action = [arguments] {
      Status status = arguments->heap_profile ? RestartWithHeapSampling() : Status::Ok();
      if (status.ok()) status = RunStore(*arguments);
      if (!status.ok()) Print(stderr, "orrery: store {}: {}\n", arguments->id, status.ToString());
      // An address that the machine lacks may come later, but at a first start by hand it is a mistake.
      if (status.code() == StatusCode::kUnavailable && arguments->is_new) return static_cast<int>(kExitUsage);
      // What is not found here is a store's data: the start is refused.
      return status.code() == StatusCode::kNotFound ? static_cast<int>(kExitRefused) : ExitCodeOf(status);
    };
  });
}

}  // namespace

void AddStoreCommand(CLI::App& app, Action& action) {
  AddProcessCommand(app, action, "store", "Run one store process", false);
  AddProcessCommand(app, action, "pd", "Run a placement driver process that stores no data", true);
}

}  // namespace orrery::cli
