#include <algorithm>
#include <limits>

#include "api/keys/keys.h"
#include "api/limits.h"
#include "api/pd/labels.h"
#include "api/pd/shared_settings.h"
#include "runtime/base/function_ref.h"
#include "runtime/base/parse_digits.h"
#include "server/config_knobs.h"
#include "server/redis/cluster/door_name.h"
#include "server/shards.h"
#include "server/store/addresses/reachable.h"
#include "server/table_reader.h"

namespace orrery {
namespace {

/// Keys of earlier releases: accepted and ignored.
constexpr std::string_view kRemovedKeys[] = {"raft.session_expiry_entries", "raft.session_checkpoint_entries"};

/// Keys of [[store]] that open a door for clients of Redis and TiKV.
constexpr std::pair<std::string_view, const char*> kDoorKeys[] = {{"redis_address", kRedisDoor},
                                                                  {"tikv_address", kTikvDoor},
                                                                  {"pd_address", kPdDoor},
                                                                  {"pd_raw_address", kPdRawDoor},
                                                                  {"pd_v2_address", kPdV2Door}};

/// 0 if it is not there.
uint64_t ReadId(TableReader& reader, std::string_view key) {
  using Limits = std::numeric_limits<int64_t>;
  const auto id = reader.Number<int64_t>(key, 0, Limits::min(), Limits::max());
  if (reader.Has(key) && id <= 0) reader.Complain(reader.NodeOf(key), key, "must be at least 1");
  return static_cast<uint64_t>(id);
}

/// `key` is the knob's, without its section.
void ReadKnob(TableReader& reader, std::string_view key, const ConfigKnob& knob) {
  if (!reader.Has(key)) return;
  const uint64_t before = knob.target.Get();
  knob.target.Set(knob.target.is_flag() ? uint64_t{reader.Flag(key, before != 0)}
                                        : reader.Number(key, before, knob.low, knob.high, knob.unit));
}

/// Leaves `text` alone if the key is not there.
void ReadNonEmpty(TableReader& reader, std::string_view key, std::string& text) {
  text = reader.Text(key, text);
  if (reader.Has(key) && text.empty()) reader.Complain(reader.NodeOf(key), key, "is empty");
}

bool UsesAddress(const ClusterStore& store, const std::string& address) {
  return store.address == address || store.status_address == address ||
         std::ranges::any_of(store.doors, [&address](const auto& door) { return door.second == address; });
}

Status CheckHostPort(TableReader& reader, std::string_view key, const std::string& address) {
  const size_t colon = address.rfind(':');
  if (colon == std::string::npos || colon == 0 || colon + 1 == address.size()) {
    return reader.Error(key, "\"" + address + "\" is not host:port");
  }
  const std::string port = address.substr(colon + 1);
  if (port.size() <= 5 && ParseDigits<uint16_t>(port).value_or(0) != 0) return Status::Ok();
  return reader.Error(key, "\"" + address + "\": the port must be a number from 1 to 65535");
}

/// "host:port" or a port. Empty if the key is not there.
Result<std::string> ReadRedisClusterAddress(TableReader& reader) {
  constexpr std::string_view kKey = "cluster_address";
  if (!reader.Has(kKey)) return std::string();
  if (reader.NodeOf(kKey).is_integer()) return std::to_string(reader.Number<uint32_t>(kKey, 1, 1, 65535));
  std::string address = reader.Text(kKey, "");
  ORRERY_RETURN_IF_ERROR(CheckHostPort(reader, kKey, address));
  return address;
}

/// A process may hold the placement driver beside its store, or instead of it. Returns whether it holds the driver.
bool ReadRoles(TableReader& reader, ClusterStore& store) {
  if (!reader.Has("roles")) return false;
  const std::string known = "; use \"store\" or \"pd\"";
  bool drives = false;
  store.stores_data = false;
  for (const auto& [role, node] : reader.Texts("roles")) {
    if (role != "store" && role != "pd") reader.Complain(*node, "roles", "\"" + role + "\" is not a role" + known);
    store.stores_data |= role == "store";
    drives |= role == "pd";
  }
  if (!store.stores_data && !drives) reader.Complain(reader.NodeOf("roles"), "roles", "is empty" + known);
  return drives;
}

/// Every table is read in two steps: its keys, up to Finish, and then how they fit together. So a misspelt key is
/// reported as unknown, rather than the right one as missing.
class Parser {
 public:
  explicit Parser(std::string_view file) : file_(file) {}

