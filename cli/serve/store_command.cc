#include <fmt/core.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <filesystem>
#include <memory>
#include <set>
#include <thread>

#include "api/pd/labels.h"
#include "cli/common/certificate_files.h"
#include "cli/common/cluster_file.h"
#include "cli/common/commands.h"
#include "cli/common/descriptors.h"
#include "cli/common/exit_code.h"
#include "cli/common/input_file.h"
#include "cli/common/output.h"
#include "cli/common/real_dialer.h"
#include "cli/serve/derived_addresses.h"
#include "cli/serve/open_ports.h"
#include "cli/serve/store_flags.h"
#include "cli/serve/store_settings.h"
#include "cli/serve/store_shards.h"
#include "cli/serve/supervisor.h"
#include "cli/serve/this_machine.h"
#include "runtime/real/address.h"
#include "runtime/real/net/frame.h"
#include "runtime/real/os_encryption.h"
#include "runtime/real/os_random.h"
#include "runtime/real/password_key.h"
#include "runtime/real/profile/allocator.h"
#include "runtime/real/profile/heap_profiler.h"
#include "runtime/real/real_disk.h"
#include "runtime/real/real_process.h"
#include "runtime/real/tls/certificate_name.h"
#include "runtime/real/tls/cluster_tls.h"
#include "runtime/rpc/rpc_transport.h"
#include "runtime/runtime.h"
#include "server/join/find_place.h"
#include "server/node.h"
#include "server/node/start_sequence.h"
#include "server/redis/cluster/door_name.h"
#include "server/store/duplicate_search.h"
#include "server/store/settings/admission_request.h"
#include "server/store/settings/own_settings.h"
#include "server/version.h"
#include "storage/data_format.h"

namespace orrery::cli {
namespace {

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
      return Status(
          StatusCode::kInvalidArgument,
          fmt::format("{} lists no store {}; a store that joins needs --advertise or --address, and --data-dir",
                      arguments.config_path, arguments.id));
    }
    cluster.stores.push_back(ClusterStore{.id = id});
  }
  ORRERY_ASSIGN_OR_RETURN(StoreConfig config,
                          cluster.ForStore(id, arguments.is_new ? StartMode::kNew : StartMode::kExisting));
  if (Joins(arguments)) {
    config.declared.origin = {.kind = StoreOrigin::Kind::kJoined};
    config.declared.insists = arguments.insists;
    config.declared.shard = arguments.shards.number.value_or(0);
    config.declared.shards = arguments.shards.running();
    config.options.memory_bytes /= config.declared.shards;
  }
  if (!arguments.address.empty()) config.address = arguments.address;
  if (!arguments.status_address.empty()) config.status_address = arguments.status_address;
  if (config.status_address == kNoAddress) config.status_address.clear();
  ApplyDoorFlags(cluster, arguments, config.doors);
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

/// `orrery pd` may be started for a process that takes the driver over later, with `ctl member`.
Status CheckRoles(const StoreConfig& config, const StoreArguments& arguments) {
  if (!arguments.only_pd || !config.placement.members.empty()) return Status::Ok();
  return Status(StatusCode::kInvalidArgument,
                arguments.config_path + " gives no store the role \"pd\": the cluster has no placement driver");
}

/// What the process that looks for the cluster has in common with the store's.
Status AddLocalOptions(const ClusterConfig& cluster, const StoreArguments& arguments, const std::string& name,
                       RealOptions& options) {
  if (!arguments.log.path.empty() && arguments.log.path == arguments.log.slow_path) {
    return Status(StatusCode::kInvalidArgument, "--slow-log-file and --log-file must be different files");
  }
  options.log = LogOptions{.level = LevelOf(arguments.log.level),
                           .path = arguments.log.path,
                           .name = name,
                           .json = arguments.log.format == "json",
                           .slow_path = arguments.log.slow_path};
  options.handle_signals = true;
  options.build = {.version = kVersion, .commit = ShortCommit()};
  ORRERY_ASSIGN_OR_RETURN(options.encryption,
                          encryption::LoadKeys(arguments.keys.empty() ? cluster.master_keys : arguments.keys));
  options.encryption.allows_plain = cluster.allows_plain;
  const Status unlocks = encryption::CheckKeys(options.data_directory, options.encryption);
  return unlocks.Wrap("data directory " + options.data_directory);
}

