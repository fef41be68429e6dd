#include "server/redis/session/executor.h"

#include <algorithm>
#include <utility>

#include "api/access/access_denied.h"
#include "api/protocol/stall_watch.h"
#include "runtime/base/assert.h"
#include "runtime/base/probe.h"
#include "runtime/runtime.h"
#include "server/redis/commands/arguments.h"
#include "server/redis/commands/cluster_scopes.h"
#include "server/redis/commands/long_reply.h"
#include "server/redis/data/large_containers.h"
#include "server/redis/session/authorization.h"
#include "server/redis/session/redelivery.h"
#include "server/redis/session/service.h"

namespace orrery {
namespace {

/// Whether it is worth trying without a timestamp.
bool OnlyReadsKeys(const RedisCommand& command) {
  constexpr uint32_t kTelling = kRedisReads | kRedisWrites | kRedisScript | kRedisBlocks;
  return (command.flags & kTelling) == kRedisReads && command.TakesKeys();
}

/// Whether it certainly looks at the records of its keys. A guess costs time only.
bool ReadsFirst(const RedisCommand& command, const RespCommand& words) {
  if ((command.flags & kRedisBlind) == 0) return true;
  return std::any_of(words.begin() + 3, words.end(), [](const Bytes& word) {
    return IsWord(word, "NX") || IsWord(word, "XX") || IsWord(word, "GET") || IsWord(word, "KEEPTTL");
  });
}

/// Appends the members that a command reads of the collection at `place`.
void AppendMemberHints(const RedisCommand& command, const RespCommand& words, const Bytes& place,
                       std::vector<RedisMemberHint>& hints) {
  using Kind = RedisMemberHint::Kind;
  if ((command.flags & kRedisPops) != 0) {
    hints.push_back({.place = place, .kind = command.name == "lpop" ? Kind::kNextFromLeft : Kind::kNextFromRight});
  }
  if ((command.flags & (kRedisMembers | kRedisFieldPairs | kRedisScorePairs)) == 0) return;
  const size_t first = (command.flags & kRedisScorePairs) != 0 ? 3 + words.size() % 2 : 2;
  const size_t step = (command.flags & kRedisMembers) != 0 ? 1 : 2;
  for (size_t i = first; i < words.size() && place.size() + words[i].size() <= kKeyBytesMax; i += step) {
    hints.push_back({.place = place, .member = words[i]});
    YieldAfterWork(WorkOfBytes(place.size() + words[i].size()));
  }
}

void AddHints(std::span<const RedisOrder> orders, RedisBatches::Job& job) {
  size_t end = 0;
  for (const RedisOrder& order : orders) {
    const size_t begin = std::exchange(end, end + order.command->KeysIn(order.words).size());
    // Reading a longer key is an error, and only of the command that names it.
    for (size_t i = begin; i < end && ReadsFirst(*order.command, order.words); ++i) {
      if (job.places[i].size() <= kKeyBytesMax) job.expected.push_back(job.places[i]);
    }
    if (end > begin) AppendMemberHints(*order.command, order.words, job.places[end - 1], job.members);
  }
}

/// One call of ExecuteRedisWork, whose arguments outlive it.
class Execution {
 public:
  Execution(RedisService& service, const RedisWork& work, RedisRequester& requester, RespWriter& reply)
      : service_(service), work_(work), requester_(requester), reply_(reply), begin_(reply.size()) {}

  RedisOutcome Run() {
    outcome_.status = Route();
    if (outcome_.verdict != Verdict::kEnded) outcome_.status = Status::Ok();  // The error is that of others.
    if (!outcome_.status.ok() || outcome_.verdict != Verdict::kEnded) outcome_.choices.reset();
    if (outcome_.status.ok()) AwaitReceipts();
    ClearInSlices(outcome_.messages);
    trash_.Free();
    return std::move(outcome_);
  }

 private:
  using Kind = RedisWork::Kind;
  using Verdict = RedisOutcome::Verdict;

