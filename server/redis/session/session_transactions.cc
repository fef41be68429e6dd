// One transaction of a session: without a timestamp, at the leader of its keys, or here.

#include <algorithm>
#include <utility>

#include "api/access_denied.h"
#include "api/protocol/stall_watch.h"
#include "runtime/base/assert.h"
#include "runtime/base/probe.h"
#include "runtime/runtime.h"
#include "server/redis/commands/arguments.h"
#include "server/redis/commands/long_reply.h"
#include "server/redis/data/large_containers.h"
#include "server/redis/session/service.h"
#include "server/redis/session/session.h"

namespace orrery {
namespace {

using WorkKind = RedisForwardedWork::Kind;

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

}  // namespace

std::vector<Bytes> RedisCommandSession::PlacesOf(std::span<const Order> orders) const {
  std::vector<Bytes> places;
  for (const Order& order : orders) {
    for (const size_t key : order.command->KeysIn(order.words)) {
      PushInSlices(places, RedisPlace(choices_.database, order.words[key]));
    }
  }
  return places;
}

void RedisCommandSession::NoteUse(std::span<const Order> orders) const {
  for (const Order& order : orders) {
    YieldAfterWork();
    if (!order.command->TakesKeys()) continue;
    service_.storage().NoteUse(
        [&] {
          return PlacesOf({&order, 1});
        },
        (order.command->flags & kRedisWrites) != 0, origin_);
  }
}

/// Scripts that declare no keys meet at one store all the same.
RedisHome RedisCommandSession::HomeOf(std::span<const Order> orders, std::span<const Bytes> places) const {
  if (!places.empty()) return service_.storage().HomeOf(places);
  if (orders.empty() || (orders.front().command->flags & kRedisScript) == 0) return {};
  const Bytes first = RedisPlace(choices_.database, "");
  return service_.storage().HomeOf({&first, 1});
}

void RedisCommandSession::AddHints(std::span<const Order> orders, RedisBatches::Job& job) const {
  size_t end = 0;
  for (const Order& order : orders) {
    const size_t begin = std::exchange(end, end + order.command->KeysIn(order.words).size());
    // Reading a longer key is an error, and only of the command that names it.
    for (size_t i = begin; i < end && ReadsFirst(*order.command, order.words); ++i) {
      if (job.places[i].size() <= kKeyBytesMax) job.expected.push_back(job.places[i]);
    }
    if (end > begin) AppendMemberHints(*order.command, order.words, job.places[end - 1], job.members);
  }
}

Status RedisCommandSession::RunTogether(std::span<const Order> orders, RespWriter& reply) {
  ORRERY_ASSERT(!orders.empty());
  const RedisCommand& first = *orders.front().command;
  const size_t begin = reply.size();
  Status deferred;
  NoteUse(orders);
  const auto body = [&](RedisTransaction& transaction) {
    reply.ReturnTo(begin);
    publications_.clear();
    needs_own_transaction_ = false;
    const size_t before = transaction.Save();
    shares_transaction_ = true;
    const Status status = ExecuteAll(orders, transaction, choices_, reply);
    shares_transaction_ = false;
    deferred = status.code() == kRedisDeferred ? status : Status::Ok();
    if (status.ok()) GuardCommit(transaction, before);
    if (deferred.ok()) return status;
    // The others in the transaction go on without these commands.
    transaction.ReturnTo(before);
    reply.ReturnTo(begin);
    publications_.clear();
    if (!needs_own_transaction_) client_->ReplyFits(false);
    return Status::Ok();
  };
  if (const std::optional<Status> read = OnlyReadsKeys(first) ? service_.ReadUntimed(body) : std::nullopt) {
    return read->ok() ? deferred : *read;
  }
  reply.ReturnTo(begin);
  const auto committed = [this] { SendMessages(); };
  RedisBatches::Job job{.places = PlacesOf(orders), .body = body, .committed = committed};
  const RedisHome home = HomeOf(orders, job.places);
  Attempt unused;
  if (std::optional<Status> there = Forward(WorkKind::kTogether, orders, home, reply, unused)) return *there;
  const bool writes = (first.flags & kRedisWrites) != 0;
  if (service_.storage().PrefetchPays(home)) AddHints(orders, job);
  // Scripts that declare no keys take turns with each other: side by side they would conflict.
  if (job.places.empty() && service_.storage().replicated()) job.places.push_back(RedisPlace(choices_.database, ""));
  using enum RedisService::Lane;
  const RedisService::Lane lane = (first.flags & kRedisScript) != 0 ? kScripts : writes ? kWrites : kReads;
  const StoreId far_origin = writes && run_ != nullptr && run_->is_far() ? origin_ : StoreId();
  ORRERY_RETURN_IF_ERROR(service_.RunInBatch(lane, home.is_here ? home.region : RegionId(), far_origin, job));
  AwaitReceipts(reply);
  return deferred;
}

Status RedisCommandSession::RunAlone(const Order& order, RespWriter& reply, Attempt& attempt, RedisOutlet& outlet) {
  const size_t begin = reply.size();
  const bool writes = (order.command->flags & kRedisWrites) != 0;
  // Others wait while it has the room for large replies, so it must not wait for its client then.
  const bool has_room = large_reply_ == LargeReply::kKeep;
  RedisChoices choices;
  RedisOutlet* streams_to = nullptr;
  NoteUse({&order, 1});
  needs_own_transaction_ = false;
  const auto body = [&](RedisTransaction& transaction) {
    if (outlet.begun()) {
      return Status(StatusCode::kClosed, "the command cannot be retried after part of its reply was sent");
    }
    reply.ReturnTo(begin);
    ClearInSlices(publications_);
    choices = choices_;
    found_ = attempt;
    const size_t before = transaction.Save();
    ORRERY_RETURN_IF_ERROR(Try(order, transaction, choices, reply, &found_, streams_to));
    GuardCommit(transaction, before);
    return Status::Ok();
  };
  std::optional<Status> status = OnlyReadsKeys(*order.command) ? service_.ReadUntimed(body) : std::nullopt;
  if (status) {
    if (status->ok()) attempt = found_;
    return *status;
  }
  reply.ReturnTo(begin);
  std::vector<Bytes> places = PlacesOf({&order, 1});
  const TrashOnExit free_places(trash_, places);
  if (!has_room) status = Forward(WorkKind::kAlone, {&order, 1}, HomeOf({&order, 1}, places), reply, attempt);
  if (status) return *status;
  if (!writes && !has_room && choices_.replies == RedisReplies::kOn) streams_to = &outlet;
  const std::vector<Bytes> none;
  ORRERY_RETURN_IF_ERROR(service_.Atomically(writes ? places : none, body, [this] { SendMessages(); }));
  attempt = found_;
  choices_ = std::move(choices);
  AwaitReceipts(reply);
  return Status::Ok();
}

Status RedisCommandSession::RunQueued(RespWriter& reply) {
  ORRERY_ASSERT(queued_ && !queued_->broken);
  const std::span<const Order> orders = queued_->orders;
  NoteUse(orders);
  // SELECT among them is rare: then turns are taken at other keys, which costs time only.
  std::vector<Bytes> places = PlacesOf(orders);
  const TrashOnExit free_places(trash_, places);
  Attempt unused;
  if (auto there = Forward(WorkKind::kQueued, orders, HomeOf(orders, places), reply, unused)) return *there;
  const bool writes = std::ranges::any_of(orders, [](const Order& order) {
    YieldAfterWork();
    return (order.command->flags & kRedisWrites) != 0;
  });
  const size_t begin = reply.size();
  RedisChoices choices;
  const auto body = [&](RedisTransaction& transaction) -> Status {
    reply.ReturnTo(begin);
    ClearInSlices(publications_);
    choices = choices_;
    ORRERY_ASSIGN_OR_RETURN(const bool changed, WatchedChanged(transaction));
    changed ? reply.NullArray() : reply.Array(orders.size());
    const size_t before = transaction.Save();
    if (!changed) ORRERY_RETURN_IF_ERROR(ExecuteAll(orders, transaction, choices, reply));
    GuardCommit(transaction, before);
    return Status::Ok();
  };
  const std::vector<Bytes> none;
  const Status status = service_.Atomically(writes ? places : none, body, [this] { SendMessages(); });
  if (!status.ok()) ClearInSlices(publications_);
  ORRERY_RETURN_IF_ERROR(status);
  choices_ = std::move(choices);
  AwaitReceipts(reply);
  return Status::Ok();
}

Status RedisCommandSession::ExecuteAll(std::span<const Order> orders, RedisTransaction& transaction,
                                       RedisChoices& choices, RespWriter& reply) {
  failed_.clear();
  const size_t first = transaction.Save();
  for (const Order& order : orders) {
    transaction.Squash(first);
    const size_t begin = reply.size();
    const size_t before = transaction.Save();
    Attempt attempt{.goes_on = true};
    Status status;
    while (status.ok() && attempt.goes_on) {
      reply.ReturnTo(begin);
      status = Try(order, transaction, choices, reply, &attempt);
    }
    if (status.ok()) continue;
    if (!IsRedisAnswer(status) || transaction.exhausted()) return status;
    if (queued_ && IsAccessDenied(status)) return status;  // As in Redis, none of the transaction takes effect.
    if (queued_ && IsRedisMemoryError(status)) return status;
    failed_.push_back(order.command);
    transaction.ReturnTo(before);
    reply.ReturnTo(begin);
    reply.Error(RedisErrorWords(status));
  }
  return Status::Ok();
}

Status RedisCommandSession::Try(const Order& order, RedisTransaction& transaction, RedisChoices& choices,
                                RespWriter& reply, Attempt* attempt, RedisOutlet* outlet) {
  RedisPopConsumer* const consumer = ConsumerFor(*order.command);
  RedisCall call{.command = *order.command,
                 .words = order.words,
                 .client = number_,
                 .choices = choices,
                 .shared = service_.shared(),
                 .transaction = transaction,
                 .reply = reply,
                 .outlet = outlet,
                 .position = std::exchange(attempt->position, Bytes()),
                 .has_waited = attempt->waits.has_value(),
                 .needs_own_transaction = shares_transaction_ ? &needs_own_transaction_ : nullptr,
                 .consumer = consumer};
  if (consumer != nullptr) ORRERY_RETURN_IF_ERROR(consumer->BeginPop(transaction));
  transaction.trash().Free();
  YieldAfterWork();
  const RedisTransaction::Lookups before = transaction.lookups();
  const Status status = WriteRedisReply(reply, call.shared.memory, [&] { return RunAuthorized(order, call); });
  if (shares_transaction_ && needs_own_transaction_) {
    return Status(kRedisDeferred, "the command needs a transaction of its own");
  }
  ORRERY_RETURN_IF_ERROR(status);
  if ((order.command->flags & (kRedisReads | kRedisWrites)) == kRedisReads) {
    counts_.hits += transaction.lookups().hits - before.hits;
    counts_.misses += transaction.lookups().misses - before.misses;
  }
  if ((order.command->flags & kRedisWrites) != 0 && !call.waits && transaction.begun()) {
    ORRERY_RETURN_IF_ERROR(CheckStillWanted());
  }
  if (large_reply_ != LargeReply::kKeep && (outlet == nullptr || !outlet->begun()) &&
      !client_->ReplyFits(large_reply_ == LargeReply::kDeferBesideOthers)) {
    return Status(kRedisDeferred, "the reply has to wait for memory");
  }
  *attempt = {.waits = call.waits, .goes_on = call.goes_on, .position = std::move(call.position)};
  const bool counted = (order.command->flags & kRedisScript) == 0;
  for (RedisMessage& message : call.publishes) {
    PushInSlices(publications_, {.answer = reply.size(), .message = std::move(message), .counted = counted});
  }
  return Status::Ok();
}

/// A stall that begins later does no harm: what is written elsewhere meanwhile conflicts with the transaction.
Status RedisCommandSession::CheckStillWanted() const {
  if (run_ != nullptr && !run_->IsWanted()) return {StatusCode::kUnavailable, "the client's store has fallen silent"};
  StallWatch* const stalls = service_.stalls();
  if (stalls == nullptr) return Status::Ok();
  stalls->NoteContact();  // The transaction has got a timestamp.
  if (!stalls->StalledSince(arrived_)) return Status::Ok();
  ORRERY_PROBE(service_.runtime().probes, "redis.stalled_command_dropped");
  return {StatusCode::kUnavailable, "the store was paused or cut off while the command waited"};
}

}  // namespace orrery