Result<RealOptions> ProcessOptions(const StoreSettings& settings, const StoreConfig& config) {
  const ClusterConfig& cluster = settings.cluster;
  const StoreArguments& arguments = settings.arguments;
  RealOptions options{.cluster = config.cluster, .node = NodeIdOf(config.store), .listen_address = config.address};
  options.data_directory = settings.DataDirectory();
  if (options.data_directory.empty()) {
    return Status(StatusCode::kInvalidArgument, "store " + ToString(config.store) +
                                                    " has no data directory: specify --data-dir, or data_dir in " +
                                                    arguments.config_path);
  }
  for (const ClusterStore& store : cluster.stores) options.addresses[NodeIdOf(store.id)] = store.address;
  // The placement driver keeps the process that registers last, so Raft must not count the other's acknowledgements.
  options.network.prefer_successor = !cluster.placement.members.empty();
  options.cluster_tls = TlsOptionsOf(cluster.cluster_tls, {.store = config.store});
  ORRERY_RETURN_IF_ERROR(CheckClusterTls(options.cluster_tls, options.node));  // Before it asks others with them.
  ORRERY_RETURN_IF_ERROR(AddLocalOptions(cluster, arguments, "store " + ToString(config.store), options));
  return options;
}

/// The other addresses that clients are told of are then local only by their ports. With --advertise, so are those of
/// Redis and the status pages, unless they name another host.
void ListenApart(const std::string& listen_address, const StoreConfig& config, const StoreArguments& arguments,
                 RealOptions& options) {
  options.listen_address = listen_address;
  const std::string host = listen_address.substr(0, listen_address.rfind(':'));
  const auto listen_here = [&](const std::string& address) {
    options.listen_instead[address] = host + address.substr(address.rfind(':'));
  };
  const auto is_advertised = [&](const std::string& address) {
    return !arguments.advertise.empty() && address.starts_with(config.address.substr(0, config.address.rfind(':') + 1));
  };
  for (const auto& [protocol, address] : config.doors) {
    const bool is_announced = !arguments.client_host.empty() && address.starts_with(arguments.client_host + ":");
    if (!IsRedisDoor(protocol) || is_advertised(address) || is_announced) listen_here(address);
  }
  if (is_advertised(config.status_address)) listen_here(config.status_address);
}

/// Where the store listens for what it advertises as `address`.
const std::string& LocalAddressOf(const std::string& address, const RealOptions& options) {
  const auto instead = options.listen_instead.find(address);
  return instead == options.listen_instead.end() ? address : instead->second;
}

/// For a store that the cluster file lists without all of its addresses, or not at all. Returns whether the TiKV
/// address is to be remembered.
Result<bool> DeriveAddresses(const ClusterConfig& cluster, const StoreArguments& arguments,
                             const std::string& directory, StoreConfig& config) {
  std::set<std::string> closed;
  if (arguments.status_address == kNoAddress) closed.insert(kStatusService);
  for (const auto& [protocol, address] : arguments.client_addresses) {
    if (address == kNoAddress) closed.insert(protocol);
  }
  const bool lacks_tikv_address = LacksTikvAddress(cluster, config) && !closed.contains(kTikvDoor);
  if (lacks_tikv_address && !config.doors.contains(kTikvDoor)) {
    ORRERY_ASSIGN_OR_RETURN(std::string address, ChooseTikvAddress(cluster, config, directory));
    config.doors[kTikvDoor] = std::move(address);
  }
  if (cluster.Find(config.store) == nullptr && config.stores_data) {
    if (!cluster.redis_cluster_address.empty()) closed.insert(kRedisClusterDoor);
    ORRERY_RETURN_IF_ERROR(DeriveOtherAddresses(cluster, closed, config));
    CompleteRedisClusterDoor(cluster, config.doors);
  }
  return lacks_tikv_address;
}

/// How many stores share this machine: those with the same label `host`, unless --share says otherwise.
uint32_t StoresOnHost(const ClusterConfig& cluster, const StoreConfig& config, const StoreArguments& arguments) {
  const auto host = config.placement.labels.find("host");
  if (arguments.share != 0) return arguments.share;
  if (host == config.placement.labels.end()) return config.declared.shards;
  const auto others = std::ranges::count_if(cluster.stores, [&](const ClusterStore& other) {
    return other.id != config.store && other.labels.contains("host") && other.labels.at("host") == host->second;
  });
  return std::max(config.declared.shards, 1 + static_cast<uint32_t>(others));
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
Status CheckMayStart(const ClusterConfig& cluster, const StoreConfig& config, const std::string& listen_address,
                     bool is_blank) {
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<RealProcess> process,
                          RealProcess::Create(SearchOptions(cluster, config.store)));
  return process->RunFiber([&](Runtime& client) {
    const DuplicateSearch::Parts parts{.client = client, .listen_address = listen_address};
    ORRERY_RETURN_IF_ERROR(DuplicateSearch(parts, config).CheckBeforeStart());
    return is_blank ? CheckNewStoreSettings(client, config) : Status::Ok();
  });
}