  Status Route() {
    bool writes = false;
    for (const RedisOrder& order : work_.orders) {
      YieldAfterWork();
      const bool is_writer = (order.command->flags & kRedisWrites) != 0;
      writes |= is_writer;
      const auto list_places = [&] { return RedisPlacesOf({&order, 1}, work_.choices.database); };
      if (order.command->TakesKeys()) service_.storage().NoteUse(list_places, is_writer, work_.origin);
    }
    const auto attempt = [this](RedisTransaction& transaction) { return Attempt(transaction); };
    if (work_.kind != Kind::kQueued && OnlyReadsKeys(*work_.orders.front().command)) {
      if (std::optional<Status> read = service_.ReadUntimed(attempt)) return *std::move(read);
      Reset();
    }
    const auto committed = [this] { SendMessages(); };
    // SELECT within MULTI is rare: then turns are taken at other keys, which costs time only.
    RedisBatches::Job job{
        .places = RedisPlacesOf(work_.orders, work_.choices.database), .body = attempt, .committed = committed};
    const TrashOnExit free_places(trash_, job.places);
    const bool is_script = !work_.orders.empty() && (work_.orders.front().command->flags & kRedisScript) != 0;
    // Scripts that declare no keys meet at one store, and take turns there: side by side they would conflict.
    const bool meets = job.places.empty() && is_script && service_.storage().replicated();
    if (meets) job.places.push_back(RedisPlace(work_.choices.database, ""));
    const RedisHome home = job.places.empty() ? RedisHome() : service_.storage().HomeOf(job.places);
    if (std::optional<RedisOutcome> there = requester_.RunElsewhere(work_, home, reply_)) {
      outcome_ = *std::move(there);
      return outcome_.status;
    }
    if (work_.kind != Kind::kTogether) {
      if (!writes) outlet_ = work_.outlet;
      const std::vector<Bytes> none;
      return service_.Atomically(writes && !meets ? job.places : none, attempt, committed);
    }
    if (service_.storage().PrefetchPays(home)) AddHints(work_.orders, job);
    using enum RedisService::Lane;
    const RedisService::Lane lane = is_script ? kScripts : writes ? kWrites : kReads;
    const StoreId far_origin = writes && work_.is_far ? work_.origin : StoreId();
    return service_.RunInBatch(lane, home.is_here ? home.region : RegionId(), far_origin, job);
  }

  void Reset() {
    reply_.ReturnTo(begin_);
    ClearInSlices(outcome_.messages);
    outcome_.keys.Clear();
    outcome_ = {};
  }

  Status Attempt(RedisTransaction& transaction) {
    if (outlet_ != nullptr && outlet_->begun()) {
      return {StatusCode::kClosed, "the command cannot be retried after part of its reply was sent"};
    }
    Reset();
    outcome_.choices = work_.choices;
    const size_t before = transaction.Save();
    Status status = RunOrders(transaction);
    if (status.ok()) {
      const bool has_effect = transaction.Save() != before || !outcome_.messages.empty();
      outcome_.verdict = requester_.BeforeCommit(transaction, outcome_, has_effect);
    }
    const Verdict verdict = outcome_.verdict;
    if (verdict == Verdict::kEnded) return status;
    // The others in the transaction go on without these commands.
    transaction.ReturnTo(before);
    Reset();
    outcome_.verdict = verdict;
    requester_.ReplyFits(work_);  // It gives back the memory.
    return Status::Ok();
  }

  /// Where there are several, each gets an answer of its own, be it an error; then it has changed nothing.
  Status RunOrders(RedisTransaction& transaction) {
    if (work_.kind == Kind::kAlone) {
      outcome_.progress = work_.progress;
      return Step(work_.orders.front(), transaction, outcome_.progress);
    }
    const bool is_queued = work_.kind == Kind::kQueued;
    if (is_queued) {
      ORRERY_ASSIGN_OR_RETURN(std::vector<Bytes> changed, transaction.FindChanged(*work_.watched));
      const TrashOnExit free_changed(trash_, changed);
      changed.empty() ? reply_.Array(work_.orders.size()) : reply_.NullArray();
      if (!changed.empty()) return Status::Ok();
    }
    const size_t first = transaction.Save();
    for (const RedisOrder& order : work_.orders) {
      transaction.Squash(first);
      if (!is_queued) transaction.AllowLaterSnapshot();
      const size_t begin = reply_.size();
      const size_t before = transaction.Save();
      Status status;
      for (RedisProgress progress{.goes_on = true}; status.ok() && progress.goes_on;) {
        reply_.ReturnTo(begin);
        status = Step(order, transaction, progress);
      }
      if (status.ok()) continue;
      if (!IsRedisAnswer(status) || transaction.exhausted()) return status;
      // As in Redis, none of the transaction takes effect.
      if (is_queued && (IsAccessDenied(status) || IsRedisMemoryError(status))) return status;
      const Bytes words(RedisErrorWords(status));
      constexpr size_t kKindBytesMax = 32;
      outcome_.failed.push_back({order.command, words.substr(0, std::min(words.find(' '), kKindBytesMax))});
      transaction.ReturnTo(before);
      reply_.ReturnTo(begin);
      reply_.Error(words);
    }
    return Status::Ok();
  }

