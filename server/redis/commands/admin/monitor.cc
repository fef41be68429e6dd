#include "server/redis/commands/admin/monitor.h"

#include <fmt/core.h>
#include <cmath>
#include <utility>

#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/runtime.h"
#include "runtime/wall_ms.h"
#include "server/redis/commands/admin/commands.h"
#include "server/redis/commands/admin/redaction.h"
#include "server/redis/commands/permissions.h"
#include "server/redis/commands/shared.h"
#include "server/redis/commands/subcommands.h"
#include "server/redis/data/key_walk.h"
#include "server/redis/data/row_sampler.h"

namespace orrery {
namespace {

constexpr size_t kSlowWordsMax = 32;
constexpr size_t kSlowWordBytesMax = 128;
constexpr uint32_t kCountedPerPage = 1024;
/// A database is counted exactly up to this number of keys or pages. The rest is estimated with kEstimateDescents.
constexpr uint64_t kCountedKeysMax = 4096;
constexpr uint32_t kCountedPagesMax = 32;
constexpr int kEstimateDescents = 96;
constexpr Duration kQuickCount = milliseconds(250);
/// The pause after a slow count, as a multiple of its duration.
constexpr int kCountPauseFactor = 50;

/// Of the words in a line for monitors.
constexpr size_t kMonitoredBytesMax = size_t{64} << 10;

std::string DrawRunId(Random random) {
  std::string id;
  for (int part = 0; part < 5; ++part) id += fmt::format("{:08x}", static_cast<uint32_t>(random.NextU64()));
  return id;
}

void AppendQuotedWord(ByteView word, Bytes& line) {
  constexpr std::string_view kEscaped = "\\\"\n\r\t\a\b";
  constexpr std::string_view kEscapes = "\\\"nrtab";
  line += " \"";
  for (size_t i = 0; i < word.size(); ++i) {
    if (const size_t escape = kEscaped.find(word[i]); escape != std::string_view::npos) {
      line += {'\\', kEscapes[escape]};
    } else if (word[i] >= ' ' && word[i] <= '~') {
      line += word[i];
    } else {
      line += fmt::format("\\x{:02x}", static_cast<uint8_t>(word[i]));
    }
    if (i % 16 == 0) YieldAfterWork();
  }
  line += '"';
}

void CountKey(const RedisRecord& record, uint64_t now_ms, RedisMonitor::KeyCounts& counts) {
  ++counts.keys;
  if (record.expires_ms == 0) return;
  ++counts.expiring;
  counts.ttl_sum_ms += static_cast<double>(record.expires_ms - now_ms);
}

/// Adds an estimate for the keys of `database` from the place `from` on. Suspends.
Status EstimateKeys(RedisTransaction& transaction, uint32_t database, const Bytes& from, Random random,
                    RedisMonitor::KeyCounts& counts) {
  RedisRange rest{.begin = from, .end = RedisDatabase(database)};
  ++rest.end.back();
  ORRERY_ASSIGN_OR_RETURN(const uint64_t now_ms, transaction.NowMs());
  RedisRowSampler sampler(transaction, random, rest, RedisRowSampler::Unit::kKey, std::nullopt);
  RedisMonitor::KeyCounts alive;
  double drawn = 0;
  for (int descent = 0; descent < kEstimateDescents; ++descent) {
    ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> place, sampler.Explore());
    if (!place) continue;
    ++drawn;
    ORRERY_ASSIGN_OR_RETURN(const auto found, RedisKeyWalk(transaction, database, *place).Next(1));
    if (!found.empty()) CountKey(found.front().record, now_ms, alive);
  }
  const double scale = sampler.total() / std::max(drawn, 1.0);
  counts.keys += static_cast<uint64_t>(std::round(scale * static_cast<double>(alive.keys)));
  counts.expiring += static_cast<uint64_t>(std::round(scale * static_cast<double>(alive.expiring)));
  counts.ttl_sum_ms += scale * alive.ttl_sum_ms;
  return Status::Ok();
}

/// Removes the arguments of another user's command, unless `limits`, which may be null, let it read what they name.
void HideFrom(const Rights* limits, RedisMonitor::SlowEntry& entry) {
  if (limits == nullptr || entry.words.size() == 1 || entry.user == limits->user()) return;
  if (!MayReadAllRedisData(*limits, entry.database)) entry.words = {entry.words.front(), Bytes(kRedisRedacted)};
}

}  // namespace

