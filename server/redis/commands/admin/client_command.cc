#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "api/protocol/resp/redis_connection.h"
#include "runtime/clock.h"
#include "runtime/fiber/fiber.h"
#include "runtime/runtime.h"
#include "server/redis/cluster/queries.h"
#include "server/redis/commands/admin/commands.h"
#include "server/redis/commands/admin/monitor.h"
#include "server/redis/commands/arguments.h"
#include "server/redis/commands/shared.h"

// CLIENT: about the connections of this store, and of the shards that share its address.

namespace orrery {
namespace {

/// A client's text as the value of a field.
Bytes AsClientField(ByteView text) {
  constexpr size_t kFieldBytesMax = 128;
  Bytes field = Printable(text, kFieldBytesMax);
  std::ranges::replace(field, ' ', '_');
  return field;
}

std::string FlagsOfClient(const RedisPeer& peer, const RedisChoices& choices, bool is_tracking) {
  const std::pair<bool, char> known[] = {{peer.CountSubscriptions(RedisTopic::kMonitor) > 0, 'O'},
                                         {peer.has_channels(), 'P'},
                                         {peer.queued.has_value(), 'x'},
                                         {peer.waiter != nullptr, 'b'},
                                         {is_tracking, 't'},
                                         {!choices.is_evictable, 'e'}};
  std::string flags;
  for (const auto& [holds, letter] : known) {
    if (holds) flags += letter;
  }
  return flags.empty() ? "N" : flags;
}

Bytes LastCommandOf(const RedisPeer& peer) {
  if (peer.last_command == nullptr) return "NULL";
  const Bytes name(peer.last_command->name);
  return peer.last_subcommand.empty() ? name : name + "|" + ToLower(AsClientField(peer.last_subcommand));
}

/// A connection has one buffer in each direction, so the fields for Redis' other buffers are 0. `caller` is null if
/// another shard asks. Does not suspend.
Bytes DescribeClient(RedisShared& shared, const RedisCall* caller, uint64_t number, const RedisPeer& peer) {
  const NoSuspendScope at_once("the client may leave");
  const bool is_caller = caller != nullptr && number == caller->client;
  const RedisChoices& choices = is_caller ? caller->choices : *peer.choices;
  const RedisTrackingMode* const tracking = shared.tracking.ModeOf(number);
  const Instant now = shared.monitor->runtime.clock.Now();
  const size_t input = peer.connection->input_bytes();
  const size_t output = peer.connection->output_bytes();
  return fmt::format(
      "id={} addr={} laddr={} name={} age={} idle={} flags={} db={} sub={} psub={} ssub={} multi={} qbuf={} "
      "qbuf-free=0 "
      "argv-mem=0 multi-mem={} obl=0 oll=0 omem={} tot-mem={} cmd={} user={} redir={} resp={} lib-name={} lib-ver={}\n",
      number, peer.address, shared.address, choices.name, (now - peer.connected) / seconds(1),
      (now - peer.connection->received_at()) / seconds(1), FlagsOfClient(peer, choices, tracking != nullptr),
      choices.database, peer.CountSubscriptions(RedisTopic::kChannel), peer.CountSubscriptions(RedisTopic::kPattern),
      peer.CountSubscriptions(RedisTopic::kShardChannel), peer.queued ? static_cast<int64_t>(*peer.queued) : -1, input,
      peer.kept_bytes, output, input + peer.kept_bytes + output, LastCommandOf(peer), RedisUserName(choices),
      tracking == nullptr ? -1 : static_cast<int64_t>(tracking->redirect),
      is_caller ? caller->reply.protocol() : peer.protocol, peer.library_name, peer.library_version);
}

/// Which clients LIST and KILL mean.
struct ClientFilter {
  std::set<uint64_t> ids = {};  ///< Empty: any.
  std::optional<Bytes> address = {};
  std::optional<Bytes> local_address = {};
  std::optional<Bytes> user = {};
  std::optional<Bytes> type = {};
  bool skips_caller = false;

