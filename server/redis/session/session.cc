#include "server/redis/session/session.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "api/access_denied.h"
#include "api/protocol/stall_watch.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/fiber/fiber.h"
#include "runtime/fiber/stage_times.h"
#include "runtime/log.h"
#include "runtime/runtime.h"
#include "server/redis/commands/admin/monitor.h"
#include "server/redis/commands/arguments.h"
#include "server/redis/commands/long_reply.h"
#include "server/redis/commands/subcommands.h"
#include "server/redis/data/access.h"
#include "server/redis/data/large_containers.h"
#include "server/redis/session/service.h"

namespace orrery {
namespace {

/// Blocked clients are woken by pushes. They poll for what came without notice: through other protocols, or from a
/// store that cannot be reached.
constexpr TunableDuration kFirstLooks("timeout.redis.first_waiter_poll", seconds(2), milliseconds(20));
constexpr Duration kTruncatedLooks = milliseconds(100);
constexpr TunableDuration kOthersLook("timeout.redis.other_waiters_poll", seconds(5), milliseconds(20));
/// What a blocked client holds for each key: its place among the waiters, and its share of each look.
constexpr size_t kAwaitedKeyBytes = 1024;
bool SharesTransactions(const RedisCommand& command) {
  constexpr uint32_t kWritingScript = kRedisScript | kRedisWrites;
  return (command.flags & kRedisRecords) != 0 || (command.flags & kWritingScript) == kWritingScript;
}

RedisType AwaitedType(const RedisCommand& command) {
  if ((command.flags & kRedisAwaitsStream) != 0) return RedisType::kStream;
  return (command.flags & kRedisAwaitsSortedSet) != 0 ? RedisType::kSortedSet : RedisType::kList;
}

/// Of XREADGROUP.
std::optional<RedisDigest> AwaitedGroup(const RedisCommand& command, const RespCommand& words) {
  for (size_t i = 1; command.name == "xreadgroup" && i + 1 < words.size() && !IsWord(words[i], "STREAMS"); ++i) {
    if (IsWord(words[i], "GROUP")) return RedisDigestOf(words[i + 1]);
    YieldAfterWork();
  }
  return std::nullopt;
}

}  // namespace

const RedisCommandSession::ControlEntry RedisCommandSession::kControls[] = {
    {"discard", &RedisCommandSession::Discard},     {"exec", &RedisCommandSession::Exec},
    {"multi", &RedisCommandSession::Multi},         {"psubscribe", &RedisCommandSession::Listen},
    {"punsubscribe", &RedisCommandSession::Listen}, {"quit", &RedisCommandSession::Quit},
    {"reset", &RedisCommandSession::Reset},         {"subscribe", &RedisCommandSession::Listen},
    {"unsubscribe", &RedisCommandSession::Listen},  {"unwatch", &RedisCommandSession::Unwatch},
    {"watch", &RedisCommandSession::Watch},         {"monitor", &RedisCommandSession::Monitor},
    {"ssubscribe", &RedisCommandSession::Listen},   {"sunsubscribe", &RedisCommandSession::Listen},
};

RedisCommandSession::RedisCommandSession(RedisService& service)
    : service_(service),
      counts_(service.shared().counts),
      number_(service.client_numbers_base() + ++counts_.connections),
      kept_(service.shared().memory),
      connected_(service.runtime().clock.Now()) {
  ++counts_.connected;
  choices_ = FirstChoices();
  if (service.redelivery() != nullptr) consumer_.emplace(*service.redelivery());
}

void RedisCommandSession::Close() {
  LeaveAll();
  Forget();
}

RedisCommandSession::~RedisCommandSession() {
  const NoSuspendScope at_once("a session is destroyed");
  if (run_ != nullptr) return;
  LeaveAll();
  service_.shared().peers.erase(number_);
  --counts_.connected;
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
    AuditRefusal(*command, words, AccessDenied("the client has not authenticated"));
    reply.Error("NOAUTH Authentication required.");
  } else {
    return command;
  }
  return nullptr;
}

