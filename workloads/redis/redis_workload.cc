#include "workloads/redis/redis_workload.h"

#include <fmt/core.h>

#include <algorithm>
#include <charconv>

#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "workloads/admin/cluster_observer.h"
#include "workloads/check/laws.h"
#include "workloads/judge.h"
#include "workloads/redis/invariants/broadcast_check.h"
#include "workloads/redis/invariants/wakeup_check.h"

namespace orrery {
namespace {

constexpr std::string_view kCounter = "count";
constexpr std::string_view kLock = "lock";
constexpr std::string_view kQueue = "queue";
constexpr std::string_view kBoard = "board";

constexpr uint64_t kLockLifeMs = 400;
/// How long a lock is held at most: some expire before they are given back.
constexpr uint64_t kHoldMs = 500;
constexpr uint64_t kScoreMax = 1000;
constexpr double kSequentialShare = 0.15;
constexpr double kLargeValueShare = 0.12;
constexpr double kChannelShare = 0.1;
constexpr double kClusterViewShare = 0.03;
constexpr double kCacheShare = 0.14;
constexpr double kApplicationShare = 0.5;
constexpr double kRedeliveryShare = 0.2;  ///< Of those.
constexpr uint64_t kApplicationSeeds = 1'000'000;
/// How long a store may take before the next is asked, as long as nothing has been sent.
constexpr Duration kConnectPatience = milliseconds(300);
/// Between two attempts at the final reads.
constexpr Duration kSulk = milliseconds(200);
/// Within so much time without a fault, a store replies.
constexpr Duration kCalmPatience = seconds(3);

Status Nonsense(const char* command) {
  return Status(StatusCode::kCorruption, std::string(command) + " returned a reply of an unexpected type");
}

std::optional<uint64_t> NumberIn(const Bytes& text) {
  uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size() ? std::optional(number) : std::nullopt;
}

/// What TIME says, in milliseconds.
Result<uint64_t> MillisecondsOf(const RedisAnswer& time) {
  if (time.parts.size() != 2) return Nonsense("TIME");
  const std::optional<uint64_t> whole = NumberIn(time.parts[0].text);
  const std::optional<uint64_t> rest = NumberIn(time.parts[1].text);
  if (!whole || !rest) return Nonsense("TIME");
  return *whole * 1000 + *rest / 1000;
}

/// For a lock that its holder has found gone. kCorruption: it cannot have expired yet.
Status ConfirmExpiry(RedisVisit& visit, const Bytes& lock, uint64_t expires_ms, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const RedisAnswer time, visit.Ask({"TIME"}, deadline));
  ORRERY_ASSIGN_OR_RETURN(const uint64_t now_ms, MillisecondsOf(time));
  if (now_ms >= expires_ms) return Status::Ok();
  return {StatusCode::kCorruption, fmt::format("{} was gone at {} ms, and expires at {}", lock, now_ms, expires_ms)};
}

/// MULTI, the commands, EXEC. Returns what EXEC says.
Result<RedisAnswer> Together(RedisVisit& visit, const std::vector<std::vector<Bytes>>& commands, Deadline deadline) {
  ORRERY_RETURN_IF_ERROR(visit.Ask({"MULTI"}, deadline).status());
  for (const std::vector<Bytes>& command : commands) {
    ORRERY_RETURN_IF_ERROR(visit.Ask(command, deadline).status());
  }
  return visit.Ask({"EXEC"}, deadline);
}

Operation DrawAboutSeveralKeys(uint32_t keys, Random& random) {
  constexpr OperationKind kKinds[] = {
      OperationKind::kWriteGroup, OperationKind::kWriteGroup, OperationKind::kWriteGroup, OperationKind::kWriteGroup,
      OperationKind::kReadGroup,  OperationKind::kReadGroup,  OperationKind::kTransact,   OperationKind::kSwap};
  constexpr double kSplitShare = 0.03;
  constexpr uint64_t kDetails = 1'000'000;
  Operation operation{.kind = OperationKind::kSwitch};
  if (!random.Chance(kSplitShare)) operation.kind = kKinds[random.Below(std::size(kKinds))];
  operation.key = random.Skewed(keys);
  operation.detail = random.Below(kDetails);
  return operation;
}

}  // namespace