RedisMonitor::RedisMonitor(Runtime& node_runtime, Atomically atomically, RequestStats* shared_requests)
    : runtime(node_runtime),
      requests(shared_requests == nullptr ? own_requests_ : *shared_requests),
      started(runtime.clock.Now()),
      run_id(DrawRunId(runtime.random.Split("redis run id"))),
      atomically_(std::move(atomically)) {}

void RedisMonitor::RecordIfSlow(const RedisCommand& command, std::span<const Bytes> words, Duration took,
                                const RedisPeer& peer) {
  if (slow_micros < 0 || took / microseconds(1) < slow_micros || words.empty()) return;
  SlowEntry entry{.id = slow_count_++, .at_ms = WallMs(runtime.clock), .took = took};
  entry.address = peer.address;
  entry.name = peer.choices->name;
  entry.user = peer.choices->principal.user;
  // A script may select another database, and COPY and MOVE name keys of one.
  const bool stays = (command.flags & kRedisScript) == 0 && command.name != "copy" && command.name != "move";
  if (stays && (command.flags & (kRedisReads | kRedisWrites)) != 0) entry.database = peer.choices->database;
  const size_t kept = words.size() > kSlowWordsMax ? kSlowWordsMax - 1 : words.size();
  for (size_t i = 0; i < kept; ++i) {
    const ByteView word = PublicRedisWord(command, words, i);
    entry.words.emplace_back(word.substr(0, kSlowWordBytesMax));
    if (word.size() <= kSlowWordBytesMax) continue;
    entry.words.back() += fmt::format("... ({} more bytes)", word.size() - kSlowWordBytesMax);
  }
  if (kept < words.size()) entry.words.push_back(fmt::format("... ({} more arguments)", words.size() - kept));
  slow.push_front(std::move(entry));
  while (std::ssize(slow) > slow_entries_max) slow.pop_back();
}

RedisMessage RedisMonitor::DescribeCommand(const RedisCommand& command, std::span<const Bytes> words, uint32_t database,
                                           std::string_view from) const {
  const int64_t micros = std::max<int64_t>(runtime.clock.WallNow().nanos, 0) / 1000;
  Bytes line = fmt::format("{}.{:06} [{} {}]", micros / 1'000'000, micros % 1'000'000, database, from);
  size_t shown = 0;
  for (; shown < words.size() && line.size() < kMonitoredBytesMax; ++shown) {
    const ByteView word = PublicRedisWord(command, words, shown);
    AppendQuotedWord(word.substr(0, kMonitoredBytesMax), line);
    if (word.size() <= kMonitoredBytesMax) continue;
    AppendQuotedWord(fmt::format("... ({} more bytes)", word.size() - kMonitoredBytesMax), line);
  }
  if (shown < words.size()) AppendQuotedWord(fmt::format("... ({} more arguments)", words.size() - shown), line);
  return {.channel = "", .text = std::move(line), .topic = RedisTopic::kMonitor};
}

void RedisMonitor::CountError(std::string_view command, ByteView reply, bool is_rejected) {
  // Scripts choose their own errors, so both the length and the number of kinds are limited.
  constexpr size_t kKindBytesMax = 32;
  constexpr size_t kKindsMax = 128;
  reply = reply.substr(reply.starts_with('-') ? 1 : 0, kKindBytesMax);
  const size_t length = reply.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-");
  const bool is_word = length == ByteView::npos ? reply.size() < kKindBytesMax : reply[length] == ' ';
  const Bytes kind(is_word && length != 0 && !reply.empty() ? reply.substr(0, length) : "ERR");
  ++errors.total;
  if (errors.by_kind.size() < kKindsMax || errors.by_kind.contains(kind)) ++errors.by_kind[kind];
  if (command.empty()) return;
  RequestStats::Method& method = requests.Of(command);  // INFO lists the commands that have an entry.
  ++(is_rejected ? errors.rejected_calls[std::string(command)] : method.errors);
}

void RedisMonitor::CountInThisSecond(uint64_t commands) {
  const int64_t second = (runtime.clock.Now() - started) / seconds(1);
  if (const int64_t before = std::exchange(second_, second); before != second) {
    in_last_second_ = before + 1 == second ? in_this_second_ : 0;
    in_this_second_ = 0;
  }
  in_this_second_ += commands;
}

