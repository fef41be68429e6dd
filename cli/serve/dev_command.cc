#include <fmt/core.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <memory>
#include <optional>

#include "cli/common/checks.h"
#include "cli/common/cluster_file.h"
#include "cli/common/commands.h"
#include "cli/common/exit_code.h"
#include "cli/common/json_bytes.h"
#include "cli/common/output.h"
#include "cli/serve/dev_security.h"
#include "cli/serve/spawn_self.h"
#include "runtime/base/status.h"
#include "runtime/real/address.h"
#include "runtime/real/os_encryption.h"
#include "runtime/real/real_disk.h"
#include "server/redis/cluster/door_name.h"
#include "storage/data_format.h"

namespace orrery::cli {
namespace {

struct DevArguments {
  uint32_t stores = 3;
  uint32_t pds = 3;
  std::string directory = "orrery-dev";
  uint16_t port = 7701;
  std::optional<uint16_t> tikv_port;   ///< 0: TiKV's clients are not served.
  std::optional<uint16_t> redis_port;  ///< 0: nor are those of Redis.
  uint64_t split_bytes = 0;
  bool restart = true;
  bool secure = false;
  std::string key_file;  ///< Empty: none.
  std::string shape;     ///< The options given that a cluster which stands in the directory has its own answer to.
};

/// From the first store's port to the first one for TiKV's clients.
constexpr uint16_t kTikvPortOffset = 100;
constexpr uint16_t kRedisPortOffset = 200;
/// The ports for Redis Cluster clients stay below those that Linux gives to outgoing connections.
constexpr uint32_t kRedisClusterPortsBegin = 26'000;
constexpr uint32_t kRedisClusterPorts = 6000;
constexpr auto kStopPatience = std::chrono::seconds(10);
constexpr auto kRestartPause = std::chrono::seconds(1);
constexpr int kInitSeconds = 60;

using SteadyClock = std::chrono::steady_clock;

/// One `orrery store` process.
struct Child {
  uint64_t id = 0;
  bool is_lost = false;  ///< Its directory was gone when others had theirs.
  pid_t pid = -1;
  SteadyClock::time_point restart_at;  ///< While it is down.
};

/// A local cluster: one process per store, restarted when it dies, stopped together. Signals are blocked
/// and taken one at a time, so there are no handlers.
class DevCluster {
 public:
  explicit DevCluster(DevArguments arguments) : arguments_(std::move(arguments)) {}

  int Run() {
    const Status prepared = Prepare();
    if (!prepared.ok()) {
      Print(stderr, "orrery: {}\n", prepared.ToString());
      return ExitCodeOf(prepared);
    }
    BlockSignals();
    for (const ClusterStore& store : cluster_.stores) children_.push_back(Child{.id = store.id.value()});
    if (const Status lost = FindLost(); !lost.ok()) {
      Print(stderr, "orrery: {}\n", lost.ToString());
      return ExitCodeOf(lost);
    }
    for (Child& child : children_) Start(child);
    init_ = SpawnControl({"init", "--if-new"});
    const int code = Supervise();
    const int stopped = StopAll();
    return code != kExitOk ? code : stopped;
  }

 private:
  std::string Path(const std::string& name) const { return arguments_.directory + "/" + name; }
  std::string ConfigPath() const { return Path("cluster.toml"); }
  std::string DataDirectory(uint64_t id) const { return Path("store-" + std::to_string(id)); }

