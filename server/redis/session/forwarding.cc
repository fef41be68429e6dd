#include "server/redis/session/forwarding.h"

#include <algorithm>
#include <utility>

#include "api/protocol/stall_watch.h"
#include "runtime/address_book.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"
#include "server/redis/cluster/forwarder.h"
#include "server/redis/commands/arguments.h"
#include "server/redis/commands/long_reply.h"
#include "server/redis/session/authorization.h"
#include "server/redis/session/forwarded_work.h"
#include "server/redis/session/service.h"

namespace orrery {
namespace {

/// Commands without keys whose effect and reply are the same at every store.
constexpr std::string_view kPortableCommands[] = {"echo", "ping", "publish", "spublish", "time"};
/// Decoding more would hold the event loop.
constexpr size_t kForwardedWordsMax = 16'384;
constexpr size_t kListedKeysMax = 1024;
constexpr size_t kReplyPartBytes = size_t{256} << 10;
constexpr size_t kShortPartBytes = 48;

bool IsPortable(const RedisOrder& order) {
  const RedisCommand& command = *order.command;
  const bool uses_data = (command.flags & (kRedisReads | kRedisWrites)) != 0 && command.TakesKeys();
  return uses_data || std::ranges::count(kPortableCommands, command.name) != 0;
}

uint64_t RightsRevisionOf(const RedisShared& shared) {
  return shared.authority == nullptr ? 0 : shared.authority->Revision();
}

bool MayTravel(const RedisShared& shared, const RedisWork& work) {
  size_t words = work.watched == nullptr ? 0 : work.watched->size();
  size_t bytes = 0;
  if (work.has_room || work.consumer != nullptr || words > kForwardedWordsMax) return false;
  if (work.watched != nullptr) {
    for (const auto& [place, changed] : *work.watched) bytes += place.size();
  }
  return std::ranges::all_of(work.orders, [&](const RedisOrder& order) {
    words += order.words.size();
    if (words > kForwardedWordsMax || !IsPortable(order)) return false;
    // Monitors see the commands of the scripts that run here.
    if ((order.command->flags & kRedisScript) != 0 && shared.channels.is_monitored()) return false;
    bytes += BytesOf(order.words);
    // A refusal is audited where the client is.
    return bytes <= kRedisForwardedBytesMax && AuthorizeRedisOrder(shared, order, work.choices).ok();
  });
}

/// Stands for the store that has sent the work. That store permits each commit, and must have the whole reply by then,
/// so that it can answer its client even if this store dies.
class RemoteRequester final : public RedisRequester, private RedisCommitGate {
 public:
  /// The arguments outlive it.
  RemoteRequester(RedisService& service, RedisForwardServer::Run& run, const RedisWork& work, const RespWriter& reply)
      : service_(service), run_(run), work_(work), reply_(reply) {}

  std::optional<RedisOutcome> RunElsewhere(const RedisWork&, const RedisHome& home, RespWriter&) override {
    if (home.is_here) return std::nullopt;
    return RedisOutcome{.verdict = RedisOutcome::Verdict::kNotHere};
  }
  bool ReplyFits(const RedisWork&) override {
    const bool is_large = reply_.size() > kReplyPartBytes;
    return run_.HoldReply(is_large ? reply_.size() : 0) && (!is_large || service_.HasReplyParts());
  }
  bool IsWanted() const override { return run_.IsWanted(); }

  RedisOutcome::Verdict BeforeCommit(RedisTransaction& transaction, const RedisOutcome& outcome,
                                     bool has_effect) override {
    using enum RedisOutcome::Verdict;
    sent_ = 0;
    is_sent_ = has_effect_ = false;
    outcome_ = &outcome;
    if (!ListsFit(outcome.keys)) return kLacksRoom;
    // A store that has just joined may be unknown here, and its own subscribers would then miss the messages.
    if (!outcome.messages.empty() && !service_.runtime().addresses.all().contains(NodeIdOf(work_.origin))) {
      ORRERY_PROBE(service_.runtime().probes, "redis.forward.origin_unknown");
      return kNotHere;
    }
    if (!has_effect) return kEnded;
    // The answer of PUBLISH is known only after the commit.
    if (outcome.messages.empty()) {
      // The clients that share the transaction would wait for each part.
      if (work_.kind == RedisWork::Kind::kTogether && reply_.size() > kReplyPartBytes) return kRunAlone;
      is_sent_ = SendParts();
      if (!is_sent_) return kNotHere;
    }
    has_effect_ = true;
    transaction.AddGate(*this);
    return kEnded;
  }

  /// As the result of RedisForwardServer::Handler.
  std::optional<Bytes> Finish(RedisOutcome& outcome) {
    using enum RedisOutcome::Verdict;
    const bool is_declined = outcome.verdict == kLacksRoom || outcome.verdict == kNotHere;
    if (is_declined || outcome.status.code() == StatusCode::kUnavailable) return std::nullopt;
    if (outcome.verdict == kEnded && outcome.status.ok() && !is_sent_ && !SendParts()) {
      if (!has_effect_) return std::nullopt;
      outcome.status = {StatusCode::kUnknownOutcome, "the store that leads the key could not pass on the reply"};
    }
    if (outcome.verdict != kEnded || !outcome.status.ok()) sent_ = 0;
    if (!ListsFit(outcome.keys)) outcome.keys.Clear();  // The attempt has failed.
    return EncodeRedisOutcome(outcome, reply_, sent_);
  }

