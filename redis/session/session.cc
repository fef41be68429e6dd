#include "redis/session/session.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "api/access_denied.h"
#include "protocol/stall_watch.h"
#include "redis/commands/admin/monitor.h"
#include "redis/commands/arguments.h"
#include "redis/commands/long_reply.h"
#include "redis/data/access.h"
#include "redis/data/large_containers.h"
#include "redis/session/service.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/fiber.h"
#include "runtime/fiber/stage_times.h"
#include "runtime/log.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

/// Blocked clients are woken by pushes. They poll for what came without notice: through other protocols, or from a
/// store that cannot be reached.
constexpr Duration kFirstLooks = seconds(2);
constexpr Duration kTruncatedLooks = milliseconds(100);
constexpr Duration kOthersLook = seconds(5);
/// What a blocked client holds for each key: its place among the waiters, and its share of each look.
constexpr size_t kAwaitedKeyBytes = 1024;
/// Of Try: the command is to be run again, alone or when there is memory for its reply.
constexpr StatusCode kReplyDeferred = StatusCode::kCancelled;

/// Whether it certainly looks at the records of its keys. A guess costs time only.
bool ReadsFirst(const RedisCommand& command, const RespCommand& words) {
  if ((command.flags & kRedisBlind) == 0) return true;
  return std::any_of(words.begin() + 3, words.end(), [](const Bytes& word) {
    return IsWord(word, "NX") || IsWord(word, "XX") || IsWord(word, "GET") || IsWord(word, "KEEPTTL");
  });
}

bool SharesTransactions(const RedisCommand& command) {
  constexpr uint32_t kWritingScript = kRedisScript | kRedisWrites;
  return (command.flags & kRedisRecords) != 0 || (command.flags & kWritingScript) == kWritingScript;
}

