#include "workloads/redis/operations/command_operations.h"

#include <algorithm>
#include <utility>

#include "api/limits.h"
#include "runtime/base/probe.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/mutex.h"
#include "runtime/runtime.h"
#include "server/redis/commands/arguments.h"
#include "workloads/redis/command_grammar.h"
#include "workloads/redis/connection_script.h"

namespace orrery {
namespace {

Status UnexpectedReply(const std::string& command, const RedisAnswer& reply) {
  return Status(StatusCode::kCorruption, command + " returned " + Printable(reply.ToString()));
}

Result<StreamInvariant::Id> StreamIdIn(const RedisAnswer& reply) {
  const size_t dash = reply.text.find('-');
  const std::optional<int64_t> ms = ParseInteger(reply.text.substr(0, dash));
  const std::optional<int64_t> sequence = ParseInteger(reply.text.substr(dash + 1));
  if (dash == Bytes::npos || !ms || !sequence) return UnexpectedReply("a stream command", reply);
  return StreamInvariant::Id(static_cast<uint64_t>(*ms), static_cast<uint64_t>(*sequence));
}

/// Of a reply to XREAD for one stream.
Result<std::vector<StreamInvariant::Entry>> StreamEntriesIn(const RedisAnswer& reply) {
  std::vector<StreamInvariant::Entry> entries;
  if (reply.kind == RedisAnswer::Kind::kNothing) return entries;
  if (reply.parts.size() != 1 || reply.parts[0].parts.size() != 2) return UnexpectedReply("XREAD", reply);
  for (const RedisAnswer& entry : reply.parts[0].parts[1].parts) {
    if (entry.parts.size() != 2 || entry.parts[1].parts.size() != 2) return UnexpectedReply("XREAD", reply);
    ORRERY_ASSIGN_OR_RETURN(const StreamInvariant::Id id, StreamIdIn(entry.parts[0]));
    entries.push_back({.id = id, .value = entry.parts[1].parts[1].text});
  }
  return entries;
}

RedisCommands SelectionOf(const KeyspaceClient& keyspace) {
  return {{"SELECT", std::to_string(keyspace.database())}};
}

/// Members that differ only beyond the length of a row's key are stored in the order of their digests. The reference of
/// KeyspaceClient shares the code that sorts them again, so this check knows their order by itself. `key` is fresh.
Status CheckOrderOfLongMembers(const CommandOperations::Access& access, const Bytes& key, Random& random) {
  const auto count = static_cast<size_t>(random.Between(2, 6));
  const size_t wanted = 1 + random.Below(count);
  const Bytes common = Bytes(kKeyBytesMax, 'c') + std::to_string(random.Below(1000));
  RedisWords members;
  RedisWords add = {"ZADD", key};
  while (members.size() < count) {
    members.push_back(common + std::to_string(members.size()));
    add.insert(add.end(), {"0", members.back()});
  }
  const bool reverse = random.Chance(0.5);
  if (reverse) std::ranges::reverse(members);
  members.resize(wanted);
  const RedisWords read = {reverse ? "ZREVRANGE" : "ZRANGE", key, "0", std::to_string(wanted - 1)};
  ORRERY_ASSIGN_OR_RETURN(RedisVisit visit, access.connect(0));
  RedisLink link{.visit = std::move(visit)};
  ORRERY_ASSIGN_OR_RETURN(const auto replies, link.Transact({add, read, {"DEL", key}}, access.deadline));
  for (const RedisAnswer& reply : replies) ORRERY_RETURN_IF_ERROR(reply.Outcome());
  ORRERY_PROBE(access.client.runtime.probes, "redis.long_members.ordered");
  if (std::ranges::equal(replies[1].parts, members, {}, &RedisAnswer::text)) return Status::Ok();
  return Status(StatusCode::kCorruption, DescribeRedisWords(read) + " returned long members in the wrong order");
}

}  // namespace

Operation CommandOperations::Draw(Random& random) {
  constexpr uint64_t kSeeds = 1'000'000;
  const uint64_t percent = random.Below(100);
  const OperationKind kind = percent < 4    ? OperationKind::kAssert
                             : percent < 18 ? OperationKind::kImport
                             : percent < 38 ? OperationKind::kResend
                                            : OperationKind::kResume;
  return {.kind = kind, .detail = random.Below(kSeeds)};
}

bool CommandOperations::Has(OperationKind kind) {
  return kind == OperationKind::kResume || kind == OperationKind::kResend || kind == OperationKind::kImport ||
         kind == OperationKind::kAssert;
}

CommandOperations::Client& CommandOperations::ClientOf(uint32_t index) {
  if (const auto found = clients_.find(index); found != clients_.end()) return found->second;
  KeyspaceClient keyspace(prefix_ + "private/" + std::to_string(index) + "/", index);
  return clients_.emplace(index, Client{.keyspace = std::move(keyspace)}).first->second;
}

std::shared_ptr<CommandOperations::Links> CommandOperations::LinksOf(Client& client, Runtime& runtime) {
  if (std::shared_ptr<Links> links = client.links.lock()) return links;
  auto links = std::make_shared<Links>();
  client.links = links;
  client.links_owner = runtime.domain.Spawn("redis links", [links] {
    Condition never("the end of the process");
    never.Await([] { return false; });
  });
  return links;
}

Bytes CommandOperations::ChannelOf(uint64_t subscriber) const {
  return prefix_ + "channel/" + std::to_string(subscriber) + "/";
}

Status CommandOperations::Ensure(const Access& access, uint64_t id, const RedisCommands& setup,
                                 std::optional<RedisLink>& link) {
  if (link && !link->broken) {
    ORRERY_PROBE(access.client.runtime.probes, "redis.link.reused");
    return Status::Ok();
  }
  if (link) ORRERY_PROBE(access.client.runtime.probes, "redis.link.replaced");
  link.reset();
  Random random = Random(id).Split(setup.front().front());
  ORRERY_ASSIGN_OR_RETURN(RedisVisit visit, access.connect(random.NextU64()));
  RedisLink fresh{.visit = std::move(visit), .id = id, .protocol = random.Chance(0.5) ? 2 : 3};
  RedisCommands commands = {{"HELLO", std::to_string(fresh.protocol)}};
  commands.insert(commands.end(), setup.begin(), setup.end());
  ORRERY_ASSIGN_OR_RETURN(const std::vector<RedisAnswer> replies, fresh.Exchange(commands, access.deadline));
  for (const RedisAnswer& reply : replies) ORRERY_RETURN_IF_ERROR(reply.Outcome());
  link.emplace(std::move(fresh));
  return Status::Ok();
}

Status CommandOperations::Run(const Access& access, const Operation& operation) {
  ORRERY_ASSERT(Has(operation.kind));
  Runtime& runtime = access.client.runtime;
  Client& client = ClientOf(access.client.index);
  const uint64_t id = ValueNumber(access.client.index, operation.ordinal);
  Random random = Random(operation.detail);
  if (operation.kind == OperationKind::kAssert) {
    ORRERY_RETURN_IF_ERROR(PlayScript(access, id, random));
    return CheckOrderOfLongMembers(access, prefix_ + "long/" + std::to_string(id), random);
  }
  if (operation.kind == OperationKind::kImport) {
    return random.Chance(0.6) ? AddToStream(access, id) : ReadStream(access, client.stream_position);
  }
  const std::shared_ptr<Links> links = LinksOf(client, runtime);
  ORRERY_RETURN_IF_ERROR(Ensure(access, id, SelectionOf(client.keyspace), links->commands));
  if (operation.kind == OperationKind::kResume) {
    const bool simulated = access.client.cluster_time != nullptr;  // A real cluster may hold other people's keys.
    return client.keyspace.Step({*links->commands, runtime.probes, access.deadline}, random, simulated);
  }
  const Bytes channel = ChannelOf(id);
  const RedisCommands subscriptions = {{"SUBSCRIBE", channel}, {"PSUBSCRIBE", GlobOfPrefix(channel)}};
  ORRERY_RETURN_IF_ERROR(Ensure(access, id, subscriptions, links->subscriber));
  // Rounds leave from different stores. While the subscriber is out of reach, they meet on their way to it.
  constexpr int kRoundsMax = 8;
  for (int round = 0; round < kRoundsMax; ++round) {
    const Bytes name = std::to_string(id) + "." + std::to_string(round);
    ORRERY_ASSIGN_OR_RETURN(const bool missed, Publish(access, *links->commands, *links->subscriber, name, random));
    if (!missed && random.Chance(0.5)) break;
  }
  return Drain(access, *links->subscriber);
}

/// A few messages in a pipeline, in a transaction that writes, or in a transaction that is discarded. Returns whether
/// one did not count the subscriber.
Result<bool> CommandOperations::Publish(const Access& access, RedisLink& publisher, const RedisLink& subscriber,
                                        const Bytes& name, Random& random) {
  ChannelInvariant& invariant = channels_[subscriber.id];
  RedisWords texts;
  RedisCommands commands;
  for (int64_t left = random.Between(1, 5); left > 0; --left) {
    texts.push_back(name + "." + std::to_string(texts.size()));
    commands.push_back({"PUBLISH", ChannelOf(subscriber.id), texts.back()});
    invariant.OnSent(texts.back(), publisher.id);
  }
  const bool discards = random.Chance(0.1);
  const bool transacts = !discards && random.Chance(0.5);
  if (transacts) commands.push_back({"INCR", prefix_ + "publications"});
  if (discards) {
    commands.insert(commands.begin(), RedisWords{"MULTI"});
    commands.push_back({"DISCARD"});
  }
  const Result<std::vector<RedisAnswer>> replies =
      transacts ? publisher.Transact(commands, access.deadline) : publisher.Exchange(commands, access.deadline);
  const bool local = publisher.visit.address() == subscriber.visit.address();
  bool missed = false;
  Status outcome = replies.status();
  for (size_t i = 0; i < texts.size(); ++i) {
    const Status error = replies.ok() && !transacts && !discards ? RedisRefusalIn((*replies)[i]) : replies.status();
    if (outcome.ok()) outcome = error;
    if (discards || error.code() == StatusCode::kTimeout) {
      invariant.OnNotPublished(texts[i]);
    } else if (error.ok()) {
      const RedisAnswer& reply = (*replies)[i];
      if (reply.kind != RedisAnswer::Kind::kNumber) return UnexpectedReply("PUBLISH", reply);
      if (reply.number == 0) ORRERY_PROBE(access.client.runtime.probes, "redis.channel.subscriber_unreachable");
      missed = missed || reply.number == 0;
      invariant.OnPublished(texts[i], reply.number, local);
    }
  }
  ORRERY_RETURN_IF_ERROR(outcome);
  return missed;
}

/// The reply to UNSUBSCRIBE follows every message that the store has accepted for this connection.
Status CommandOperations::Drain(const Access& access, RedisLink& subscriber) {
  ChannelInvariant& invariant = channels_[subscriber.id];
  subscriber.broken = true;
  ORRERY_RETURN_IF_ERROR(subscriber.visit.Send({{"UNSUBSCRIBE", "never subscribed"}}, access.deadline));
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(const RedisAnswer push, subscriber.visit.TakeAnswer(access.deadline));
    if (push.ToString() == "[unsubscribe never subscribed 2]") break;
    const std::vector<RedisAnswer>& parts = push.parts;
    const bool by_name = parts.size() == 3 && parts[0].Is("message");
    const bool by_pattern = parts.size() == 4 && parts[0].Is("pmessage");
    if ((!by_name && !by_pattern) || !parts[parts.size() - 2].Is(ChannelOf(subscriber.id))) {
      return UnexpectedReply("a subscription", push);
    }
    ORRERY_PROBE(access.client.runtime.probes, "redis.channel.received");
    invariant.OnReceived(parts.back().text, by_pattern);
  }
  subscriber.broken = false;
  invariant.OnDrained();
  return Status::Ok();
}

