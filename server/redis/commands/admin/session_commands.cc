#include <algorithm>

#include "api/access/access_denied.h"
#include "server/redis/commands/admin/commands.h"
#include "server/redis/commands/arguments.h"
#include "server/redis/commands/shared.h"
#include "server/redis/data/access.h"

// What a connection chooses: who it is, which version of the protocol it speaks, which database it uses. MULTI and its
// like are the session's own (session.cc).
#include "runtime/base/text.h"

namespace orrery {
namespace {

/// As old as what it can do.
constexpr std::string_view kRedisVersion = "7.0.0";

/// Takes as long wherever the two differ.
bool SamePassword(ByteView given, ByteView wanted) {
  constexpr size_t kBytesPerWorkUnit = 128;
  size_t difference = given.size() ^ wanted.size();
  for (size_t i = 0; i < given.size(); ++i) {
    if (i % kBytesPerWorkUnit == 0) YieldAfterWork();
    difference |= static_cast<uint8_t>(given[i] ^ wanted[wanted.empty() ? 0 : i % wanted.size()]);
  }
  return difference == 0;
}

Status Authenticate(RedisCall& call, ByteView user, ByteView password) {
  Authority* const authority = call.shared.authority;
  const Bytes& configured = call.shared.password;
  // Up to 0.2.0, the byte-order mark of a password file was part of the password.
  const auto matches = [&] {
    return SamePassword(password, configured) || SamePassword(WithoutByteOrderMark(password), configured);
  };
  if (user == "default" && (configured.empty() ? authority == nullptr : matches())) {
    call.choices.authenticated = true;
    call.choices.principal = {.user = "default", .gave_redis_password = true};
    return Status::Ok();
  }
  if (authority != nullptr) {
    const std::string from = call.shared.peers.at(call.client).address;
    if (user == "default") {
      authority->AuditRefusal("login from " + from, AccessDenied("wrong password for user default"));
    } else if (Result<Principal> proved = authority->LogIn(user, password, from); proved.ok()) {
      call.choices.authenticated = true;
      call.choices.principal = std::move(proved).value();
      return Status::Ok();
    } else if (!IsAccessDenied(proved.status())) {
      return Status(StatusCode::kUnavailable, std::string(proved.status().message()));
    }
  }
  return RedisError("WRONGPASS invalid username-password pair or user is disabled.");
}

Status Auth(RedisCall& call) {
  if (call.size() > 3) return RedisSyntaxError();
  if (call.size() == 2 && call.shared.password.empty()) {
    return RedisError(
        "ERR AUTH <password> called without any password configured for the default user. "
        "Are you sure your configuration is correct?");
  }
  ORRERY_RETURN_IF_ERROR(Authenticate(call, call.size() == 3 ? ByteView(call[1]) : "default", call.words.back()));
  return call.ReplyOk();
}

void Greet(RedisCall& call) {
  RespWriter& reply = call.reply;
  reply.Map(7);
  reply.Field("server", "redis");
  reply.Field("version", kRedisVersion);
  reply.Field("proto", reply.protocol());
  reply.Field("id", call.client);
  reply.Field("mode", call.choices.is_cluster_client ? "cluster" : "standalone");
  reply.Field("role", "master");
  reply.Bulk("modules");
  reply.Array(0);
}

Status Hello(RedisCall& call) {
  std::optional<int64_t> protocol = call.reply.protocol();
  if (call.size() > 1) protocol = ParseInteger(call[1]);
  if (!protocol) return RedisError("ERR Protocol version is not an integer or out of range");
  if (*protocol != 2 && *protocol != 3) return RedisError("NOPROTO unsupported protocol version");
  for (size_t i = 2; i < call.size();) {
    if (IsWord(call[i], "AUTH") && i + 2 < call.size()) {
      ORRERY_RETURN_IF_ERROR(Authenticate(call, call[i + 1], call[i + 2]));
      i += 3;
    } else if (IsWord(call[i], "SETNAME") && i + 1 < call.size()) {
      ORRERY_RETURN_IF_ERROR(SetRedisClientName(call, call[i + 1]));
      i += 2;
    } else {
      return RedisError("ERR Syntax error in HELLO option '" + EchoedWord(call[i]) + "'");
    }
  }
  if (!call.choices.authenticated) {
    return RedisError(
        "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> "
        "<pass> "
        "option can be used to authenticate the client and select the RESP protocol version at the same time");
  }
  call.reply.set_protocol(static_cast<int>(*protocol));
  Greet(call);
  return Status::Ok();
}

Status Ping(RedisCall& call) {
  if (call.size() > 2) return RedisWrongCount(call.command);
  call.size() == 2 ? call.reply.Bulk(call[1]) : call.reply.Simple("PONG");
  return Status::Ok();
}

Status Echo(RedisCall& call) {
  return call.ReplyBulk(call[1]);
}

Status Select(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(call.choices.database, ParseDatabase(call[1]));
  return call.ReplyOk();
}

constexpr RedisCommand kCommands[] = {
    {"acl", -2, kRedisNoScript, RunRedisAcl},
    {"auth", -2, kRedisNoAuth | kRedisNoScript, Auth},
    {"client", -2, kRedisNoScript, RunRedisClient},
    {"discard", 1, kRedisControl},
    {"echo", 2, 0, Echo},
    {"exec", 1, kRedisControl},
    {"hello", -1, kRedisNoAuth | kRedisNoScript, Hello},
    {"monitor", 1, kRedisControl},
    {"multi", 1, kRedisControl},
    {"ping", -1, 0, Ping},
    {"psubscribe", -2, kRedisControl},
    {"punsubscribe", -1, kRedisControl},
    {"quit", -1, kRedisControl | kRedisNoAuth},
    {"reset", 1, kRedisControl | kRedisNoAuth},
    {"select", 2, 0, Select},
    {"ssubscribe", -2, kRedisControl},
    {"subscribe", -2, kRedisControl},
    {"sunsubscribe", -1, kRedisControl},
    {"unsubscribe", -1, kRedisControl},
    // In MULTI, EXEC has looked at the watched keys by then, and forgets them anyway.
    {"unwatch", 1, kRedisControl, RunRedisNothing},
    {"watch", -2, kRedisControl, nullptr, 1, -1, 1},
};

}  // namespace

std::span<const RedisCommand> RedisSessionCommands() {
  return kCommands;
}

}  // namespace orrery
