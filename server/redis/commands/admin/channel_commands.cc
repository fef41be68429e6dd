#include "server/redis/cluster/queries.h"
#include "server/redis/commands/arguments.h"
#include "server/redis/commands/shared.h"
#include "server/redis/commands/subcommands.h"
#include "server/redis/data/access.h"
#include "server/redis/data/glob.h"

// What is told to channels. Those who listen: subscriptions.cc.

namespace orrery {
namespace {

bool MayListen(const RedisCall& call, const Bytes& channel) {
  const Rights* limits = call.transaction.limits();
  return limits == nullptr || limits->AllowsKey(kRedisChannels, channel, kMayRead);
}

Status Publish(RedisCall& call) {
  const RedisTopic topic = call.command.name == "publish" ? RedisTopic::kChannel : RedisTopic::kShardChannel;
  call.publishes.push_back({.channel = call[1], .text = call[2], .topic = topic});
  YieldAfterWork(WorkOfBytes(call[1].size() + call[2].size()));
  return Status::Ok();
}

/// PUBSUB: about the clients of all stores, or for a cluster client about those of its node.
Status Tell(RedisCall& call) {
  const RedisReach reach = call.scope == RedisScope::kConnections ? RedisReach::kNode : RedisReach::kCluster;
  const bool is_sharded = IsWord(call[1], "SHARDCHANNELS") || IsWord(call[1], "SHARDNUMSUB");
  const RedisTopic topic = is_sharded ? RedisTopic::kShardChannel : RedisTopic::kChannel;
  if (IsWord(call[1], is_sharded ? "SHARDCHANNELS" : "CHANNELS") && call.size() <= 3) {
    std::set<Bytes> names = ListRedisSubscriptions(call.shared, topic, reach);
    const TrashOnExit free_names(call.trash(), names);
    std::erase_if(names, [&call](const Bytes& name) {
      YieldAfterWork(WorkOfBytes(name.size()));
      return !MayListen(call, name) || (call.size() == 3 && !MatchesGlob(call[2], name));
    });
    call.reply.Strings(names);
  } else if (IsWord(call[1], is_sharded ? "SHARDNUMSUB" : "NUMSUB")) {
    const std::span<const Bytes> names = std::span(call.words).subspan(2);
    const std::vector<uint64_t> counts = CountRedisSubscribers(call.shared, topic, names, reach);
    call.reply.Array(names.size() * 2);
    for (size_t i = 0; i < names.size(); ++i) {
      call.reply.Bulk(names[i]);
      call.reply.Integer(static_cast<int64_t>(counts[i]));
    }
  } else if (IsWord(call[1], "NUMPAT") && call.size() == 2) {
    std::set<Bytes> patterns = ListRedisSubscriptions(call.shared, RedisTopic::kPattern, reach);
    const TrashOnExit free_patterns(call.trash(), patterns);
    call.reply.Integer(static_cast<int64_t>(patterns.size()));
  } else {
    return RedisBadSubcommand(call);
  }
  return Status::Ok();
}

constexpr RedisCommand kCommands[] = {
    {"publish", 3, kRedisPublishes, Publish},
    {"pubsub", -2, 0, Tell},
    {"spublish", 3, kRedisPublishes, Publish},
};

}  // namespace

std::span<const RedisCommand> RedisChannelCommands() {
  return kCommands;
}

}  // namespace orrery