Operation RedisWorkload::Draw(uint32_t client, Random random) const {
  const uint32_t role = (client + client / 6) % 6;  // Rotates, so that the patient clients have all roles.
  if (role == 5 && !earlier_release_) return CommandOperations::Draw(random);
  // Also in scenarios with too few clients for that role.
  if (Random channel = random.Split("channel"); !earlier_release_ && channel.Chance(kChannelShare)) {
    return {.kind = OperationKind::kResend, .detail = channel.Below(kApplicationSeeds)};
  }
  if (Random view = random.Split("view"); !earlier_release_ && view.Chance(kClusterViewShare)) {
    return {.kind = OperationKind::kLocate, .detail = view.Below(kApplicationSeeds)};
  }
  if (role >= 3) return DrawAboutSeveralKeys(options().keys, random);
  if (Random cache = random.Split("cache"); !earlier_release_ && cache.Chance(kCacheShare)) {
    return {.kind = CacheOperations::kKind, .detail = cache.Below(kApplicationSeeds)};
  }
  if (Random race = random.Split("sequential"); !earlier_release_ && race.Chance(kSequentialShare)) {
    return {.kind = SequentialOperations::kKind, .detail = race.Below(kApplicationSeeds)};
  }
  if (Random large = random.Split("large"); !earlier_release_ && large.Chance(kLargeValueShare)) {
    return {.kind = LargeValueOperations::kKind, .detail = large.Below(kApplicationSeeds)};
  }
  if (Random application = random.Split("application"); !earlier_release_ && application.Chance(kApplicationShare)) {
    OperationKind kind = application.Chance(0.5) ? GroupOperations::kKind : ScriptOperations::kKind;
    if (application.Chance(kRedeliveryShare)) kind = RedeliveryOperations::kKind;
    return {.kind = kind, .detail = application.Below(kApplicationSeeds)};
  }
  constexpr OperationKind kKinds[] = {OperationKind::kIncrement, OperationKind::kClaim, OperationKind::kAdd,
                                      OperationKind::kDelete,    OperationKind::kPut,   OperationKind::kReadAll};
  Operation operation{.kind = kKinds[random.Below(std::size(kKinds))]};
  operation.key = random.Skewed(options().keys);
  if (operation.kind == OperationKind::kClaim) operation.detail = random.Below(kHoldMs);
  if (operation.kind == OperationKind::kDelete) operation.detail = random.Below(2);
  if (operation.kind == OperationKind::kPut) operation.detail = random.Below(kScoreMax);
  return operation;
}