RedisType AwaitedType(const RedisCommand& command) {
  if ((command.flags & kRedisAwaitsStream) != 0) return RedisType::kStream;
  return (command.flags & kRedisAwaitsSortedSet) != 0 ? RedisType::kSortedSet : RedisType::kList;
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

const RedisCommandSession::ControlEntry RedisCommandSession::kControls[] = {
    {"discard", &RedisCommandSession::Discard},     {"exec", &RedisCommandSession::Exec},
    {"multi", &RedisCommandSession::Multi},         {"psubscribe", &RedisCommandSession::Listen},
    {"punsubscribe", &RedisCommandSession::Listen}, {"quit", &RedisCommandSession::Quit},
    {"reset", &RedisCommandSession::Reset},         {"subscribe", &RedisCommandSession::Listen},
    {"unsubscribe", &RedisCommandSession::Listen},  {"unwatch", &RedisCommandSession::Unwatch},
    {"watch", &RedisCommandSession::Watch},
};

RedisCommandSession::RedisCommandSession(RedisService& service)
    : service_(service), number_(++service.shared().counts.connections), kept_(service.shared().memory) {
  ++service.shared().counts.connected;
  choices_ = FirstChoices();
  if (service.redelivery() != nullptr) consumer_.emplace(*service.redelivery());
}

void RedisCommandSession::Close() {
  LeaveAll();
  Forget();
}

RedisCommandSession::~RedisCommandSession() {
  const NoSuspendScope at_once("a session is destroyed");
  LeaveAll();
  service_.shared().peers.erase(number_);
  --service_.shared().counts.connected;
}

const RedisCommand* RedisCommandSession::Check(const RespCommand& words, RespWriter& reply) {
  constexpr size_t kToldBytes = 128;
  const RedisCommand* command = service_.shared().commands.Find(ToLower(words.front()));
  if (command == nullptr) {
    Bytes told = "ERR unknown command '" + EchoedWord(words.front()) + "', with args beginning with: ";
    for (size_t i = 1; i < words.size() && told.size() < 2 * kToldBytes; ++i) {
      told += "'" + EchoedWord(words[i]) + "' ";
    }
    reply.Error(told);
  } else if (!command->TakesWords(words.size())) {
    reply.Error(RedisWrongCount(*command).message());
  } else if (!choices_.authenticated && (command->flags & kRedisNoAuth) == 0) {
    AuditRefusal(*command, AccessDenied("the client has not authenticated"));
    reply.Error("NOAUTH Authentication required.");
  } else {
    return command;
  }
  return nullptr;
}

bool RedisCommandSession::Answer(std::vector<RespCommand> commands, RedisClient& client, RespWriter& reply) {
  RedisShared& shared = service_.shared();
  shared.counts.commands += commands.size();
  if (client_ == nullptr) {
    client_ = &client;
    peer_ = &shared.peers[number_];
    *peer_ = {.address = client.Name(), .choices = &choices_, .session = this, .connection = &client};
  }
  arrived_ = client.received_at();
  bool goes_on = true;
  std::vector<Order> together;
  together.reserve(commands.size());
  for (RespCommand& words : commands) {
    ConfirmPopBefore(words);
    const RedisCommand* shares = FindSharing(words, reply);
    // Reads behind a write are another transaction: they would have to be checked when it commits.
    const bool joins =
        shares != nullptr &&
        (together.empty() || ((together.front().command->flags ^ shares->flags) & (kRedisWrites | kRedisScript)) == 0);
    if (!joins && !ExecuteTogether(std::exchange(together, {}), reply)) return false;
    if (shares != nullptr) {
      together.push_back({.command = shares, .words = std::move(words)});
      continue;
    }
    goes_on = Answer(std::move(words), reply);
    trash_.Free();
    goes_on &= !peer_->killed;
    if (!goes_on) break;
  }
  goes_on &= ExecuteTogether(together, reply);
  protocol_ = reply.protocol();
  return goes_on;
}

void RedisCommandSession::ConfirmPopBefore(const RespCommand& words) {
  if (!consumer_ || !consumer_->unconfirmed()) return;
  const RedisCommand* command = service_.shared().commands.Find(ToLower(words.front()));
  if (command == nullptr || ConsumerFor(*command) == nullptr) consumer_->Confirm();
}

RedisPopConsumer* RedisCommandSession::ConsumerFor(const RedisCommand& command) {
  return consumer_ && !queued_ && (command.flags & kRedisRedelivers) != 0 ? &*consumer_ : nullptr;
}

const RedisCommand* RedisCommandSession::FindSharing(const RespCommand& words, const RespWriter& reply) const {
  constexpr size_t kWordsMax = 64;
  constexpr size_t kBytesMax = size_t{64} << 10;
  if (queued_ || !choices_.authenticated || OnlyListens(reply) || words.size() > kWordsMax) return nullptr;
  const RedisCommand* command = service_.shared().commands.Find(ToLower(words.front()));
  const bool shares = command != nullptr && SharesTransactions(*command) && command->TakesWords(words.size());
  if (shares && (command->flags & kRedisPops) != 0 && words.size() > 2) return nullptr;
  return shares && BytesOf(words) <= kBytesMax ? command : nullptr;
}

RedisBatches::Job RedisCommandSession::JobOf(const std::vector<Order>& orders,
                                             FunctionRef<Status(RedisTransaction&)> body) const {
  RedisBatches::Job job{.body = body};
  job.places.reserve(orders.size());
  for (const Order& order : orders) {
    const bool reads = ReadsFirst(*order.command, order.words);
    for (const size_t key : order.command->KeysIn(order.words)) {
      job.places.push_back(RedisPlace(choices_.database, order.words[key]));
      // Reading a longer key is an error, and only of the command that names it.
      if (reads && job.places.back().size() <= kKeyBytesMax) job.expected.push_back(job.places.back());
    }
    if (!job.places.empty()) AppendMemberHints(*order.command, order.words, job.places.back(), job.members);
  }
  return job;
}

bool RedisCommandSession::ExecuteTogether(const std::vector<Order>& orders, RespWriter& reply) {
  if (orders.empty()) return true;
  std::vector<Publication> publications;
  const size_t begin = reply.size();
  const StageTimes stages(service_.runtime().scheduler);
  bool deferred = false;
  const auto body = [&](RedisTransaction& transaction) {
    reply.ReturnTo(begin);
    publications.clear();
    needs_own_transaction_ = false;
    const size_t before = transaction.Save();
    large_reply_ = LargeReply::kDefer;
    shares_transaction_ = true;
    const Status status = ExecuteAll(orders, transaction, choices_, reply, &publications);
    shares_transaction_ = false;
    large_reply_ = LargeReply::kKeep;
    deferred = status.code() == kReplyDeferred;
    if (!deferred) return status;
    // The others in the transaction go on without these commands.
    transaction.ReturnTo(before);
    reply.ReturnTo(begin);
    if (!needs_own_transaction_) client_->ReplyFits(false);
    return Status::Ok();
  };
  const uint32_t flags = orders.front().command->flags;
  RedisBatches& batches =
      (flags & kRedisScript) != 0 ? service_.script_batches() : service_.batches((flags & kRedisWrites) != 0);
  const Status status = batches.Run(JobOf(orders, body));
  for (size_t i = 0; deferred && i < orders.size(); ++i) {
    // Or all deferred clients would read their large values at once.
    if (!needs_own_transaction_) large_reply_ = LargeReply::kDefer;
    if (!client_->SendPart() || !Execute(orders[i], reply)) return false;
  }
  for (const Order& order : orders) service_.CountCommand(order.command->name, stages.total());
  service_.LogIfSlow(orders.front().command->name, stages);
  service_.shared().monitor->RecordIfSlow(*orders.front().command, orders.front().words, stages.total(), *peer_);
  if (deferred) return true;
  if (!status.ok()) {
    reply.ReturnTo(begin);
    for (const Order& order : orders) {
      service_.CountError(order.command->name);
      reply.Error(RedisErrorWords(status));
    }
    return true;
  }
  for (const RedisCommand* command : failed_) service_.CountError(command->name);
  Publish(publications, reply);
  return true;
}

bool RedisCommandSession::Answer(RespCommand words, RespWriter& reply) {
  const RedisCommand* command = Check(words, reply);
  if (command == nullptr) {
    if (queued_) queued_->broken = true;
    trash_.Take(words);
    return true;
  }
  Order order{.command = command, .words = std::move(words)};
  const TrashOnExit free_words(trash_, order.words);
  const StageTimes stages(service_.runtime().scheduler);
  const bool goes_on = Dispatch(order, reply);
  service_.CountCommand(command->name, stages.total());
  peer_->waiter = nullptr;
  if ((command->flags & kRedisBlocks) != 0) return goes_on;
  service_.LogIfSlow(command->name, stages);
  service_.shared().monitor->RecordIfSlow(*command, order.words, stages.total(), *peer_);
  return goes_on;
}

bool RedisCommandSession::Dispatch(Order& order, RespWriter& reply) {
  const RedisCommand* const command = order.command;
  if (!MaySay(order, reply)) return true;
  if ((command->flags & kRedisControl) != 0) {
    if (const Status refused = Authorize(order, choices_).status(); !refused.ok()) {
      if (IsAccessDenied(refused)) AuditRefusal(*command, refused);
      if (queued_) queued_->broken = true;
      if (command->name == "exec" || command->name == "discard") Forget();
      reply.Error(RedisErrorWords(refused));
      return true;
    }
    const auto* control = std::find_if(std::begin(kControls), std::end(kControls),
                                       [&](const ControlEntry& entry) { return entry.name == command->name; });
    ORRERY_ASSERT(control != std::end(kControls));
    return (this->*control->run)(order, reply);
  }
  if (!queued_) return Execute(order, reply);
  Queue(std::move(order), reply);
  return true;
}

std::vector<Bytes> RedisCommandSession::PlacesOf(const Order& order, uint32_t database) const {
  std::vector<Bytes> places;
  for (const size_t key : order.command->KeysIn(order.words)) {
    PushInSlices(places, RedisPlace(database, order.words[key]));
  }
  return places;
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
                 .position = std::move(attempt->position),
                 .has_waited = attempt->waits.has_value(),
                 .needs_own_transaction = shares_transaction_ ? &needs_own_transaction_ : nullptr,
                 .consumer = consumer};
  if (consumer != nullptr) ORRERY_RETURN_IF_ERROR(consumer->BeginPop(transaction));
  transaction.trash().Free();
  YieldAfterWork();
  const RedisTransaction::Lookups before = transaction.lookups();
  const Status status = WriteRedisReply(reply, call.shared.memory, [&] { return RunAuthorized(order, call); });
  if (shares_transaction_ && needs_own_transaction_) {
    return Status(kReplyDeferred, "the command needs a transaction of its own");
  }
  ORRERY_RETURN_IF_ERROR(status);
  if ((order.command->flags & (kRedisReads | kRedisWrites)) == kRedisReads) {
    call.shared.counts.hits += transaction.lookups().hits - before.hits;
    call.shared.counts.misses += transaction.lookups().misses - before.misses;
  }
  if ((order.command->flags & kRedisWrites) != 0 && !call.waits && transaction.begun()) {
    ORRERY_RETURN_IF_ERROR(CheckNoStall());
  }
  if (large_reply_ != LargeReply::kKeep && (outlet == nullptr || !outlet->begun()) &&
      !client_->ReplyFits(large_reply_ == LargeReply::kDeferBesideOthers)) {
    return Status(kReplyDeferred, "the reply has to wait for memory");
  }
  *attempt = {.waits = call.waits,
              .goes_on = call.goes_on,
              .position = std::move(call.position),
              .publishes = std::move(call.publishes)};
  return Status::Ok();
}

