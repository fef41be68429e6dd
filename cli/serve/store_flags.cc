#include "cli/serve/store_flags.h"

#include <fmt/core.h>

#include <string>
#include <vector>

#include "cli/common/checks.h"
#include "cli/common/cluster_file.h"
#include "cli/common/key_flags.h"
#include "cli/common/log_options.h"
#include "cli/serve/store_settings.h"
#include "cli/serve/store_shards.h"
#include "server/redis/cluster/door_name.h"

namespace orrery::cli {
namespace {

/// For CLI11's check(): as `check`, or the word that closes the port.
CLI::Validator OrNone(const CLI::Validator& check) {
  return {[check](const std::string& word) { return word == kNoAddress ? std::string() : check(word); },
          "HOST:PORT|none"};
}

void AddJoinOptions(CLI::App& command, StoreArguments& arguments) {
  command
      .add_option("--join", arguments.join,
                  "Stores of the cluster, instead of a cluster file and an id; may include this one (ORRERY_JOIN)")
      ->type_name("HOST[:PORT],...")
      ->check(NotEmptyCheck());
  command
      .add_option("--advertise", arguments.advertise,
                  "Where others reach this machine; all its ports follow from it (ORRERY_ADVERTISE)")
      ->type_name("HOST[:PORT]")
      ->check(NotEmptyCheck())
      ->excludes("--address");
  command
      .add_option("--advertise-clients", arguments.client_host,
                  "The name that Redis and TiKV clients are told instead (ORRERY_ADVERTISE_CLIENTS)")
      ->type_name("HOST")
      ->check(NotEmptyCheck());
  command
      .add_option("--certificates", arguments.certificates,
                  "Speak TLS on all ports, with the files of `orrery cert` in this directory (ORRERY_CERTIFICATES)")
      ->type_name("DIR")
      ->check(NotEmptyCheck());
  command.add_option("--set", arguments.settings, "Set a key of the cluster file; may be repeated (ORRERY_SET)")
      ->type_name("KEY=VALUE")
      ->allow_extra_args(false);
  command.add_flag("--rejoin", arguments.rejoins,
                   "If this store was removed, set its data aside and join with a new id (ORRERY_REJOIN)");
}

void AddShardOptions(CLI::App& command, StoreArguments& arguments) {
  command
      .add_option("--shards", arguments.shards.count,
                  "Use several cores: run so many stores on the next ports, or one for each core (ORRERY_SHARDS)")
      ->type_name("N|auto")
      ->check(WrongShards);
  // Hidden: only the process that --shards starts gets it.
  command.add_option("--shard", arguments.shards.number)->group("")->needs("--shards");
}

/// Returns the options that were given, as ShardArguments::words holds them.
std::vector<std::string> WordsForShards(const CLI::App& command) {
  std::vector<std::string> words = {command.get_name()};
  for (const CLI::Option* option : command.get_options()) {
    const std::string name = option->get_name();
    if (name == "--shards" || name == "--id" || name == "--new") continue;
    for (const std::string& value : option->results()) {
      if (!value.empty()) words.push_back(fmt::format("{}={}", name, value));
    }
  }
  return words;
}

void AddClientAddressOptions(CLI::App& command, Doors& addresses) {
  command
      .add_option("--tikv-address", addresses[kTikvDoor],
                  "host:port for TiKV clients; chosen automatically if only other stores have a tikv_address")
      ->check(OrNone(AddressCheck()));
  command.add_option("--redis-address", addresses[kRedisDoor], "Overrides redis_address in the configuration")
      ->check(OrNone(ListenCheck()));
  command.add_option("--pd-address", addresses[kPdDoor], "Overrides pd_address in the configuration")
      ->check(OrNone(AddressCheck()));
  command.add_option("--pd-raw-address", addresses[kPdRawDoor], "Overrides pd_raw_address in the configuration")
      ->check(OrNone(AddressCheck()));
  command.add_option("--pd-v2-address", addresses[kPdV2Door], "Overrides pd_v2_address in the configuration")
      ->check(OrNone(AddressCheck()));
}

}  // namespace

void AddStoreFlags(CLI::App& command, StoreArguments& arguments) {
  arguments.config_path = DefaultClusterFile();
  command.add_option("-c,--config", arguments.config_path, "The cluster file (default: ORRERY_CONFIG)")
      ->capture_default_str();
  command.add_option("--id", arguments.id, "Id of this store; required without --join")->check(StoreIdCheck());
  command.add_flag("--new", arguments.is_new, "Create the data directory; without this flag, an empty one is an error");
  command
      .add_option("--new-if", arguments.new_marker, "As --new if this file exists; it is removed once the store does")
      ->type_name("FILE")
      ->check(NotEmptyCheck());
  command
      .add_option("--address", arguments.address,
                  "Advertised host:port, for a store that has moved or is not in the configuration")
      ->check(AddressCheck());
  command
      .add_option("--listen-address", arguments.listen_address,
                  "host:port to listen on, if it differs from the advertised address")
      ->check(ListenCheck());
  command.add_option("--label", arguments.labels, "NAME=VALUE, such as zone=a, rack=3 or host=db1; may be repeated");
  command
      .add_option(
          "--status-address", arguments.status_address,
          "host:port for HTTP: /health, /ready, /status and /metrics; overrides status_address in the configuration")
      ->check(OrNone(ListenCheck()));
  AddClientAddressOptions(command, arguments.client_addresses);
  command.add_option("--data-dir", arguments.data_directory, "Overrides data_dir in the configuration");
  if (!arguments.only_pd) AddJoinOptions(command, arguments);
  if (!arguments.only_pd) AddShardOptions(command, arguments);
  AddKeyFlags(command, arguments.keys);
  command.add_option("--log-file", arguments.log.path, "Log to this file instead of standard error; SIGHUP reopens it");
  command.add_option("--slow-log-file", arguments.log.slow_path,
                     "Log slow requests to this file instead; SIGHUP reopens it");
  command.add_flag("--heap-profile", arguments.heap_profile, "Sample allocations for /debug/pprof/heap");
  AddLogOptions(command, arguments.log.level, arguments.log.format);
  command
      .add_option("--share", arguments.share,
                  "Number of stores that share this machine's memory and disk; default: those with the same host label")
      ->check(CLI::Range(1, 1024));
}

void FinishStoreFlags(const CLI::App& command, StoreArguments& arguments) {
  arguments.has_config_flag = command.count("--config") > 0;
  if (arguments.id == 0 && !Joins(arguments)) {
    throw CLI::ValidationError(arguments.only_pd ? "--id is required" : "--id is required, unless --join is given");
  }
  if (arguments.shards.number >= arguments.shards.running()) {
    throw CLI::ValidationError("--shard is set by --shards itself: leave it out");
  }
  arguments.shards.words = WordsForShards(command);
}

}  // namespace orrery::cli