void RedisWorkload::Run(WorkloadClient& client, const Operation& operation) {
  ORRERY_ASSERT(!addresses_.empty());
  // Nobody can ask again what became of one of Redis' commands, so the driver does not see unknown outcomes.
  // WatchReplies judges the replies that are lost.
  WorkloadClient visitor = client;
  // Those with long-lived connections would spend most of a run at one faulty store if they were always patient.
  const bool patient = client.index % 3 == 2 && (!CommandOperations::Has(operation.kind) || operation.detail % 4 == 0);
  const Deadline deadline =
      Deadline::After(client.runtime.clock.Now(), options().operation_timeout * (patient ? 3 : 1));
  const auto end = [&](const Status& status) {
    Note(status);
    Count(visitor, status);
  };
  switch (operation.kind) {
    case OperationKind::kIncrement: Increment(visitor, operation, deadline); break;
    case OperationKind::kClaim: Claim(visitor, operation, deadline); break;
    case OperationKind::kAdd: Push(visitor, operation, deadline); break;
    case OperationKind::kDelete: Pop(visitor, operation, deadline); break;
    case OperationKind::kPut: RaiseScore(visitor, operation, deadline); break;
    case OperationKind::kReadAll: LookAtBoard(visitor, operation, deadline); break;
    case OperationKind::kWriteGroup: end(ChangeShelf(visitor, operation, deadline)); break;
    case OperationKind::kReadGroup: end(LookAtShelf(visitor, operation, deadline)); break;
    case OperationKind::kSwitch: end(SplitShelf(visitor, operation, deadline)); break;
    case OperationKind::kTransact: end(SendPipelines(visitor, operation, deadline)); break;
    case OperationKind::kSwap: end(DrawTickets(visitor, operation, deadline)); break;
    case OperationKind::kLocate: end(ViewAsCluster(visitor, operation, false, deadline)); break;
    case GroupOperations::kKind: end(groups_.Run(AccessOf(visitor, operation, deadline), operation)); break;
    case ScriptOperations::kKind: end(scripts_.Run(AccessOf(visitor, operation, deadline), operation)); break;
    case SequentialOperations::kKind: end(sequential_.Run(AccessOf(visitor, operation, deadline), operation)); break;
    case LargeValueOperations::kKind: end(large_values_.Run(AccessOf(visitor, operation, deadline), operation)); break;
    case CacheOperations::kKind: end(caches_.Run(AccessOf(visitor, operation, deadline), operation)); break;
    case RedeliveryOperations::kKind: {
      // Only a simulated cluster is known to be configured to redeliver from the workload's list.
      const auto access = AccessOf(visitor, operation, deadline);
      end(client.observer != nullptr ? redelivery_.Run(access, operation) : scripts_.Run(access, operation));
      break;
    }
    default: end(commands_.Run(AccessOf(visitor, operation, deadline), operation));
  }
  visitor.stats.unknown = client.stats.unknown;
  client.stats = visitor.stats;
  client.idle_until = visitor.idle_until;
}

/// A connection to a store that answers; the first to be asked differs from operation to operation.
Result<RedisVisit> RedisWorkload::Visit(const WorkloadClient& client, const Operation& operation,
                                        Deadline deadline) const {
  Status last;
  for (size_t i = 0; i < addresses_.size(); ++i) {
    const size_t chosen = (operation.ordinal + client.index + i) % addresses_.size();
    if (avoided_.contains(chosen)) continue;
    const Deadline patience = deadline.Earlier(Deadline::After(client.runtime.clock.Now(), kConnectPatience));
    Result<RedisVisit> visit = RedisVisit::Open(client.runtime, addresses_[chosen], patience);
    if (visit.ok()) visit->set_password(password_);
    if (visit.ok()) WatchReplies(client, *visit);
    if (visit.ok()) return visit;
    last = visit.status();
  }
  return Status(StatusCode::kTimeout, "no store is available: " + last.ToString());
}

/// A lost reply needs a cause: a restart since the connection was opened, or a fault while the reply was awaited or, if
/// the connection ended, since it was opened.
void RedisWorkload::WatchReplies(const WorkloadClient& client, RedisVisit& visit) const {
  if (client.observer == nullptr) return;
  if (client.observer->configuration().finalized) {
    visit.OnError([this](const Bytes& text) {
      if (text.find("ctl upgrade") == Bytes::npos || !nonsense_.empty()) return;
      nonsense_ = "a finalized cluster asks for an upgrade: " + text;
    });
  }
  Runtime& runtime = client.runtime;
  visit.OnLostReply(runtime.clock, [this, &runtime, &cluster = *client.observer, address = visit.address(),
                                    opened = runtime.clock.Now(),
                                    restarts = client.observer->Restarts()](const Status& why, Duration waited) {
    ORRERY_PROBE(runtime.probes, "redis.reply.lost");
    if (cluster.Restarts() != restarts) return;  // After a power loss, a connection stays silent for long.
    const bool silent = why.code() == StatusCode::kTimeout;
    const Duration span = silent ? waited : runtime.clock.Now() - opened;
    const Duration calm = cluster.LongestCalm(span);
    if (calm <= Duration(0) || calm < (silent ? kCalmPatience : span) || !needless_loss_.empty()) return;
    needless_loss_ = fmt::format("{} did not reply ({}) after {} ms without a fault", address, why.ToString(),
                                 std::chrono::duration_cast<milliseconds>(calm).count());
  });
}

