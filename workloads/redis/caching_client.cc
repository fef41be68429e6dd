#include "workloads/redis/caching_client.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "client/transaction.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "server/redis/data/layout.h"
#include "workloads/admin/cluster_observer.h"
#include "workloads/redis/command_grammar.h"
#include "workloads/redis/operations/cache_bounds.h"

namespace orrery {
namespace {

constexpr int kCacheRoundsMax = 6;
constexpr double kOptInShare = 0.25;
constexpr double kBroadcastShare = 0.35;
constexpr double kSharedDatabaseShare = 0.15;
constexpr double kScriptedShare = 0.3;
constexpr double kExpiringRoundShare = 0.2;
constexpr double kBusyRoundShare = 0.3;
/// Expiry times that are drawn around this one do not come: it is in the year 2096.
constexpr uint64_t kDistantFutureMs = 4'000'000'000'000;
constexpr Duration kShortExpiriesPass = milliseconds(320);
/// After a fault, the removal of expired keys may pause for so long.
constexpr Duration kSweeperRecovers = seconds(5);
constexpr char kPassOnScript[] = "return redis.pcall(unpack(ARGV))";

}  // namespace

CachingClient::CachingClient(const CommandOperations::Access& access, Bytes prefix, Random random,
                             Violations& violations)
    : access_(access),
      runtime_(access.client.runtime),
      prefix_(std::move(prefix)),
      random_(random),
      violations_(violations),
      began_(runtime_.clock.Now()),
      broadcasts_(random_.Chance(kBroadcastShare)),
      opts_in_(!broadcasts_ && random_.Split("opt in").Chance(kOptInShare)),
      // A real cluster may hold other people's keys there.
      shares_database_(access.client.observer != nullptr && random_.Chance(kSharedDatabaseShare)) {
  if (access.client.observer != nullptr) undisturbed_.emplace(access.client);
}

CommandGrammar CachingClient::GrammarAt(uint64_t now_ms) {
  CommandGrammar grammar(prefix_, now_ms, random_);
  if (!focus_.empty()) grammar.Focus(focus_, focus_type_);
  return grammar;
}

CachingClient::Request CachingClient::Wrap(const RedisWords& words, bool is_cached) {
  const std::set<Bytes> keys = commands_.KeysOf({words});
  Request request{.words = words, .keys = is_cached ? keys : std::set<Bytes>()};
  if (!random_.Chance(kScriptedShare) || commands_.Scriptable({words}).empty()) return request;
  const std::set<Bytes> declared = random_.Chance(0.5) ? keys : std::set<Bytes>();
  if (declared.empty()) ORRERY_PROBE(runtime_.probes, "redis.cache.undeclared_keys");
  request.words = {is_cached && random_.Chance(0.5) ? "EVAL_RO" : "EVAL", kPassOnScript,
                   std::to_string(declared.size())};
  request.words.insert(request.words.end(), declared.begin(), declared.end());
  request.words.insert(request.words.end(), words.begin(), words.end());
  return request;
}

/// Whether its reply depends on nothing but the keys that it names.
bool CachingClient::IsCacheable(const RedisWords& words) const {
  const auto has = [&](const char* word) { return std::ranges::count(words, word) > 0; };
  const bool is_chosen = words[0].find("RAND") != Bytes::npos || words[0] == "MEMORY";
  const bool reads_others = words[0] == "SORT_RO" && (has("BY") || has("GET"));
  return !is_chosen && !reads_others && !has("BLOCK") && !commands_.Writes({words}) &&
         !commands_.KeysOf({words}).empty();
}

/// Either reads that notice any change, to test the writes, or drawn ones, to test that each is tracked.
CachingClient::Requests CachingClient::DrawReads(const RedisCommands& writes) {
  Requests reads;
  if (random_.Chance(0.5)) {
    std::set<Bytes> keys = commands_.KeysOf(writes);
    keys.insert(focus_);
    for (const Bytes& key : keys) {
      reads.push_back(Wrap({"DUMP", key}, true));
      if (random_.Chance(0.5)) reads.push_back(Wrap({"PEXPIRETIME", key}, true));
    }
  }
  while (reads.empty()) {
    for (const RedisWords& words : GrammarAt(kDistantFutureMs).DrawSequence(false)) {
      if (IsCacheable(words)) reads.push_back(Wrap(words, true));
    }
  }
  return reads;
}

RedisCommands CachingClient::DrawWrites(bool may_expire) {
  if (may_expire && random_.Chance(0.4)) {
    if (focus_type_ == "hash") return {{"HPEXPIRE", focus_, "300", "FIELDS", "2", "a", "b"}};
    return {{"PEXPIRE", focus_, "300"}};
  }
  if (random_.Chance(0.05)) return {{"SORT", prefix_ + "l1", "ALPHA", "STORE", focus_}};
  RedisCommands writes;
  while (writes.empty()) {
    writes = GrammarAt(may_expire ? now_ms_ : kDistantFutureMs).DrawSequence(may_expire);
    std::erase_if(writes, [this](const RedisWords& words) { return !commands_.Writes({words}); });
  }
  // Otherwise another write of the same key would hide one that invalidates nothing.
  if (focus_type_ != "none" && random_.Chance(0.7)) return {writes.back()};
  return writes;
}

const RedisWords* CachingClient::Outdated() const {
  for (const auto& [words, entry] : cache_) {
    if (entry.is_outdated) return &words;
  }
  return nullptr;
}

/// Since it began, and for so long before.
bool CachingClient::WasCalm(Duration before) const {
  const Duration span = runtime_.clock.Now() - began_ + before;
  return access_.client.observer->LongestCalm(span) >= span;
}

void CachingClient::ReportStale() {
  // A broadcast of an expiry waits until the key is removed, which faults may prevent.
  if (broadcasts_ && may_expire_ && !(undisturbed_->holds() && WasCalm(kSweeperRecovers))) return;
  if (!violations_.stale.empty()) return;
  violations_.stale = fmt::format("the reply to {} stayed in a cache{} beyond the bound, after{}",
                                  DescribeRedisWords(*Outdated()), broadcasts_ ? " with BCAST" : "", last_writes_);
}

Status CachingClient::Send(const Requests& wanted, bool within_multi, Deadline deadline) {
  Requests requests;
  for (const Request& request : wanted) {
    // Inside MULTI the choice lasts until EXEC.
    if (opts_in_ && (!within_multi || requests.empty())) requests.push_back({.words = {"CLIENT", "CACHING", "YES"}});
    requests.push_back(request);
  }
  RedisCommands commands;
  for (const Request& request : requests) commands.push_back(request.words);
  if (within_multi) {
    commands.insert(commands.begin(), RedisWords{"MULTI"});
    awaited_.resize(awaited_.size() + commands.size());
    commands.push_back({"EXEC"});
    awaited_.push_back({.requests = requests, .is_exec = true});
  } else {
    for (const Request& request : requests) awaited_.push_back({.requests = {request}});
  }
  return reader_->Send(commands, deadline);
}

Status CachingClient::Receive(Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const RedisAnswer answer, reader_->TakeAnswer(deadline));
  if (answer.parts.size() == 2 && answer.parts[0].Is("invalidate")) {
    const RedisAnswer& keys = answer.parts[1];
    std::erase_if(cache_, [&](const auto& cached) {
      const auto is_named = [&](const RedisAnswer& key) { return cached.second.keys.contains(key.text); };
      return keys.kind == RedisAnswer::Kind::kNothing || std::ranges::any_of(keys.parts, is_named);
    });
    return Status::Ok();
  }
  if (awaited_.empty()) return {StatusCode::kCorruption, "a reply to nothing: " + Printable(answer.ToString())};
  const Awaited awaited = std::move(awaited_.front());
  awaited_.pop_front();
  ORRERY_RETURN_IF_ERROR(RedisRefusalIn(answer));
  if (awaited.is_exec && answer.parts.size() != awaited.requests.size()) {
    return {StatusCode::kCorruption, "EXEC returned " + Printable(answer.ToString())};
  }
  for (size_t i = 0; i < awaited.requests.size(); ++i) {
    const Request& request = awaited.requests[i];
    const RedisAnswer& reply = awaited.is_exec ? answer.parts[i] : answer;
    if (request.keys.empty() || reply.kind == RedisAnswer::Kind::kError) continue;
    cache_.insert_or_assign(request.words, Entry{.keys = request.keys, .reply = reply});
  }
  return Status::Ok();
}

