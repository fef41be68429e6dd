#include "cli/serve/store_shards.h"

#include <fmt/core.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "api/pd/labels.h"
#include "cli/serve/derived_addresses.h"
#include "cli/serve/shard_folders.h"
#include "cli/serve/supervisor.h"
#include "cli/serve/this_machine.h"
#include "runtime/base/parse_digits.h"
#include "runtime/base/random.h"
#include "runtime/real/cores.h"
#include "server/redis/cluster/door_name.h"
#include "server/shards.h"

namespace orrery::cli {
namespace {

constexpr char kAutoShards[] = "auto";

/// The limit for all shards together; 0 if it is not known.
uint64_t MemoryOfAllShards(const StoreSettings& settings) {
  if (settings.cluster.stated_knobs.contains("limits.memory_bytes")) return settings.cluster.options.memory_bytes;
  Machine machine = ThisMachinesMemory(std::max(settings.arguments.share, 1U));
  machine.is_dedicated = true;
  return DefaultMemoryLimit(machine);
}

/// The label must be the same for all shards before any of them has an id, and differ between machines.
std::string HostLabelOf(const std::string& address) {
  constexpr size_t kKeptBytes = 47;
  std::string label = address;
  std::ranges::replace_if(
      label,
      [](char c) {
        return !IsLabelText({&c, 1});
      },
      '-');
  return label.size() <= kLabelBytesMax ? label
                                        : fmt::format("{}-{:016x}", label.substr(0, kKeptBytes), Hash64(address));
}

Status AddShardLabels(StoreArguments& arguments, uint32_t number) {
  const auto has_label = [&arguments](const std::string& name) {
    return std::ranges::any_of(arguments.labels,
                               [&](const std::string& label) { return label.starts_with(name + "="); });
  };
  if (has_label(kShardLabel)) return {StatusCode::kInvalidArgument, "--shards sets the label shard itself"};
  if (number > 0) arguments.labels.push_back(fmt::format("{}={}", kShardLabel, number));
  if (Joins(arguments) && !has_label("host")) arguments.labels.push_back("host=" + HostLabelOf(arguments.address));
  return Status::Ok();
}

/// A further shard has the next ports, its own files, and no endpoints of the placement driver.
Status MoveToFurtherShard(StoreArguments& arguments, uint32_t number) {
  for (std::string* address : {&arguments.address, &arguments.listen_address, &arguments.status_address,
                               &arguments.client_addresses[kTikvDoor]}) {
    if (*address != kNoAddress) ORRERY_RETURN_IF_ERROR(RaisePort(*address, number).Wrap("--shards"));
  }
  for (const char* const door : {kPdDoor, kPdRawDoor, kPdV2Door}) arguments.client_addresses[door] = kNoAddress;
  const std::string name = ShardFolderName(number);
  if (!arguments.data_directory.empty()) arguments.data_directory += "/" + name;
  for (std::string* path : {&arguments.log.path, &arguments.log.slow_path}) {
    if (!path->empty()) *path += "." + name;
  }
  arguments.new_marker.clear();
  return Status::Ok();
}

/// The addresses at which the shards listen together.
std::vector<std::string> SharedAddressesOf(const StoreSettings& settings) {
  const ClusterStore* const listed =
      settings.join.empty() ? settings.cluster.Find(StoreId(settings.arguments.id)) : nullptr;
  Doors doors = listed == nullptr ? Doors() : listed->doors;
  ApplyDoorFlags(settings.cluster, settings.arguments, doors);
  std::vector<std::string> addresses;
  for (const auto& [door, address] : doors) {
    if (IsRedisDoor(door)) addresses.push_back(address);
  }
  return addresses;
}

}  // namespace

std::string WrongShards(const std::string& text) {
  const uint32_t number = ParseDigits<uint32_t>(text).value_or(0);
  if (text == kAutoShards || (number >= 1 && number <= kShardsMax)) return "";
  return fmt::format("\"{}\" is neither auto nor a number from 1 to {}", Printable(text), kShardsMax);
}

uint32_t AutomaticShards(uint32_t cores, uint64_t memory_bytes, uint32_t existing) {
  const uint64_t fitting = memory_bytes == 0 ? kShardsMax : memory_bytes / kShardMemoryBytesMin;
  return std::max({1U, existing, static_cast<uint32_t>(std::min<uint64_t>({cores, fitting, kShardsMax}))});
}

Result<uint32_t> WantedShards(const StoreSettings& settings) {
  const std::string& text = settings.arguments.shards.count;
  if (text.empty()) return 1U;
  const uint64_t memory = MemoryOfAllShards(settings);
  if (text == kAutoShards) return AutomaticShards(UsableCores(), memory, CountShards(settings.DataDirectory()));
  const uint32_t shards = ParseDigits<uint32_t>(text).value();
  if (shards == 1 || memory == 0 || memory / shards >= kShardMemoryBytesMin) return shards;
  return Status(
      StatusCode::kInvalidArgument,
      fmt::format("--shards {} needs {} MiB for each shard, but limits.memory_bytes is {} MiB for all of them", shards,
                  kShardMemoryBytesMin >> 20, memory >> 20));
}

Status BecomeShard(StoreSettings& settings) {
  StoreArguments& arguments = settings.arguments;
  const uint32_t number = arguments.shards.number.value();
  ORRERY_RETURN_IF_ERROR(AddShardLabels(arguments, number));
  arguments.share *= arguments.shards.running();
  if (number == 0) return Status::Ok();
  for (const ClusterStore& store : settings.cluster.stores) {
    if (store.shard == number && store.shard_of.value() == arguments.id) arguments.id = store.id.value();
  }
  return MoveToFurtherShard(arguments, number);
}

Result<int> RunShards(const StoreArguments& given, uint32_t shards) {
  std::vector<SupervisedStore> stores;
  std::vector<std::string> shared_addresses;
  for (uint32_t number = 0; number < shards; ++number) {
    StoreArguments own = given;
    own.shards.count = std::to_string(shards);
    own.shards.number = number;
    ORRERY_ASSIGN_OR_RETURN(const StoreSettings settings, LoadStoreSettings(own));
    SupervisedStore store{.name = fmt::format("shard {}", number),
                          .directory = settings.DataDirectory(),
                          .shard = number,
                          .shards = shards,
                          .words = given.shards.words,
                          .joins = Joins(given),
                          .stops_all = number == 0};
    store.words.insert(store.words.end(), {"--shards=" + own.shards.count, fmt::format("--shard={}", number)});
    // With --join, an id insists on replacing the first shard's store.
    if (given.id != 0 && (!store.joins || number == 0)) {
      (store.joins ? store.first_words : store.words).push_back(fmt::format("--id={}", given.id));
    }
    if (given.is_new && number == 0) store.first_words.emplace_back("--new");
    stores.push_back(std::move(store));
    if (number == 0) shared_addresses = SharedAddressesOf(settings);
  }
  return Supervise(std::move(stores), shared_addresses, given.log.format == "json");
}

}  // namespace orrery::cli