/// Between all stores that serve. Only the simulator knows that no fault is left.
Status RedisWorkload::Broadcast(const WorkloadClient& client, uint64_t attempt, Deadline deadline) const {
  if (client.observer == nullptr) return Status::Ok();
  std::vector<RedisVisit> publishers;
  std::vector<RedisVisit> subscribers;
  for (const std::string& address : addresses_) {
    const Deadline patience = deadline.Earlier(Deadline::After(client.runtime.clock.Now(), kConnectPatience));
    Result<RedisVisit> publisher = RedisVisit::Open(client.runtime, address, patience);
    Result<RedisVisit> subscriber = RedisVisit::Open(client.runtime, address, patience);
    if (!publisher.ok() || !subscriber.ok()) continue;  // It has left the cluster.
    publishers.emplace_back(*std::move(publisher)).set_password(password_);
    subscribers.emplace_back(*std::move(subscriber)).set_password(password_);
  }
  ORRERY_RETURN_IF_ERROR(CheckBroadcast(publishers, subscribers, Key("broadcast", attempt), deadline));
  return CheckWakeups(client.runtime, publishers, subscribers, Key("wakeup", attempt), deadline);
}

/// Only simulated stores are known to have cluster addresses, and few other keys.
Status RedisWorkload::ViewAsCluster(const WorkloadClient& client, const Operation& operation, bool is_final,
                                    Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(RedisVisit seed, Visit(client, operation, deadline));
  if (client.observer == nullptr) return seed.Ask({"PING"}, deadline).status();
  const auto connect = [&](const std::string& address) -> Result<RedisVisit> {
    const Deadline patience = deadline.Earlier(Deadline::After(client.runtime.clock.Now(), kConnectPatience));
    Result<RedisVisit> visit = RedisVisit::Open(client.runtime, address, patience);
    if (!visit.ok()) return Status(StatusCode::kTimeout, address + " is not available: " + visit.status().ToString());
    visit->set_password(password_);
    return visit;
  };
  if (is_final) return cluster_view_.CheckAllNodes(seed, connect, operation.ordinal, deadline);
  ORRERY_RETURN_IF_ERROR(cluster_view_.CheckOneNode(seed, connect, operation.detail, deadline));
  ORRERY_PROBE(client.runtime.probes, "redis.cluster_view.scanned");
  return Status::Ok();
}

CommandOperations::Access RedisWorkload::AccessOf(const WorkloadClient& client, const Operation& operation,
                                                  Deadline deadline) const {
  const auto connect = [this, &client, operation, deadline](uint64_t choice) {
    return Visit(client, {.ordinal = operation.ordinal + choice}, deadline);
  };
  return {.client = client, .deadline = deadline, .connect = connect};
}

Result<RedisAnswer> RedisWorkload::AskOnce(const WorkloadClient& client, const Operation& operation,
                                           const std::vector<Bytes>& words, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(RedisVisit visit, Visit(client, operation, deadline));
  Result<RedisAnswer> answer = visit.Ask(words, deadline);
  Note(answer.status());
  return answer;
}

/// An error that no command should meet is not the work of a fault.
void RedisWorkload::Note(const Status& status) {
  if (status.code() == StatusCode::kCorruption && nonsense_.empty()) nonsense_ = status.message();
}

void RedisWorkload::Count(WorkloadClient& client, const Status& status) {
  outcomes().Count(client, status);
}