Status CachingClient::ReceiveReplies(Deadline deadline) {
  while (!awaited_.empty()) ORRERY_RETURN_IF_ERROR(Receive(deadline));
  return Status::Ok();
}

Status CachingClient::Compare() {
  RedisCommands reads = {RedisWords{"TIME"}, {"TYPE", focus_}};
  for (const auto& [words, entry] : cache_) reads.push_back(words);
  ORRERY_ASSIGN_OR_RETURN(const std::vector<RedisAnswer> replies, writer_->Transact(reads, access_.deadline));
  compared_at_ = runtime_.clock.Now();
  ORRERY_ASSIGN_OR_RETURN(now_ms_, RedisTimeIn(replies[0]));
  focus_type_ = replies[1].text;
  for (size_t i = 2; i < reads.size(); ++i) {
    // Other errors, such as a lack of memory, say nothing about the key.
    if (replies[i].kind == RedisAnswer::Kind::kError && !replies[i].text.starts_with("WRONGTYPE")) continue;
    Entry& entry = cache_.at(reads[i]);
    entry.is_outdated |= entry.reply != replies[i];
  }
  return Status::Ok();
}

/// A reply to a poll follows all invalidations that the store has sent before.
Status CachingClient::AwaitInvalidations() {
  if (Outdated() == nullptr) return Status::Ok();
  for (int late_polls = 0; Outdated() != nullptr;) {
    runtime_.scheduler.SleepFor(kCachePoll);
    const Instant polled = runtime_.clock.Now();
    const Deadline deadline = Deadline::At(std::max(access_.deadline.at(), polled + kCachePollPatience));
    ORRERY_RETURN_IF_ERROR(Send({Request{.words = {"PING"}}}, false, deadline));
    ORRERY_RETURN_IF_ERROR(ReceiveReplies(deadline));
    if (Outdated() == nullptr || polled - compared_at_ < kStaleCacheMax) continue;
    // A store that was paused may answer one poll before it looks at the time.
    if (undisturbed_ && !WasCalm(Duration()) && ++late_polls < 2) continue;
    if (undisturbed_) ReportStale();
    return {StatusCode::kTimeout, "a reply is stale in a cache"};
  }
  ORRERY_PROBE(runtime_.probes, "redis.cache.invalidated_in_time");
  return Status::Ok();
}

