#include "server/redis/session/session.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "api/access/access_denied.h"
#include "api/protocol/stall_watch.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/fiber/fiber.h"
#include "runtime/fiber/stage_times.h"
#include "runtime/log.h"
#include "runtime/network.h"
#include "runtime/runtime.h"
#include "server/redis/commands/admin/monitor.h"
#include "server/redis/commands/arguments.h"
#include "server/redis/commands/long_reply.h"
#include "server/redis/commands/permissions.h"
#include "server/redis/commands/subcommands.h"
#include "server/redis/data/access.h"
#include "server/redis/data/large_containers.h"
#include "server/redis/session/authorization.h"
#include "server/redis/session/forwarding.h"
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

RedisCommandSession::RedisCommandSession(RedisService& service, bool is_cluster_client)
    : service_(service),
      shared_(service.shared()),
      number_(service.client_numbers_base() + ++shared_.counts.connections),
      kept_(service.shared().memory),
      connected_(service.runtime().clock.Now()) {
  ++shared_.counts.connected;
  choices_.is_cluster_client = is_cluster_client;
  choices_ = FirstChoices();
}

void RedisCommandSession::Close() {
  LeaveAll();
  Forget();
}

RedisCommandSession::~RedisCommandSession() {
  const NoSuspendScope at_once("a session is destroyed");
  LeaveAll();
  shared_.peers.erase(number_);
  --shared_.counts.connected;
}

RedisChoices RedisCommandSession::FirstChoices() const {
  RedisChoices first{.is_cluster_client = choices_.is_cluster_client};
  // A configured password is required of certificate holders too, as it is without access control.
  if (!shared_.password.empty()) return first;
  first.authenticated = shared_.authority == nullptr || certified_.has_value();
  if (shared_.authority != nullptr) first.principal = certified_.value_or(Principal());
  return first;
}

void RedisCommandSession::OnCertificate(const PeerIdentity& holder) {
  certified_ = Principal{.user = holder.user, .is_store = holder.store.valid()};
  choices_ = FirstChoices();
}

bool RedisCommandSession::MayReceive(const RedisDisclosure& disclosure) const {
  const Authority* authority = shared_.authority;
  const bool reveals = disclosure.channel != nullptr || disclosure.place != nullptr || disclosure.shows_commands;
  if (authority == nullptr || !reveals) return true;
  const Result<std::shared_ptr<const Rights>> rights = authority->RightsOf(choices_.principal);
  if (!rights.ok() || (disclosure.shows_commands && !CheckOwnsRedisData(**rights).ok())) return false;
  if (disclosure.channel != nullptr && !(*rights)->AllowsKey(kRedisChannels, *disclosure.channel, kMayRead))
    return false;
  return disclosure.place == nullptr || CheckRedisRow(**rights, *disclosure.place, kMayRead).ok();
}

const RedisCommand* RedisCommandSession::Check(const RespCommand& words, RespWriter& reply) {
  constexpr size_t kToldBytes = 128;
  const size_t begin = reply.size();
  const RedisCommand* command = shared_.commands.Find(ToLower(words.front()));
  if (command == nullptr) {
    Bytes told = "ERR unknown command '" + EchoedWord(words.front()) + "', with args beginning with: ";
    for (size_t i = 1; i < words.size() && told.size() < 2 * kToldBytes; ++i) {
      told += "'" + EchoedWord(words[i]) + "' ";
    }
    reply.Error(told);
  } else if (!command->TakesWords(words.size())) {
    reply.Error(RedisWrongCount(*command).message());
  } else if (!choices_.authenticated && (command->flags & kRedisNoAuth) == 0) {
    AuditRedisRefusal(shared_, *command, words, AccessDenied("the client has not authenticated"), peer_->address);
    reply.Error("NOAUTH Authentication required.");
  } else {
    return command;
  }
  CountError(command, reply, begin, true);
  return nullptr;
}