  Result<ClusterConfig> Parse(const toml::table& table) {
    TableReader root(table, file_, "");
    config_.cluster = ClusterId(ReadId(root, "cluster_id"));
    config_.name = root.Text("name", config_.name);
    for (const toml::table* store : root.Tables("store")) {
      TableReader reader(*store, file_, "store.");
      ORRERY_RETURN_IF_ERROR(root.status());
      ORRERY_RETURN_IF_ERROR(OneStore(reader));
    }
    for (const std::string_view name : {"raft", "storage", "limits"}) {
      ORRERY_RETURN_IF_ERROR(Section(root, name, [&](TableReader& reader) { return Knobs(reader, name); }));
    }
    ORRERY_RETURN_IF_ERROR(Section(root, "placement", [this](TableReader& reader) { return Placement(reader); }));
    ORRERY_RETURN_IF_ERROR(Section(root, "tls", [this](TableReader& reader) { return Tls(reader); }));
    ORRERY_RETURN_IF_ERROR(Section(root, "cluster_tls", [this](TableReader& reader) { return ClusterTls(reader); }));
    ORRERY_RETURN_IF_ERROR(Section(root, "auth", [this](TableReader& reader) { return Auth(reader); }));
    ORRERY_RETURN_IF_ERROR(Section(root, "redis", [this](TableReader& reader) { return Redis(reader); }));
    ORRERY_RETURN_IF_ERROR(Section(root, "encryption", [this](TableReader& reader) { return Encryption(reader); }));
    ORRERY_RETURN_IF_ERROR(root.Finish());
    ORRERY_RETURN_IF_ERROR(CheckWhole(root));
    for (const std::string_view key : kConfigRootKeys) {
      const std::string_view name = SettingNameOf(key);
      if (FindSharedSetting(name) != nullptr && table.at_path(key)) config_.stated_settings.emplace(name);
    }
    if (config_.allows_plain) config_.stated_settings.emplace("encryption");  // It announces a conversion.
    return std::move(config_);
  }

 private:
  Status Section(TableReader& root, std::string_view name, FunctionRef<Status(TableReader&)> read) const {
    const toml::table* table = root.Table(name);
    if (table == nullptr || !root.status().ok()) return root.status();
    TableReader reader(*table, file_, std::string(name) + ".");
    return read(reader);
  }

  const ConfigKnob* FindKnob(std::string_view key) const {
    const auto found = std::find_if(knobs_.begin(), knobs_.end(), [&](const ConfigKnob& k) { return k.key == key; });
    return found == knobs_.end() ? nullptr : &*found;
  }

  Status Knobs(TableReader& reader, std::string_view section) {
    for (const auto& [key, value] : reader.table()) {
      const std::string path = std::string(section) + "." + std::string(key.str());
      if (std::ranges::find(kRemovedKeys, path) != std::end(kRemovedKeys)) reader.Ignore(key.str());
      const ConfigKnob* const knob = FindKnob(path);
      if (knob == nullptr) continue;
      config_.stated_knobs.insert(path);
      ReadKnob(reader, key.str(), *knob);
    }
    return reader.Finish();
  }

  Status Placement(TableReader& reader) {
    PlacementConfig& placement = config_.placement;
    uint64_t replicas = placement.replicas;
    const std::vector<ConfigKnob> knobs = {{.key = "placement.replicas", .target = &replicas, .low = 1, .high = 9},
                                           {.key = "placement.split_bytes",
                                            .target = &placement.split_bytes,
                                            .unit = "bytes",
                                            .low = uint64_t{64} << 10,
                                            .high = uint64_t{16} << 30},
                                           {.key = "placement.versions_kept_ms",
                                            .target = &placement.versions_kept,
                                            .unit = "ms",
                                            .low = 1000,
                                            .high = uint64_t{30} * 24 * 3600 * 1000},
                                           {.key = "placement.silent_after_ms",
                                            .target = &placement.silent_after,
                                            .unit = "ms",
                                            .low = 5000,
                                            .high = uint64_t{3600} * 1000},
                                           {.key = "placement.down_after_ms",
                                            .target = &placement.down_after,
                                            .unit = "ms",
                                            .low = 5000,
                                            .high = uint64_t{30} * 24 * 3600 * 1000}};
    for (const ConfigKnob& knob : knobs) ReadKnob(reader, knob.key.substr(knob.key.find('.') + 1), knob);
    for (const auto& [zone, node] : reader.Texts("leader_zones")) {
      if (!IsLabelText(zone)) reader.Complain(*node, "leader_zones", "a zone " + std::string(kLabelRule));
      placement.leader_zones.push_back(zone);
    }
    placement.pd_members = reader.Number<uint32_t>("pd_members", 0, 0, 9);
    SplitKeys(reader, "split_keys", KeyMode::kTransactional);
    SplitKeys(reader, "raw_split_keys", KeyMode::kRaw);
    ORRERY_RETURN_IF_ERROR(reader.Finish());
    if (placement.down_after < placement.silent_after) {
      return reader.Error(reader.table(), "down_after_ms", "must be at least placement.silent_after_ms");
    }
    if (placement.pd_members != 0 && placement.pd_members % 2 == 0) {
      return reader.Error("pd_members", "must be odd, or 0: an even number tolerates no more failures than one less");
    }
    placement.replicas = static_cast<uint32_t>(replicas);
    has_replicas_ = reader.Has("replicas");
    return Status::Ok();
  }