void RedisWorkload::Increment(WorkloadClient& client, const Operation& operation, Deadline deadline) {
  const check::Value key = recorder().Int(operation.key);
  Recorder::Pending pending(recorder(), client, check::Increment(key, recorder().Int(1)));
  const Result<RedisAnswer> answer = AskOnce(client, operation, {"INCR", Key(kCounter, operation.key)}, deadline);
  if (!answer.ok()) return pending.Failed(answer.status());
  pending.Ok(check::Increment(key, recorder().Int(1), recorder().Int(static_cast<uint64_t>(answer->number))));
}

void RedisWorkload::Claim(WorkloadClient& client, const Operation& operation, Deadline deadline) {
  const Bytes lock = Key(kLock, operation.key);
  const Bytes token = std::to_string(ValueNumber(client.index, operation.ordinal));
  Result<RedisVisit> visit = Visit(client, operation, deadline);
  if (!visit.ok()) return Count(client, visit.status());
  const LockLaw::Claim claim = locks_.Asked(operation.key, kLockLifeMs);
  const Result<RedisAnswer> answer =
      Together(*visit, {{"SET", lock, token, "NX", "PX", std::to_string(kLockLifeMs)}, {"TIME"}}, deadline);
  Note(answer.status());
  Count(client, answer.status());
  if (answer.code() == StatusCode::kTimeout) locks_.Failed(claim);
  if (!answer.ok()) return;
  const Result<uint64_t> from_ms = answer->parts.size() == 2 ? MillisecondsOf(answer->parts[1]) : Nonsense("EXEC");
  if (!from_ms.ok()) return Note(from_ms.status());
  if (!answer->parts[0].Is("OK")) return locks_.Denied(claim, *from_ms);
  locks_.Granted(claim, *from_ms);
  client.runtime.scheduler.SleepFor(milliseconds(operation.detail));
  const uint64_t expires_ms = *from_ms + kLockLifeMs;
  const Result<std::optional<uint64_t>> released = Release(*visit, lock, token, deadline);
  Note(released.status());
  if (released.ok() && *released) locks_.Released(claim);
  if (released.ok() && !*released) Note(ConfirmExpiry(*visit, lock, expires_ms, deadline));
  // Who cannot tell whether it was given back does not know until when it was held.
  if (released.code() == StatusCode::kUnknownOutcome) return;
  const uint64_t to_ms = released.ok() ? released->value_or(expires_ms) : expires_ms;
  locks_.Held(operation.key, client.index, *from_ms, std::min(to_ms, expires_ms));
}

Result<std::optional<uint64_t>> RedisWorkload::Release(RedisVisit& visit, const Bytes& lock, const Bytes& token,
                                                       Deadline deadline) {
  ORRERY_RETURN_IF_ERROR(visit.Ask({"WATCH", lock}, deadline).status());
  ORRERY_ASSIGN_OR_RETURN(const RedisAnswer holder, visit.Ask({"GET", lock}, deadline));
  if (!holder.Is(token)) return std::optional<uint64_t>();
  ORRERY_ASSIGN_OR_RETURN(const RedisAnswer answer, Together(visit, {{"DEL", lock}, {"TIME"}}, deadline));
  if (answer.parts.size() != 2) return std::optional<uint64_t>();  // It has expired since, and perhaps another has it.
  ORRERY_ASSIGN_OR_RETURN(const uint64_t now_ms, MillisecondsOf(answer.parts[1]));
  return std::optional(now_ms);
}

void RedisWorkload::Push(WorkloadClient& client, const Operation& operation, Deadline deadline) {
  const uint64_t element = ValueNumber(client.index, operation.ordinal);
  queues_.Put(operation.key, client.index, element, QueueLaw::Fate::kUnknown);
  const Result<RedisAnswer> answer =
      AskOnce(client, operation, {"RPUSH", Key(kQueue, operation.key), std::to_string(element)}, deadline);
  Count(client, answer.status());
  if (answer.code() == StatusCode::kUnknownOutcome) return;
  queues_.Put(operation.key, client.index, element, answer.ok() ? QueueLaw::Fate::kIn : QueueLaw::Fate::kNot);
}

