#include <algorithm>
#include <utility>

#include "redis/commands/arguments.h"
#include "redis/data/large_containers.h"
#include "redis/session/change_follower.h"
#include "redis/session/service.h"
#include "redis/session/session.h"

// Channels: who listens to them, and what they are told.

namespace orrery {
namespace {

/// Names of channels and patterns that one client listens to are kept in memory.
constexpr size_t kNamesBytesMax = size_t{1} << 20;

/// In RESP2 a client that listens may say little else, for answers and messages look alike.
constexpr std::string_view kMayAlsoSay[] = {"ping",  "psubscribe",  "punsubscribe", "quit",
                                            "reset", "unsubscribe", "subscribe"};

}  // namespace

bool RedisCommandSession::OnlyListens(const RespWriter& reply) const {
  return reply.protocol() == 2 && subscribed();
}

/// False: it was answered here.
bool RedisCommandSession::MaySay(const Order& order, RespWriter& reply) {
  if (!OnlyListens(reply)) return true;
  const std::string_view name = order.command->name;
  if (std::find(std::begin(kMayAlsoSay), std::end(kMayAlsoSay), name) == std::end(kMayAlsoSay)) {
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
  if (!MayReceive(message)) return;
  client_->Tell([&](RespWriter& told) {
    told.set_protocol(peer_->protocol);
    told.Push(pattern == nullptr ? 3 : 4);
    told.Bulk(pattern == nullptr ? "message" : "pmessage");
    if (pattern != nullptr) told.Bulk(*pattern);
    told.Bulk(message.channel);
    told.Bulk(message.text);
  });
}

/// SUBSCRIBE, PSUBSCRIBE, UNSUBSCRIBE and PUNSUBSCRIBE: an answer for each name.
bool RedisCommandSession::Listen(const Order& order, RespWriter& reply) {
  const std::string_view verb = order.command->name;
  const bool by_pattern = verb.starts_with('p');
  const bool leaves = verb.ends_with("unsubscribe");
  if (queued_) {
    queued_->broken = true;
    reply.Error("ERR Command not allowed inside a transaction");
    return true;
  }
  std::set<Bytes>& joined = by_pattern ? patterns_ : channels_;
  peer_->protocol = reply.protocol();
  std::vector<Bytes> all;
  if (order.words.size() == 1) all.assign(joined.begin(), joined.end());
  const std::span<const Bytes> names = all.empty() ? std::span(order.words).subspan(1) : std::span<const Bytes>(all);
  const auto answer = [&](const Bytes* name) {
    reply.Push(3);
    reply.Bulk(verb);
    name == nullptr ? reply.Null() : reply.Bulk(*name);
    reply.Integer(static_cast<int64_t>(channels_.size() + patterns_.size()));
  };
  if (names.empty()) answer(nullptr);
  for (const Bytes& name : names) {
    leaves ? Leave(by_pattern, name) : Join(by_pattern, name);
    if (leaves) client_->AppendMessages();
    if (names_bytes_ > kNamesBytesMax) {
      Leave(by_pattern, name);
      reply.Error("ERR the channel names of this client's subscriptions exceed the total size limit");
      return true;
    }
    if (const Status room = leaves ? Status::Ok() : service_.shared().memory->CheckBuffer(names_bytes_); !room.ok()) {
      Leave(by_pattern, name);
      reply.Error("OOM " + Bytes(room.message()));
      return true;
    }
    answer(&name);
  }
  if (!leaves) service_.changes().ServeSubscribers();
  return true;
}

void RedisCommandSession::Join(bool by_pattern, const Bytes& name) {
  if (!(by_pattern ? patterns_ : channels_).insert(name).second) return;
  names_bytes_ += sizeof(Bytes) + name.size();
  service_.shared().channels.Join(by_pattern, name, number_, *this);
  service_.changes().OnSubscription(number_, by_pattern, name, true);
}

void RedisCommandSession::Leave(bool by_pattern, const Bytes& name) {
  if ((by_pattern ? patterns_ : channels_).erase(name) == 0) return;
  names_bytes_ -= sizeof(Bytes) + name.size();
  service_.shared().channels.Leave(by_pattern, name, number_);
  service_.changes().OnSubscription(number_, by_pattern, name, false);
}

void RedisCommandSession::LeaveAll() {
  service_.shared().tracking.Stop(number_);
  for (const bool by_pattern : {false, true}) {
    const std::set<Bytes>& names = by_pattern ? patterns_ : channels_;
    while (!names.empty()) {
      Leave(by_pattern, Bytes(*names.begin()));
      YieldAfterWork();
    }
  }
}

/// While the transaction still has its turn at its keys, so that messages leave in the order of the commits.
void RedisCommandSession::SendMessages() {
  // Other stores queue only so much.
  constexpr size_t kUnconfirmedMax = 32;
  constexpr size_t kLargeMessageBytes = size_t{64} << 10;
  RedisChannels::Origin origin{.store = origin_};
  for (size_t next = 0, confirmed = 0; next < publications_.size(); ++next) {
    Publication& publication = publications_[next];
    publication.receipt = service_.shared().channels.Publish(publication.message, run_ != nullptr ? &origin : nullptr);
    const bool is_large = publication.message.text.size() > kLargeMessageBytes && next + 1 < publications_.size();
    for (; confirmed + (is_large ? 0 : kUnconfirmedMax) <= next; ++confirmed) {
      publications_[confirmed].receivers = std::exchange(publications_[confirmed].receipt, nullptr)();
    }
  }
}

/// Waits until the messages have arrived, and puts the numbers of their receivers where the answers of PUBLISH belong.
void RedisCommandSession::AwaitReceipts(RespWriter& reply) {
  if (publications_.empty()) return;
  const size_t begin = publications_.front().answer;
  RespWriter rest;
  rest.Append(reply, begin, reply.size());
  reply.ReturnTo(begin);
  size_t copied = 0;
  for (const Publication& publication : publications_) {
    reply.Append(rest, copied, publication.answer - begin);
    copied = publication.answer - begin;
    const uint64_t receivers = publication.receipt ? publication.receipt() : publication.receivers;
    if (publication.counted) reply.Integer(static_cast<int64_t>(receivers));
  }
  reply.Append(rest, copied, rest.size());
  rest.Clear();
  ClearInSlices(publications_);
  publications_.shrink_to_fit();
}

}  // namespace orrery
