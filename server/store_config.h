#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "api/cluster_version.h"
#include "api/pd/store_origin.h"
#include "api/region.h"
#include "raft/region/options.h"
#include "runtime/base/ids.h"
#include "runtime/base/status.h"
#include "runtime/cluster_tls_mode.h"
#include "runtime/encryption/key_source.h"
#include "server/redis/cluster/door_name.h"
#include "storage/committer.h"
#include "storage/engine_options.h"
#include "storage/raft_log/log_store.h"

namespace orrery {

class CommitObserver;
class RpcClient;
class StoreObserver;
struct Runtime;
namespace joining {
class Dialer;
}

/// Every knob of a store, in the groups of cluster.toml.
struct StoreOptions {
  RegionOptions region;        ///< [raft]
  EngineOptions engine;        ///< [storage]
  CommitterOptions committer;  ///< [storage]
  LogStoreOptions log;         ///< [storage]
  /// Requests in work at a time; beyond, kBusy. Range [1, 1000000]. Default 100000. [limits]
  size_t requests_max = 100'000;
  /// Reads and scans that wait for the disk at a time. Range [1, 10000]. Default 256. [limits]
  size_t slow_reads_max = 256;
  /// How long a graceful stop waits for its leaderships to be taken over and its requests to be answered.
  /// Range [0, 1 h]. Default 5 s. [limits]
  Duration stop_patience = seconds(5);
  /// Start without waiting for timers: refuse requests while the data is being opened, campaign at once in a new
  /// region, and send the first heartbeats quickly. Simulations also run without it, as stores of older releases do.
  bool eager_start = true;
  /// Once writes have waited so long for an fsync, the disk is slow and the store hands over its leaderships.
  /// Range [100 ms, 1 h]. Default 2 s. [storage]
  Duration sync_timeout = seconds(2);
  /// Free disk space that client load may not use. Range [0, 1 TiB]. 0: writes are not refused for space. [storage]
  uint64_t reserve_bytes = 0;
  /// What the process should use at most; FitToMachine derives other limits from it. 0, or [256 MiB, 4 TiB]. [limits]
  uint64_t memory_bytes = 0;
  /// Of writes in work; beyond, kBusy. It shrinks as the engine falls behind. Range [1 KiB, 64 GiB]. [limits]
  uint64_t write_bytes_max = uint64_t{64} << 20;
  /// Of replies that clients have not taken, for the native protocol and for Redis each. Range [1 KiB, 64 GiB].
  /// [limits]
  uint64_t reply_bytes_max = uint64_t{128} << 20;
  /// Of messages that gRPC's connections hold, and of Redis' input, each. Range [1 MiB, 64 GiB]. [limits]
  uint64_t buffer_bytes_max = uint64_t{1} << 30;
  /// Requests that take so long are logged. Range [0, 1 h]. 0: none are. [limits]
  Duration slow_request = seconds(1);
  /// A store whose fsyncs or round trips take twice as long as the others', plus this, hands over its leaderships.
  /// Range [0, 1 h]. 0: none does. [limits]
  Duration slow_store = milliseconds(25);
  /// How long a region's load is measured before it is reported. Range [1 s, 1 h]. Not in cluster.toml: simulations
  /// shorten it, so that regions get hot between two faults.
  Duration load_window = seconds(10);
  /// A damaged store starts anew without its data, once every region has a majority without it. [storage]
  bool rebuild_damaged = true;
  /// The pause between two passes of the scrub. Range [0, 365 days]. 0: there is no scrub. [storage]
  Duration scrub_interval = hours(24);
  /// How fast the scrub reads files, and has replicas compared. Range [64 KiB, 1 TiB]. [storage]
  uint64_t scrub_bytes_per_second = uint64_t{8} << 20;

