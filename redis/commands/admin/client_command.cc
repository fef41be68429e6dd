#include <fmt/core.h>

#include <algorithm>

#include "protocol/resp/redis_connection.h"
#include "redis/commands/admin/commands.h"
#include "redis/commands/arguments.h"
#include "redis/commands/shared.h"

// CLIENT: about the connections of this store.

namespace orrery {
namespace {

std::string UserOf(const RedisChoices& choices) {
  return choices.principal.user.empty() ? "default" : choices.principal.user;
}

Bytes DescribeClient(uint64_t number, const RedisPeer& peer, const RedisChoices& choices) {
  const bool subscribed = peer.session != nullptr && peer.session->subscribed();
  const char* const flags = peer.waiter != nullptr ? "b" : subscribed ? "P" : "N";
  return fmt::format("id={} addr={} name={} db={} flags={} user={}", number, peer.address, choices.name,
                     choices.database, flags, UserOf(choices));
}

/// Which clients LIST and KILL mean.
struct ClientFilter {
  std::optional<int64_t> id = {};
  std::optional<Bytes> address = {};
  std::optional<Bytes> user = {};
  std::optional<Bytes> type = {};
  bool skips_caller = false;

  Status Add(const Bytes& option, const Bytes& value) {
    if (IsWord(option, "ID")) {
      id = ParseInteger(value);
      if (!id || *id <= 0) return RedisError("ERR client-id should be greater than 0");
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
  void ForEach(RedisCall& call, FunctionRef<void(uint64_t, RedisPeer&)> visit) const {
    for (auto next = call.shared.peers.begin(); next != call.shared.peers.end();) {
      const uint64_t number = next->first;
      RedisPeer& peer = next->second;
      const bool subscribed = peer.session != nullptr && peer.session->subscribed();
      if (!peer.killed && (!skips_caller || number != call.client) && (!id || static_cast<uint64_t>(*id) == number) &&
          (!address || *address == peer.address) && (!user || *user == UserOf(*peer.choices)) &&
          (!type || *type == (subscribed ? "pubsub" : "normal"))) {
        visit(number, peer);
      }
      YieldAfterWork(1 + WorkOfBytes(peer.choices->name.size()));
      next = call.shared.peers.upper_bound(number);
    }
  }
};

Status ListClients(RedisCall& call) {
  ClientFilter filter;
  if (call.size() == 4) ORRERY_RETURN_IF_ERROR(filter.Add(call[2], call[3]));
  Bytes lines;
  filter.ForEach(call, [&](uint64_t id, RedisPeer& peer) { lines += DescribeClient(id, peer, *peer.choices) + "\n"; });
  call.reply.Verbatim(lines);
  return Status::Ok();
}

Status KillClients(RedisCall& call) {
  const bool by_address_only = call.size() == 3;
  if (!by_address_only && call.size() % 2 != 0) return RedisSyntaxError();
  ClientFilter filter{.skips_caller = !by_address_only};
  if (by_address_only) filter.address = call[2];
  for (size_t i = 2; i + 1 < call.size(); i += 2) ORRERY_RETURN_IF_ERROR(filter.Add(call[i], call[i + 1]));
  int64_t killed = 0;
  filter.ForEach(call, [&killed](uint64_t, RedisPeer& peer) {
    if (peer.connection == nullptr) return;
    peer.killed = true;
    peer.connection->End();
    ++killed;
  });
  if (by_address_only && killed == 0) return RedisError("ERR No such client");
  by_address_only ? call.reply.Ok() : call.reply.Integer(killed);
  return Status::Ok();
}

Status UnblockClient(RedisCall& call) {
  const bool fails = call.size() == 4 && IsWord(call[3], "ERROR");
  if (call.size() == 4 && !fails && !IsWord(call[3], "TIMEOUT")) {
    return RedisError("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
  }
  const std::optional<int64_t> id = ParseInteger(call[2]);
  if (!id) return RedisNotAnInteger();
  const auto peer = call.shared.peers.find(static_cast<uint64_t>(*id));
  RedisWaits::Waiter* const waiter = peer == call.shared.peers.end() ? nullptr : peer->second.waiter;
  const bool blocked = waiter != nullptr && !waiter->unblocked;
  if (blocked) {
    waiter->unblocked = fails ? RedisError("UNBLOCKED client unblocked via CLIENT UNBLOCK") : Status::Ok();
    waiter->notified = true;
    waiter->changed.NotifyAll();
  }
  call.reply.Integer(blocked ? 1 : 0);
  return Status::Ok();
}

}  // namespace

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

Status RunRedisClient(RedisCall& call) {
  const Bytes& what = call[1];
  if (IsWord(what, "LIST") && (call.size() == 2 || call.size() == 4)) return ListClients(call);
  if (IsWord(what, "KILL") && call.size() >= 3) return KillClients(call);
  if (IsWord(what, "UNBLOCK") && (call.size() == 3 || call.size() == 4)) return UnblockClient(call);
  if (IsWord(what, "ID") && call.size() == 2) {
    call.reply.Integer(static_cast<int64_t>(call.client));
  } else if (IsWord(what, "GETNAME") && call.size() == 2) {
    call.choices.name.empty() ? call.reply.Null() : call.reply.Bulk(call.choices.name);
  } else if (IsWord(what, "INFO") && call.size() == 2) {
    const Bytes line = DescribeClient(call.client, call.shared.peers.at(call.client), call.choices);
    call.reply.Verbatim(fmt::format("{} resp={}\n", line, call.reply.protocol()));
  } else if (IsWord(what, "SETNAME") && call.size() == 3) {
    ORRERY_RETURN_IF_ERROR(SetRedisClientName(call, call[2]));
    call.reply.Ok();
  } else if (IsWord(what, "SETINFO") && call.size() == 4) {
    // Libraries name themselves and their version. Nobody here asks for it, so that it is only checked.
    if (!IsWord(call[2], "LIB-NAME") && !IsWord(call[2], "LIB-VER")) {
      return RedisError("ERR Unrecognized option '" + EchoedWord(call[2]) + "'");
    }
    call.reply.Ok();
  } else {
    return RunRedisTracking(call);
  }
  return Status::Ok();
}

}  // namespace orrery