  void SplitKeys(TableReader& reader, const char* name, KeyMode mode) {
    constexpr size_t kSplitKeysMax = 10'000;
    for (const auto& [key, node] : reader.Texts(name)) {
      if (const Status valid = ValidateKey(key); !valid.ok())
        reader.Complain(*node, name, std::string(valid.message()));
      config_.split_rows.insert(RowKey(mode, Keyspace(), key));
      if (config_.split_rows.size() > kSplitKeysMax)
        reader.Complain(*node, name, "at most 10000 split keys are allowed");
    }
  }

  Status Tls(TableReader& reader) {
    TlsFiles& tls = config_.tls;
    tls.certificate = reader.Text("certificate", "");
    tls.key = reader.Text("key", "");
    tls.ca = reader.Text("ca", "");
    tls.status = reader.Flag("status", tls.status);
    ReadNonEmpty(reader, "directory", tls.directory);
    for (const auto& [port, node] : reader.Texts("optional_at")) {
      tls.optional_at_status |= port == "status";
      tls.optional_at_redis |= port == "redis";
      if (port == "status" || port == "redis") continue;
      reader.Complain(*node, "optional_at",
                      "\"" + Printable(port) + "\" takes no passwords; use \"status\" or \"redis\"");
    }
    ORRERY_RETURN_IF_ERROR(reader.Finish());
    if (tls.directory.empty() || !tls.certificate.empty() || !tls.key.empty()) {
      if (tls.certificate.empty()) return reader.Error("certificate", "is missing");
      if (tls.key.empty()) return reader.Error("key", "is missing");
    }
    if (tls.optional_at_status && !tls.status) {
      return reader.Error("optional_at", "names \"status\", which speaks no TLS; set tls.status = true");
    }
    if ((tls.optional_at_status || tls.optional_at_redis) && !tls.has_ca()) {
      return reader.Error("optional_at",
                          "has no effect without tls.ca or tls.directory: no port asks for certificates");
    }
    return Status::Ok();
  }

  Status ClusterTls(TableReader& reader) {
    ClusterTlsConfig& tls = config_.cluster_tls;
    std::string mode = "require";
    ReadNonEmpty(reader, "mode", mode);
    ReadNonEmpty(reader, "directory", tls.directory);
    ReadNonEmpty(reader, "user", tls.user);
    ReadNonEmpty(reader, "ca", tls.ca);
    ReadNonEmpty(reader, "certificate", tls.certificate);
    ReadNonEmpty(reader, "key", tls.key);
    ORRERY_RETURN_IF_ERROR(reader.Finish());
    const std::map<std::string_view, ClusterTlsMode> modes = {
        {"accept", ClusterTlsMode::kAccept}, {"dial", ClusterTlsMode::kDial}, {"require", ClusterTlsMode::kRequire}};
    if (!modes.contains(mode)) {
      return reader.Error("mode", "\"" + Printable(mode) + "\" is not a mode; use \"accept\", \"dial\" or \"require\"");
    }
    tls.mode = modes.at(mode);
    if (tls.certificate.empty() != tls.key.empty()) {
      return reader.Error(tls.key.empty() ? "key" : "certificate", "is missing");
    }
    if (tls.directory.empty() && (tls.ca.empty() || tls.certificate.empty())) {
      return reader.Error("directory", "is missing; without it, set ca, certificate and key");
    }
    if (reader.Has("user") && !tls.certificate.empty()) {
      return reader.Error("user", "has no effect together with cluster_tls.certificate");
    }
    return Status::Ok();
  }