  Status Prepare() {
    std::error_code error;
    std::filesystem::create_directories(arguments_.directory, error);
    if (error) return Status(StatusCode::kIoError, arguments_.directory + ": " + error.message());
    arguments_.directory = std::filesystem::absolute(arguments_.directory).string();
    ORRERY_ASSIGN_OR_RETURN(lock_, DirectoryLock::Take(arguments_.directory));
    if (!std::filesystem::exists(ConfigPath())) {
      ORRERY_RETURN_IF_ERROR(WriteConfig());
    } else if (!arguments_.shape.empty()) {
      Print(stderr, "orrery: using the existing cluster in {} and ignoring{}: see {}\n", arguments_.directory,
            arguments_.shape, ConfigPath());
    }
    ORRERY_ASSIGN_OR_RETURN(cluster_, LoadClusterFile(ConfigPath()));
    if (std::error_code absent; !arguments_.key_file.empty() &&
                                !std::filesystem::equivalent(arguments_.key_file, cluster_.master_keys.file, absent)) {
      return Status(StatusCode::kInvalidArgument, "--key-file: that is not encryption.key_file of " + ConfigPath());
    }
    if (arguments_.secure && !GuardsAllData(cluster_)) {
      return Status(StatusCode::kInvalidArgument, "--secure: " + ConfigPath() +
                                                      " leaves ports open without credentials: choose another --dir, "
                                                      "or set cluster_tls.mode = \"require\" and tls.ca there");
    }
    for (const ClusterStore& store : cluster_.stores) {
      ORRERY_RETURN_IF_ERROR(CheckDataFormat(DataDirectory(store.id.value())));
    }
    return Status::Ok();
  }

  Status WriteConfig() const {
    std::string security;
    if (arguments_.secure) {
      ORRERY_ASSIGN_OR_RETURN(security, SecureDevCluster(Path("certs"), arguments_.stores));
      if (arguments_.pds > 0) security += "\n[auth]\nrequired = true\n";  // The placement driver keeps the users.
    }
    if (!arguments_.key_file.empty()) {
      ORRERY_RETURN_IF_ERROR(encryption::LoadKeys({.file = arguments_.key_file}).status());
      security +=
          "\n[encryption]\nkey_file = " + DumpJson(std::filesystem::absolute(arguments_.key_file).string()) + "\n";
    }
    std::ofstream config(ConfigPath());
    config << "# A local cluster made by `orrery dev`.\ncluster_id = "
           << (uint64_t{0xd0000000} | static_cast<uint64_t>(getpid())) << "\nname = \"dev\"\n";
    for (uint32_t id = 1; id <= arguments_.stores; ++id) {
      config << "\n[[store]]\nid = " << id << "\naddress = \"127.0.0.1:" << arguments_.port + id - 1
             << "\"\nstatus_address = \"127.0.0.1:" << arguments_.port + arguments_.stores + id - 1 << "\"\n";
      WriteRedisDoor(config, id);
      WriteTikvDoors(config, id);
      if (id <= arguments_.pds) config << "roles = [\"store\", \"pd\"]\n";
    }
    if (arguments_.split_bytes > 0) config << "\n[placement]\nsplit_bytes = " << arguments_.split_bytes << "\n";
    config << security;
    config.close();
    return config ? Status::Ok() : Status(StatusCode::kIoError, "cannot write " + ConfigPath());
  }

  /// Whether `port` may be one of the stores' other ports. Each kind has at most four for each store.
  bool IsAssigned(uint32_t port, uint32_t first_redis) const {
    const uint32_t first_tikv = arguments_.tikv_port.value_or(static_cast<uint16_t>(arguments_.port + kTikvPortOffset));
    const auto covers = [&](uint32_t first) { return port >= first && port < first + 4 * arguments_.stores; };
    return covers(arguments_.port) || covers(first_redis) || covers(first_tikv);
  }

  void WriteRedisDoor(std::ostream& config, uint32_t id) const {
    const uint32_t first = arguments_.redis_port.value_or(static_cast<uint16_t>(arguments_.port + kRedisPortOffset));
    if (first == 0 || arguments_.pds == 0) return;
    config << "redis_address = \"127.0.0.1:" << first + id - 1 << "\"\n";
    // Clients find this port by themselves. It lies far from the others, whose neighbours people may have plans for.
    boost::asio::io_context io;
    uint32_t port = kRedisClusterPortsBegin + (first + id - 1) % kRedisClusterPorts;
    while (BindAndListen(io, "127.0.0.1:" + std::to_string(port)).code() == StatusCode::kAlreadyExists ||
           IsAssigned(port, first)) {
      port += arguments_.stores;
    }
    config << "redis.cluster_address = " << port << "\n";
  }

