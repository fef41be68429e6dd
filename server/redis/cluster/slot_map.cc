#include "server/redis/cluster/slot_map.h"

#include <algorithm>
#include <charconv>
#include <utility>

namespace orrery {

RedisStore RedisStore::At(uint64_t id, std::string_view address, std::string_view node_address) {
  std::string_view host = address.starts_with("0.0.0.0:") || address.starts_with("[::]:") ? node_address : address;
  host = host.substr(0, host.rfind(':'));
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  int64_t port = 0;
  std::from_chars(address.data() + (address.rfind(':') + 1), address.data() + address.size(), port);
  return {.id = id, .host = std::string(host), .port = port};
}

void RedisStore::SetClusterAddress(std::string_view address) {
  if (address.empty()) return;
  const RedisStore node = At(id, address);
  cluster_host = node.host.empty() ? host : node.host;
  cluster_port = node.port;
}

std::vector<RedisSlotGroup> AssignRedisSlots(std::vector<RedisStore> stores, bool spreads) {
  std::erase_if(stores, [](const RedisStore& store) { return !store.up; });
  if (stores.empty()) return {};
  const auto count =
      static_cast<uint32_t>(spreads ? std::ranges::count(stores, stores.front().rank(), &RedisStore::rank) : 1);
  // A restart then changes the ranges only while it lasts.
  std::ranges::sort(stores.begin(), stores.begin() + count, {}, &RedisStore::first_shard);
  std::vector<RedisSlotGroup> groups(count);
  for (uint32_t i = 0; i < count; ++i) groups[i].slots = {kRedisSlots * i / count, kRedisSlots * (i + 1) / count - 1};
  for (size_t i = 0; i < stores.size(); ++i) groups[i % count].stores.push_back(std::move(stores[i]));
  return groups;
}

}  // namespace orrery