DialingConfig DialingOf(const StoreSettings& settings, RealProcess& process) {
  const ClusterTlsOptions tls =
      DialerTlsOptionsOf(settings.cluster.cluster_tls, {.store = StoreId(settings.arguments.id)});
  return {.join = settings.join,
          .make_dialer = [&process, tls](Runtime&, RpcClient&) { return std::make_unique<RealDialer>(process, tls); }};
}

Status RunStoreOnce(const StoreSettings& settings, StartSequence& sequence) {
  const ClusterConfig& cluster = settings.cluster;
  const StoreArguments& arguments = settings.arguments;
  ORRERY_ASSIGN_OR_RETURN(StoreConfig config, ConfigOf(cluster, arguments));
  ORRERY_RETURN_IF_ERROR(CheckRoles(config, arguments));
  if (arguments.only_pd) config.stores_data = false;
  CreateIfMarked(arguments.new_marker, config);
  ORRERY_ASSIGN_OR_RETURN(config.redis_password, RedisPassword(cluster));
  config.auth.derive_key = DerivePasswordKey;
  ORRERY_ASSIGN_OR_RETURN(RealOptions options, ProcessOptions(settings, config));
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
  std::error_code unknown;
  const bool is_blank = !std::filesystem::exists(options.data_directory + "/" + kStoreIdentFile, unknown);
  config.declared.is_encrypted = config.has_master_keys;  // That holds for a new directory.
  ORRERY_RETURN_IF_ERROR(CheckMayStart(cluster, config, listen_address.empty() ? config.address : listen_address,
                                       is_blank && config.start == StartMode::kNew));
  ORRERY_ASSIGN_OR_RETURN(const bool lacks_tikv_address,
                          DeriveAddresses(cluster, arguments, options.data_directory, config));
  if (!listen_address.empty()) ListenApart(listen_address, config, arguments, options);
  for (const auto& [door, address] : config.doors) {
    if (config.declared.shards > 1 && IsRedisDoor(door))
      options.shared_addresses.insert(LocalAddressOf(address, options));
  }
  options.tls = ClientTlsOptions(config);
  // The memory limit sizes the network's pool, and measuring the disk needs the directory.
  ORRERY_RETURN_IF_ERROR(DirectoryLock::Take(options.data_directory).status());
  Machine machine = ThisMachine(options.data_directory, StoresOnHost(cluster, config, arguments));
  machine.is_dedicated = arguments.shards.number.has_value();
  FitToMachine(machine, cluster.stated_knobs, config.options);
  if (const uint64_t limit = config.options.memory_bytes; limit != 0) {
    // Each has a buffer of 16 KiB.
    options.network.connections_max = std::min<size_t>(options.network.connections_max, limit / (64 << 10));
  }
  options.network.arriving_bytes_max = config.options.buffer_bytes_max / 2;
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<RealProcess> process, RealProcess::Create(options));
  config.declared.is_encrypted = process->is_encrypted();
  TuneAllocator(config.options.memory_bytes);
  if (!IsOptimized()) ORRERY_LOG(process->runtime().log, LogLevel::kWarn, "store", "{}", kUnoptimizedWarning);
  WarnOfOpenPorts(process->runtime().log, config, options);
  if (config.declared.shards == 1) {  // The supervisor of several shards warns for them.
    for (const std::string& warning : UnservedShardWarnings(options.data_directory, 1)) {
      ORRERY_LOG(process->runtime().log, LogLevel::kWarn, "store", "{}", warning);
    }
  }
  if (lacks_tikv_address) ORRERY_RETURN_IF_ERROR(RememberTikvAddress(config, options.data_directory));
  ORRERY_ASSIGN_OR_RETURN(Runtime* const client, process->AddClient(SearchOptions(cluster, config.store)));
  config.dialing = DialingOf(settings, *process);
  sequence.BeforeStore(config, [directory = options.data_directory](const char* name) {
    std::error_code absent;
    return std::filesystem::exists(directory + "/" + name, absent);
  });
  const Status status =
      process->Run([&](Runtime& runtime) { return CreateNode(runtime, config, *client, options.listen_address); });
  sequence.AfterStore(status, process->stop_requested());
  return status.Wrap("data directory " + options.data_directory);
}