Status CommandOperations::AddToStream(const Access& access, uint64_t id) {
  ORRERY_ASSIGN_OR_RETURN(RedisVisit visit, access.connect(0));
  const Bytes value = std::to_string(id);
  const StreamInvariant::Id newest = stream_.newest();
  stream_.OnSent(value);
  const Result<RedisAnswer> reply = visit.Ask({"XADD", prefix_ + "stream", "*", "value", value}, access.deadline);
  if (reply.code() == StatusCode::kTimeout) stream_.OnRefused(value);
  ORRERY_RETURN_IF_ERROR(reply.status());
  ORRERY_ASSIGN_OR_RETURN(const StreamInvariant::Id added, StreamIdIn(*reply));
  ORRERY_PROBE(access.client.runtime.probes, "redis.stream.added");
  stream_.OnAdded({.id = added, .value = value}, newest);
  return Status::Ok();
}

Status CommandOperations::ReadStream(const Access& access, StreamInvariant::Id& position) {
  ORRERY_ASSIGN_OR_RETURN(RedisVisit visit, access.connect(0));
  const StreamInvariant::Id newest = stream_.newest();
  const RedisWords read = {"XREAD", "BLOCK", "150", "STREAMS", prefix_ + "stream", StreamInvariant::ToText(position)};
  ORRERY_ASSIGN_OR_RETURN(const RedisAnswer reply, visit.Ask(read, access.deadline));
  ORRERY_ASSIGN_OR_RETURN(const std::vector<StreamInvariant::Entry> entries, StreamEntriesIn(reply));
  stream_.OnRead(position, entries, newest);
  if (!entries.empty()) position = entries.back().id;
  return Status::Ok();
}