/// `is_only_cause`: nothing else can outdate an entry meanwhile.
Status CachingClient::WriteItself(Requests reads, const Requests& writes, bool within_multi, bool is_only_cause) {
  reads.insert(reads.end(), writes.begin(), writes.end());
  ORRERY_RETURN_IF_ERROR(Send(reads, within_multi, access_.deadline));
  ORRERY_RETURN_IF_ERROR(Send({Request{.words = {"PING"}}}, false, access_.deadline));
  ORRERY_RETURN_IF_ERROR(ReceiveReplies(access_.deadline));
  ORRERY_RETURN_IF_ERROR(Compare());
  if (!is_only_cause) return Status::Ok();
  ORRERY_PROBE(runtime_.probes, "redis.cache.own_write_checked");
  if (Outdated() == nullptr || !violations_.own_write.empty()) return Status::Ok();
  violations_.own_write = fmt::format("the reply to {} stayed in a cache{} behind the reply to its own{}",
                                      DescribeRedisWords(*Outdated()), broadcasts_ ? " with BCAST" : "", last_writes_);
  return Status::Ok();
}

Status CachingClient::WriteElsewhere(const Requests& writes) {
  RedisCommands commands;
  for (const Request& write : writes) commands.push_back(write.words);
  if (random_.Chance(0.3)) return writer_->Transact(commands, access_.deadline).status();
  ORRERY_ASSIGN_OR_RETURN(const std::vector<RedisAnswer> replies, writer_->Exchange(commands, access_.deadline));
  for (const RedisAnswer& reply : replies) ORRERY_RETURN_IF_ERROR(RedisRefusalIn(reply));
  return Status::Ok();
}