uint64_t RedisMonitor::CommandsInLastSecond() {
  CountInThisSecond(0);
  return in_last_second_;
}

Result<RedisMonitor::Keyspace> RedisMonitor::ScanKeys() {
  Keyspace keyspace = {};
  Bytes position;
  for (uint32_t database = 0, pages = 0; database < kRedisDatabases;) {
    const auto count_page = [&](RedisTransaction& transaction) -> Status {
      KeyCounts& counts = keyspace[database];
      if (counts.keys >= kCountedKeysMax || pages >= kCountedPagesMax) {
        // It uses the same random numbers each time, so the estimate changes only if the keys do.
        ORRERY_RETURN_IF_ERROR(EstimateKeys(transaction, database, position, Random(database), counts));
        position.clear();
      } else {
        RedisKeyWalk walk(transaction, database, position);
        ORRERY_ASSIGN_OR_RETURN(const uint64_t now_ms, transaction.NowMs());
        ORRERY_ASSIGN_OR_RETURN(const auto found, walk.Next(kCountedPerPage));
        for (const RedisKeyWalk::Found& one : found) CountKey(one.record, now_ms, counts);
        position = walk.ended() ? Bytes() : walk.position();
      }
      pages = position.empty() ? 0 : pages + 1;
      if (position.empty()) ++database;
      return Status::Ok();
    };
    ORRERY_RETURN_IF_ERROR(atomically_(count_page));
  }
  return keyspace;
}

void RedisMonitor::Recount() {
  const Result<Keyspace> counted = ScanKeys();
  if (counted.ok()) keyspace_ = *counted;
  const Instant now = runtime.clock.Now();
  uint64_t keys = 0;
  for (const KeyCounts& counts : keyspace_) keys += counts.keys;
  const bool quick = now - count_began_ < kQuickCount && keys <= kCountedPerPage;
  next_count_ = quick || !counted.ok() ? now : now + (now - count_began_) * kCountPauseFactor;
}

RedisMonitor::Keyspace RedisMonitor::CountKeys() {
  if (!counter_.running() && runtime.clock.Now() >= next_count_) {
    count_began_ = runtime.clock.Now();
    counter_ = runtime.domain.Spawn("redis: count keys", [this] { Recount(); });
  }
  if (counter_.running()) static_cast<void>(counter_.JoinUntil(Deadline::After(count_began_, kQuickCount)));
  return keyspace_;
}

Status RunRedisSlowLog(RedisCall& call) {
  std::deque<RedisMonitor::SlowEntry>& slow = call.shared.monitor->slow;
  RespWriter& reply = call.reply;
  if (IsWord(call[1], "LEN") && call.size() == 2) return call.ReplyInteger(slow.size());
  if (IsWord(call[1], "RESET") && call.size() == 2) {
    slow.clear();
    return call.ReplyOk();
  }
  if (!IsWord(call[1], "GET") || call.size() > 3) return RedisBadSubcommand(call);
  const std::optional<int64_t> count = call.size() == 3 ? ParseInteger(call[2]) : 10;
  if (!count || *count < -1) return RedisError("ERR count should be greater than or equal to -1");
  const auto shown = static_cast<std::ptrdiff_t>(std::min(slow.size(), static_cast<size_t>(*count)));
  std::vector entries(slow.begin(), slow.begin() + shown);  // Writing may yield.
  for (RedisMonitor::SlowEntry& entry : entries) HideFrom(call.transaction.limits(), entry);
  reply.Array(entries.size());
  for (const RedisMonitor::SlowEntry& entry : entries) {
    reply.Array(6);
    reply.Integer(static_cast<int64_t>(entry.id));
    reply.Integer(static_cast<int64_t>(entry.at_ms / 1000));
    reply.Integer(entry.took / microseconds(1));
    reply.Strings(entry.words);
    reply.Bulk(entry.address);
    reply.Bulk(entry.name);
  }
  return Status::Ok();
}

/// As in Redis with its default latency-monitor-threshold of 0: no events are recorded.
Status RunRedisLatency(RedisCall& call) {
  if (IsWord(call[1], "RESET")) return call.ReplyInteger(0);
  const bool lists =
      (IsWord(call[1], "LATEST") && call.size() == 2) || (IsWord(call[1], "HISTORY") && call.size() == 3);
  if (lists) call.reply.Array(0);
  return lists ? Status::Ok() : RedisBadSubcommand(call);
}

}  // namespace orrery