/// A stall that begins later does no harm: what is written elsewhere meanwhile conflicts with the transaction.
Status RedisCommandSession::CheckNoStall() const {
  StallWatch* const stalls = service_.stalls();
  if (stalls == nullptr) return Status::Ok();
  stalls->NoteContact();  // The transaction has got a timestamp.
  if (!stalls->StalledSince(arrived_)) return Status::Ok();
  ORRERY_PROBE(service_.runtime().probes, "redis.stalled_command_dropped");
  return {StatusCode::kUnavailable, "the store was paused or cut off while the command waited"};
}

bool RedisCommandSession::Fail(const Status& why, const RedisOutlet& outlet, size_t begin, RespWriter& reply) {
  if (outlet.begun()) {
    // The client would take an error for one of the members that it was promised.
    ORRERY_PROBE(service_.runtime().probes, "redis.reply_cut");
    ORRERY_LOG(service_.runtime().log, LogLevel::kWarn, "redis", "{}: a long reply was truncated: {}", client_->Name(),
               why.ToString());
    return false;
  }
  reply.ReturnTo(begin);
  reply.Error(RedisErrorWords(why));
  return true;
}

Status RedisCommandSession::RunWithinReplyLimit(size_t& begin, RespWriter& reply, FunctionRef<Status()> run) {
  const bool was_deferred = std::exchange(large_reply_, LargeReply::kDeferBesideOthers) == LargeReply::kDefer;
  Status status = was_deferred ? Status(kReplyDeferred, "the reply has to wait for memory") : run();
  large_reply_ = LargeReply::kKeep;
  if (status.code() != kReplyDeferred) return status;
  reply.ReturnTo(begin);
  begin = 0;
  if (!client_->SendPart()) return Status(StatusCode::kClosed, "the client disconnected");
  client_->WithReplyRoom([&] { status = run(); });
  return status;
}