bool RedisCommandSession::Answer(std::vector<RespCommand> commands, RedisClient& client, RespWriter& reply) {
  RedisShared& shared = service_.shared();
  shared.counts.commands += commands.size();
  shared.monitor->CountInThisSecond(commands.size());
  if (client_ == nullptr) {
    client_ = &client;
    peer_ = &shared.peers[number_];
    *peer_ = {.address = client.Name(),
              .choices = &choices_,
              .connection = &client,
              .subscriptions = &subscriptions_,
              .connected = connected_};
  }
  arrived_ = client.received_at();
  bool goes_on = true;
  const auto execute_together = [&] {
    if (together_.empty()) return true;
    const bool stays = AnswerInReplyMode(reply, [this](RespWriter& to) { return ExecuteTogether(together_, to); });
    together_.clear();
    return stays;
  };
  for (RespCommand& words : commands) {
    ConfirmPopBefore(words);
    const RedisCommand* shares = FindSharing(words, reply);
    // Reads behind a write are another transaction: they would have to be checked when it commits.
    const bool joins = shares != nullptr && (together_.empty() || ((together_.front().command->flags ^ shares->flags) &
                                                                   (kRedisWrites | kRedisScript)) == 0);
    if (!joins && !execute_together()) return false;
    if (shared.channels.is_monitored()) ShowToMonitors(words);
    if (shares != nullptr) {
      together_.push_back({.command = shares, .words = std::move(words), .is_tracked = IsTracked(*shares)});
      continue;
    }
    goes_on = AnswerInReplyMode(reply, [&](RespWriter& to) { return Answer(std::move(words), to); });
    trash_.Free();
    goes_on &= !peer_->killed;
    if (!goes_on) break;
  }
  goes_on &= execute_together();
  peer_->protocol = reply.protocol();
  return goes_on;
}

bool RedisCommandSession::AnswerInReplyMode(RespWriter& reply, FunctionRef<bool(RespWriter&)> answer) {
  if (choices_.replies == RedisReplies::kOn) return answer(reply);
  if (choices_.replies == RedisReplies::kSkipNext) choices_.replies = RedisReplies::kSkipThis;
  RespWriter unsent;
  unsent.set_protocol(reply.protocol());
  const bool goes_on = answer(unsent);
  reply.set_protocol(unsent.protocol());
  // Confirmations of subscriptions count as messages.
  const bool confirms =
      unsent.size() > 0 && unsent.PieceAt(0).front() != '-' && peer_->last_command->name.ends_with("subscribe");
  if (confirms || choices_.replies == RedisReplies::kOn) reply.Append(unsent, 0, unsent.size());
  if (choices_.replies == RedisReplies::kSkipThis) choices_.replies = RedisReplies::kOn;
  unsent.Clear();
  return goes_on;
}

void RedisCommandSession::NoteCommand(const Order& order) {
  constexpr size_t kSubcommandBytesMax = 24;
  const bool has_subcommand = order.words.size() > 1 && HasRedisSubcommands(*order.command);
  peer_->last_command = order.command;
  peer_->last_subcommand = has_subcommand ? ByteView(order.words[1]).substr(0, kSubcommandBytesMax) : "";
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
  if (choices_.replies == RedisReplies::kSkipNext) return nullptr;
  const RedisCommand* command = service_.shared().commands.Find(ToLower(words.front()));
  const bool shares = command != nullptr && SharesTransactions(*command) && command->TakesWords(words.size());
  if (shares && (command->flags & kRedisPops) != 0 && words.size() > 2) return nullptr;
  return shares && BytesOf(words) <= kBytesMax ? command : nullptr;
}

