#include <fmt/core.h>

#include <algorithm>

#include "server/redis/cluster/queries.h"
#include "server/redis/cluster/roster.h"
#include "server/redis/commands/admin/commands.h"
#include "server/redis/commands/shared.h"
#include "server/redis/commands/subcommands.h"

// What Sentinel and cluster clients ask. Both are shown one primary that has all keys, and the other stores as its
// replicas, unless the slots are spread (docs/internals/decisions/0024-redis-over-many-stores.md).

namespace orrery {
namespace {

/// The primary first. Empty if this store is cut off, so that the client asks another.
std::vector<RedisStore> SurveyStores(const RedisCall& call) {
  if (call.shared.roster == nullptr) return {RedisStore::At(1, call.shared.address)};
  std::vector<RedisStore> stores = call.shared.roster->Survey();
  if (!std::ranges::find(stores, call.shared.roster->self().value(), &RedisStore::id)->up) stores.clear();
  return stores;
}

uint64_t OwnStoreId(const RedisCall& call) {
  return call.shared.roster == nullptr ? 1 : call.shared.roster->self().value();
}

std::string NodeName(uint64_t store) {
  return fmt::format("{:040x}", store);
}

void WriteInstance(RespWriter& reply, std::string_view name, const RedisStore& store, const std::string& role,
                   const std::vector<RedisStore>& stores) {
  std::vector<std::pair<std::string_view, std::string>> fields = {
      {"name", name.empty() ? fmt::format("{}:{}", store.host, store.port) : std::string(name)},
      {"ip", store.host},
      {"port", std::to_string(store.port)},
      {"runid", NodeName(store.id)},
      {"flags", store.up ? role : "s_down," + role + ",disconnected"}};
  if (role == "master") {
    fields.emplace_back("num-slaves", std::to_string(stores.size() - 1));
    fields.emplace_back("num-other-sentinels", std::to_string(stores.size() - 1));
    fields.emplace_back("quorum", std::to_string(stores.size() / 2 + 1));
  } else if (role == "slave") {
    fields.emplace_back("master-link-status", store.up ? "ok" : "err");
    fields.emplace_back("master-host", stores.front().host);
    fields.emplace_back("master-port", std::to_string(stores.front().port));
  }
  reply.Map(fields.size());
  for (const auto& [field, value] : fields) reply.Field(field, value);
}

Status Sentinel(RedisCall& call) {
  RespWriter& reply = call.reply;
  if (IsWord(call[1], "MYID") && call.size() == 2) return call.ReplyBulk(NodeName(OwnStoreId(call)));
  std::vector<RedisStore> stores = SurveyStores(call);
  if (!stores.empty() && stores.front().host.empty()) {
    return RedisError("ERR this server listens on all interfaces and has no address to announce");
  }
  const bool named = call.size() == 3;
  const bool sentinels = IsWord(call[1], "SENTINELS");
  if (named && (IsWord(call[1], "MASTER") || IsWord(call[1], "GET-MASTER-ADDR-BY-NAME"))) {
    AddRedisServiceName(call.shared, call[2]);
  }
  if (IsWord(call[1], "MASTERS") && call.size() == 2) {
    reply.Array(stores.empty() ? 0 : std::size(kRedisServiceNames));
    if (stores.empty()) return Status::Ok();
    for (const std::string_view name : kRedisServiceNames) WriteInstance(reply, name, stores.front(), "master", stores);
  } else if (named && IsWord(call[1], "MASTER")) {
    if (stores.empty()) return RedisError("ERR No such master with that name");
    WriteInstance(reply, call[2], stores.front(), "master", stores);
  } else if (named && IsWord(call[1], "GET-MASTER-ADDR-BY-NAME")) {
    stores.empty() ? reply.NullArray() : reply.Array(2);
    if (stores.empty()) return Status::Ok();
    reply.Bulk(stores.front().host);
    reply.Bulk(std::to_string(stores.front().port));
  } else if (named && (sentinels || IsWord(call[1], "REPLICAS") || IsWord(call[1], "SLAVES"))) {
    reply.Array(stores.empty() ? 0 : stores.size() - 1);
    for (const RedisStore& store : stores) {
      if (store.id == (sentinels ? OwnStoreId(call) : stores.front().id)) continue;
      WriteInstance(reply, "", store, sentinels ? "sentinel" : "slave", stores);
    }
  } else {
    return RedisBadSubcommand(call);
  }
  return Status::Ok();
}

void WriteSlots(RedisCall& call, const std::vector<RedisSlotGroup>& ranges) {
  RespWriter& reply = call.reply;
  reply.Array(ranges.size());
  for (const auto& [slots, stores] : ranges) {
    reply.Array(2 + stores.size());
    reply.Integer(slots.first);
    reply.Integer(slots.last);
    for (const RedisStore& store : stores) {
      reply.Array(4);
      reply.Bulk(store.cluster_host);
      reply.Integer(store.cluster_port);
      reply.Bulk(NodeName(store.first_shard));
      reply.Map(0);
    }
  }
}

void WriteShards(RedisCall& call, const std::vector<RedisSlotGroup>& ranges) {
  RespWriter& reply = call.reply;
  reply.Array(ranges.size());
  for (const auto& [slots, stores] : ranges) {
    reply.Map(2);
    reply.Bulk("slots");
    reply.Array(2);
    reply.Integer(slots.first);
    reply.Integer(slots.last);
    reply.Bulk("nodes");
    reply.Array(stores.size());
    for (const RedisStore& store : stores) {
      reply.Map(7);
      reply.Field("id", NodeName(store.first_shard));
      reply.Field("port", store.cluster_port);
      reply.Field("ip", store.cluster_host);
      reply.Field("endpoint", store.cluster_host);
      reply.Field("role", store.id == stores.front().id ? "master" : "replica");
      reply.Field("replication-offset", 0);
      reply.Field("health", "online");
    }
  }
}

void WriteNodes(RedisCall& call, const std::vector<RedisSlotGroup>& ranges) {
  std::string text;
  for (const auto& [slots, stores] : ranges) {
    for (const RedisStore& store : stores) {
      const bool primary = store.id == stores.front().id;
      text += fmt::format("{} {}:{}@0 {}{} 0 0 1 connected{}\n", NodeName(store.first_shard), store.cluster_host,
                          store.cluster_port, store.id == OwnStoreId(call) ? "myself," : "",
                          primary ? "master -" : "slave " + NodeName(stores.front().first_shard),
                          primary ? fmt::format(" {}-{}", slots.first, slots.last) : "");
    }
  }
  call.reply.Verbatim(text);
}

void WriteClusterInfo(RedisCall& call, const std::vector<RedisSlotGroup>& ranges) {
  const bool ok = !ranges.empty();
  size_t stores = 0;
  for (const RedisSlotGroup& range : ranges) stores += range.stores.size();
  call.reply.Verbatim(
      fmt::format("cluster_state:{}\r\ncluster_slots_assigned:{}\r\ncluster_slots_ok:{}\r\ncluster_slots_pfail:0\r\n"
                  "cluster_slots_fail:{}\r\ncluster_known_nodes:{}\r\ncluster_size:{}\r\ncluster_current_epoch:1\r\n"
                  "cluster_my_epoch:1\r\n",
                  ok ? "ok" : "fail", kRedisSlots, ok ? kRedisSlots : 0, ok ? 0 : kRedisSlots, ok ? stores : 1,
                  ok ? ranges.size() : 1));
}

/// The shards of a machine are one node to cluster clients, so each of them gives the same id. Suspends briefly.
uint64_t OwnNodeId(const RedisCall& call) {
  const std::vector<RedisStore> stores = SurveyStores(call);
  const auto own = std::ranges::find(stores, OwnStoreId(call), &RedisStore::id);
  return own == stores.end() ? OwnStoreId(call) : own->first_shard;
}

Status Cluster(RedisCall& call) {
  if (call.shared.refuses_cluster) return RedisError("ERR This instance has cluster support disabled");
  if (IsWord(call[1], "KEYSLOT") && call.size() == 3) return call.ReplyInteger(RedisSlotOf(call[2]));
  if (IsWord(call[1], "MYID") && call.size() == 2) return call.ReplyBulk(NodeName(OwnNodeId(call)));
  const auto write = IsWord(call[1], "SLOTS")    ? WriteSlots
                     : IsWord(call[1], "SHARDS") ? WriteShards
                     : IsWord(call[1], "NODES")  ? WriteNodes
                     : IsWord(call[1], "INFO")   ? WriteClusterInfo
                                                 : nullptr;
  if (write == nullptr || call.size() != 2) return RedisBadSubcommand(call);
  const std::vector<RedisSlotGroup> ranges = AssignRedisSlots(SurveyStores(call), call.shared.spreads_slots);
  if (ranges.empty() && write != WriteClusterInfo) return RedisError("CLUSTERDOWN The cluster is down");
  write(call, ranges);
  return Status::Ok();
}

/// Every store accepts writes, whichever is announced as the primary.
Status Role(RedisCall& call) {
  call.reply.Array(3);
  call.reply.Bulk("master");
  call.reply.Integer(0);
  call.reply.Array(0);
  return Status::Ok();
}

/// A write is durable, and every store serves it, once it is acknowledged. So each other store that is up counts.
Status AwaitReplicas(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(const int64_t wanted, RequireInteger(call[1]));
  ORRERY_ASSIGN_OR_RETURN(const Duration timeout, ParseTimeoutMs(call[2]));
  const int64_t others = std::max<int64_t>(std::ranges::count(SurveyStores(call), true, &RedisStore::up) - 1, 0);
  call.reply.Integer(others);
  if (others < wanted) call.waits = timeout;
  return Status::Ok();
}

// ASKING, READONLY and READWRITE do nothing, because a replica serves all commands of its slots.
constexpr RedisCommand kCommands[] = {
    {"asking", 1, 0, RunRedisNothing},
    {"cluster", -2, 0, Cluster},
    {"latency", -2, kRedisNoScript, RunRedisLatency},
    {"readonly", 1, 0, RunRedisNothing},
    {"readwrite", 1, 0, RunRedisNothing},
    {"role", 1, kRedisNoScript, Role},
    {"sentinel", -2, kRedisNoScript, Sentinel},
    {"slowlog", -2, 0, RunRedisSlowLog},
    {"wait", 3, kRedisBlocks | kRedisNoScript, AwaitReplicas},
};

}  // namespace

std::span<const RedisCommand> RedisTopologyCommands() {
  return kCommands;
}

}  // namespace orrery