  /// The placement driver's addresses first: they are what people type.
  void WriteTikvDoors(std::ostream& config, uint32_t id) const {
    const uint32_t first = arguments_.tikv_port.value_or(static_cast<uint16_t>(arguments_.port + kTikvPortOffset));
    if (first == 0 || arguments_.pds == 0) return;
    uint32_t port = first + id - 1;
    for (const char* key : {"pd_address", "pd_raw_address", "pd_v2_address"}) {
      if (id <= arguments_.pds) config << key << " = \"127.0.0.1:" << port << "\"\n";
      port += arguments_.stores;
    }
    config << "tikv_address = \"127.0.0.1:" << port << "\"\n";
  }

  /// For people who have a program that knows TiKV or Redis.
  void AnnounceDoors() const {
    const auto list = [this](const char* door) {
      std::string addresses;
      for (const ClusterStore& store : cluster_.stores) {
        const auto found = store.doors.find(door);
        if (found != store.doors.end()) addresses += (addresses.empty() ? "" : ",") + found->second;
      }
      return addresses;
    };
    for (const auto& [door, clients] :
         {std::pair(kPdDoor, "transactional"), std::pair(kPdRawDoor, "raw"), std::pair(kPdV2Door, "API V2")}) {
      const std::string addresses = list(door);
      if (!addresses.empty()) Print("PD for TiKV's {} clients: {}\n", clients, addresses);
    }
    const std::string redis = list(kRedisDoor);
    if (!redis.empty()) Print("Redis at any of: {}\n", redis);
  }

  void BlockSignals() {
    sigemptyset(&signals_);
    for (const int signal : {SIGCHLD, SIGINT, SIGTERM}) sigaddset(&signals_, signal);
    sigprocmask(SIG_BLOCK, &signals_, nullptr);
  }

  /// Which stores have lost their data: where no store has a directory, the cluster is new. kConflict if those that
  /// have theirs cannot go on without the others.
  Status FindLost() {
    const auto is_gone = [this](const Child& child) { return !std::filesystem::exists(DataDirectory(child.id)); };
    if (std::all_of(children_.begin(), children_.end(), is_gone)) return Status::Ok();
    std::string lost;
    size_t votes = 0;
    size_t lost_votes = 0;
    for (Child& child : children_) {
      child.is_lost = is_gone(child);
      const bool votes_here = cluster_.placement.members.empty() || cluster_.placement.Has(StoreId(child.id));
      votes += votes_here ? 1 : 0;
      lost_votes += votes_here && child.is_lost ? 1 : 0;
      if (child.is_lost) lost += " " + DataDirectory(child.id);
    }
    if (lost_votes * 2 < votes) return Status::Ok();
    return Status(StatusCode::kConflict,
                  "the stores that still have their data are not a majority: restore these directories, or "
                  "start a new cluster in another --dir:" +
                      lost);
  }

  /// Once the cluster stands. The placement driver gives a store that has lost its data its share by itself; without
  /// one, it takes the place that it had. False: nothing is left to do.
  bool Repair() {
    for (Child& child : children_) {
      if (!child.is_lost) continue;
      child.is_lost = false;
      Print("store {} starts empty and gets its replicas from the others: {} was missing\n", child.id,
            DataDirectory(child.id));
      std::fflush(stdout);
      if (!cluster_.placement.members.empty()) continue;
      const std::string id = std::to_string(child.id);
      init_ =
          SpawnControl({"replace", "--old", id, "--store", id, "--address", cluster_.Find(StoreId(child.id))->address});
      return true;
    }
    return false;
  }

  void Start(Child& child) {
    std::vector<std::string> words = {"store",
                                      "--config",
                                      ConfigPath(),
                                      "--id",
                                      std::to_string(child.id),
                                      "--data-dir",
                                      DataDirectory(child.id),
                                      "--share",
                                      std::to_string(children_.size()),
                                      "--log-file",
                                      Path("store-" + std::to_string(child.id) + ".log")};
    if (!std::filesystem::exists(DataDirectory(child.id))) words.emplace_back("--new");
    child.pid = SpawnSelf(std::move(words));
    std::ofstream(Path("store-" + std::to_string(child.id) + ".pid")) << child.pid << "\n";
  }