  Status Auth(TableReader& reader) {
    config_.auth.required = reader.Flag("required", config_.auth.required);
    config_.auth.public_metrics = reader.Flag("public_metrics", false);
    ORRERY_RETURN_IF_ERROR(reader.Finish());
    if (config_.auth.required || !config_.auth.public_metrics) return Status::Ok();
    return reader.Error("public_metrics", "has no effect without auth.required = true");
  }

  Status Redis(TableReader& reader) {
    for (const auto& [prefix, node] : reader.Texts("redeliver_prefixes")) {
      config_.redis_redeliver_prefixes.push_back(prefix);
    }
    config_.redis_simple_layout = reader.Flag("simple_layout", false);
    config_.redis_standalone = reader.Flag("standalone", false);
    config_.redis_spread_slots = reader.Flag("spread_slots", false);
    ORRERY_ASSIGN_OR_RETURN(config_.redis_cluster_address, ReadRedisClusterAddress(reader));
    ReadNonEmpty(reader, "password_file", config_.redis_password_file);
    return reader.Finish();
  }

  Status Encryption(TableReader& reader) {
    encryption::KeySource& source = config_.master_keys;
    ReadNonEmpty(reader, "key_file", source.file);
    ReadNonEmpty(reader, "key_command", source.command);
    config_.allows_plain = reader.Flag("allow_plain", false);
    config_.forbids_plain = !reader.Flag("allow_plain", true);
    ORRERY_RETURN_IF_ERROR(reader.Finish());
    if (source.empty()) return reader.Error("key_file", "is missing, and so is key_command");
    if (source.file.empty() || source.command.empty()) return Status::Ok();
    return reader.Error("key_command", "excludes key_file");
  }

  Status OneStore(TableReader& reader) {
    ClusterStore store;
    store.id = StoreId(ReadId(reader, "id"));
    store.data_directory = reader.Text("data_dir", "");
    store.shards = reader.Number<uint32_t>("shards", 1, 1, kShardsMax);
    const bool drives = ReadRoles(reader, store);
    ORRERY_RETURN_IF_ERROR(Labels(reader, store));
    const bool has_address = !reader.Text("address", "").empty();
    reader.Ignore("shard_ids");
    reader.Ignore("listen_address");
    reader.Ignore("status_address");
    reader.Ignore("redis");
    for (const auto& [key, door] : kDoorKeys) reader.Ignore(key);
    ORRERY_RETURN_IF_ERROR(reader.Finish());
    if (!store.id.valid()) return reader.Error("id", "is missing");
    if (!has_address) return reader.Error("address", "is missing");
    if (config_.Find(store.id) != nullptr)
      return reader.Error("id", std::to_string(store.id.value()) + " is listed twice");
    ORRERY_RETURN_IF_ERROR(Addresses(reader, store));
    if (drives) config_.placement.members.push_back(store.id);
    if (store.shards > 1) store.labels.try_emplace("host", "store-" + ToString(store.id));
    config_.stores.push_back(store);
    return Shards(reader, store);
  }

  Status Shards(TableReader& reader, const ClusterStore& first) {
    const toml::array* const ids = reader.table()["shard_ids"].as_array();
    const auto is_id = [](const toml::node& id) {
      return id.is_integer() && id.value_or<int64_t>(0) >= int64_t{kShardIdStep};
    };
    if (reader.Has("shard_ids") &&
        (ids == nullptr || ids->size() + 1 != first.shards || !std::all_of(ids->begin(), ids->end(), is_id))) {
      return reader.Error("shard_ids", "must list one id of at least " + std::to_string(kShardIdStep) +
                                           " for each shard but the first");
    }
    if (first.shards == 1) return Status::Ok();
    if (!first.stores_data) return reader.Error("shards", "needs the role \"store\"");
    if (first.id.value() >= kShardIdStep)
      return reader.Error("shards", "needs an id below " + std::to_string(kShardIdStep));
    if (first.labels.contains(kShardLabel)) return reader.Error("shards", "sets the label shard itself");
    for (uint32_t number = 1; number < first.shards; ++number) {
      Result<ClusterStore> shard = ShardOf(first, number);
      if (!shard.ok()) return reader.Error("shards", std::string(shard.status().message()));
      if (ids != nullptr) shard->id = StoreId((*ids)[number - 1].value_or<uint64_t>(0));
      const auto taken = [&](const std::string& what) {
        return reader.Error("shards", "shard " + std::to_string(number) + " needs " + what + ", which is listed twice");
      };
      if (config_.Find(shard->id) != nullptr) return taken("the id " + ToString(shard->id));
      const auto tikv = shard->doors.find(kTikvDoor);
      for (const std::string& address :
           {shard->address, shard->status_address, tikv == shard->doors.end() ? "" : tikv->second}) {
        const auto uses = [&address](const ClusterStore& other) { return UsesAddress(other, address); };
        if (!address.empty() && std::ranges::any_of(config_.stores, uses)) return taken(address);
      }
      config_.stores.push_back(*std::move(shard));
    }
    return Status::Ok();
  }

