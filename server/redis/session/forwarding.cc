// A session's transaction at the store that leads its keys: the session that sends it, and the proxy that runs it.

#include <algorithm>
#include <utility>

#include "api/protocol/stall_watch.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"
#include "server/redis/cluster/forwarder.h"
#include "server/redis/commands/arguments.h"
#include "server/redis/commands/long_reply.h"
#include "server/redis/session/service.h"
#include "server/redis/session/session.h"

namespace orrery {
namespace {

/// Commands without keys whose effect and reply are the same at every store.
constexpr std::string_view kPortableCommands[] = {"echo", "ping", "publish", "spublish", "time"};
/// Decoding more would hold the event loop.
constexpr size_t kForwardedWordsMax = 16'384;

bool IsPortable(const RedisCommand& command) {
  const bool uses_data = (command.flags & (kRedisReads | kRedisWrites)) != 0 && command.TakesKeys();
  return uses_data || std::ranges::count(kPortableCommands, command.name) != 0;
}

uint64_t RightsRevisionOf(const RedisShared& shared) {
  return shared.authority == nullptr ? 0 : shared.authority->Revision();
}

/// The client of another store. It takes one short reply, at the end.
class RemoteClient final : public RedisClient {
 public:
  /// `reply` outlives it.
  RemoteClient(std::string name, Instant received, const RespWriter& reply)
      : name_(std::move(name)), received_(received), reply_(reply) {}

  std::string Name() const override { return name_; }
  Instant received_at() const override { return received_; }
  bool WaitFor(Condition&, FunctionRef<bool()>, Deadline) override { return false; }
  bool SendPart() override { return false; }
  bool Tell(const RedisDisclosure&, FunctionRef<void(RespWriter&)>) override { return false; }
  void AppendMessages() override {}
  void End() override {}
  bool ReplyFits(bool) override { return reply_.size() <= kRedisForwardedReplyBytesMax; }