/// One command alone. Some are run several times: as long as there is more to do, or until there is something to tell.
bool RedisCommandSession::Execute(const Order& order, RespWriter& reply) {
  size_t begin = reply.size();
  const uint32_t database = choices_.database;
  std::vector<Bytes> places = PlacesOf(order, database);
  const TrashOnExit free_places(trash_, places);
  const std::vector<Bytes> none;
  const bool writes = (order.command->flags & kRedisWrites) != 0;
  MemoryAccount::Charge waiting(service_.shared().memory);
  std::optional<RedisWaits::Waiter> waiter;
  if ((order.command->flags & kRedisBlocks) != 0) {
    if (const Status room = waiting.Set(BytesOf(order.words) + places.size() * kAwaitedKeyBytes); !room.ok()) {
      reply.Error(RedisMemoryError(room).message());
      return true;
    }
    // BLMOVE and BRPOPLPUSH do not wait for their destination, and must not take a wakeup from those who do.
    const size_t awaited = (order.command->flags & kRedisPushes) != 0 ? 1 : places.size();
    waiter.emplace(service_.shared().waits, std::span(places).first(awaited), AwaitedType(*order.command));
    peer_->waiter = &*waiter;
  }
  std::optional<Deadline> gives_up;
  Attempt attempt;
  RedisOutlet outlet(service_.runtime(), *client_);
  while (true) {
    const Attempt before = attempt;
    RedisChoices choices;
    bool has_turn = false;  // Others wait for it then, so it must not wait for its client.
    if (waiter) waiter->notified = false;
    const auto body = [&](RedisTransaction& transaction) {
      if (outlet.begun())
        return Status(StatusCode::kClosed, "the command cannot be retried after part of its reply was sent");
      reply.ReturnTo(begin);
      choices = choices_;
      attempt = before;
      return Try(order, transaction, choices, reply, &attempt, writes || has_turn ? nullptr : &outlet);
    };
    const Status status = RunWithinReplyLimit(begin, reply, [&] {
      has_turn = large_reply_ == LargeReply::kKeep;
      return service_.Atomically(writes ? places : none, body);
    });
    if (RedisPopConsumer* consumer = ConsumerFor(*order.command); consumer != nullptr) consumer->EndPop(status);
    if (!status.ok()) service_.CountError(order.command->name);
    if (!status.ok()) return Fail(status, outlet, begin, reply);
    ORRERY_ASSERT(!outlet.begun() || (!attempt.goes_on && !attempt.waits));
    choices_ = choices;
    if (attempt.goes_on) continue;
    if (!attempt.waits) break;
    const Instant now = service_.runtime().clock.Now();
    if (!gives_up) gives_up = *attempt.waits == Duration(0) ? Deadline::Never() : Deadline::After(now, *attempt.waits);
    if (waiter->unblocked) return waiter->unblocked->ok() || Fail(*waiter->unblocked, outlet, begin, reply);
    if (gives_up->PassedAt(now)) return true;
    reply.ReturnTo(begin);  // It is said once there is no more time, or something else.
    // Who takes nothing away (XREAD) may be served by what leaves the first one waiting.
    const Duration pause = waiter->first() || !writes ? kFirstLooks : kOthersLook;
    const Deadline look = gives_up->Earlier(Deadline::After(now, waiter->truncated() ? kTruncatedLooks : pause));
    service_.FollowPushes();
    const auto notified = [&waiter] { return waiter->notified; };
    ++service_.shared().counts.blocked;
    const bool stays = client_->WaitFor(waiter->changed, notified, look);
    --service_.shared().counts.blocked;
    if (!stays) return false;
    // A client that had left during a stall would be noticed by now.
    if (service_.stalls() != nullptr && !service_.stalls()->IsSettling()) arrived_ = service_.runtime().clock.Now();
    begin = reply.size();
  }
  for (const RedisMessage& message : attempt.publishes) {
    const uint64_t receivers = service_.shared().channels.Publish(message);
    if ((order.command->flags & kRedisScript) == 0) reply.Integer(static_cast<int64_t>(receivers));
  }
  return true;
}

}  // namespace orrery