bool RedisCommandSession::Answer(std::vector<RespCommand> commands, RedisClient& client, RespWriter& reply) {
  shared_.counts.commands += commands.size();
  shared_.monitor->CountInThisSecond(commands.size());
  if (client_ == nullptr) {
    client_ = &client;
    peer_ = &shared_.peers[number_];
    *peer_ = {.address = client.Name(),
              .choices = &choices_,
              .connection = &client,
              .subscriptions = &subscriptions_,
              .connected = connected_};
    stamp_.publisher = service_.PublisherOf(number_);
  }
  arrived_ = client.received_at();
  bool goes_on = true;
  const auto execute_together = [&] {
    if (together_.empty()) return true;
    const bool stays = AnswerInReplyMode(reply, [this](RespWriter& to) { return ExecuteTogether(together_, to); });
    together_.clear();
    trash_.Free();
    return stays;
  };
  for (RespCommand& words : commands) {
    ConfirmPopBefore(words);
    const RedisCommand* shares = FindSharing(words, reply);
    // Reads behind a write are another transaction: they would have to be checked when it commits.
    const bool joins = shares != nullptr && (together_.empty() || ((together_.front().command->flags ^ shares->flags) &
                                                                   (kRedisWrites | kRedisScript)) == 0);
    if (!joins && !execute_together()) return false;
    if (shared_.channels.is_monitored()) ShowToMonitors(words);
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
  if (!client_->EndAnswer()) return false;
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
  const RedisCommand* command = shared_.commands.Find(ToLower(words.front()));
  if (command == nullptr || ConsumerFor(*command) == nullptr) consumer_->Confirm();
}

RedisPopConsumer* RedisCommandSession::ConsumerFor(const RedisCommand& command) {
  if (queued_ || (command.flags & kRedisRedelivers) == 0 || service_.redelivery() == nullptr) return nullptr;
  return consumer_ ? &*consumer_ : &consumer_.emplace(*service_.redelivery());
}

const RedisCommand* RedisCommandSession::FindSharing(const RespCommand& words, const RespWriter& reply) const {
  constexpr size_t kWordsMax = 64;
  constexpr size_t kBytesMax = size_t{64} << 10;
  if (queued_ || !choices_.authenticated || OnlyListens(reply) || words.size() > kWordsMax) return nullptr;
  if (choices_.replies == RedisReplies::kSkipNext) return nullptr;
  const RedisCommand* command = shared_.commands.Find(ToLower(words.front()));
  const bool shares = command != nullptr && SharesTransactions(*command) && command->TakesWords(words.size());
  if (shares && (command->flags & kRedisPops) != 0 && words.size() > 2) return nullptr;
  return shares && BytesOf(words) <= kBytesMax && RedirectionOf(*command, words).empty() ? command : nullptr;
}

bool RedisCommandSession::ExecuteTogether(std::span<const Order> orders, RespWriter& reply) {
  NoteCommand(orders.back());
  const size_t begin = reply.size();
  const StageTimes stages(service_.runtime().scheduler);
  const RedisOutcome outcome = Transact({.kind = RedisWork::Kind::kTogether, .orders = orders}, reply);
  for (size_t i = 0; outcome.verdict != RedisOutcome::Verdict::kEnded && i < orders.size(); ++i) {
    // Without waiting for room first, all deferred clients would read their large values at once.
    const bool lacks_room = outcome.verdict == RedisOutcome::Verdict::kLacksRoom;
    if (!client_->EndAnswer() || !client_->SendPart() || !Execute(orders[i], reply, lacks_room)) return false;
  }
  for (const Order& order : orders) service_.CountCommand(order.command->name, stages.total());
  service_.LogIfSlow(orders.front().command->name, stages);
  shared_.monitor->RecordIfSlow(*orders.front().command, orders.front().words, stages.total(), *peer_);
  if (outcome.status.ok()) return true;
  reply.ReturnTo(begin);
  for (const Order& order : orders) Fail(order, outcome.status, reply.size(), reply);
  return true;
}

RedisOutcome RedisCommandSession::Transact(RedisWork work, RespWriter& reply) {
  ++stamp_.transaction;
  work.choices = choices_;
  work.stamp = stamp_;
  work.client_name = peer_->address;
  const bool tracks = shared_.tracking.ModeOf(number_) != nullptr;
  work.lists_keys |= tracks;
  work.client = number_;
  work.arrived = arrived_;
  std::vector<Bytes> declared;
  const TrashOnExit free_declared(trash_, declared);
  peer_->protocol = reply.protocol();
  if (tracks) declared = TrackDeclared(work);
  RedisOutcome outcome = ExecuteRedisWork(service_, work, *this, reply);
  if (outcome.choices) choices_ = *std::move(outcome.choices);
  if (work.lists_keys) {
    peer_->protocol = reply.protocol();  // HELLO may be among the commands.
    shared_.tracking.ReviewRights(number_);
    TrackUsed(outcome.keys, declared);
  }
  if (!outcome.status.ok()) return outcome;
  shared_.counts.hits += outcome.lookups.hits;
  shared_.counts.misses += outcome.lookups.misses;
  for (const auto& [command, kind] : outcome.failed) {
    shared_.monitor->CountError(command->name, kind, kind == "NOPERM");
    YieldAfterWork();
  }
  return outcome;
}

RedisOutcome RedisCommandSession::TransactWithRoom(RedisWork work, RespWriter& reply) {
  RedisOutcome outcome{.status = {StatusCode::kClosed, "the client disconnected"}};
  if (!client_->EndAnswer() || !client_->SendPart()) return outcome;
  work.has_room = true;
  work.outlet = nullptr;  // Others wait while it has the room, so it must not wait for its client.
  client_->WithReplyRoom([&] { outcome = Transact(work, reply); });
  return outcome;
}

std::optional<RedisOutcome> RedisCommandSession::RunElsewhere(const RedisWork& work, const RedisHome& home,
                                                              RespWriter& reply) {
  return ForwardRedisWork(service_, work, home, *this, reply);
}

bool RedisCommandSession::ReplyFits(const RedisWork& work) {
  return work.has_room || work.kind == RedisWork::Kind::kQueued ||
         client_->ReplyFits(work.kind == RedisWork::Kind::kAlone);
}

bool RedisCommandSession::CountError(const RedisCommand* command, const RespWriter& reply, size_t begin,
                                     bool is_rejected) {
  if (reply.size() <= begin || reply.PieceAt(begin).front() != '-') return false;
  shared_.monitor->CountError(command == nullptr ? "" : command->name, reply.PieceAt(begin), is_rejected);
  return true;
}

bool RedisCommandSession::Answer(RespCommand words, RespWriter& reply) {
  const RedisCommand* command = Check(words, reply);
  if (command == nullptr) {
    if (queued_) queued_->broken = true;
    if (!queued_) EndCachingChoice();
    trash_.Take(words);
    return true;
  }
  Order order{.command = command, .words = std::move(words), .is_tracked = IsTracked(*command)};
  const TrashOnExit free_words(trash_, order.words);
  const StageTimes stages(service_.runtime().scheduler);
  NoteCommand(order);
  const size_t begin = reply.size();
  const bool is_admitted = Admit(order, reply);
  const bool goes_on = !is_admitted || Dispatch(order, reply);
  peer_->queued = queued_ ? std::optional(queued_->orders.size()) : std::nullopt;
  peer_->kept_bytes = kept_.bytes();
  if (is_admitted || !CountError(command, reply, begin, true)) service_.CountCommand(command->name, stages.total());
  peer_->waiter = nullptr;
  if ((command->flags & kRedisBlocks) != 0) return goes_on;
  service_.LogIfSlow(command->name, stages);
  shared_.monitor->RecordIfSlow(*command, order.words, stages.total(), *peer_);
  return goes_on;
}

bool RedisCommandSession::Admit(const Order& order, RespWriter& reply) {
  const RedisCommand& command = *order.command;
  if (!MaySay(order, reply)) return false;
  if (const Bytes moved = RedirectionOf(command, order.words); !moved.empty()) {
    ORRERY_PROBE(service_.runtime().probes, "redis.redirected");
    if (queued_) queued_->broken = true;
    reply.Error(moved);
    return false;
  }
  // It would leave a hole in the reply of EXEC.
  const bool mutes = command.name == "client" && IsWord(order.words[1], "REPLY") &&
                     (IsWord(order.words.back(), "OFF") || IsWord(order.words.back(), "SKIP"));
  if (mutes && RefuseWithinMulti(reply)) return false;
  if ((command.flags & kRedisControl) == 0) return true;
  const Status refused = AuthorizeRedisOrder(shared_, order, choices_).status();
  if (refused.ok()) return true;
  if (IsAccessDenied(refused)) AuditRedisRefusal(shared_, command, order.words, refused, peer_->address);
  if (queued_) queued_->broken = true;
  if (command.name == "exec" || command.name == "discard") Forget();
  reply.Error(RedisErrorWords(refused));
  return false;
}

bool RedisCommandSession::Dispatch(Order& order, RespWriter& reply) {
  const RedisCommand* const command = order.command;
  const bool is_control = (command->flags & kRedisControl) != 0;
  if (!is_control && !queued_) return Execute(order, reply);
  const size_t begin = reply.size();
  bool goes_on = true;
  if (is_control) {
    const auto* control = std::ranges::find(kControls, command->name, &ControlEntry::name);
    ORRERY_ASSERT(control != std::end(kControls));
    goes_on = (this->*control->run)(order, reply);
  } else {
    Queue(std::move(order), reply);
  }
  CountError(command, reply, begin, !is_control);
  return goes_on;
}

bool RedisCommandSession::Fail(const Order& order, const Status& why, size_t begin, RespWriter& reply) {
  reply.ReturnTo(begin);
  reply.Error(RedisErrorWords(why));
  CountError(order.command, reply, begin, IsAccessDenied(why));
  return true;
}

/// One command alone. Some are run several times: as long as there is more to do, or until there is something to tell.
bool RedisCommandSession::Execute(const Order& order, RespWriter& reply, bool lacks_room) {
  size_t begin = reply.size();
  const bool writes = (order.command->flags & kRedisWrites) != 0;
  MemoryAccount::Charge waiting(shared_.memory);
  std::optional<RedisWaits::Waiter> waiter;
  if ((order.command->flags & kRedisBlocks) != 0) {
    std::vector<Bytes> places = RedisPlacesOf({&order, 1}, choices_.database);
    const TrashOnExit free_places(trash_, places);
    if (const Status room = waiting.Set(BytesOf(order.words) + places.size() * kAwaitedKeyBytes); !room.ok()) {
      return Fail(order, RedisMemoryError(room), begin, reply);
    }
    // BLMOVE and BRPOPLPUSH do not wait for their destination, and must not take a wakeup from those who do.
    const size_t awaited = (order.command->flags & kRedisPushes) != 0 ? 1 : places.size();
    waiter.emplace(shared_.waits, std::span(places).first(awaited), AwaitedType(*order.command),
                   AwaitedGroup(*order.command, order.words));
    peer_->waiter = &*waiter;
  }
  std::optional<Deadline> gives_up;
  RedisOutlet outlet(service_.runtime(), client_);
  RedisWork work{.kind = RedisWork::Kind::kAlone, .orders = {&order, 1}, .consumer = ConsumerFor(*order.command)};
  if (choices_.replies == RedisReplies::kOn) work.outlet = &outlet;
  const RedisProgress& progress = work.progress;
  while (true) {
    reply.ReturnTo(begin);
    if (waiter) waiter->notified = false;
    RedisOutcome outcome{.verdict = RedisOutcome::Verdict::kLacksRoom};
    if (!std::exchange(lacks_room, false)) outcome = Transact(work, reply);
    if (outcome.verdict == RedisOutcome::Verdict::kLacksRoom) {
      begin = 0;
      outcome = TransactWithRoom(work, reply);
    }
    ORRERY_ASSERT(outcome.verdict == RedisOutcome::Verdict::kEnded);
    if (work.consumer != nullptr) work.consumer->EndPop(outcome.status);
    if (!outcome.status.ok() && outlet.begun()) {
      // The client would take an error for one of the members that it was promised.
      ORRERY_PROBE(service_.runtime().probes, "redis.reply_cut");
      ORRERY_LOG(service_.runtime().log, LogLevel::kWarn, "redis", "{}: a long reply was truncated: {}", peer_->address,
                 outcome.status.ToString());
      return false;
    }
    if (!outcome.status.ok()) return Fail(order, outcome.status, begin, reply);
    work.progress = std::move(outcome.progress);
    ORRERY_ASSERT(!outlet.begun() || (!progress.goes_on && !progress.waits));
    if (progress.goes_on) continue;
    if (!progress.waits) return true;
    const Instant now = service_.runtime().clock.Now();
    if (!gives_up)
      gives_up = *progress.waits == Duration(0) ? Deadline::Never() : Deadline::After(now, *progress.waits);
    if (waiter->unblocked) return waiter->unblocked->ok() || Fail(order, *waiter->unblocked, begin, reply);
    if (gives_up->PassedAt(now)) return true;
    reply.ReturnTo(begin);  // It is said once there is no more time, or something else.
    // Who takes nothing away (XREAD) may be served by what leaves the first one waiting.
    const Duration pause = waiter->first() || !writes ? kFirstLooks.Get() : kOthersLook.Get();
    const Deadline look = gives_up->Earlier(Deadline::After(now, waiter->truncated() ? kTruncatedLooks : pause));
    service_.FollowPushes();
    const auto notified = [&waiter] { return waiter->notified; };
    ++shared_.counts.blocked;
    const bool stays = client_->WaitFor(waiter->changed, notified, look);
    --shared_.counts.blocked;
    if (!stays) return false;
    // A client that had left during a stall would be noticed by now.
    if (service_.stalls() != nullptr && !service_.stalls()->IsSettling()) arrived_ = service_.runtime().clock.Now();
    begin = reply.size();
  }
}

}  // namespace orrery