/// An empty directory stands for a new store, so one that a missing or misplaced mount explains must not count as such.
Status CheckMounted(const std::string& directory) {
  namespace fs = std::filesystem;
  std::error_code error;
  if (!fs::is_directory(directory, error)) {
    return {StatusCode::kNotFound, "data directory " + directory +
                                       " does not exist: mount its disk, or create the directory if this store is new"};
  }
  if (fs::exists(fs::path(directory) / kStoreIdentFile, error)) return Status::Ok();
  for (fs::directory_iterator entry(directory, error); entry != fs::directory_iterator(); entry.increment(error)) {
    if (std::error_code unreadable; !fs::exists(entry->path() / kStoreIdentFile, unreadable)) continue;
    return {StatusCode::kWrongTarget,
            fmt::format("data directory {} holds no store, but {} does: give that as --data-dir, or move it away",
                        directory, entry->path().string())};
  }
  return Status::Ok();
}

Result<RealOptions> JoiningProcessOptions(const StoreSettings& settings, StoreConfig config) {
  const StoreArguments& arguments = settings.arguments;
  // No store has this id, and the certificate of a store is needed to present it.
  RealOptions options{.cluster = kAnyCluster, .node = NodeId((OsRandomU64() >> 2) | (kClientNodeBit >> 1))};
  options.data_directory = arguments.data_directory;
  options.cluster_tls = TlsOptionsOf(settings.cluster.cluster_tls, {.store = kAnyStore});
  if (const Status usable = CheckClusterTls(options.cluster_tls, options.node); !usable.ok()) {
    return Status(usable.code(), usable.reason(),
                  fmt::format("{}; with --join, --certificates needs ca.pem and the files of `orrery cert store --any`",
                              usable.message()));
  }
  ORRERY_RETURN_IF_ERROR(AddLocalOptions(settings.cluster, arguments, "store", options));
  options.listen_address = config.address;
  if (!arguments.listen_address.empty()) ListenApart(arguments.listen_address, config, arguments, options);
  config.store = StoreId();
  options.tls = ClientTlsOptions(config);
  // `ctl init` must not take a store that is only starting for a blank one.
  if (std::error_code absent; std::filesystem::exists(options.data_directory + "/" + kStoreIdentFile, absent)) {
    options.listen_address.clear();
  }
  return options;
}

/// A blank process that could not serve must not become a founder, or take an id.
Status CheckDoorsAreFree(const StoreConfig& config, const RealOptions& options) {
  boost::asio::io_context io;
  for (const auto& [protocol, address] : config.doors) {
    const bool is_shared = config.declared.shards > 1 && IsRedisDoor(protocol);
    const Status is_free = BindAndListen(io, LocalAddressOf(address, options), is_shared).status();
    if (is_free.ok()) continue;
    return {is_free.code(), is_free.reason(),
            fmt::format("{}: free that port, or give {} another address{}", is_free.message(), OptionOfDoor(protocol),
                        protocol == kRedisClusterDoor ? "" : " or none")};
  }
  return Status::Ok();
}

/// Runs a process of its own, which ends before the store's begins. kCancelled: it was asked to stop.
Result<joining::Place> FindOwnPlace(const StoreSettings& settings, const Status& refusal) {
  StoreArguments stand_in = settings.arguments;
  stand_in.id = settings.cluster.stores.front().id.value();
  ORRERY_ASSIGN_OR_RETURN(StoreConfig config, ConfigOf(settings.cluster, stand_in));
  // A wrong value must show before `ctl init`.
  ORRERY_ASSIGN_OR_RETURN(config.redis_password, RedisPassword(settings.cluster));
  ORRERY_RETURN_IF_ERROR(CheckMounted(stand_in.data_directory));
  ORRERY_RETURN_IF_ERROR(CheckDataFormat(stand_in.data_directory));
  ORRERY_ASSIGN_OR_RETURN(const RealOptions options, JoiningProcessOptions(settings, config));
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<RealProcess> process, RealProcess::Create(options));
  ORRERY_RETURN_IF_ERROR(CheckDoorsAreFree(config, options));
  config.declared.is_encrypted = process->is_encrypted();
  const joining::JoinOptions join{.join = settings.join,
                                  .address = config.address,
                                  .status_address = config.status_address,
                                  .insisted = StoreId(settings.arguments.id),
                                  .rejoins = settings.arguments.rejoins,
                                  .needs_root = config.requires_certificates,
                                  .refusal = refusal,
                                  .store = config.options,
                                  .settings = OwnSettingsOf(config),
                                  .host = std::string(config.placement.host())};
  joining::Place place;
  const Status status = process->RunFiber([&](Runtime& runtime) {
    RealDialer dialer(*process, DialerTlsOptionsOf(settings.cluster.cluster_tls, {.store = kAnyStore}));
    RpcTransport transport(RpcEnvironment::Of(runtime));
    ORRERY_ASSIGN_OR_RETURN(place, joining::FindPlace(runtime, dialer, transport, join));
    return Status::Ok();
  });
  if (status.ok() && !process->stop_requested()) return place;
  if (process->stop_requested()) return Status(StatusCode::kCancelled, "stopped by request");
  return status.Wrap("data directory " + options.data_directory);
}

