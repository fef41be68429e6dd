#include "cli/serve/store_settings.h"

#include <fmt/core.h>

#include <algorithm>
#include <regex>
#include <sstream>
#include <string_view>
#include <utility>

#include "api/pd/shared_settings.h"
#include "cli/common/checks.h"
#include "cli/common/cluster_file.h"
#include "cli/common/endpoints.h"
#include "cli/common/environment.h"
#include "cli/common/input_file.h"
#include "cli/serve/store_shards.h"
#include "runtime/base/user_text.h"
#include "server/redis/cluster/door_name.h"
#include "server/setting_scopes.h"
#include "server/table_reader.h"

namespace orrery::cli {
namespace {

constexpr int kDefaultStatusPort = 7780;
constexpr std::pair<const char*, int> kDefaultDoorPorts[] = {
    {kRedisDoor, 6379}, {kTikvDoor, 20160}, {kPdDoor, 2379}, {kPdRawDoor, 2389}, {kPdV2Door, 2399}};
constexpr uint32_t kJoinedCopies = 3;  ///< Of each region.

Status WrongSetting(std::string message) {
  return {StatusCode::kInvalidArgument, std::move(message)};
}

Status ReadEnvironment(StoreArguments& arguments) {
  const auto fill = [](std::string& value, const char* variable) {
    if (value.empty()) value = EnvironmentValue(variable);
  };
  if (arguments.address.empty()) fill(arguments.advertise, "ORRERY_ADVERTISE");
  fill(arguments.client_host, "ORRERY_ADVERTISE_CLIENTS");
  fill(arguments.certificates, kCertificatesVariable);
  fill(arguments.data_directory, "ORRERY_DATA_DIR");
  fill(arguments.listen_address, "ORRERY_LISTEN_ADDRESS");
  if (const std::string& local = arguments.listen_address; !local.empty() && !WrongAddress(local).empty()) {
    return WrongSetting("ORRERY_LISTEN_ADDRESS: " + WrongAddress(local));
  }
  fill(arguments.shards.count, "ORRERY_SHARDS");
  if (!arguments.shards.count.empty() && !WrongShards(arguments.shards.count).empty()) {
    return WrongSetting("ORRERY_SHARDS: " + WrongShards(arguments.shards.count));
  }
  const std::vector<std::string> settings = ReadList(EnvironmentValue("ORRERY_SET"), ";\n");
  arguments.settings.insert(arguments.settings.begin(), settings.begin(), settings.end());
  std::vector<std::string> labels = ReadList(EnvironmentValue("ORRERY_LABELS"));
  // A template may fill in a zone that the machine does not have.
  std::erase_if(labels, [](const std::string& label) { return label.ends_with('='); });
  arguments.labels.insert(arguments.labels.begin(), labels.begin(), labels.end());
  const std::string rejoin(Trimmed(EnvironmentValue("ORRERY_REJOIN")));
  if (!rejoin.empty() && rejoin != "true" && rejoin != "false") {
    return WrongSetting(fmt::format("ORRERY_REJOIN is \"{}\": set it to true or false", Printable(rejoin)));
  }
  arguments.rejoins = arguments.rejoins || rejoin == "true";
  return Status::Ok();
}

/// A name may stand for an address that the machine lacks, or on Debian for one of the loopback.
Status ReadAdvertised(StoreArguments& arguments, int default_port) {
  if (arguments.advertise.empty()) return Status::Ok();
  arguments.address = WithDefaultPort(arguments.advertise, default_port);
  if (const std::string wrong = AddressCheck()(arguments.address); !wrong.empty()) {
    return WrongSetting("--advertise or ORRERY_ADVERTISE: " + wrong);
  }
  const HostPort parts = ParseAddress(arguments.address).value();
  if (arguments.listen_address.empty() && parts.host != "localhost" && !ParseNumericAddress(arguments.address).ok()) {
    arguments.listen_address = "[::]:" + parts.port;
  }
  return Status::Ok();
}

Status DeriveDefaultPorts(StoreArguments& arguments) {
  const size_t colon = arguments.address.rfind(':');
  const int shift = std::stoi(arguments.address.substr(colon + 1)) - kDefaultStorePort;
  const std::string own_host = arguments.address.substr(0, colon);
  const std::string client_host = arguments.client_host.empty() ? own_host : arguments.client_host;
  if (!AddressCheck()(client_host + ":1").empty()) {
    return WrongSetting(
        fmt::format("--advertise-clients or ORRERY_ADVERTISE_CLIENTS: \"{}\" is not a host without a port",
                    Printable(client_host)));
  }
  // The clients' host may be that of a load balancer.
  if (client_host != own_host && arguments.listen_address.empty()) arguments.listen_address = arguments.address;
  const auto derive = [&](std::string& address, const std::string& host, const std::string& name, int usual) {
    constexpr int kPortMax = 65535;
    if (!address.empty()) return Status::Ok();
    address = host + ":" + std::to_string(usual + shift);
    if (usual + shift >= 1 && usual + shift <= kPortMax) return Status::Ok();
    return WrongSetting(
        fmt::format("--advertise {} shifts port {} to {}: choose a port nearer to {}, or give --{}-address",
                    arguments.address, usual, usual + shift, kDefaultStorePort, name));
  };
  ORRERY_RETURN_IF_ERROR(derive(arguments.status_address, own_host, "status", kDefaultStatusPort));
  for (const auto& [door, port] : kDefaultDoorPorts) {
    ORRERY_RETURN_IF_ERROR(derive(arguments.client_addresses[door], client_host, door, port));
  }
  return Status::Ok();
}

Status CheckJoinFlags(const StoreArguments& arguments) {
  if (arguments.address.empty()) {
    return WrongSetting("--join needs --advertise or ORRERY_ADVERTISE: the name by which others reach this machine");
  }
  if (arguments.data_directory.empty()) {
    return WrongSetting("--join needs --data-dir or ORRERY_DATA_DIR: an existing directory for this store's data");
  }
  if (!arguments.new_marker.empty() || arguments.is_new != (arguments.id != 0)) {
    return WrongSetting(
        "with --join, a store gets its id from the cluster: omit --id, --new and --new-if, or give --id and --new "
        "together to replace a store whose disk is lost");
  }
  return Status::Ok();
}

/// Requires: `section` is absent or a table.
toml::table& SectionOf(toml::table& root, std::string_view section) {
  return *root.emplace<toml::table>(section).first->second.as_table();
}

/// Returns the key of a setting that follows a separator within `value`, unless that is quoted as a whole; else empty.
std::string SettingWithin(const std::string& value) {
  const bool is_quoted = value.size() > 1 && (value.front() == '"' || value.front() == '\'') &&
                         value.find(value.front(), 1) == value.size() - 1;
  if (is_quoted) return "";
  const std::regex setting(R"((?:[,;\n]\s{0,64}(name)|[,;\s]((\w{1,64})\.\w{1,64}))\s{0,64}=)");
  for (std::sregex_iterator found(value.begin(), value.end(), setting), end; found != end; ++found) {
    if ((*found)[1].matched || IsConfigSection(found->str(3))) return found->str(1) + found->str(2);
  }
  return "";
}

Status ApplySetting(const std::string& setting, toml::table& root) {
  const size_t equals = setting.find('=');
  const std::string key(Trimmed(std::string_view(setting).substr(0, equals)));
  if (equals == std::string::npos || key.empty()) {
    return WrongSetting(fmt::format("--set \"{}\" is not KEY=VALUE, such as auth.required=true", Printable(setting)));
  }
  if (key == "placement.split_keys" || key == "placement.raw_split_keys") {
    return WrongSetting("--set " + key + " has no effect on a store: use `orrery ctl region split`");
  }
  const size_t dot = key.find('.');
  const std::string first = key.substr(0, dot);
  if (first == "cluster_id" || first == "store") {
    return WrongSetting("--set " + Printable(key) + " is not a setting: a store's own addresses and labels have flags");
  }
  if (dot == std::string::npos ? key != "name" : first == "name") {
    return WrongSetting("--set " + Printable(key) + ": unknown key; write it with its section, as in auth.required");
  }
  toml::table& table = dot == std::string::npos ? root : SectionOf(root, first);
  const std::string name = dot == std::string::npos ? key : key.substr(dot + 1);
  const std::string text(Trimmed(std::string_view(setting).substr(equals + 1)));
  if (const std::string later = SettingWithin(text); !later.empty()) {
    return WrongSetting(
        fmt::format("--set {}: the value seems to contain the setting {}: give each its own --set, or "
                    "separate them with ; in ORRERY_SET, or put the value in quotes if it is one",
                    Printable(key), later));
  }
  const Result<toml::table> parsed = ParseToml("value = " + text, "");
  if (parsed.ok() && parsed->size() == 1) {
    parsed->get("value")->visit([&](const auto& value) { table.insert_or_assign(name, value); });
  } else {
    table.insert_or_assign(name, text);
  }
  return Status::Ok();
}

/// The parser judges a store that serves on all the ports that this one does.
void AddStandIn(const StoreArguments& arguments, toml::table& root) {
  toml::table store;
  store.insert("id", 1);
  store.insert("address", "stand-in:1");
  store.insert("roles", toml::array("store", "pd"));
  for (const auto& [door, address] : arguments.client_addresses) {
    if (door != kRedisDoor && address != kNoAddress) store.insert_or_assign("tikv_address", "stand-in:2");
  }
  toml::array stores;
  stores.push_back(std::move(store));
  root.insert_or_assign("store", std::move(stores));
  root.insert_or_assign("cluster_id", 1);
}

/// Probes and passwords work without a client certificate, unless the operator says otherwise.
Status CompleteAccessControl(toml::table& root) {
  if (!root.at_path("auth.required").value_or(false)) return Status::Ok();
  if (!root.contains("cluster_tls")) {
    return WrongSetting(
        "--set auth.required=true needs --certificates: certificates identify the stores and the users");
  }
  if (!root.at_path("tls.directory")) return Status::Ok();
  toml::array ports;
  if (root.at_path("tls.status").value_or(false)) ports.push_back("status");
  ports.push_back("redis");
  SectionOf(root, "tls").insert("optional_at", std::move(ports));
  return Status::Ok();
}

/// The parser demands a key in [encryption]. That of --key-file or --key-command replaces any that the section has.
void CompleteEncryption(const encryption::KeySource& keys, toml::table& root) {
  if (keys.empty() || !root.contains("encryption")) return;
  toml::table& section = SectionOf(root, "encryption");
  section.erase("key_file");
  section.erase("key_command");
  if (!keys.file.empty()) section.insert("key_file", keys.file);
  if (!keys.command.empty()) section.insert("key_command", keys.command);
}

/// Gives the store's table in the cluster file the value of --shards, so that the parser lists the further shards.
Status ListShards(const StoreArguments& arguments, toml::table& root) {
  for (toml::node& store : *root["store"].as_array()) {
    if (store.at_path("id").value_or(uint64_t{0}) != arguments.id) continue;
    if (store.at_path("shards").value_or(1) > 1) {
      return WrongSetting(
          "--shards: the cluster file sets shards for this store: use `orrery host`, or remove that key");
    }
    store.as_table()->insert_or_assign("shards", int64_t{arguments.shards.running()});
    return Status::Ok();
  }
  return WrongSetting("--shards needs --join, or a store that the cluster file lists");
}

/// `root` is the cluster file, which is valid by itself, or empty.
Result<ClusterConfig> Configure(toml::table& root, const StoreArguments& arguments, bool joins) {
  const bool has_file = !root.empty();
  if (joins) AddStandIn(arguments, root);
  if (!joins && arguments.shards.number) ORRERY_RETURN_IF_ERROR(ListShards(arguments, root));
  if (!arguments.certificates.empty()) {
    SectionOf(root, "cluster_tls").insert_or_assign("directory", arguments.certificates);
    SectionOf(root, "tls").insert_or_assign("directory", arguments.certificates);
    SectionOf(root, "tls").insert("status", true);
  }
  for (const std::string& setting : arguments.settings) ORRERY_RETURN_IF_ERROR(ApplySetting(setting, root));
  CompleteEncryption(arguments.keys, root);
  if (!has_file) ORRERY_RETURN_IF_ERROR(CompleteAccessControl(root));
  std::ostringstream text;
  text << root;
  Result<ClusterConfig> cluster = ParseClusterConfig(text.str(), "");
  if (cluster.ok()) return cluster;
  // The line is one of a text that the operator has never seen.
  const std::string_view message = cluster.status().message();
  const size_t place_end = message.find(": ");
  const std::string what(place_end == std::string_view::npos ? message : message.substr(place_end + 2));
  if (const std::string_view key = "store.shards"; what.starts_with(key))
    return WrongSetting("--shards" + what.substr(key.size()));
  return WrongSetting("--set " + what + (what.ends_with("unknown key") ? "; see docs/reference/configuration.md" : ""));
}

}  // namespace

std::string StoreSettings::DataDirectory() const {
  const ClusterStore* const listed = cluster.Find(StoreId(arguments.id));
  return !arguments.data_directory.empty() || listed == nullptr ? arguments.data_directory : listed->data_directory;
}

void StoreSettings::TakePlace(const joining::Place& place) {
  arguments.id = place.store.value();
  arguments.insists = std::exchange(arguments.is_new, false);
  cluster.cluster = place.cluster;
  cluster.stores.clear();
  for (const StoreAddress& each : place.known.stores) {
    if (!each.address.empty()) cluster.stores.push_back({.id = each.store, .address = each.address});
  }
  cluster.placement.members = place.known.drivers;
  if (cluster.stated_settings.contains("replicas")) return;
  const size_t stores = std::max(place.known.drivers.size(), place.known.stores.size());
  cluster.placement.replicas = static_cast<uint32_t>(std::min<size_t>(kJoinedCopies, stores));
}

Result<std::string> RedisPassword(const ClusterConfig& cluster) {
  const std::string& path = cluster.redis_password_file;
  if (path.empty()) return std::string();
  ORRERY_ASSIGN_OR_RETURN(std::string password, ReadFirstLine(path));
  if (!password.empty()) return password;
  return Status(StatusCode::kInvalidArgument, "redis.password_file: the first line of " + path + " is empty");
}

bool Joins(const StoreArguments& given) {
  if (given.only_pd) return false;
  return !given.join.empty() || (!given.has_config_flag && !EnvironmentValue(kJoinVariable).empty());
}

Result<StoreSettings> LoadStoreSettings(const StoreArguments& given) {
  StoreSettings settings{.arguments = given, .join = {}, .cluster = {}};
  StoreArguments& arguments = settings.arguments;
  const bool joins = Joins(given);
  const bool has_file = !joins || given.has_config_flag || EnvironmentNamesClusterFile();
  int default_port = kDefaultStorePort;
  if (has_file) {
    ORRERY_ASSIGN_OR_RETURN(settings.cluster, LoadClusterFile(given.config_path));
    const std::string& first = settings.cluster.stores.front().address;
    default_port = std::stoi(first.substr(first.rfind(':') + 1));
  }
  if (!given.only_pd && (joins || settings.cluster.Find(StoreId(given.id)) == nullptr)) {
    ORRERY_RETURN_IF_ERROR(ReadEnvironment(arguments));
  }
  ORRERY_RETURN_IF_ERROR(ReadAdvertised(arguments, joins ? kDefaultStorePort : default_port));
  if (joins) {
    Result<std::vector<std::string>> join =
        ParseStoreAddresses(given.join.empty() ? EnvironmentValue(kJoinVariable) : given.join);
    ORRERY_RETURN_IF_ERROR(join.status().Wrap("--join or ORRERY_JOIN"));
    settings.join = *std::move(join);
    ORRERY_RETURN_IF_ERROR(CheckJoinFlags(arguments));
    ORRERY_RETURN_IF_ERROR(DeriveDefaultPorts(arguments));
  } else if (!given.client_host.empty()) {
    return WrongSetting("--advertise-clients needs --join: a cluster file names each store's client addresses");
  } else if (given.rejoins) {
    return WrongSetting("--rejoin needs --join: a store of a cluster file gets a new id through --id and --new");
  }
  if (!joins && arguments.settings.empty() && arguments.certificates.empty() && !arguments.shards.number)
    return settings;
  toml::table root;
  if (has_file) {
    ORRERY_ASSIGN_OR_RETURN(const std::string text, ReadTextFile(given.config_path));
    ORRERY_ASSIGN_OR_RETURN(root, ParseToml(text, given.config_path));
  }
  ORRERY_ASSIGN_OR_RETURN(settings.cluster, Configure(root, arguments, joins));
  if (PlacementConfig& placement = settings.cluster.placement; !has_file && !root.at_path("placement.pd_members")) {
    placement.derives_pd_members = true;
    placement.pd_members = PdMembersFor(placement.replicas);
  }
  if (arguments.shards.number) ORRERY_RETURN_IF_ERROR(BecomeShard(settings));
  return settings;
}

}  // namespace orrery::cli