  Status CheckShards(TableReader& root) const {
    const uint32_t shards = std::ranges::max(config_.stores, {}, &ClusterStore::shards).shards;
    if (shards == 1) return Status::Ok();
    if (config_.placement.members.empty()) {
      return root.Error(root.table(), "store.shards",
                        "needs a store with the role \"pd\": the placement driver fills them");
    }
    const uint64_t memory = config_.options.memory_bytes;
    if (memory == 0 || memory / shards >= kShardMemoryBytesMin) return Status::Ok();
    return root.Error(root.table(), "limits.memory_bytes",
                      "must be at least " + std::to_string(kShardMemoryBytesMin >> 20) + " MiB for each of " +
                          std::to_string(shards) + " shards");
  }

  Status Labels(TableReader& reader, ClusterStore& store) const {
    const toml::table* table = reader.Table("labels", "a table, such as { zone = \"a\" }");
    if (table == nullptr || !reader.status().ok()) return reader.status();
    TableReader labels(*table, file_, "store.labels.");
    for (const auto& [key, value] : *table) {
      const std::string name(key.str());
      if (!IsLabelText(name)) return reader.Error(value, "labels", "a name " + std::string(kLabelRule));
      store.labels[name] = labels.Text(name, "");
      if (!IsLabelText(store.labels[name])) return labels.Error(name, std::string(kLabelRule));
    }
    return labels.status();
  }

  Status Addresses(TableReader& reader, ClusterStore& store) const {
    ORRERY_ASSIGN_OR_RETURN(store.address, Address(reader, "address", store));
    ORRERY_ASSIGN_OR_RETURN(store.listen_address, Address(reader, "listen_address", store));
    ORRERY_ASSIGN_OR_RETURN(store.status_address, Address(reader, "status_address", store));
    for (const auto& [key, door] : kDoorKeys) {
      ORRERY_ASSIGN_OR_RETURN(std::string address, Address(reader, key, store));
      if (!address.empty()) store.doors[door] = std::move(address);
    }
    return OwnRedisClusterAddress(reader, store);
  }

  Status OwnRedisClusterAddress(TableReader& reader, ClusterStore& store) const {
    const toml::table* table = reader.Table("redis", "a table with the key cluster_address");
    if (table == nullptr || !reader.status().ok()) return reader.status();
    TableReader redis(*table, file_, "store.redis.");
    ORRERY_ASSIGN_OR_RETURN(const std::string setting, ReadRedisClusterAddress(redis));
    ORRERY_RETURN_IF_ERROR(redis.Finish());
    if (setting.empty()) return Status::Ok();
    if (!store.doors.contains(kRedisDoor)) return redis.Error("cluster_address", "needs a redis_address beside it");
    std::string address = RedisClusterAddressOf(setting, store.doors.at(kRedisDoor));
    const auto uses = [&address](const ClusterStore& other) { return UsesAddress(other, address); };
    if (uses(store) || std::ranges::any_of(config_.stores, uses)) {
      return redis.Error("cluster_address", address + " is listed twice");
    }
    store.doors[kRedisClusterDoor] = std::move(address);
    return Status::Ok();
  }

  /// One more address of `store`; empty if the key is not there.
  Result<std::string> Address(TableReader& reader, std::string_view key, const ClusterStore& store) const {
    std::string address = reader.Text(key, "");
    if (!reader.Has(key)) return address;
    ORRERY_RETURN_IF_ERROR(CheckHostPort(reader, key, address));
    if (key == "listen_address") return address;  // Local to its machine: several stores may have the same.
    const bool is_told = key != "status_address" && key != "redis_address";
    if (is_told && !IsReachable(address)) return reader.Error(key, "\"" + address + "\": " + kUnreachable);
    const auto uses = [&address](const ClusterStore& other) { return UsesAddress(other, address); };
    if (uses(store) || std::ranges::any_of(config_.stores, uses))
      return reader.Error(key, address + " is listed twice");
    return address;
  }