  /// kInvalidArgument naming the field, its value and its range.
  Status Validate() const;
};

/// What an empty data directory means.
enum class StartMode : uint8_t {
  kExisting,  ///< A lost mount or a lost disk: refuse to start.
  kNew,       ///< Create a store with a new incarnation. A directory that holds this store is simply opened.
};

/// How a process takes part in placement.
struct PlacementConfig {
  /// The processes that hold the placement driver. Empty: there is none, and an operator founds the first region and
  /// changes its members.
  std::vector<StoreId> members;
  /// How many replicas regions of a new cluster have. 1 to 9.
  uint32_t replicas = 3;
  /// Whether the placement driver moves replicas and leaders by itself.
  bool plans = true;
  /// A region with more bytes is split in halves. At least 64 KiB.
  uint64_t split_bytes = kDefaultSplitBytes;
  /// How long old versions of transactional data are kept, at least. 1 s to 30 days.
  Duration versions_kept = minutes(10);
  /// As PdConfig's, for a new cluster; whole seconds count. 5 s to 1 h, and from there to 30 days.
  Duration silent_after = seconds(20);
  Duration down_after = minutes(30);
  /// Where the store stands: "zone", "rack", "host".
  std::map<std::string, std::string> labels;
  /// Values of the label "zone" whose stores should lead, the most preferred first. Empty: all are equal.
  std::vector<std::string> leader_zones = {};
  /// How many members the placement driver keeps, choosing them among the stores. Odd, up to 9. 0: only an operator
  /// changes them.
  uint32_t pd_members = 0;
  /// `pd_members` follows the cluster's number of replicas, as PdMembersFor gives it.
  bool derives_pd_members = false;

  bool Has(StoreId store) const { return std::find(members.begin(), members.end(), store) != members.end(); }
  /// The value of the label "host"; empty if there is none.
  std::string_view host() const { return labels.contains("host") ? std::string_view(labels.at("host")) : ""; }
};

/// Where TiKV's clients reach a process, "host:port" by what they find there.
using Doors = std::map<std::string, std::string>;
inline constexpr char kTikvDoor[] = "tikv";     ///< The store.
inline constexpr char kPdDoor[] = "pd";         ///< The placement driver, for transactional clients of API V1,
inline constexpr char kPdRawDoor[] = "pd-raw";  ///< for raw ones,
inline constexpr char kPdV2Door[] = "pd-v2";    ///< and for both of API V2.

/// What proves to TiKV's clients who serves them, and to us who they are: paths of PEM files. [tls]
struct TlsFiles {
  std::string certificate;  ///< With those that lead to one that clients trust.
  std::string key;
  std::string ca;       ///< Clients must have a certificate that it signed.
  bool status = false;  ///< The status address speaks TLS too.
  /// Holds those of the three files that are not named above, as ClusterTlsConfig::directory does.
  std::string directory = {};
  /// Callers without a certificate are admitted at these addresses. Both require AuthConfig::required.
  bool optional_at_status = false;
  bool optional_at_redis = false;

  /// Whether TLS is spoken.
  bool wanted() const { return !certificate.empty() || !directory.empty(); }
  /// False: anybody is served.
  bool has_ca() const { return !ca.empty() || !directory.empty(); }
};

/// TLS for the native protocol. Either `directory` or all three files are set, unless the mode is kOff. [cluster_tls]
struct ClusterTlsConfig {
  ClusterTlsMode mode = ClusterTlsMode::kOff;
  std::string directory;      ///< Holds the files under the names that `orrery cert` gives them.
  std::string user = "root";  ///< Whose certificate in `directory` the command line presents.
  // Instead of those in `directory`.
  std::string ca;
  std::string certificate;
  std::string key;
};

/// Access control. [auth]
struct AuthConfig {
  /// The key of a password hash. Blocking, and called on helper threads.
  using DeriveKey = std::string (*)(std::string_view password, std::string_view salt, uint32_t iterations);

