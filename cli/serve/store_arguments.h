#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "runtime/base/parse_digits.h"
#include "server/store_config.h"

namespace orrery::cli {

/// The value that is given instead of an address to keep a port closed.
inline constexpr char kNoAddress[] = "none";

/// The flags that say where and how a store logs.
struct LogArguments {
  std::string path;
  std::string slow_path;
  std::string level = "info";
  std::string format = "text";
};

/// The flags with which one command runs several shards.
struct ShardArguments {
  std::string count;  ///< A number, or "auto".
  /// Set only in the processes that --shards starts, where `count` is a number.
  std::optional<uint32_t> number;
  /// The command line for those processes, without --shards, --id and --new.
  std::vector<std::string> words;

  /// How many shards run together with this process, itself included.
  uint32_t running() const { return number ? ParseDigits<uint32_t>(count).value_or(0) : 1; }
};

/// The command line of `orrery store` and `orrery pd`. An empty string means that the flag was not given.
struct StoreArguments {
  std::string config_path;
  bool has_config_flag = false;
  uint64_t id = 0;  ///< 0: not given.
  bool is_new = false;
  bool insists = false;  ///< --join came with --id and --new.
  std::string new_marker;
  bool only_pd = false;  ///< `orrery pd`.
  std::string join;      ///< A list of addresses.
  std::string advertise;
  std::string client_host;  ///< The host that clients are told of; empty: that of `advertise`.
  std::string certificates;
  std::vector<std::string> settings;  ///< KEY=VALUE.
  bool rejoins = false;
  std::string address;
  std::string listen_address;
  std::vector<std::string> labels;  ///< NAME=VALUE.
  std::string status_address;
  Doors client_addresses;
  std::string data_directory;
  encryption::KeySource keys;  ///< Empty: those of the cluster's file.
  LogArguments log;
  bool heap_profile = false;
  uint32_t share = 0;  ///< 0: not given.
  ShardArguments shards;
};

}  // namespace orrery::cli
