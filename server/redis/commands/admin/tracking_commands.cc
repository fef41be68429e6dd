#include "server/redis/commands/admin/commands.h"
#include "server/redis/commands/admin/tracking.h"
#include "server/redis/commands/arguments.h"
#include "server/redis/commands/shared.h"
#include "server/redis/commands/subcommands.h"

// The subcommands of CLIENT for client-side caching.

namespace orrery {
namespace {

using TrackedReads = RedisTrackingMode::Reads;

Status AddTrackedPrefix(const Bytes& prefix, std::set<Bytes>& prefixes) {
  constexpr size_t kPrefixesMax = 1024;
  constexpr size_t kPrefixBytesMax = 1024;
  if (prefixes.contains(prefix)) return Status::Ok();
  if (prefixes.size() == kPrefixesMax || prefix.size() > kPrefixBytesMax) {
    return RedisError("ERR a client may track at most 1024 prefixes of at most 1024 bytes");
  }
  const auto next = prefixes.lower_bound(prefix);
  const bool is_longer = next != prefixes.begin() && prefix.starts_with(*std::prev(next));
  if (is_longer || (next != prefixes.end() && next->starts_with(prefix))) {
    return RedisError("ERR Prefix '" + EchoedWord(is_longer ? *std::prev(next) : *next) + "' overlaps with prefix '" +
                      EchoedWord(prefix) + "'. Prefixes for a single client must not overlap.");
  }
  prefixes.insert(prefix);
  return Status::Ok();
}

Result<RedisTrackingMode> ParseTrackingOptions(const RedisCall& call) {
  RedisTrackingMode mode;
  for (size_t i = 3; i < call.size(); ++i) {
    YieldAfterWork();
    if (IsWord(call[i], "BCAST")) {
      mode.broadcasts = true;
    } else if (IsWord(call[i], "NOLOOP")) {
      mode.skips_own_writes = true;
    } else if (IsWord(call[i], "OPTIN") || IsWord(call[i], "OPTOUT")) {
      const TrackedReads reads = IsWord(call[i], "OPTIN") ? TrackedReads::kOptIn : TrackedReads::kOptOut;
      if (mode.reads != TrackedReads::kAll && mode.reads != reads) {
        return RedisError("ERR You can't use both OPTIN and OPTOUT");
      }
      mode.reads = reads;
    } else if (IsWord(call[i], "PREFIX") && i + 1 < call.size()) {
      ORRERY_RETURN_IF_ERROR(AddTrackedPrefix(call[++i], mode.prefixes));
    } else if (IsWord(call[i], "REDIRECT") && i + 1 < call.size()) {
      if (mode.redirect != 0) return RedisError("ERR A client can only redirect to a single other client");
      const std::optional<int64_t> id = ParseInteger(call[++i]);
      if (!id) return RedisNotAnInteger();
      mode.redirect = static_cast<uint64_t>(*id);
      const auto target = call.shared.peers.find(mode.redirect);
      // Nobody may send messages to another user.
      if (target == call.shared.peers.end() || target->second.choices->principal.user != call.choices.principal.user) {
        return RedisError("ERR The client ID you want redirect to does not exist");
      }
    } else {
      return RedisSyntaxError();
    }
  }
  return mode;
}

Status SetTracking(RedisCall& call) {
  ORRERY_ASSIGN_OR_RETURN(RedisTrackingMode mode, ParseTrackingOptions(call));
  RedisTracking& tracking = call.shared.tracking;
  if (IsWord(call[2], "OFF")) {
    tracking.Stop(call.client);
    return Status::Ok();
  }
  if (!IsWord(call[2], "ON")) return RedisSyntaxError();
  if (!mode.broadcasts && !mode.prefixes.empty())
    return RedisError("ERR PREFIX option requires BCAST mode to be enabled");
  if (mode.broadcasts && mode.reads != TrackedReads::kAll) {
    return RedisError("ERR OPTIN and OPTOUT are not compatible with BCAST");
  }
  if (const RedisTrackingMode* before = tracking.ModeOf(call.client)) {
    const bool switches_reads =
        mode.reads != before->reads && std::min(mode.reads, before->reads) != TrackedReads::kAll;
    if (mode.broadcasts != before->broadcasts || switches_reads) {
      return RedisError(Bytes("ERR You can't switch ") + (switches_reads ? "OPTIN/OPTOUT mode" : "BCAST mode on/off") +
                        " before disabling tracking for this client, and then re-enabling it with a different mode.");
    }
    for (const Bytes& prefix : before->prefixes) ORRERY_RETURN_IF_ERROR(AddTrackedPrefix(prefix, mode.prefixes));
  }
  if (mode.broadcasts && mode.prefixes.empty()) mode.prefixes.emplace();
  if (call.shared.changes == nullptr) return RedisError("ERR this server does not track keys");
  ORRERY_RETURN_IF_ERROR(call.shared.changes->Follow());
  tracking.Start(call.client, std::move(mode));
  return Status::Ok();
}

Status ChooseCaching(const RedisCall& call, RedisTrackingMode* mode) {
  if (mode == nullptr) {
    return RedisError(
        "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled");
  }
  const bool opts_in = IsWord(call[2], "YES");
  if (!opts_in && !IsWord(call[2], "NO")) return RedisSyntaxError();
  if (mode->reads != (opts_in ? TrackedReads::kOptIn : TrackedReads::kOptOut)) {
    return RedisError(opts_in ? "ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode."
                              : "ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.");
  }
  mode->has_chosen = true;
  return Status::Ok();
}

void WriteTrackingInfo(const RedisTrackingMode* tracks, const RedisShared& shared, RespWriter& reply) {
  const RedisTrackingMode mode = tracks == nullptr ? RedisTrackingMode() : *tracks;
  const bool opts_in = mode.reads == TrackedReads::kOptIn;
  std::vector<std::string_view> flags = {tracks == nullptr ? "off" : "on"};
  if (mode.broadcasts) flags.emplace_back("bcast");
  if (mode.reads != TrackedReads::kAll) flags.emplace_back(opts_in ? "optin" : "optout");
  if (mode.has_chosen) flags.emplace_back(opts_in ? "caching-yes" : "caching-no");
  if (mode.skips_own_writes) flags.emplace_back("noloop");
  if (mode.redirect != 0 && !shared.peers.contains(mode.redirect)) flags.emplace_back("broken_redirect");
  reply.Map(3);
  reply.Bulk("flags");
  reply.Set(flags.size());
  for (const std::string_view flag : flags) reply.Bulk(flag);
  reply.Bulk("redirect");
  reply.Integer(tracks == nullptr ? -1 : static_cast<int64_t>(mode.redirect));
  reply.Bulk("prefixes");
  reply.Array(mode.prefixes.size());
  for (const Bytes& prefix : mode.prefixes) reply.Bulk(prefix);
}

}  // namespace

Status RunRedisTracking(RedisCall& call) {
  const Bytes& what = call[1];
  RedisTrackingMode* const mode = call.shared.tracking.ModeOf(call.client);
  if (IsWord(what, "GETREDIR") && call.size() == 2) {
    call.reply.Integer(mode == nullptr ? -1 : static_cast<int64_t>(mode->redirect));
  } else if (IsWord(what, "TRACKINGINFO") && call.size() == 2) {
    WriteTrackingInfo(mode, call.shared, call.reply);
  } else if (IsWord(what, "TRACKING") ? call.size() >= 3 : IsWord(what, "CACHING") && call.size() == 3) {
    ORRERY_RETURN_IF_ERROR(IsWord(what, "TRACKING") ? SetTracking(call) : ChooseCaching(call, mode));
    call.reply.Ok();
  } else {
    return RedisBadSubcommand(call);
  }
  return Status::Ok();
}

}  // namespace orrery
