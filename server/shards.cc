#include "server/shards.h"

#include <fmt/core.h>

#include <limits>

#include "api/pd/labels.h"
#include "runtime/base/parse_digits.h"
#include "runtime/disk.h"
#include "server/redis/cluster/door_name.h"

namespace orrery {

std::string ShardFolderName(uint32_t number) {
  return fmt::format("{}{}", kShardFolderPrefix, number);
}

Status RaisePort(std::string& address, uint32_t by) {
  if (address.empty()) return Status::Ok();
  const size_t digits = address.rfind(':') + 1;
  const uint32_t port = ParseDigits<uint16_t>(address.substr(digits)).value() + by;
  if (port > std::numeric_limits<uint16_t>::max()) {
    return {StatusCode::kInvalidArgument, fmt::format("shard {} has no port behind {}", by, address)};
  }
  address.replace(digits, std::string::npos, std::to_string(port));
  return Status::Ok();
}

uint32_t ShardNumberOf(std::string_view address, std::string_view first) {
  const size_t digits = first.rfind(':') + 1;
  if (digits == 0 || !address.starts_with(first.substr(0, digits))) return 0;
  const uint32_t port = ParseDigits<uint16_t>(address.substr(digits)).value_or(0);
  const uint32_t first_port = ParseDigits<uint16_t>(first.substr(digits)).value_or(UINT16_MAX);
  return port > first_port && port - first_port < kShardsMax ? port - first_port : 0;
}

Result<ClusterStore> ShardOf(const ClusterStore& first, uint32_t number) {
  ORRERY_ASSERT(number > 0 && number < first.shards);
  ClusterStore shard = first;
  shard.id = StoreId(first.id.value() + number * kShardIdStep);
  shard.shard = number;
  shard.shard_of = first.id;
  shard.labels[kShardLabel] = std::to_string(number);
  if (!first.data_directory.empty()) shard.data_directory += "/" + ShardFolderName(number);
  std::erase_if(shard.doors, [](const auto& door) { return !IsRedisDoor(door.first) && door.first != kTikvDoor; });
  for (std::string* address : {&shard.address, &shard.listen_address, &shard.status_address}) {
    ORRERY_RETURN_IF_ERROR(RaisePort(*address, number));
  }
  if (shard.doors.contains(kTikvDoor)) ORRERY_RETURN_IF_ERROR(RaisePort(shard.doors[kTikvDoor], number));
  return shard;
}

}  // namespace orrery
