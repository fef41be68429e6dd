#include <algorithm>
#include <utility>

#include "server/redis/commands/admin/monitor.h"
#include "server/redis/commands/arguments.h"
#include "server/redis/data/large_containers.h"
#include "server/redis/session/authorization.h"
#include "server/redis/session/change_follower.h"
#include "server/redis/session/service.h"
#include "server/redis/session/session.h"

// Channels: who listens to them, and what they are told.

namespace orrery {
namespace {

/// Names of channels and patterns that one client listens to are kept in memory.
constexpr size_t kNamesBytesMax = size_t{1} << 20;

/// In RESP2 a client that listens may say little else, for answers and messages look alike.
bool IsAllowedWhileSubscribed(std::string_view command) {
  return command == "ping" || command == "quit" || command == "reset" || command.ends_with("subscribe");
}

RedisTopic TopicOfVerb(std::string_view verb) {
  if (verb == "subscribe" || verb == "unsubscribe") return RedisTopic::kChannel;
  return verb.starts_with('p') ? RedisTopic::kPattern : RedisTopic::kShardChannel;
}

/// Whether keyspace notifications can reach it.
bool IsOfPlainChannels(RedisTopic topic) {
  return topic == RedisTopic::kChannel || topic == RedisTopic::kPattern;
}

}  // namespace

bool RedisCommandSession::OnlyListens(const RespWriter& reply) const {
  return reply.protocol() == 2 && subscribed() && peer_->has_channels();
}

/// False: it was answered here.
bool RedisCommandSession::MaySay(const Order& order, RespWriter& reply) {
  if (!OnlyListens(reply)) return true;
  const std::string_view name = order.command->name;
  if (!IsAllowedWhileSubscribed(name)) {
    reply.Error("ERR Can't execute '" + Bytes(name) +
                "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context");
    return false;
  }
  if (name != "ping" || order.words.size() > 2) return true;
  reply.Array(2);
  reply.Bulk("pong");
  reply.Bulk(order.words.size() == 2 ? order.words[1] : Bytes());
  return false;
}

void RedisCommandSession::Hear(const RedisMessage& message, const Bytes* pattern) {
  if (!message.about.empty() && !TakesEventOf(message.slot)) return;
  const bool monitors = message.topic == RedisTopic::kMonitor;
  const RedisDisclosure disclosure{.channel = monitors ? nullptr : &message.channel,
                                   .place = message.about.empty() ? nullptr : &message.about,
                                   .shows_commands = monitors};
  client_->Tell(disclosure, [&](RespWriter& told) {
    if (monitors) return told.Simple(message.text);
    told.set_protocol(peer_->protocol);
    told.Push(pattern == nullptr ? 3 : 4);
    told.Bulk(pattern != nullptr ? "pmessage" : message.topic == RedisTopic::kChannel ? "message" : "smessage");
    if (pattern != nullptr) told.Bulk(*pattern);
    told.Bulk(message.channel);
    told.Bulk(message.text);
  });
}

bool RedisCommandSession::RefuseWithinMulti(RespWriter& reply) {
  if (!queued_) return false;
  queued_->broken = true;
  reply.Error("ERR Command not allowed inside a transaction");
  return true;
}

bool RedisCommandSession::Monitor(const Order& order, RespWriter& reply) {
  if (RefuseWithinMulti(reply)) return true;
  AuditRedisChange(shared_, order, choices_.principal, peer_->address);
  Join(RedisTopic::kMonitor, "");
  reply.Ok();
  return true;
}

void RedisCommandSession::ShowToMonitors(const RespCommand& words) {
  const RedisCommand* const command = shared_.commands.Find(ToLower(words.front()));
  if (command == nullptr || !choices_.authenticated) return;  // It may be a misspelled AUTH.
  if (command->name == "reset" && !subscriptions_[RedisTopic::kMonitor].empty()) return;  // It expects its reply.
  shared_.channels.Tell(shared_.monitor->DescribeCommand(*command, words, choices_.database, peer_->address));
}

/// SUBSCRIBE, UNSUBSCRIBE and their forms for patterns and shard channels: an answer for each name.
bool RedisCommandSession::Listen(const Order& order, RespWriter& reply) {
  const std::string_view verb = order.command->name;
  const RedisTopic topic = TopicOfVerb(verb);
  const bool leaves = verb.ends_with("unsubscribe");
  if (RefuseWithinMulti(reply)) return true;
  if (!leaves && !subscribed()) NoteSubscribedSlots();
  const std::set<Bytes>& joined = subscriptions_[topic];
  peer_->protocol = reply.protocol();
  std::vector<Bytes> all;
  if (order.words.size() == 1) all.assign(joined.begin(), joined.end());
  const std::span<const Bytes> names = all.empty() ? std::span(order.words).subspan(1) : std::span<const Bytes>(all);
  const auto answer = [&](const Bytes* name) {
    reply.Push(3);
    reply.Bulk(verb);
    name == nullptr ? reply.Null() : reply.Bulk(*name);
    const size_t plain = subscriptions_[RedisTopic::kChannel].size() + subscriptions_[RedisTopic::kPattern].size();
    reply.Integer(static_cast<int64_t>(IsOfPlainChannels(topic) ? plain : joined.size()));
  };
  if (names.empty()) answer(nullptr);
  for (const Bytes& name : names) {
    leaves ? Leave(topic, name) : Join(topic, name);
    if (leaves) client_->AppendMessages();
    if (names_bytes_ > kNamesBytesMax) {
      Leave(topic, name);
      reply.Error("ERR the channel names of this client's subscriptions exceed the total size limit");
      return true;
    }
    if (const Status room = leaves ? Status::Ok() : shared_.memory->CheckBuffer(names_bytes_); !room.ok()) {
      Leave(topic, name);
      reply.Error("OOM " + Bytes(room.message()));
      return true;
    }
    answer(&name);
  }
  if (!leaves) service_.changes().ServeSubscribers();
  return true;
}

void RedisCommandSession::Join(RedisTopic topic, const Bytes& name) {
  if (!subscriptions_[topic].insert(name).second) return;
  names_bytes_ += sizeof(Bytes) + name.size();
  shared_.channels.Join(topic, name, number_, *this);
  if (IsOfPlainChannels(topic)) service_.changes().OnSubscription(number_, topic == RedisTopic::kPattern, name, true);
}

void RedisCommandSession::Leave(RedisTopic topic, const Bytes& name) {
  if (subscriptions_[topic].erase(name) == 0) return;
  names_bytes_ -= sizeof(Bytes) + name.size();
  shared_.channels.Leave(topic, name, number_);
  if (IsOfPlainChannels(topic)) service_.changes().OnSubscription(number_, topic == RedisTopic::kPattern, name, false);
}

void RedisCommandSession::LeaveAll() {
  shared_.tracking.Stop(number_);
  for (const RedisTopic topic : kRedisTopics) {
    const std::set<Bytes>& names = subscriptions_[topic];
    while (!names.empty()) {
      Leave(topic, Bytes(*names.begin()));
      YieldAfterWork();
    }
  }
}

}  // namespace orrery
