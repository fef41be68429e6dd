#include "workloads/feed/feed_workload.h"

#include <fmt/core.h>

#include "client/transaction.h"
#include "client/txn/lock_life.h"
#include "runtime/base/probe.h"
#include "runtime/base/span_set.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "workloads/values.h"

// The writers, and what the consumer and the follower share.

namespace orrery {
namespace {

constexpr std::array kFeedConsumerMix = {OperationKind::kReadAll};
constexpr std::array kFeedFollowerMix = {OperationKind::kBackUp};
constexpr std::array kFeedWriterMix = {OperationKind::kPut, OperationKind::kPut,   OperationKind::kPut,
                                       OperationKind::kPut, OperationKind::kPut,   OperationKind::kAdd,
                                       OperationKind::kAdd, OperationKind::kDelete};
constexpr double kEraseShare = 0.25;
constexpr uint64_t kShortRequestMs = 5;
/// A feed needs some rounds before it stops asking about quiet ranges.
constexpr double kLongFeedShare = 0.4;
constexpr uint64_t kLongFeedFactor = 5;
constexpr double kLingerShare = 0.02;
/// Long enough for a store to push the transaction, and short enough for it to commit.
constexpr Duration kLinger = milliseconds(1400);
constexpr Duration kLingeringLockTtl = seconds(2);
constexpr Duration kCatchUpPatience = seconds(20);
constexpr int kFinalComparisons = 3;

}  // namespace

Operation FeedWorkload::Draw(uint32_t client, Random random) const {
  if (client > 1) return DrawFrom(kFeedWriterMix, random);
  return client == 0 ? DrawFrom(kFeedConsumerMix, random) : DrawFrom(kFeedFollowerMix, random);
}

Status FeedWorkload::Perform(Step& step) {
  const OperationKind kind = step.operation.kind;
  if (kind == OperationKind::kReadAll) {
    if (step.client.index != 0) return step.client.Skip("only client 0 consumes");
    const bool is_long = step.draw.Split("long").Chance(kLongFeedShare);
    return Consume(step, (1 + step.draw.Below(12)) * (is_long ? kLongFeedFactor : 1));
  }
  if (kind == OperationKind::kBackUp)
    return step.client.index == 1 ? Follow(step) : step.client.Skip("only client 1 follows");
  if (kind == OperationKind::kDelete && step.draw.Chance(kEraseShare)) return EraseGeneration(step);
  if (kind != OperationKind::kPut) return WriteErasable(step);
  ProtocolClient protocol(step.client, Keyspace(), step.deadline, nullptr);
  const std::vector<Bytes> keys = SharedKeys(step, 1 + step.draw.Below(4));
  if (!step.draw.Chance(kLingerShare)) return Write(protocol, step, keys);
  ORRERY_ASSIGN_OR_RETURN(Tracked tracked, Begin(protocol, step, keys, kLingeringLockTtl));
  const Status prewritten = protocol.Prewrite(tracked.txn);
  step.client.idle_until = step.client.runtime.clock.Now() + kLinger;
  step.client.runtime.scheduler.SleepUntil(step.client.idle_until);
  return Conclude(protocol, tracked, prewritten);
}

Bytes FeedWorkload::GenerationPrefix(size_t generation) const {
  return NumberedKey(Prefix() + "erased", generation) + "/";
}

Status FeedWorkload::WriteErasable(Step& step) {
  const size_t generation = erasable_.generation();
  const Bytes key = GenerationPrefix(generation) + std::to_string(step.number());
  const TransactionOptions usual;
  const AbortAudit::Id audited = audit().Begin({.lock_ttl = usual.lock_life, .retention = step.client.retention});
  ORRERY_ASSIGN_OR_RETURN(const auto transaction, step.client.transactions->Begin(usual, step.deadline));
  audit().Started(audited, transaction->start());
  const Bytes value = MakeValue(step.number(), options().value_bytes);
  ORRERY_RETURN_IF_ERROR(transaction->Put(key, value, step.deadline));
  erasable_.Begin(generation, key, value, transaction->start());
  LateCopies& copies = late_writes_.try_emplace(key, step.client).first->second;
  copies.OnSending(step.client);
  audit().CommitsWithTtl(audited, LockLifeAtCommit(usual.lock_life));
  const Result<Timestamp> commit = transaction->Commit(step.deadline);
  if (commit.ok()) {
    copies.OnAnswered(step.client);
    erasable_.Committed(key, *commit);
  } else if (commit.code() != StatusCode::kUnknownOutcome) {
    erasable_.Failed(key);
  }
  if (commit.code() != StatusCode::kConflict) return commit.status();
  // The deletion removes locks, too.
  if (erasable_.MayBeErased(generation)) return step.client.Explain(RefusalCause::kGone, commit.status());
  return audit().Failed(step.client, audited, commit.status(), transaction->failure());
}

Status FeedWorkload::EraseGeneration(Step& step) {
  ORRERY_ASSIGN_OR_RETURN(const Timestamp now, step.client.transactions->Now(step.deadline));
  const KeySpan keys = SpanOfPrefix(GenerationPrefix(erasable_.generation()));
  const std::vector<Bytes> committed = erasable_.BeginErasing(now);
  RegionCaller& regions = step.client.transactions->regions();
  kvrpcpb::DeleteRangeRequest request;
  request.set_start_key(keys.begin);
  request.set_end_key(keys.end);
  // A deletion keeps what each attempt has removed, so it must end however little time its attempts get.
  request.mutable_context()->set_max_execution_duration_ms(step.boundaries().Number<uint64_t>(0, kShortRequestMs));
  kvrpcpb::DeleteRangeResponse response;
  // Only the first region: what is left may stay.
  Region asked;
  const auto ask = [&](const RegionCaller::Route& route) {
    asked = route->region;
    return regions.Ask(route, StoreMethod::kKvDeleteRange, request, response, step.deadline);
  };
  ORRERY_RETURN_IF_ERROR(regions.AtPlace(PlaceOf(keys.begin), step.deadline, ask));
  if (!response.error().empty()) return {StatusCode::kInvalidArgument, response.error()};
  ORRERY_ASSIGN_OR_RETURN(const Timestamp later, step.client.transactions->Now(step.deadline));
  for (const Bytes& key : committed) {
    if (asked.Contains(TxnRow(key))) erasable_.Erased(key, later);
  }
  if (!committed.empty()) ORRERY_PROBE(step.client.runtime.probes, "workload.feed.keys_erased");
  return Status::Ok();
}

Status FeedWorkload::Observe(const Rows& rows, const Bytes& key, Timestamp at) {
  const auto row = rows.find(key);
  const VersionLedger::Content found = row == rows.end() ? VersionLedger::Content() : ParseValue(row->second);
  if (row != rows.end() && !found) return Violation("a feed has delivered a damaged value of " + key);
  ledger().Add({.key = LedgerKey(Keyspace(), key), .at = at, .found = found});
  return Status::Ok();
}

Status FeedWorkload::ObserveAll(const WorkloadClient& client, const Rows& rows, Timestamp at, ErasableKeys::Past past) {
  Rows others = rows;
  for (uint64_t number = 0; number < options().keys; ++number) {
    const Bytes key = options().key_prefix + NumberedKey(kName, number);
    ORRERY_RETURN_IF_ERROR(Observe(rows, key, at));
    others.erase(key);
  }
  const auto may_return = [&](const Bytes& key) { return late_writes_.at(key).MayArrive(client); };
  const std::string wrong = erasable_.Judge(others, at, past, may_return);
  return wrong.empty() ? Status::Ok() : Violation(fmt::format("a copy or a replay as of {} {}", at.value(), wrong));
}

Status FeedWorkload::Finish(WorkloadClient& client, Deadline deadline) {
  const Operation operation{.kind = OperationKind::kReadAll};
  const KeySpan keys = SpanOfPrefix(Prefix());
  // A late copy of a range deletion may come between the two.
  for (int differences = 0; differences < kFinalComparisons;) {
    Step step{.client = client,
              .operation = operation,
              .draw = client.random,
              .deadline = deadline.Earlier(Deadline::After(client.runtime.clock.Now(), kCatchUpPatience))};
    ORRERY_ASSIGN_OR_RETURN(const Timestamp now, client.transactions->Now(deadline));
    const Status consumed = Consume(step, UINT64_MAX, now);
    if (consumed.code() == StatusCode::kVersionMismatch) {
      outcomes().Count(client, consumed);  // Only an unfinalized cluster may refuse.
      return LedgerWorkload::Finish(client, deadline);
    }
    if (consumed.code() != StatusCode::kCompacted) ORRERY_RETURN_IF_ERROR(consumed.Wrap("the feed does not catch up"));
    if (deadline.PassedAt(client.runtime.clock.Now())) return DeadlinePassed(Status::Ok()).Wrap("the last comparison");
    if (copy_.cursor.at != now) continue;  // It was too old.
    const Result<std::vector<KeyValue>> pairs =
        client.transactions->At(now).Scan({.begin = keys.begin, .end = keys.end, .limit = UINT32_MAX}, deadline);
    if (pairs.code() == StatusCode::kInvalidArgument) continue;  // Likewise.
    ORRERY_RETURN_IF_ERROR(pairs.status());
    Rows scanned;
    for (const KeyValue& pair : *pairs) scanned[pair.key] = pair.value;
    if (scanned == copy_.rows) return LedgerWorkload::Finish(client, deadline);
    ++differences;
  }
  Violation(fmt::format("the feed's copy of {} keys differs from a scan", copy_.rows.size())).IgnoreError();
  return Status::Ok();
}

}  // namespace orrery