 private:
  static bool ListsFit(const RedisKeyUse& keys) {
    if (keys.read.size() + keys.written.size() > kListedKeysMax) return false;
    size_t bytes = 0;
    for (const auto& [place, changed] : keys.read) bytes += place.size();
    for (const Bytes& place : keys.written) bytes += place.size();
    return bytes <= kReplyPartBytes;
  }

  /// Sends all of the reply but its end, which travels with the outcome. False: the other store takes no more.
  bool SendParts() {
    if (reply_.size() - sent_ <= kShortPartBytes || !service_.HasReplyParts()) return true;
    Probes& probes = service_.runtime().probes;
    // Legal: the reply may be longer.
    const bool is_short = probes.Buggify("redis.forward.short_parts", 0.2);
    const size_t end_bytes = is_short ? std::min(reply_.size() / 2, kReplyPartBytes) : kReplyPartBytes;
    while (reply_.size() - sent_ > end_bytes) {
      const ByteView part = reply_.PieceAt(sent_).substr(0, end_bytes);
      if (!run_.SendPart(sent_, part)) return false;
      ORRERY_PROBE(probes, "redis.forward.part_sent");
      sent_ += part.size();
    }
    return true;
  }

  void Ask(const RedisCommitId& commit) override {
    // A commit does not tell whether its messages were sent.
    run_.AskPermission(commit, outcome_->messages.empty() ? EncodeRedisOutcome(*outcome_, reply_, sent_) : Bytes());
  }
  Status Await() override {
    return run_.AwaitPermission() ? Status::Ok() : Status(StatusCode::kUnavailable, "the client's store is silent");
  }

  RedisService& service_;
  RedisForwardServer::Run& run_;
  const RedisWork& work_;
  const RespWriter& reply_;
  const RedisOutcome* outcome_ = nullptr;  ///< Of the present attempt.
  size_t sent_ = 0;                        ///< Bytes of that attempt's reply.
  bool is_sent_ = false;                   ///< Its parts went before the commit.
  bool has_effect_ = false;
};

}  // namespace

std::optional<RedisOutcome> ForwardRedisWork(RedisService& service, const RedisWork& work, const RedisHome& home,
                                             RedisRequester& requester, RespWriter& reply) {
  RedisForwarder* const forwarder = service.forwarder();
  if (forwarder == nullptr || home.is_here || !home.leader.valid() || !forwarder->MayTry(home.leader)) return {};
  const bool writes = std::ranges::any_of(work.orders, [](const RedisOrder& order) {
    return (order.command->flags & (kRedisWrites | kRedisPublishes)) != 0;
  });
  // Writers of several regions are sent too: at one store they queue instead of conflicting.
  if ((!writes && !home.region.valid()) || !MayTravel(service.shared(), work)) return {};
  if (service.stalls() != nullptr && service.stalls()->StalledSince(work.arrived)) return {};
  const Bytes encoded = EncodeRedisWork(work, reply.protocol(), RightsRevisionOf(service.shared()));
  const size_t begin = reply.size();
  const auto take_part = [&](uint64_t offset, ByteView part) {
    // After a gap the outcome does not fit the reply, which DecodeRedisOutcome notices.
    if (offset > reply.size() - begin) return false;
    reply.ReturnTo(begin + offset);
    reply.Append(part);
    return requester.ReplyFits(work) && service.shared().memory->CheckBuffer(reply.size()).ok();
  };
  Result<Bytes> bytes = forwarder->Run(home.leader, home, encoded, take_part);
  // Here a writer would overtake the messages of those at the leader. A reader corrects the route by its requests.
  if (bytes.code() == StatusCode::kNotLeader && writes && home.is_guess) {
    const StoreId leader = service.storage().FindLeader(home);
    if (leader.valid() && leader != home.leader && forwarder->MayTry(leader)) {
      ORRERY_PROBE(service.runtime().probes, "redis.forward.redirected");
      bytes = forwarder->Run(leader, home, encoded, take_part);
    }
  }
  if (bytes.code() == StatusCode::kNotLeader) return std::nullopt;
  if (!bytes.ok()) return RedisOutcome{.status = bytes.status()};
  ORRERY_PROBE(service.runtime().probes, "redis.forward.answered");
  RedisOutcome outcome = DecodeRedisOutcome(*bytes, service.shared().commands, reply, begin);
  if (outcome.verdict != RedisOutcome::Verdict::kEnded && work.kind != RedisWork::Kind::kTogether) return std::nullopt;
  return outcome;
}

std::optional<Bytes> RunForwardedRedisWork(RedisService& service, RedisForwardServer::Run& run, ByteView bytes) {
  RedisReceivedWork received;
  RedisWork& work = received.work;
  if (!DecodeRedisWork(bytes, service.shared().commands, received) || !std::ranges::all_of(work.orders, IsPortable) ||
      received.rights_revision != RightsRevisionOf(service.shared())) {
    return std::nullopt;
  }
  // A collection that is read page by page streams from its client's store, which outlives a change of the leader.
  RedisOutlet outlet(service.runtime(), nullptr);
  work.outlet = &outlet;
  work.arrived = service.runtime().clock.Now();
  work.origin = run.origin();
  work.is_far = run.is_far();
  RespWriter reply;
  reply.set_protocol(received.protocol);
  RemoteRequester requester(service, run, work, reply);
  RedisOutcome outcome = ExecuteRedisWork(service, work, requester, reply);
  std::optional<Bytes> result = outlet.begun() ? std::nullopt : requester.Finish(outcome);
  outcome.keys.Clear();
  reply.Clear();
  return result;
}

}  // namespace orrery