/// The caching connection waits for a lock, which is released only after the invalidations have come.
Status CachingClient::WriteWhileBusy(const Requests& writes) {
  const Bytes key = prefix_ + "locked";
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<Transaction> holder,
                          access_.client.transactions->Begin({.pessimistic = true}, access_.deadline));
  const Status locked = holder->LockKeys({RedisPlace(0, key)}, access_.deadline);
  if (locked.code() == StatusCode::kConflict) {
    // Faults can hold the request up until the transaction is older than the retention. Nothing else explains it.
    ORRERY_ASSIGN_OR_RETURN(const Timestamp now, access_.client.transactions->Now(access_.deadline));
    const Duration age = milliseconds(PhysicalMs(now) - PhysicalMs(holder->start()));
    if (age >= access_.client.retention) return DeadlinePassed(locked);
  }
  ORRERY_RETURN_IF_ERROR(locked);
  ORRERY_RETURN_IF_ERROR(Send({Request{.words = {"SET", key, "1"}}}, true, access_.deadline));
  ORRERY_RETURN_IF_ERROR(WriteElsewhere(writes));
  ORRERY_RETURN_IF_ERROR(Compare());
  const bool was_outdated = Outdated() != nullptr;
  reader_->OnLostReply(runtime_.clock, nullptr);  // From now on, the lock explains the silence.
  const Deadline bound = Deadline::After(compared_at_, kStaleCacheMax);
  while (Outdated() != nullptr) {
    Status received = Receive(bound);
    if (received.ok()) continue;
    if (bound.PassedAt(runtime_.clock.Now()) && WasCalm(Duration())) ReportStale();
    return received;
  }
  if (was_outdated && !awaited_.empty()) ORRERY_PROBE(runtime_.probes, "redis.cache.invalidated_while_busy");
  ORRERY_RETURN_IF_ERROR(holder->Rollback(access_.deadline));
  return ReceiveReplies(access_.deadline);
}

Status CachingClient::Flush() {
  ORRERY_PROBE(runtime_.probes, "redis.cache.flushed");
  last_writes_ = " FLUSHDB";
  const Requests flush = {Request{.words = {"FLUSHDB"}}};
  if (random_.Chance(0.6)) {
    // Only for what was read in the same transaction is it certain that no other client's flush came first.
    cache_.clear();
    return WriteItself(DrawReads({}), flush, true, true);
  }
  ORRERY_RETURN_IF_ERROR(Send(DrawReads({}), false, access_.deadline));
  ORRERY_RETURN_IF_ERROR(ReceiveReplies(access_.deadline));
  ORRERY_RETURN_IF_ERROR(WriteElsewhere(flush));
  return Compare();
}