  /// Calls a command's function once.
  Status Step(const RedisOrder& order, RedisTransaction& transaction, RedisProgress& progress) {
    const uint32_t flags = order.command->flags;
    bool needs_own_transaction = false;
    RedisCall call{.command = *order.command,
                   .words = order.words,
                   .client = work_.client,
                   .choices = *outcome_.choices,
                   .shared = service_.shared(),
                   .transaction = transaction,
                   .reply = reply_,
                   .outlet = outlet_,
                   .position = std::exchange(progress.position, Bytes()),
                   .has_waited = progress.waits.has_value(),
                   .needs_own_transaction = work_.kind == Kind::kTogether ? &needs_own_transaction : nullptr,
                   .consumer = work_.consumer};
    if (work_.choices.is_cluster_client) call.scope = RedisScopeOf(*order.command).value_or(RedisScope::kCluster);
    if (work_.consumer != nullptr) ORRERY_RETURN_IF_ERROR(work_.consumer->BeginPop(transaction));
    transaction.trash().Free();
    YieldAfterWork();
    const RedisTransaction::Lookups before = transaction.lookups();
    const RedisTransaction::KeyListing listing(transaction, work_.lists_keys ? &outcome_.keys : nullptr,
                                               order.IsCachedRead());
    const Status status = WriteRedisReply(reply_, call.shared.memory,
                                          [&] { return RunAuthorizedRedisOrder(order, call, work_.client_name); });
    if (needs_own_transaction) return Defer(Verdict::kRunAlone);
    if ((flags & (kRedisReads | kRedisWrites)) == kRedisReads) {
      outcome_.lookups.hits += transaction.lookups().hits - before.hits;
      outcome_.lookups.misses += transaction.lookups().misses - before.misses;
    }
    ORRERY_RETURN_IF_ERROR(status);
    if ((flags & kRedisWrites) != 0 && !call.waits && transaction.begun()) ORRERY_RETURN_IF_ERROR(CheckStillWanted());
    if ((outlet_ == nullptr || !outlet_->begun()) && !requester_.ReplyFits(work_)) return Defer(Verdict::kLacksRoom);
    progress = {.waits = call.waits, .goes_on = call.goes_on, .position = std::move(call.position)};
    const bool counted = (flags & kRedisScript) == 0;
    for (RedisMessage& message : call.publishes) {
      PushInSlices(outcome_.messages, {.answer = reply_.size(), .message = std::move(message), .counted = counted});
    }
    return Status::Ok();
  }

  /// The error only leads back to Attempt.
  Status Defer(Verdict verdict) {
    outcome_.verdict = verdict;
    return {StatusCode::kCancelled, {}};
  }

  /// kUnavailable: the client may have given up, and written something else. A stall that begins later does no harm:
  /// what is written elsewhere meanwhile conflicts with the transaction.
  Status CheckStillWanted() const {
    if (!requester_.IsWanted()) return {StatusCode::kUnavailable, "the client's store has fallen silent"};
    StallWatch* const stalls = service_.stalls();
    if (stalls == nullptr) return Status::Ok();
    stalls->NoteContact();  // The transaction has got a timestamp.
    if (!stalls->StalledSince(work_.arrived)) return Status::Ok();
    ORRERY_PROBE(service_.runtime().probes, "redis.stalled_command_dropped");
    return {StatusCode::kUnavailable, "the store was paused or cut off while the command waited"};
  }

  /// While the transaction still has its turn at its keys, so that messages leave in the order of the commits.
  void SendMessages() {
    // Other stores queue only so much.
    constexpr size_t kUnconfirmedMax = 32;
    constexpr size_t kLargeMessageBytes = size_t{64} << 10;
    std::vector<RedisOutcome::Message>& messages = outcome_.messages;
    for (size_t next = 0, confirmed = 0; next < messages.size(); ++next) {
      messages[next].message.stamp = work_.stamp;
      messages[next].receipt = service_.shared().channels.Publish(messages[next].message, work_.origin);
      const bool is_large = messages[next].message.text.size() > kLargeMessageBytes && next + 1 < messages.size();
      for (; confirmed + (is_large ? 0 : kUnconfirmedMax) <= next; ++confirmed) {
        messages[confirmed].receivers = std::exchange(messages[confirmed].receipt, nullptr)();
      }
    }
  }

  /// Waits until the messages have arrived, and puts the numbers of their receivers into the answers of PUBLISH.
  void AwaitReceipts() {
    if (outcome_.messages.empty()) return;
    const size_t begin = outcome_.messages.front().answer;
    RespWriter rest;
    rest.Append(reply_, begin, reply_.size());
    reply_.ReturnTo(begin);
    size_t copied = 0;
    for (const RedisOutcome::Message& message : outcome_.messages) {
      reply_.Append(rest, copied, message.answer - begin);
      copied = message.answer - begin;
      const uint64_t receivers = message.receipt ? message.receipt() : message.receivers;
      if (message.counted) reply_.Integer(static_cast<int64_t>(receivers));
    }
    reply_.Append(rest, copied, rest.size());
    rest.Clear();
  }

  RedisService& service_;
  const RedisWork& work_;
  RedisRequester& requester_;
  RespWriter& reply_;
  const size_t begin_;
  RedisOutlet* outlet_ = nullptr;  ///< Set once the command has a transaction of its own, if it only reads.
  RedisOutcome outcome_;
  RedisTrash trash_;
};

}  // namespace

std::vector<Bytes> RedisPlacesOf(std::span<const RedisOrder> orders, uint32_t database) {
  std::vector<Bytes> places;
  for (const RedisOrder& order : orders) {
    for (const size_t key : order.command->KeysIn(order.words)) {
      PushInSlices(places, RedisPlace(database, order.words[key]));
    }
  }
  return places;
}

RedisOutcome ExecuteRedisWork(RedisService& service, const RedisWork& work, RedisRequester& requester,
                              RespWriter& reply) {
  ORRERY_ASSERT(work.kind == RedisWork::Kind::kQueued ? work.watched != nullptr : !work.orders.empty());
  return Execution(service, work, requester, reply).Run();
}

}  // namespace orrery