  pid_t SpawnControl(std::vector<std::string> words) {
    words.insert(words.begin(), "ctl");
    for (const std::string& word :
         {std::string("--config"), ConfigPath(), std::string("--timeout"), std::to_string(kInitSeconds)}) {
      words.push_back(word);
    }
    return SpawnSelf(std::move(words));
  }

  std::string StatusUrl(const ClusterStore& store) const {
    return (cluster_.tls.status ? "https://" : "http://") + store.status_address;
  }

  void AnnouncePage() const {
    const auto serving =
        std::ranges::find_if(cluster_.stores, [](const ClusterStore& store) { return !store.status_address.empty(); });
    if (serving == cluster_.stores.end()) return;
    const bool is_guarded = cluster_.cluster_tls.mode == ClusterTlsMode::kRequire;
    Print("cluster page: {}/ui{}\n", StatusUrl(*serving),
          is_guarded ? "  (needs credentials: see \"The cluster page\" in docs/operate/security.md)" : "");
  }

  void Announce() const {
    Print("cluster of {} stores in {}\n", children_.size(), arguments_.directory);
    for (const Child& child : children_) {
      const ClusterStore& store = *cluster_.Find(StoreId(child.id));
      Print("  store {}  {}  pid {}  {}\n", child.id, store.address, child.pid,
            Path("store-" + std::to_string(child.id) + ".log"));
      if (!store.status_address.empty()) Print("           {}/  health, ready, status, metrics\n", StatusUrl(store));
    }
    AnnouncePage();
    AnnounceDoors();
    AnnounceCredentials(cluster_);
    Print("try: orrery kv put hello world --config {}\nstop with Ctrl-C\n", ConfigPath());
    std::fflush(stdout);
  }

  /// Until a signal ends it (kExitOk) or something that does not heal by trying again.
  int Supervise() {
    while (true) {
      const int signal = AwaitSignal();
      if (signal == SIGINT || signal == SIGTERM) return kExitOk;
      if (const int code = Reap(); code != kExitOk) return code;
      for (Child& child : children_) {
        if (child.pid > 0 || SteadyClock::now() < child.restart_at) continue;
        Start(child);
        Print("store {} started again, pid {}\n", child.id, child.pid);
        std::fflush(stdout);
      }
    }
  }

