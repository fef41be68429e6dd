#include <algorithm>

#include "server/redis/commands/arguments.h"
#include "server/redis/commands/streams/group.h"
#include "server/redis/commands/streams/group_commands.h"
#include "server/redis/commands/streams/stream_reads.h"

// XCLAIM and XAUTOCLAIM: pending entries pass to another consumer. Both take key, group, consumer and least idle time.

namespace orrery {
namespace {

/// XAUTOCLAIM looks at so many pending entries for each that it may claim.
constexpr int64_t kAttemptsPerClaim = 10;
constexpr int64_t kAutoClaimCountMax = INT64_MAX / 16;

struct ClaimOptions {
  uint64_t now_ms = 0;
  uint64_t idle_min_ms = 0;
  uint64_t delivered_ms = 0;           ///< What a claimed entry gets.
  std::optional<uint64_t> deliveries;  ///< Likewise.
  bool force = false;
  bool only_ids = false;
  RedisStreamId last_delivered;  ///< The group moves on to it.
};

/// The claims of one command.
class Claimer {
 public:
  /// The arguments outlive it.
  Claimer(RedisCall& call, RedisGroup& group, const ClaimOptions& options)
      : call_(call), group_(group), options_(options), claimed_(call.reply) {}

  bool IsIdle(const RedisPending& pending) const {
    return RedisIdleMs(pending.delivered_ms, options_.now_ms) >= options_.idle_min_ms;
  }
  /// `old`: the entry as it is pending, or null. Returns it as it is pending then.
  Result<RedisPending> Claim(const RedisStream::Entry& entry, const RedisPending* old) {
    ORRERY_RETURN_IF_ERROR(group_.UseConsumer(call_[3]).status());
    const uint64_t deliveries = RedisCappedCount((old == nullptr ? 1 : old->deliveries) + (options_.only_ids ? 0 : 1));
    RedisPending pending{.id = entry.id,
                         .consumer = call_[3],
                         .delivered_ms = options_.delivered_ms,
                         .deliveries = options_.deliveries.value_or(deliveries)};
    ORRERY_RETURN_IF_ERROR(group_.PutPending(pending, old));
    options_.only_ids ? claimed_.Add().Bulk(StreamIdText(entry.id)) : ReplyStreamEntry(claimed_.Add(), entry);
    return pending;
  }
  RedisReplyItems& claimed() { return claimed_; }