void RedisWorkload::Pop(WorkloadClient& client, const Operation& operation, Deadline deadline) {
  std::vector<Bytes> words = {"LPOP", Key(kQueue, operation.key)};
  if (operation.detail == 1) words = {"BLPOP", Key(kQueue, operation.key), "0.5"};
  const uint64_t asked = queues_.Now();
  const Result<RedisAnswer> answer = AskOnce(client, operation, words, deadline);
  Count(client, answer.status());
  if (answer.code() == StatusCode::kUnknownOutcome) queues_.PerhapsTaken(operation.key);
  if (!answer.ok()) return;
  if (answer->kind == RedisAnswer::Kind::kNothing) return queues_.FoundEmpty(operation.key, asked);
  const Bytes& text = answer->parts.size() == 2 ? answer->parts[1].text : answer->text;
  const std::optional<uint64_t> element = NumberIn(text);
  if (!element) return Note(Nonsense("a queue pop"));
  queues_.Taken(operation.key, client.index, *element, asked);
}

void RedisWorkload::RaiseScore(WorkloadClient& client, const Operation& operation, Deadline deadline) {
  boards_.Tried(operation.key, client.index, operation.detail);
  const Result<RedisAnswer> answer = AskOnce(
      client, operation,
      {"ZADD", Key(kBoard, operation.key), "GT", std::to_string(operation.detail), std::to_string(client.index)},
      deadline);
  Count(client, answer.status());
  if (answer.ok()) boards_.Acknowledged(operation.key, client.index, operation.detail);
  if (answer.code() == StatusCode::kTimeout) boards_.Refused(operation.key, client.index, operation.detail);
}

void RedisWorkload::LookAtBoard(WorkloadClient& client, const Operation& operation, Deadline deadline) {
  Result<RedisVisit> visit = Visit(client, operation, deadline);
  const Status seen = visit.ok() ? ReadBoard(*visit, operation.key, deadline) : visit.status();
  Note(seen);
  Count(client, seen);
}

Status RedisWorkload::ReadBoard(RedisVisit& visit, uint64_t board, Deadline deadline) {
  const BoardLaw::Scores before = boards_.Reached(board);
  const Bytes key = Key(kBoard, board);
  ORRERY_ASSIGN_OR_RETURN(const RedisAnswer answer,
                          Together(visit, {{"ZREVRANGE", key, "0", "-1", "WITHSCORES"}, {"ZCARD", key}}, deadline));
  if (answer.parts.size() != 2 || answer.parts[0].parts.size() % 2 != 0) return Nonsense("a leaderboard read");
  const std::vector<RedisAnswer>& words = answer.parts[0].parts;
  std::vector<std::pair<uint32_t, uint64_t>> players;
  for (size_t i = 0; i < words.size(); i += 2) {
    const std::optional<uint64_t> player = NumberIn(words[i].text);
    const std::optional<uint64_t> score = NumberIn(words[i + 1].text);
    if (!player || !score) return Nonsense("a leaderboard read");
    players.emplace_back(static_cast<uint32_t>(*player), *score);
  }
  boards_.Seen(board, before, players, static_cast<uint64_t>(answer.parts[1].number));
  return Status::Ok();
}

/// All counters, queues, boards and shelves, by one connection.
Status RedisWorkload::ReadAll(WorkloadClient& client, const Operation& operation, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(RedisVisit visit, Visit(client, operation, deadline));
  for (uint64_t key = 0; key < options().keys; ++key) {
    const check::Value counter = recorder().Int(key);
    Recorder::Pending pending(recorder(), client, check::Read(counter));
    const Result<RedisAnswer> reached = visit.Ask({"GET", Key(kCounter, key)}, deadline);
    if (!reached.ok()) {
      pending.Failed(reached.status());
      return reached.status();
    }
    const std::optional<uint64_t> number = NumberIn(reached->text);
    pending.Ok(check::Read(counter, number ? recorder().Int(*number) : check::kNil));
    ORRERY_ASSIGN_OR_RETURN(const RedisAnswer queue, visit.Ask({"LRANGE", Key(kQueue, key), "0", "-1"}, deadline));
    std::vector<uint64_t> elements;
    for (const RedisAnswer& part : queue.parts) elements.push_back(NumberIn(part.text).value_or(0));
    queues_.Left(key, elements);
    ORRERY_RETURN_IF_ERROR(ReadBoard(visit, key, deadline));
    ORRERY_RETURN_IF_ERROR(FinishShelf(visit, key, deadline));
  }
  return Status::Ok();
}