  Status Add(const Bytes& option, const Bytes& value) {
    if (IsWord(option, "ID")) {
      ORRERY_ASSIGN_OR_RETURN(const int64_t id, RequireAtLeast(1, value, "ERR client-id should be greater than 0"));
      ids.insert(static_cast<uint64_t>(id));
    } else if (IsWord(option, "LADDR")) {
      local_address = value;
    } else if (IsWord(option, "ADDR")) {
      address = value;
    } else if (IsWord(option, "USER")) {
      user = value;
    } else if (IsWord(option, "TYPE")) {
      constexpr std::string_view kTypes[] = {"normal", "pubsub", "master", "replica", "slave"};
      type = ToLower(value);
      if (std::ranges::count(kTypes, *type) == 0) {
        return RedisError("ERR Unknown client type '" + EchoedWord(value) + "'");
      }
    } else if (IsWord(option, "SKIPME") && (IsWord(value, "YES") || IsWord(value, "NO"))) {
      skips_caller = IsWord(value, "YES");
    } else {
      return RedisSyntaxError();
    }
    return Status::Ok();
  }

  /// `visit` must not suspend. May yield between clients.
  void ForEach(RedisShared& shared, const RedisCall* caller, FunctionRef<void(uint64_t, RedisPeer&)> visit) const {
    for (auto next = shared.peers.begin(); next != shared.peers.end();) {
      const uint64_t number = next->first;
      RedisPeer& peer = next->second;
      const bool is_skipped = skips_caller && caller != nullptr && number == caller->client;
      if (!peer.killed && !is_skipped && (ids.empty() || ids.contains(number)) &&
          (!local_address || *local_address == shared.address) && (!address || *address == peer.address) &&
          (!user || *user == RedisUserName(*peer.choices)) &&
          (!type || *type == (peer.has_channels() ? "pubsub" : "normal"))) {
        visit(number, peer);
      }
      YieldAfterWork(2 + WorkOfBytes(peer.choices->name.size()));
      next = shared.peers.upper_bound(number);
    }
  }
};

using ClientWords = std::span<const Bytes>;

Result<Bytes> ListClients(RedisShared& shared, const RedisCall* caller, ClientWords words, ClientFilter& filter) {
  if (words.size() == 3 || (words.size() > 4 && !IsWord(words[2], "ID"))) return RedisSyntaxError();
  for (size_t i = 3; i < words.size(); ++i) {
    ORRERY_RETURN_IF_ERROR(filter.Add(words[2], words[i]));
    YieldAfterWork();
  }
  Bytes lines;
  filter.ForEach(shared, caller,
                 [&](uint64_t id, RedisPeer& peer) { lines += DescribeClient(shared, caller, id, peer); });
  return lines;
}

/// Returns an empty line for each client that it has killed.
Result<Bytes> KillClients(RedisShared& shared, const RedisCall* caller, ClientWords words) {
  const bool by_address_only = words.size() == 3;
  if (!by_address_only && words.size() % 2 != 0) return RedisSyntaxError();
  ClientFilter filter{.skips_caller = !by_address_only};
  if (by_address_only) filter.address = words[2];
  for (size_t i = 2; i + 1 < words.size(); i += 2) {
    if (IsWord(words[i], "ID")) filter.ids.clear();  // Of each option the last one counts.
    ORRERY_RETURN_IF_ERROR(filter.Add(words[i], words[i + 1]));
  }
  Bytes lines;
  filter.ForEach(shared, caller, [&lines](uint64_t, RedisPeer& peer) {
    if (peer.connection == nullptr) return;
    peer.killed = true;
    peer.connection->End();
    lines += '\n';
  });
  return lines;
}

/// Returns an empty line if the client was blocked.
Result<Bytes> UnblockClient(RedisShared& shared, ClientWords words) {
  const bool fails = words.size() == 4 && IsWord(words[3], "ERROR");
  if (words.size() == 4 && !fails && !IsWord(words[3], "TIMEOUT")) {
    return RedisError("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
  }
  ORRERY_ASSIGN_OR_RETURN(const int64_t id, RequireInteger(words[2]));
  const auto peer = shared.peers.find(static_cast<uint64_t>(id));
  RedisWaits::Waiter* const waiter = peer == shared.peers.end() ? nullptr : peer->second.waiter;
  if (waiter == nullptr || waiter->unblocked) return Bytes();
  waiter->unblocked = fails ? RedisError("UNBLOCKED client unblocked via CLIENT UNBLOCK") : Status::Ok();
  waiter->notified = true;
  waiter->changed.NotifyAll();
  return Bytes("\n");
}

/// Whether the words are a LIST, a KILL or an UNBLOCK, which concern other clients.
bool SelectsClients(ClientWords words) {
  return words.size() >= 2 && (IsWord(words[1], "LIST") || (IsWord(words[1], "KILL") && words.size() >= 3) ||
                               (IsWord(words[1], "UNBLOCK") && (words.size() == 3 || words.size() == 4)));
}

/// Returns a line for each client of this process that the command concerned. `listed` is empty, and is filled by
/// LIST. Requires: SelectsClients(words).
Result<Bytes> ActOnClients(RedisShared& shared, const RedisCall* caller, ClientWords words, ClientFilter& listed) {
  if (IsWord(words[1], "LIST")) return ListClients(shared, caller, words, listed);
  return IsWord(words[1], "KILL") ? KillClients(shared, caller, words) : UnblockClient(shared, words);
}

Status ActOnClientsOfNode(RedisCall& call) {
  ClientFilter listed;
  const TrashOnExit free_ids(call.trash(), listed.ids);
  ORRERY_ASSIGN_OR_RETURN(Bytes lines, ActOnClients(call.shared, &call, call.words, listed));
  lines += ActOnRedisClientsOfOtherShards(call.shared, call.words);
  if (IsWord(call[1], "LIST")) {
    call.reply.Verbatim(lines);
    return Status::Ok();
  }
  if (!IsWord(call[1], "KILL") || call.size() != 3) return call.ReplyInteger(lines.size());
  return lines.empty() ? RedisError("ERR No such client") : call.ReplyOk();
}

Status ChooseReplies(RedisCall& call) {
  RedisReplies& replies = call.choices.replies;
  if (IsWord(call[2], "ON")) {
    replies = RedisReplies::kOn;
    call.reply.Ok();
  } else if (IsWord(call[2], "OFF")) {
    replies = RedisReplies::kOff;
  } else if (!IsWord(call[2], "SKIP")) {
    return RedisSyntaxError();
  } else if (replies != RedisReplies::kOff) {
    replies = RedisReplies::kSkipNext;
  }
  return Status::Ok();
}

}  // namespace

std::string RedisUserName(const RedisChoices& choices) {
  return choices.principal.user.empty() ? "default" : choices.principal.user;
}

Status SetRedisClientName(RedisCall& call, const Bytes& name) {
  constexpr size_t kNameBytesMax = 4096;
  if (name.size() > kNameBytesMax) return RedisError("ERR Client names cannot be longer than 4096 bytes.");
  const auto printable = [](char byte) { return byte > ' ' && byte <= '~'; };
  if (!std::all_of(name.begin(), name.end(), printable)) {
    return RedisError("ERR Client names cannot contain spaces, newlines or special characters.");
  }
  call.choices.name = name;
  return Status::Ok();
}

Result<Bytes> ActOnRedisClientsForOtherShard(RedisShared& shared, std::span<const Bytes> words) {
  if (!SelectsClients(words)) return RedisSyntaxError();
  ClientFilter listed;
  return ActOnClients(shared, nullptr, words, listed);
}

Status RunRedisClient(RedisCall& call) {
  const Bytes& what = call[1];
  if (SelectsClients(call.words)) return ActOnClientsOfNode(call);
  if (IsWord(what, "REPLY") && call.size() == 3) return ChooseReplies(call);
  if (IsWord(what, "ID") && call.size() == 2) return call.ReplyInteger(call.client);
  if (IsWord(what, "GETNAME") && call.size() == 2) {
    return call.choices.name.empty() ? call.ReplyNull() : call.ReplyBulk(call.choices.name);
  }
  if (IsWord(what, "INFO") && call.size() == 2) {
    call.reply.Verbatim(DescribeClient(call.shared, &call, call.client, call.shared.peers.at(call.client)));
    return Status::Ok();
  }
  if (IsWord(what, "NO-EVICT") && call.size() == 3) {
    if (!IsWord(call[2], "ON") && !IsWord(call[2], "OFF")) return RedisSyntaxError();
    call.choices.is_evictable = IsWord(call[2], "OFF");
  } else if (IsWord(what, "SETNAME") && call.size() == 3) {
    ORRERY_RETURN_IF_ERROR(SetRedisClientName(call, call[2]));
  } else if (IsWord(what, "SETINFO") && call.size() == 4) {
    if (!IsWord(call[2], "LIB-NAME") && !IsWord(call[2], "LIB-VER")) {
      return RedisError("ERR Unrecognized option '" + EchoedWord(call[2]) + "'");
    }
    RedisPeer& peer = call.shared.peers.at(call.client);
    (IsWord(call[2], "LIB-NAME") ? peer.library_name : peer.library_version) = AsClientField(call[3]);
  } else {
    return RunRedisTracking(call);
  }
  return call.ReplyOk();
}

}  // namespace orrery