Status CachingClient::PlayRound() {
  const bool is_only_cause = !may_expire_ && !shares_database_;
  const bool expires = random_.Chance(kExpiringRoundShare);
  may_expire_ |= expires;
  const RedisCommands commands = DrawWrites(expires);
  Requests reads = DrawReads(commands);
  Requests writes;
  last_writes_.clear();
  for (const RedisWords& words : commands) {
    writes.push_back(Wrap(words, false));
    last_writes_ += " [" + DescribeRedisWords(writes.back().words) + "]";
  }
  const bool is_own = random_.Chance(0.5);
  const bool overlaps = random_.Chance(0.3);  // The reads are not answered before the writes are sent.
  if (!is_own || !overlaps)
    ORRERY_RETURN_IF_ERROR(Send(std::exchange(reads, {}), random_.Chance(0.3), access_.deadline));
  if (!overlaps) ORRERY_RETURN_IF_ERROR(ReceiveReplies(access_.deadline));
  if (is_own) {
    ORRERY_RETURN_IF_ERROR(WriteItself(reads, writes, random_.Chance(0.4), is_only_cause));
  } else if (!overlaps && undisturbed_ && !shares_database_ && random_.Chance(kBusyRoundShare)) {
    ORRERY_RETURN_IF_ERROR(WriteWhileBusy(writes));
  } else {
    ORRERY_RETURN_IF_ERROR(WriteElsewhere(writes));
    ORRERY_RETURN_IF_ERROR(ReceiveReplies(access_.deadline));
    ORRERY_RETURN_IF_ERROR(Compare());
  }
  ORRERY_RETURN_IF_ERROR(AwaitInvalidations());
  if (!expires) return Status::Ok();
  ORRERY_RETURN_IF_ERROR(Send(DrawReads(commands), false, access_.deadline));
  ORRERY_RETURN_IF_ERROR(ReceiveReplies(access_.deadline));
  runtime_.scheduler.SleepFor(kShortExpiriesPass);
  ORRERY_RETURN_IF_ERROR(Compare());
  if (Outdated() != nullptr) ORRERY_PROBE(runtime_.probes, "redis.cache.expired");
  return AwaitInvalidations();
}

Status CachingClient::Connect() {
  ORRERY_ASSIGN_OR_RETURN(RedisVisit reader, access_.connect(0));
  ORRERY_ASSIGN_OR_RETURN(RedisVisit writer, access_.connect(random_.Below(3)));
  reader_.emplace(std::move(reader));
  writer_.emplace(RedisLink{.visit = std::move(writer), .protocol = 3});
  for (RedisVisit* visit : {&*reader_, &writer_->visit}) {
    ORRERY_RETURN_IF_ERROR(visit->Ask({"HELLO", "3"}, access_.deadline).status());
    if (!shares_database_) continue;
    const RedisWords select = {"SELECT", std::to_string(CommandGrammar::kScratchDatabase)};
    ORRERY_RETURN_IF_ERROR(visit->Ask(select, access_.deadline).status());
  }
  RedisWords tracking = {"CLIENT", "TRACKING", "ON"};
  if (broadcasts_) tracking.insert(tracking.end(), {"BCAST", "PREFIX", prefix_});
  if (opts_in_) tracking.emplace_back("OPTIN");
  return AskUpgradedCluster(*reader_, tracking, access_.deadline);
}

Status CachingClient::Run() {
  ORRERY_RETURN_IF_ERROR(Connect());
  CommandGrammar grammar = GrammarAt(kDistantFutureMs);
  focus_ = grammar.DrawKey();
  RedisCommands fills;
  for (const Bytes& key : {focus_, prefix_ + "l1", grammar.DrawKey(), grammar.DrawKey()}) {
    for (RedisWords& words : grammar.DrawFill(key)) {
      if (words[0] != "HPEXPIRE") fills.push_back(std::move(words));
    }
  }
  ORRERY_RETURN_IF_ERROR(writer_->Transact(fills, access_.deadline).status());
  ORRERY_RETURN_IF_ERROR(Compare());
  const Instant last_start = began_ + (access_.deadline.at() - began_) / 5;
  for (int round = 0; round < kCacheRoundsMax && (round == 0 || runtime_.clock.Now() < last_start); ++round) {
    ORRERY_RETURN_IF_ERROR(PlayRound());
  }
  if (!shares_database_) return Status::Ok();
  ORRERY_RETURN_IF_ERROR(Flush());
  return AwaitInvalidations();
}

}  // namespace orrery