bool RedisCommandSession::ExecuteTogether(std::span<const Order> orders, RespWriter& reply) {
  NoteCommand(orders.back());
  const size_t begin = reply.size();
  const StageTimes stages(service_.runtime().scheduler);
  Track(orders, reply);
  large_reply_ = LargeReply::kDefer;
  const Status status = RunTogether(orders, reply);
  large_reply_ = LargeReply::kKeep;
  const bool deferred = status.code() == kRedisDeferred;
  const bool lacks_room = deferred && !needs_own_transaction_;
  for (size_t i = 0; deferred && i < orders.size(); ++i) {
    // Or all deferred clients would read their large values at once.
    if (lacks_room) large_reply_ = LargeReply::kDefer;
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
  return true;
}

bool RedisCommandSession::Answer(RespCommand words, RespWriter& reply) {
  const RedisCommand* command = Check(words, reply);
  if (command == nullptr) {
    if (queued_) queued_->broken = true;
    trash_.Take(words);
    return true;
  }
  Order order{.command = command, .words = std::move(words), .is_tracked = IsTracked(*command)};
  const TrashOnExit free_words(trash_, order.words);
  const StageTimes stages(service_.runtime().scheduler);
  NoteCommand(order);
  const bool goes_on = Dispatch(order, reply);
  peer_->queued = queued_ ? std::optional(queued_->orders.size()) : std::nullopt;
  peer_->kept_bytes = kept_.bytes();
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
      if (IsAccessDenied(refused)) AuditRefusal(*command, order.words, refused);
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
  // It would leave a hole in the reply of EXEC.
  const bool mutes = command->name == "client" && IsWord(order.words[1], "REPLY") &&
                     (IsWord(order.words.back(), "OFF") || IsWord(order.words.back(), "SKIP"));
  if (mutes && RefuseWithinMulti(reply)) return true;
  if (queued_) {
    Queue(std::move(order), reply);
    return true;
  }
  Track({&order, 1}, reply);
  return Execute(order, reply);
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
  Status status = was_deferred ? Status(kRedisDeferred, "the reply has to wait for memory") : run();
  large_reply_ = LargeReply::kKeep;
  if (status.code() != kRedisDeferred) return status;
  reply.ReturnTo(begin);
  begin = 0;
  if (!client_->SendPart()) return Status(StatusCode::kClosed, "the client disconnected");
  client_->WithReplyRoom([&] { status = run(); });
  return status;
}

/// One command alone. Some are run several times: as long as there is more to do, or until there is something to tell.
bool RedisCommandSession::Execute(const Order& order, RespWriter& reply) {
  size_t begin = reply.size();
  const bool writes = (order.command->flags & kRedisWrites) != 0;
  MemoryAccount::Charge waiting(service_.shared().memory);
  std::optional<RedisWaits::Waiter> waiter;
  if ((order.command->flags & kRedisBlocks) != 0) {
    std::vector<Bytes> places = PlacesOf({&order, 1});
    const TrashOnExit free_places(trash_, places);
    if (const Status room = waiting.Set(BytesOf(order.words) + places.size() * kAwaitedKeyBytes); !room.ok()) {
      reply.Error(RedisMemoryError(room).message());
      return true;
    }
    // BLMOVE and BRPOPLPUSH do not wait for their destination, and must not take a wakeup from those who do.
    const size_t awaited = (order.command->flags & kRedisPushes) != 0 ? 1 : places.size();
    waiter.emplace(service_.shared().waits, std::span(places).first(awaited), AwaitedType(*order.command),
                   AwaitedGroup(*order.command, order.words));
    peer_->waiter = &*waiter;
  }
  std::optional<Deadline> gives_up;
  Attempt attempt;
  RedisOutlet outlet(service_.runtime(), *client_);
  while (true) {
    reply.ReturnTo(begin);
    if (waiter) waiter->notified = false;
    const Status status = RunWithinReplyLimit(begin, reply, [&] { return RunAlone(order, reply, attempt, outlet); });
    if (RedisPopConsumer* consumer = ConsumerFor(*order.command); consumer != nullptr) consumer->EndPop(status);
    if (!status.ok()) service_.CountError(order.command->name);
    if (!status.ok()) return Fail(status, outlet, begin, reply);
    ORRERY_ASSERT(!outlet.begun() || (!attempt.goes_on && !attempt.waits));
    if (attempt.goes_on) continue;
    if (!attempt.waits) return true;
    const Instant now = service_.runtime().clock.Now();
    if (!gives_up) gives_up = *attempt.waits == Duration(0) ? Deadline::Never() : Deadline::After(now, *attempt.waits);
    if (waiter->unblocked) return waiter->unblocked->ok() || Fail(*waiter->unblocked, outlet, begin, reply);
    if (gives_up->PassedAt(now)) return true;
    reply.ReturnTo(begin);  // It is said once there is no more time, or something else.
    // Who takes nothing away (XREAD) may be served by what leaves the first one waiting.
    const Duration pause = waiter->first() || !writes ? kFirstLooks.Get() : kOthersLook.Get();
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
    Track({&order, 1}, reply);  // Invalidations have gone out while it waited, ahead of its reply.
  }
}

}  // namespace orrery