  Status CheckAuth(TableReader& root) const {
    const toml::table& table = root.table();
    if (!config_.auth.required) {
      if (!config_.tls.optional_at_status && !config_.tls.optional_at_redis) return Status::Ok();
      return root.Error(*table.at_path("tls.optional_at").node(), "tls.optional_at",
                        "needs auth.required = true: otherwise a caller without a certificate could do everything");
    }
    const toml::node& node = *table.at_path("auth.required").node();
    if (config_.cluster_tls.mode != ClusterTlsMode::kRequire) {
      return root.Error(node, "auth.required",
                        "needs [cluster_tls] with mode = \"require\": certificates identify users");
    }
    if (config_.placement.members.empty()) {
      return root.Error(node, "auth.required",
                        "needs a store with the role \"pd\": the placement driver keeps the users");
    }
    const auto serves_grpc = [](const ClusterStore& store) {
      return !std::ranges::all_of(store.doors, [](const auto& door) { return IsRedisDoor(door.first); });
    };
    if (config_.tls.has_ca() || std::ranges::none_of(config_.stores, serves_grpc)) return Status::Ok();
    return root.Error(node, "auth.required", "needs tls.ca where TiKV clients are served: certificates identify them");
  }

  Status CheckWhole(TableReader& root) {
    const toml::table& table = root.table();
    if (!config_.cluster.valid()) return root.Error(table, "cluster_id", "is missing");
    if (config_.stores.empty()) return root.Error(table, "store", "no [[store]] is listed");
    std::sort(config_.stores.begin(), config_.stores.end(),
              [](const ClusterStore& a, const ClusterStore& b) { return a.id < b.id; });
    std::sort(config_.placement.members.begin(), config_.placement.members.end());
    if (config_.placement.members.empty() && table.contains("placement")) {
      return root.Error(*table.get("placement"), "placement",
                        "no store has the role \"pd\", so there is no placement driver");
    }
    const auto listed = static_cast<uint32_t>(
        std::count_if(config_.stores.begin(), config_.stores.end(),
                      [](const ClusterStore& store) { return store.stores_data && store.shard == 0; }));
    if (listed == 0)
      return root.Error(table, "store.roles", "no [[store]] has the role \"store\", so no process stores data");
    if (!has_replicas_) config_.placement.replicas = std::min(config_.placement.replicas, listed);
    ORRERY_RETURN_IF_ERROR(CheckAuth(root));
    ORRERY_RETURN_IF_ERROR(CheckShards(root));
    for (const ConfigKnob& knob : knobs_) ORRERY_RETURN_IF_ERROR(CheckBound(root, knob));
    const Status options = config_.options.Validate();
    return options.ok() ? options : root.Error(table, "options", std::string(options.message()));
  }

  /// Against the other key that bounds it. Named is the one of the two that stands in the file.
  Status CheckBound(TableReader& root, const ConfigKnob& knob) const {
    const toml::table& table = root.table();
    if (knob.bound.key.empty()) return Status::Ok();
    const ConfigKnob* const other = FindKnob(knob.bound.key);
    const uint64_t value = knob.target.Get();
    const uint64_t bound = other->target.Get() + static_cast<uint64_t>(knob.bound.offset);
    if (knob.bound.is_limit ? value <= bound : value >= bound) return Status::Ok();
    const std::string words = "must be at " + std::string(knob.bound.is_limit ? "most " : "least ") +
                              std::to_string(bound) + " while " + std::string(other->key) + " is " +
                              std::to_string(other->target.Get());
    if (const auto own = table.at_path(knob.key)) {
      return root.Error(*own.node(), knob.key, "is " + std::to_string(value) + ", " + words);
    }
    const auto theirs = table.at_path(other->key);
    return root.Error(theirs ? *theirs.node() : table, other->key,
                      std::string(knob.key) + " is " + std::to_string(value) + ", " + words);
  }

  std::string_view file_;
  ClusterConfig config_;
  bool has_replicas_ = false;  ///< The file says how many.
  const std::vector<ConfigKnob> knobs_ = ConfigKnobs(config_.options);
};

}  // namespace

Result<ClusterConfig> ParseClusterConfig(std::string_view text, std::string_view file) {
  ORRERY_ASSIGN_OR_RETURN(const toml::table table, ParseToml(text, file));
  return Parser(file).Parse(table);
}

}  // namespace orrery