Status RedisWorkload::Finish(WorkloadClient& client, Deadline deadline) {
  for (Operation operation;; ++operation.ordinal) {
    const Deadline patience =
        deadline.Earlier(Deadline::After(client.runtime.clock.Now(), options().operation_timeout * options().keys));
    Status read = redelivery_.Finish(AccessOf(client, operation, patience));
    if (read.ok()) read = commands_.Finish(AccessOf(client, operation, patience));
    if (read.ok() && !earlier_release_) read = groups_.Finish(AccessOf(client, operation, patience));
    if (read.ok() && !earlier_release_) read = scripts_.Finish(AccessOf(client, operation, patience));
    if (read.ok() && !earlier_release_) read = caches_.Finish(AccessOf(client, operation, patience), operation.ordinal);
    if (read.ok()) read = ReadAll(client, operation, patience);
    if (read.ok()) read = Broadcast(client, operation.ordinal, patience);
    if (read.ok() && !earlier_release_) read = ViewAsCluster(client, operation, true, patience);
    read = read.Wrap("reading the final state of the Redis keys");
    Note(read);
    if (read.code() == StatusCode::kCorruption) return Status::Ok();  // The wrong answer is the verdict.
    if (read.ok() || deadline.PassedAt(client.runtime.clock.Now())) return read;
    client.runtime.scheduler.SleepFor(kSulk);
  }
}

LawReport RedisWorkload::JudgeOperations() {
  // First, because the holders of a shared lock also get wrong answers about it.
  if (const std::string shared = locks_.Judge(); !shared.empty()) return LawReport::Broken("lock-shared", shared);
  if (!nonsense_.empty()) return LawReport::Broken("redis-answer", nonsense_);
  if (!needless_loss_.empty()) return LawReport::Broken("redis-lost-reply", needless_loss_);
  if (const std::string denial = locks_.JudgeDenials(); !denial.empty())
    return LawReport::Broken("lock-refused", denial);
  if (!boards_.Judge().empty()) return LawReport::Broken("board", boards_.Judge());
  const QueueLaw::Broken queue = queues_.Judge();
  if (!queue.kind.empty()) return LawReport::Broken("queue", queue.words, queue.kind);
  for (const auto& [number, law] : shelves_) {
    const ShelfLaw::Broken shelf = law.Judge();
    if (!shelf.kind.empty()) return LawReport::Broken("shelf", shelf.words, shelf.kind);
  }
  if (!wrong_pipeline_.empty()) return LawReport::Broken("pipeline", wrong_pipeline_);
  if (!ticket_twice_.empty()) return LawReport::Broken("ticket-twice", ticket_twice_);
  if (LawReport report = commands_.Judge(); report.verdict != LawReport::Verdict::kHolds) return report;
  if (LawReport report = groups_.Judge(); report.verdict != LawReport::Verdict::kHolds) return report;
  if (LawReport report = scripts_.Judge(); report.verdict != LawReport::Verdict::kHolds) return report;
  if (LawReport report = sequential_.Judge(); report.verdict != LawReport::Verdict::kHolds) return report;
  if (LawReport report = large_values_.Judge(); report.verdict != LawReport::Verdict::kHolds) return report;
  if (LawReport report = caches_.Judge(); report.verdict != LawReport::Verdict::kHolds) return report;
  if (LawReport report = redelivery_.Judge(); report.verdict != LawReport::Verdict::kHolds) return report;
  return ToLawReport(check::CheckCounterLaw(history()));
}

}  // namespace orrery