/// `id` is set once it is known.
Status RunStore(const StoreArguments& given, uint64_t& id) {
  TakeAllDescriptors();
  StartSequence sequence(Joins(given));
  StoreSettings settings;
  Status status;
  while (true) {
    switch (sequence.TakeStep()) {
      case StartSequence::Step::kFindPlace: {
        ORRERY_ASSIGN_OR_RETURN(settings, LoadStoreSettings(given));
        const Result<joining::Place> place = FindOwnPlace(settings, sequence.refusal());
        if (!place.ok()) return place.code() == StatusCode::kCancelled ? Status::Ok() : place.status();
        settings.TakePlace(*place);
        id = settings.arguments.id;
        sequence.OnPlaceFound();
        break;
      }
      case StartSequence::Step::kRunStore:
        if (!Joins(given)) {
          ORRERY_ASSIGN_OR_RETURN(settings, LoadStoreSettings(given));
        }
        status = RunStoreOnce(settings, sequence);
        break;
      case StartSequence::Step::kPause:
        Print(stderr, "orrery: store {} starts again after {}\n", id, status.ToString());
        std::this_thread::sleep_for(StartSequence::kRestartPause);
        break;
      case StartSequence::Step::kEnd: return status;
    }
  }
}

/// Runs the store, or its shards. Returns the exit code unless there is an error. `id` is set once it is known.
Result<int> RunStoreOrShards(const StoreArguments& given, uint64_t& id) {
  if (!given.shards.number) {
    ORRERY_ASSIGN_OR_RETURN(const StoreSettings settings, LoadStoreSettings(given));
    ORRERY_ASSIGN_OR_RETURN(const uint32_t shards, WantedShards(settings));
    if (shards > 1) return RunShards(given, shards);
  }
  if (given.heap_profile) ORRERY_RETURN_IF_ERROR(RestartWithHeapSampling());
  ORRERY_RETURN_IF_ERROR(RunStore(given, id));
  return static_cast<int>(kExitOk);
}

int RunStoreCommand(const StoreArguments& arguments) {
  uint64_t id = arguments.id;
  const Result<int> code = RunStoreOrShards(arguments, id);
  if (code.ok()) return *code;
  const Status& status = code.status();
  Print(stderr, "orrery: store{}: {}\n", id == 0 ? "" : fmt::format(" {}", id), status.ToString());
  // An address that the machine lacks may come later, but at a first start by hand it is a mistake.
  if (status.code() == StatusCode::kUnavailable && arguments.is_new) return kExitUsage;
  // What is not found here is a store's data: the start is refused.
  return status.code() == StatusCode::kNotFound ? static_cast<int>(kExitRefused) : ExitCodeOf(status);
}

void AddProcessCommand(CLI::App& app, Action& action, const char* name, const char* help, bool only_pd) {
  const auto arguments = std::make_shared<StoreArguments>();
  arguments->only_pd = only_pd;
  CLI::App* store = app.add_subcommand(name, help);
  AddStoreFlags(*store, *arguments);
  store->callback([arguments, store, &action] {
    FinishStoreFlags(*store, *arguments);
    action = [arguments] { return RunStoreCommand(*arguments); };
  });
}

}  // namespace

void AddStoreCommand(CLI::App& app, Action& action) {
  AddProcessCommand(app, action, "store", "Run one store process", false);
  AddProcessCommand(app, action, "pd", "Run a placement driver process that stores no data", true);
}

}  // namespace orrery::cli