  /// Every request needs a user with the right grants.
  bool required = false;
  /// Supplied by the program that runs the store. Must be set if `required`.
  DeriveKey derive_key = nullptr;
  /// /metrics needs no user. Requires `required`.
  bool public_metrics = false;
};

/// What a store tells the placement driver about the way in which it was started, beyond the rest of StoreConfig.
struct StoreDeclaration {
  /// The shared settings (api/pd/shared_settings.h) that its flags or its file state.
  std::set<std::string, std::less<>> stated_settings = {};
  ClusterTlsMode cluster_tls_mode = ClusterTlsMode::kOff;
  bool is_encrypted = false;  ///< Its data directory is.
  StoreOrigin origin = {};
  bool insists = false;  ///< The operator has said that a new directory replaces this id's, whatever its origin.
  uint32_t shards = 1;   ///< The number of shards that start and stop together on its machine.
  uint32_t shard = 0;    ///< Which of them it is.
};

/// How a running store opens connections by address instead of by id.
struct DialingConfig {
  std::vector<std::string> join = {};  ///< The addresses of --join, which it greets while PD is silent. May be empty.
  /// Makes the dialer of one boot, from the store's own runtime and client. Empty: the store greets nobody, and neither
  /// checks addresses nor has its own checked.
  std::function<std::unique_ptr<joining::Dialer>(Runtime&, RpcClient&)> make_dialer = nullptr;
};

/// One store process.
struct StoreConfig {
  ClusterId cluster;
  StoreId store;
  /// Where other stores and clients reach it, "host:port".
  std::string address;
  /// Where it answers HTTP about itself, "host:port"; empty: nowhere. Port 0 chooses one.
  std::string status_address;
  Doors doors;
  /// Those of all stores that the cluster's file lists.
  std::map<StoreId, Doors> listed_doors;
  TlsFiles tls;                ///< Of all doors.
  std::string redis_password;  ///< That Redis' clients must say; empty: none.
  StartMode start = StartMode::kExisting;
  /// False: the process only holds the placement driver, and gets no regions.
  bool stores_data = true;
  StoreOptions options;
  PlacementConfig placement;
  /// May be null. Outlive the node.
  StoreObserver* observer = nullptr;
  CommitObserver* commit_observer = nullptr;
  /// The highest cluster version that it supports. With 1 it speaks and refuses as release 00001bd does, so that mixed
  /// clusters can be simulated.
  uint32_t version_max = kClusterVersion;
  AuthConfig auth = {};
  /// The cluster's mode is ClusterTlsMode::kRequire, so `ctl` answers nobody without a certificate.
  bool requires_certificates = false;
  /// It was started with keys for encryption at rest. Only reported: the runtime encrypts.
  bool has_master_keys = false;
  std::vector<std::string> redis_redeliver_prefixes = {};
  bool redis_simple_layout = false;
  bool redis_standalone = false;
  bool redis_spread_slots = false;
  /// Called once the data directory holds this store; an error ends the node. Does not suspend. May be empty.
  std::function<Status()> on_directory_open = nullptr;
  StoreDeclaration declared = {};
  DialingConfig dialing = {};

  /// Whether damage can heal without an operator.
  bool RebuildsIfDamaged() const {
    return options.rebuild_damaged && !placement.members.empty() && placement.replicas > 2;
  }
  Status Validate() const;
};

/// A store as cluster.toml lists it.
struct ClusterStore {
  StoreId id;
  std::string address;
  std::string data_directory;  ///< Empty: the caller chooses.
  std::string status_address;  ///< Empty: none.
  Doors doors;
  bool stores_data = true;          ///< It has the role "store".
  std::string listen_address = {};  ///< Where it listens; empty: at `address`.
  std::map<std::string, std::string> labels = {};
  uint32_t shards = 1;    ///< Of its [[store]] table, each of which is listed as a store.
  uint32_t shard = 0;     ///< Which of them it is.
  StoreId shard_of = {};  ///< The first of them; invalid in that one itself.
};

/// cluster.toml: the bootstrap list and the knobs. Membership lives in the Raft log once the cluster is initialised.
struct ClusterConfig {
  ClusterId cluster;
  std::string name;
  std::vector<ClusterStore> stores;  ///< By id.
  StoreOptions options;
  PlacementConfig placement;
  TlsFiles tls;
  std::string redis_password_file;                  ///< Its first line is the password; empty: there is none. [redis]
  std::set<std::string, std::less<>> stated_knobs;  ///< The keys of ConfigKnobs that the file sets.
  ClusterTlsConfig cluster_tls = {};
  AuthConfig auth = {};
  std::vector<std::string> redis_redeliver_prefixes = {};
  bool redis_simple_layout = false;
  bool redis_standalone = false;
  bool redis_spread_slots = false;
  encryption::KeySource master_keys = {};  ///< [encryption]
  std::set<Bytes> split_rows = {};         ///< Row keys at which `ctl init` splits regions. [placement]
  bool allows_plain = false;               ///< Stores that were created without encryption may start. [encryption]
  bool forbids_plain = false;              ///< The file spells out `allow_plain = false`.
  std::set<std::string, std::less<>> stated_settings = {};  ///< As in StoreDeclaration.
  /// "host:port" or a port, for a store that has no such key in its [[store]]. Empty: none. [redis]
  std::string redis_cluster_address = {};

  /// nullptr if there is none.
  const ClusterStore* Find(StoreId id) const;
  /// The configuration of one of its stores. kNotFound naming it.
  Result<StoreConfig> ForStore(StoreId id, StartMode start) const;
};

/// Parses cluster.toml. kInvalidArgument "file:line: key: what is wrong" for a syntax error, an unknown key, a wrong
/// type, a value out of range, no store, one store or one address twice. `file` is for messages only.
Result<ClusterConfig> ParseClusterConfig(std::string_view text, std::string_view file);

}  // namespace orrery