Status CommandOperations::PlayScript(const Access& access, uint64_t id, Random& random) {
  ORRERY_ASSIGN_OR_RETURN(RedisVisit visit, access.connect(0));
  const Bytes password = visit.TakePassword();
  const auto script = DrawConnectionScript(prefix_ + "script/" + std::to_string(id), password, random);
  RedisCommands commands;
  for (const ScriptedCommand& command : script) commands.push_back(command.words);
  ORRERY_RETURN_IF_ERROR(visit.Send(commands, access.deadline));
  for (const ScriptedCommand& command : script) {
    if (command.reply.empty()) continue;
    ORRERY_ASSIGN_OR_RETURN(const RedisAnswer reply, visit.TakeAnswer(access.deadline));
    ORRERY_RETURN_IF_ERROR(RedisRefusalIn(reply, command.need));
    if (command.Accepts(reply) || !script_violation_.empty()) continue;
    script_violation_ = DescribeRedisWords(command.words) + " returned '" + Printable(reply.ToString()) +
                        "', expected '" + Printable(command.reply) + "'";
  }
  if (!password.empty()) ORRERY_PROBE(access.client.runtime.probes, "redis.script.password_refused");
  return Status::Ok();
}

Status CommandOperations::Finish(const Access& access) {
  if (clients_.empty()) return Status::Ok();
  for (auto& [index, client] : clients_) {
    std::optional<RedisLink> link;
    ORRERY_RETURN_IF_ERROR(Ensure(access, index, SelectionOf(client.keyspace), link));
    ORRERY_RETURN_IF_ERROR(client.keyspace.TakeInventory({*link, access.client.runtime.probes, access.deadline}));
  }
  StreamInvariant::Id start;
  return ReadStream(access, start);
}

LawReport CommandOperations::Judge() const {
  if (!script_violation_.empty()) return LawReport::Broken("redis-connection", script_violation_);
  for (const auto& [index, client] : clients_) {
    if (!client.keyspace.violation().empty()) return LawReport::Broken("redis-keyspace", client.keyspace.violation());
  }
  for (const auto& [id, channel] : channels_) {
    if (!channel.violation().empty()) return LawReport::Broken("redis-channel", channel.violation());
  }
  if (!stream_.violation().empty()) return LawReport::Broken("redis-stream", stream_.violation());
  return LawReport::Holds();
}

}  // namespace orrery
