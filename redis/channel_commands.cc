#include "redis/access.h"
#include "redis/arguments.h"
#include "redis/shared.h"

// What is told to channels. Those who listen: subscriptions.cc.

namespace orrery {
namespace {

Status CheckChannel(const RedisCall& call, const Bytes& channel, Permissions wanted) {
  const Rights* limits = call.transaction.limits();
  return limits == nullptr ? Status::Ok() : AsRedisRefusal(limits->CheckKey(kRedisChannels, channel, wanted));
}

Status Publish(RedisCall& call) {
  ORRERY_RETURN_IF_ERROR(CheckChannel(call, call[1], kMayWrite));
  call.publishes = {.channel = call[1], .text = call[2]};
  YieldAfterWork(WorkOfBytes(call[1].size() + call[2].size()));
  return Status::Ok();
}

/// PUBSUB: about the clients of this store.
Status Tell(RedisCall& call) {
  const RedisChannels& all = call.shared.channels;
  if (IsWord(call[1], "CHANNELS") && call.size() <= 3) {
    std::vector<Bytes> names;
    const TrashOnExit free_names(call.trash(), names);
    for (auto next = all.channels().begin(); next != all.channels().end();) {
      const Bytes name = next->first;  // Channels come and go while this yields.
      YieldAfterWork(WorkOfBytes(name.size()));
      const bool visible = CheckChannel(call, name, kMayRead).ok();
      if (visible && (call.size() == 2 || MatchesGlob(call[2], name))) PushInSlices(names, name);
      next = all.channels().upper_bound(name);
    }
    call.reply.Array(names.size());
    for (const Bytes& name : names) call.reply.Bulk(name);
  } else if (IsWord(call[1], "NUMSUB")) {
    call.reply.Array((call.size() - 2) * 2);
    for (size_t i = 2; i < call.size(); ++i) {
      ORRERY_RETURN_IF_ERROR(CheckChannel(call, call[i], kMayRead));
      call.reply.Bulk(call[i]);
      const auto found = all.channels().find(call[i]);
      call.reply.Integer(found == all.channels().end() ? 0 : static_cast<int64_t>(found->second.size()));
    }
  } else if (IsWord(call[1], "NUMPAT") && call.size() == 2) {
    call.reply.Integer(static_cast<int64_t>(all.patterns().size()));
  } else {
    return RedisError("ERR unknown subcommand or wrong number of arguments for '" + EchoedWord(call[1]) +
                      "'. Try PUBSUB HELP.");
  }
  return Status::Ok();
}

constexpr RedisCommand kCommands[] = {
    {"publish", 3, 0, Publish},
    {"pubsub", -2, 0, Tell},
};

}  // namespace

std::span<const RedisCommand> RedisChannelCommands() {
  return kCommands;
}

}  // namespace orrery