 private:
  RedisCall& call_;
  RedisGroup& group_;
  const ClaimOptions& options_;
  RedisReplyItems claimed_;
};

Result<ClaimOptions> ParseIdleTime(RedisCall& call, const std::string& command) {
  const std::optional<int64_t> idle_ms = ParseInteger(call[4]);
  if (!idle_ms) return RedisError("ERR Invalid min-idle-time argument for " + command);
  ORRERY_ASSIGN_OR_RETURN(const uint64_t now_ms, call.transaction.NowMs());
  return ClaimOptions{
      .now_ms = now_ms, .idle_min_ms = static_cast<uint64_t>(std::max<int64_t>(*idle_ms, 0)), .delivered_ms = now_ms};
}

/// IDLE, TIME or RETRYCOUNT. A time that is negative or in the future means now.
Status ParseClaimNumber(const std::string& option, ByteView text, ClaimOptions& options) {
  const std::optional<int64_t> parsed = ParseInteger(text);
  if (!parsed) return RedisError("ERR Invalid " + option + " option argument for XCLAIM");
  const auto number = static_cast<uint64_t>(*parsed);
  if (option == "RETRYCOUNT") {
    options.deliveries = *parsed < 0 ? std::nullopt : std::optional(number);
  } else if (number > options.now_ms) {
    options.delivered_ms = options.now_ms;
  } else {
    options.delivered_ms = option == "TIME" ? number : options.now_ms - number;
  }
  return Status::Ok();
}

Status ParseClaimOptions(const RedisCall& call, size_t at, ClaimOptions& options) {
  constexpr const char* kNumeric[] = {"IDLE", "TIME", "RETRYCOUNT"};
  for (; at < call.size(); ++at) {
    const bool has_value = at + 1 < call.size();
    const auto* numeric = std::ranges::find_if(kNumeric, [&](const char* name) { return IsWord(call[at], name); });
    if (IsWord(call[at], "FORCE")) {
      options.force = true;
    } else if (IsWord(call[at], "JUSTID")) {
      options.only_ids = true;
    } else if (has_value && IsWord(call[at], "LASTID")) {
      ORRERY_ASSIGN_OR_RETURN(options.last_delivered, ParseStreamId(call[++at]));
    } else if (has_value && numeric != std::end(kNumeric)) {
      ORRERY_RETURN_IF_ERROR(ParseClaimNumber(*numeric, call[++at], options));
    } else {
      return RedisError("ERR Unrecognized XCLAIM option '" + EchoedWord(call[at]) + "'");
    }
  }
  return Status::Ok();
}

/// `stream` receives the stream of the group.
Result<RedisGroup> GroupOfClaim(RedisCall& call, std::optional<RedisStream>& stream) {
  ORRERY_ASSIGN_OR_RETURN(std::optional<RedisGroup> group, RedisGroup::Find(call, 1, stream, call[2], &call[3]));
  if (!group) return RedisError(RedisNoGroupText(call[1], call[2]));
  return *std::move(group);
}

/// Returns the options; `count` receives that of COUNT.
Result<ClaimOptions> ParseAutoClaim(RedisCall& call, RedisStreamId& first, int64_t& count) {
  ORRERY_ASSIGN_OR_RETURN(ClaimOptions options, ParseIdleTime(call, "XAUTOCLAIM"));
  ORRERY_ASSIGN_OR_RETURN(first, ParseStreamRangeEnd(call[5], false));
  for (size_t at = 6; at < call.size(); ++at) {
    if (IsWord(call[at], "COUNT") && at + 1 < call.size()) {
      count = ParseInteger(call[++at]).value_or(0);
      if (count < 1 || count > kAutoClaimCountMax) return RedisError("ERR COUNT must be > 0");
    } else if (IsWord(call[at], "JUSTID")) {
      options.only_ids = true;
    } else {
      return RedisSyntaxError();
    }
  }
  return options;
}

}  // namespace

Status RunXclaim(RedisCall& call) {
  std::optional<RedisStream> stream;
  ORRERY_ASSIGN_OR_RETURN(RedisGroup group, GroupOfClaim(call, stream));
  ORRERY_ASSIGN_OR_RETURN(ClaimOptions options, ParseIdleTime(call, "XCLAIM"));
  std::vector<RedisStreamId> ids;
  for (size_t at = 5; at < call.size(); ++at) {
    const Result<RedisStreamId> id = ParseStreamId(call[at]);
    if (!id.ok()) break;
    PushInSlices(ids, *id);
  }
  ORRERY_RETURN_IF_ERROR(ParseClaimOptions(call, 5 + ids.size(), options));
  bool changed = options.last_delivered > group.position().last_delivered;
  if (changed) group.position().last_delivered = options.last_delivered;

  Claimer claimer(call, group, options);
  for (size_t i = 0; i < ids.size(); i += kRedisRowsPerRead) {
    const auto page = std::span(ids).subspan(i, std::min(kRedisRowsPerRead, ids.size() - i));
    ORRERY_ASSIGN_OR_RETURN(const auto entries, stream->EntriesAt(page));
    ORRERY_ASSIGN_OR_RETURN(auto pending, group.FindPending(page));
    for (const RedisStreamId& id : page) {
      const RedisPending* old = pending.contains(id) ? &pending.at(id) : nullptr;
      if (!entries.contains(id) && old != nullptr) {
        ORRERY_RETURN_IF_ERROR(group.ErasePending(*old));
        pending.erase(id);
        changed = true;
      } else if (entries.contains(id) && (old == nullptr ? options.force : claimer.IsIdle(*old))) {
        ORRERY_ASSIGN_OR_RETURN(RedisPending claimed, claimer.Claim(entries.at(id), old));
        pending[id] = std::move(claimed);
        changed = true;
      }
    }
  }
  ORRERY_RETURN_IF_ERROR(claimer.claimed().MoveTo(call.reply));
  return changed ? group.Save() : Status::Ok();
}

Status RunXautoclaim(RedisCall& call) {
  RedisStreamQuery query;
  int64_t count = 100;
  ORRERY_ASSIGN_OR_RETURN(const ClaimOptions options, ParseAutoClaim(call, query.first, count));
  std::optional<RedisStream> stream;
  ORRERY_ASSIGN_OR_RETURN(RedisGroup group, GroupOfClaim(call, stream));

  Claimer claimer(call, group, options);
  RedisReplyItems deleted(call.reply);
  RedisStreamId cursor;
  int64_t attempts = count * kAttemptsPerClaim;
  const auto claim = [&](std::vector<RedisPending>& page) -> Result<bool> {
    std::vector<RedisStreamId> ids;
    for (const RedisPending& pending : page) ids.push_back(pending.id);
    ORRERY_ASSIGN_OR_RETURN(const auto entries, stream->EntriesAt(ids));
    for (const RedisPending& pending : page) {
      if (count == 0 || attempts-- == 0) {
        cursor = pending.id;
        return false;
      }
      if (!entries.contains(pending.id)) {
        ORRERY_RETURN_IF_ERROR(group.ErasePending(pending));
        deleted.Add().Bulk(StreamIdText(pending.id));
        --count;
      } else if (claimer.IsIdle(pending)) {
        ORRERY_RETURN_IF_ERROR(claimer.Claim(entries.at(pending.id), &pending).status());
        --count;
      }
    }
    return !claimer.claimed().full();
  };
  // One more than it may claim, for the cursor.
  const auto page_size = static_cast<uint32_t>(std::min<int64_t>(count + 1, kRedisRowsPerRead));
  ORRERY_RETURN_IF_ERROR(group.VisitPending(query, nullptr, page_size, claim));

  const bool changed = claimer.claimed().count() + deleted.count() > 0;
  call.reply.Array(3);
  call.reply.Bulk(StreamIdText(cursor));
  ORRERY_RETURN_IF_ERROR(claimer.claimed().MoveTo(call.reply));
  ORRERY_RETURN_IF_ERROR(deleted.MoveTo(call.reply));
  return changed ? group.Save() : Status::Ok();
}

}  // namespace orrery