 private:
  std::string name_;
  Instant received_;
  const RespWriter& reply_;
};

}  // namespace

/// Empty: it has to run here.
Bytes RedisCommandSession::EncodeWork(RedisForwardedWork::Kind kind, std::span<const Order> orders, int protocol,
                                      const Attempt& attempt) {
  size_t words = 0;
  size_t bytes = kind == RedisForwardedWork::Kind::kQueued ? watched_bytes_ : 0;
  for (const Order& order : orders) {
    words += order.words.size();
    if (words > kForwardedWordsMax || !IsPortable(*order.command) || ConsumerFor(*order.command) != nullptr) return {};
    // Monitors see the commands of the scripts that run here.
    if ((order.command->flags & kRedisScript) != 0 && service_.shared().channels.is_monitored()) return {};
    bytes += BytesOf(order.words);
    // A refusal is audited where the client is.
    if (bytes > kRedisForwardedBytesMax || !Authorize(order, choices_).ok()) return {};
  }
  RedisForwardedWork work{.kind = kind,
                          .database = choices_.database,
                          .protocol = protocol,
                          .rights_revision = RightsRevisionOf(service_.shared()),
                          .principal = choices_.principal,
                          .stamp = NextStamp(),
                          .has_waited = attempt.waits.has_value(),
                          .position = attempt.position};
  if (work.rights_revision != 0) work.client = client_->Name();
  if (kind == RedisForwardedWork::Kind::kQueued) work.watched = watched_;
  Bytes encoded = work.EncodeHead();
  for (const Order& order : orders) RedisForwardedWork::AppendCommand(order.words, encoded);
  return encoded;
}

std::optional<Status> RedisCommandSession::Forward(RedisForwardedWork::Kind kind, std::span<const Order> orders,
                                                   const RedisHome& home, RespWriter& reply, Attempt& attempt) {
  const auto may_write = [](const Order& order) {
    return (order.command->flags & (kRedisWrites | kRedisPublishes)) != 0;
  };
  if (run_ != nullptr) return home.is_here ? std::nullopt : std::optional(Status(kRedisDeferred, {}));
  RedisForwarder* const forwarder = service_.forwarder();
  if (forwarder == nullptr || home.is_here || !home.leader.valid()) return {};
  const bool writes = std::ranges::any_of(orders, may_write);
  if (!forwarder->MayTry(home.leader)) return {};
  // Writers of several regions are sent too: at one store they queue instead of conflicting.
  if (!writes && !home.region.valid()) return {};
  const Bytes work = EncodeWork(kind, orders, reply.protocol(), attempt);
  if (work.empty() || (service_.stalls() != nullptr && service_.stalls()->StalledSince(arrived_))) return {};
  Result<Bytes> bytes = forwarder->Run(home.leader, work);
  // Here a writer would overtake the messages of those at the leader. A reader corrects the route by its requests.
  if (bytes.code() == StatusCode::kNotLeader && writes && !home.guessed_row.empty()) {
    const StoreId leader = service_.storage().FindLeader(home);
    if (leader.valid() && leader != home.leader && forwarder->MayTry(leader)) {
      ORRERY_PROBE(service_.runtime().probes, "redis.forward.redirected");
      bytes = forwarder->Run(leader, work);
    }
  }
  if (!bytes.ok()) return bytes.code() == StatusCode::kNotLeader ? std::nullopt : std::optional(bytes.status());
  const Result<RedisForwardedResult> result = RedisForwardedResult::Decode(*bytes);
  if (!result.ok()) return Status(StatusCode::kUnknownOutcome, std::string(result.status().message()));
  ORRERY_PROBE(service_.runtime().probes, "redis.forward.answered");
  needs_own_transaction_ = result->needs_own_transaction;
  if (!result->status.ok()) return result->status;
  attempt = {.waits = result->waits, .goes_on = result->goes_on, .position = Bytes(result->position)};
  counts_.hits += result->hits;
  counts_.misses += result->misses;
  failed_.clear();
  for (const ByteView name : result->failed) {
    if (const RedisCommand* command = service_.shared().commands.Find(name)) failed_.push_back(command);
  }
  reply.Append(result->reply);
  return Status::Ok();
}

RedisCommandSession::RedisCommandSession(RedisService& service, RedisCounts& counts, RedisForwardServer::Run& run,
                                         const RespWriter& reply)
    : service_(service), counts_(counts), number_(0), run_(&run), proxied_reply_(&reply), origin_(run.origin()) {}

void RedisCommandSession::GuardCommit(RedisTransaction& transaction, size_t savepoint) {
  if (run_ != nullptr && (transaction.Save() != savepoint || !publications_.empty())) transaction.AddGate(*this);
}

void RedisCommandSession::Ask(const RedisCommitId& commit) {
  // A commit does not tell whether its messages were sent.
  run_->AskPermission(commit, publications_.empty() ? EncodeResult(Status::Ok()) : Bytes());
}

Status RedisCommandSession::Await() {
  return run_->AwaitPermission() ? Status::Ok() : Status(StatusCode::kUnavailable, "the client's store is silent");
}

Bytes RedisCommandSession::EncodeResult(const Status& status) const {
  const Bytes replies = status.ok() ? proxied_reply_->out() : Bytes();
  RedisForwardedResult result{.status = status,
                              .needs_own_transaction = needs_own_transaction_,
                              .goes_on = found_.goes_on,
                              .waits = found_.waits,
                              .position = found_.position,
                              .hits = counts_.hits,
                              .misses = counts_.misses,
                              .reply = replies};
  for (const RedisCommand* command : failed_) result.failed.push_back(command->name);
  return result.Encode();
}

std::optional<Bytes> RedisCommandSession::RunForwarded(RedisService& service, RedisForwardServer::Run& run,
                                                       ByteView bytes) {
  Result<RedisForwardedWork> work = RedisForwardedWork::Decode(bytes);
  if (!work.ok() || work->rights_revision != RightsRevisionOf(service.shared())) return std::nullopt;
  Queued all;
  all.orders.reserve(work->commands.size());
  for (RespCommand& words : work->commands) {
    const RedisCommand* const command = service.shared().commands.Find(ToLower(words.front()));
    if (command == nullptr || !IsPortable(*command) || !command->TakesWords(words.size())) return std::nullopt;
    all.orders.push_back({.command = command, .words = std::move(words)});
  }
  RespWriter reply;
  reply.set_protocol(work->protocol);
  RemoteClient client(std::move(work->client), service.runtime().clock.Now(), reply);
  RedisCounts counts;
  RedisCommandSession proxy(service, counts, run, reply);
  proxy.client_ = &client;
  proxy.arrived_ = client.received_at();
  proxy.choices_ = {.database = work->database, .authenticated = true, .principal = std::move(work->principal)};
  proxy.stamp_ = work->stamp;
  proxy.large_reply_ = LargeReply::kDefer;
  Attempt attempt{.position = std::move(work->position)};
  if (work->has_waited) attempt.waits = Duration();
  Status status;
  if (work->kind == RedisForwardedWork::Kind::kTogether) {
    status = proxy.RunTogether(all.orders, reply);
  } else if (work->kind == RedisForwardedWork::Kind::kAlone) {
    RedisOutlet outlet(service.runtime(), client);
    status = proxy.RunAlone(all.orders.front(), reply, attempt, outlet);
    if (outlet.begun()) return std::nullopt;
  } else {
    proxy.watched_ = std::move(work->watched);
    proxy.queued_ = std::move(all);
    status = proxy.RunQueued(reply);
  }
  if (status.code() == kRedisDeferred && !proxy.needs_own_transaction_) return std::nullopt;
  if (status.code() == StatusCode::kUnavailable) return std::nullopt;
  return proxy.EncodeResult(status);
}

}  // namespace orrery