  /// The next signal; 0 if a store is due to be started before one comes.
  int AwaitSignal() const {
    auto until = SteadyClock::now() + std::chrono::hours(1);
    for (const Child& child : children_) {
      if (child.pid < 0) until = std::min(until, child.restart_at);
    }
    const auto nanos = std::max<int64_t>(0, std::chrono::nanoseconds(until - SteadyClock::now()).count());
    const timespec span{.tv_sec = static_cast<time_t>(nanos / 1'000'000'000), .tv_nsec = nanos % 1'000'000'000};
    return std::max(0, sigtimedwait(&signals_, nullptr, &span));
  }

  /// Takes note of all that ended. Not kExitOk: the cluster cannot go on.
  int Reap() {
    int status = 0;
    for (pid_t pid = 0; (pid = waitpid(-1, &status, WNOHANG)) > 0;) {
      if (pid == init_) {
        init_ = -1;
        const int ended = WIFEXITED(status) ? WEXITSTATUS(status) : kExitUnavailable;
        if (ended != kExitOk) return ended;
        if (!Repair()) Announce();
      }
      for (Child& child : children_) {
        if (child.pid != pid) continue;
        child.pid = -1;
        child.restart_at = SteadyClock::now() + kRestartPause;
        Print("store {} ended ({})\n", child.id, DescribeExit(status));
        std::fflush(stdout);
        // Wrong configuration, a port or a directory in use: somebody has to hear of it at once while the cluster
        // starts. A store that ran has had all of that, so whatever it lacks now may come back.
        const int code = WIFEXITED(status) ? WEXITSTATUS(status) : kExitUnavailable;
        if (init_ > 0 && (code == kExitUsage || code == kExitRefused)) return code;
        if (!arguments_.restart) return kExitUnavailable;
      }
    }
    return kExitOk;
  }

  /// Somebody's SIGKILL, or ours to stop before the store could catch it, is no failure of the stop: nothing it
  /// promised is lost.
  static bool StoppedWell(int status) {
    if (WIFSIGNALED(status)) return WTERMSIG(status) == SIGKILL || WTERMSIG(status) == SIGTERM;
    return WEXITSTATUS(status) == 0;
  }

  int StopAll() {
    if (init_ > 0) kill(init_, SIGKILL);
    Signal(SIGTERM);
    int worst = kExitOk;
    const timespec second{.tv_sec = 1, .tv_nsec = 0};
    const auto patience_ends = SteadyClock::now() + kStopPatience;
    bool killed = false;
    while (true) {
      int status = 0;
      for (pid_t pid = 0; (pid = waitpid(-1, &status, WNOHANG)) > 0;) {
        if (pid != init_ && (killed || !StoppedWell(status))) worst = kExitUnavailable;
        for (Child& child : children_) child.pid = child.pid == pid ? -1 : child.pid;
      }
      if (!AnyAlive()) return worst;
      if (!killed && SteadyClock::now() >= patience_ends) {
        killed = true;
        Print(stderr, "orrery: stores did not stop in {} s; killing them\n", kStopPatience.count());
        Signal(SIGKILL);
      }
      sigset_t children_only;
      sigemptyset(&children_only);
      sigaddset(&children_only, SIGCHLD);
      sigtimedwait(&children_only, nullptr, &second);
    }
  }

  void Signal(int number) const {
    for (const Child& child : children_) {
      if (child.pid > 0) kill(child.pid, number);
    }
  }

  bool AnyAlive() const {
    for (const Child& child : children_) {
      if (child.pid > 0) return true;
    }
    return false;
  }

  DevArguments arguments_;
  ClusterConfig cluster_;
  std::optional<DirectoryLock> lock_;
  std::vector<Child> children_;
  pid_t init_ = -1;  ///< `ctl init`, or what repairs the cluster, while it runs.
  sigset_t signals_{};
};

}  // namespace

void AddDevCommand(CLI::App& app, Action& action) {
  const auto arguments = std::make_shared<DevArguments>();
  CLI::App* dev = app.add_subcommand("dev", "Run a local cluster of real processes");
  dev->add_option("--stores", arguments->stores, "Number of stores; an existing cluster in --dir keeps its own")
      ->check(CLI::Range(1, 9))
      ->capture_default_str();
  dev->add_option("--pds", arguments->pds,
                  "Number of stores that run the placement driver; 0: one region, placed manually")
      ->check(CLI::Range(0, 9))
      ->capture_default_str();
  dev->add_option("--dir", arguments->directory, "Directory for data, logs and cluster.toml")->capture_default_str();
  dev->add_option("--port", arguments->port,
                  "Port of the first store; the other stores and the status pages use the following ports")
      ->check(CLI::Range(1, 65000))
      ->capture_default_str();
  dev->add_option("--tikv-port", arguments->tikv_port,
                  "First of the consecutive placement driver ports for TiKV clients; 0 disables them. "
                  "Default: --port + 100")
      ->check(CLI::Range(0, 65000));
  dev->add_option("--redis-port", arguments->redis_port,
                  "First of the consecutive ports for Redis clients; 0 disables them. "
                  "Default: --port + 200")
      ->check(CLI::Range(0, 65000));
  dev->add_option("--split-bytes", arguments->split_bytes, "Size at which regions are split; see [placement]");
  dev->add_flag("--secure", arguments->secure,
                "Create certificates in --dir, require one at every data port, and turn access control on");
  dev->add_option("--key-file", arguments->key_file, "Encrypt the data with the master keys in this file")
      ->type_name("FILE")
      ->check(NotEmptyCheck());
  dev->add_flag("!--no-restart", arguments->restart, "Stop when a store dies instead of restarting it");
  dev->callback([arguments, dev, &action] {
    for (const char* option : {"--stores", "--pds", "--port", "--tikv-port", "--redis-port", "--split-bytes"}) {
      if (dev->count(option) > 0) arguments->shape += std::string(" ") + option;
    }
    action = [arguments] { return DevCluster(*arguments).Run(); };
  });
}

}  // namespace orrery::cli
