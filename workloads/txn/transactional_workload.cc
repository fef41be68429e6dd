#include "workloads/txn/transactional_workload.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <optional>

#include "runtime/clock.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "workloads/admin/cluster_observer.h"
#include "workloads/refusals.h"
#include "workloads/txn/lock_lifetime.h"
#include "workloads/values.h"

namespace orrery {
namespace {

constexpr Duration kLockLives[] = {milliseconds(300), seconds(1), seconds(3)};
constexpr double kDies = 0.04;
constexpr double kStandsStill = 0.04;
constexpr int kFinalReadAttempts = 3;
constexpr Duration kLastSteps = milliseconds(60);
constexpr Duration kPauseBetweenLooks = milliseconds(100);
constexpr Duration kPauseBetweenSweeps = seconds(2);
/// Nobody writes it.
constexpr uint64_t kDamagedValueNumber = UINT64_MAX;

}  // namespace

/// How a client goes about one transaction.
struct TransactionalWorkload::Manner {
  TransactionOptions options;
  Duration stands_still{0};      ///< Before the commit.
  std::optional<Duration> dies;  ///< So long after it has begun to commit.

  static Manner Of(uint64_t detail, bool locks_reads, bool burst) {
    Manner manner;
    if (detail == 0) return manner;
    Random draw = Random(detail).Split("manner");
    manner.options.pessimistic = draw.Chance(burst ? 0.9 : 0.4) && locks_reads;
    manner.options.async_commit = draw.Chance(0.7);
    manner.options.one_phase = draw.Chance(0.7);
    manner.options.lock_life = kLockLives[draw.Below(std::size(kLockLives))];
    if (draw.Chance(burst ? kStandsStill / 4 : kStandsStill)) manner.stands_still = manner.options.lock_life * 5 / 4;
    if (draw.Chance(burst ? kDies / 4 : kDies)) manner.dies = Duration(draw.Between(0, kLastSteps.count()));
    return manner;
  }
};

Status TransactionalWorkload::RunInManner(WorkloadClient& client, const Manner& manner, Micros micros, Body body,
                                          Deadline deadline) {
  ORRERY_ASSERT(client.transactions != nullptr);
  Recorder::Pending pending = RunsBursts() ? Recorder::Pending(recorder(), client, micros, Recorder::Pending::Beside())
                                           : Recorder::Pending(recorder(), client, micros);
  const AbortAudit::Id audited = audit_.Begin({.keys = Footprint(micros),
                                               .pessimistic = manner.options.pessimistic,
                                               .lock_ttl = manner.options.lock_life,
                                               .retention = client.retention});
  const Timestamp acknowledged = ledger_.newest_commit();
  Result<std::unique_ptr<Transaction>> begun = client.transactions->Begin(manner.options, deadline);
  Status status = begun.status();
  const std::unique_ptr<Transaction> txn = begun.ok() ? std::move(begun).value() : nullptr;
  const LockLifetime lifetime(client, manner.options);
  Draft draft{.pessimistic = manner.options.pessimistic};
  const auto commit = [&] {
    audit_.CommitsWithTtl(audited, lifetime.LeastTtl(txn->start()));
    const Result<Timestamp> committed = CommitNoted(*txn, draft, deadline);
    if (committed.ok()) audit_.Committed(audited, *committed);
    if (committed.ok() && *committed != txn->start()) pending.SetTimestamps(txn->start(), *committed);
    return committed.status();
  };
  if (status.ok()) {
    audit_.Started(audited, txn->start());
    ledger_.AddFreshTimestamp(acknowledged, txn->start());
    pending.SetTimestamps(txn->start());
    drafts_[txn->start()] = draft;
    status = body(*txn, micros, deadline);
    if (auto noted = drafts_.extract(txn->start())) draft = std::move(noted.mapped());
  }
  if (status.ok() && manner.stands_still > Duration(0)) {
    const Instant until = client.runtime.clock.Now() + manner.stands_still;
    client.idle_until = std::max(client.idle_until, until);
    client.runtime.scheduler.SleepUntil(until);
  }
  if (status.ok() && manner.dies) {
    std::optional<Status> ended;
    Task dying = client.runtime.domain.Spawn("dying", [&] { ended = commit(); });
    if (!dying.JoinUntil(Deadline::After(client.runtime.clock.Now(), *manner.dies))) {
      dying.Reset();
      if (txn->open()) txn->Abandon();
      return Status(StatusCode::kUnknownOutcome, "the client is dead");  // Recorded as such: nobody ends the operation.
    }
    status = *ended;
  } else if (status.ok()) {
    status = commit();
  }
  if (status.ok()) {
    pending.Ok(micros);
  } else {
    pending.Failed(audit_.Failed(client, audited, status, txn == nullptr ? TransactionFailure::kNone : txn->failure()));
  }
  return status;
}

Result<Timestamp> TransactionalWorkload::CommitNoted(Transaction& txn, const Draft& draft, Deadline deadline) {
  if (draft.writes.empty()) return txn.Commit(deadline);
  const VersionLedger::Id id = ledger_.Begin(txn.start(), draft.writes, draft.pessimistic);
  Result<Timestamp> committed = txn.Commit(deadline);
  if (committed.ok()) {
    ledger_.Committed(id, *committed);
  } else if (committed.code() != StatusCode::kUnknownOutcome) {
    ledger_.Aborted(id);
  }
  return committed;
}

void TransactionalWorkload::NoteWrite(const Transaction& txn, const Bytes& key, VersionLedger::Content content) {
  drafts_[txn.start()].writes[key] = content;
}

void TransactionalWorkload::NoteRows(Timestamp at, const std::vector<Bytes>& keys, const std::map<Bytes, Bytes>& rows) {
  for (const Bytes& key : keys) {
    if (!rows.contains(key)) ledger_.Add({.key = key, .at = at, .found = std::nullopt});
  }
  for (const auto& [key, value] : rows) {
    ledger_.Add({.key = key, .at = at, .found = ParseValue(value).value_or(kDamagedValueNumber)});
  }
}

Status TransactionalWorkload::Transact(WorkloadClient& client, uint64_t detail, Micros micros, Body body) {
  return RunInManner(client, Manner::Of(detail, LocksReads(), RunsBursts()), std::move(micros), body,
                     OperationDeadline(client));
}

Status TransactionalWorkload::TransactSurely(WorkloadClient& client, Micros micros, Body body, Deadline deadline) {
  while (true) {
    const Status status = RunInManner(client, Manner(), micros, body, deadline);
    if (status.code() != StatusCode::kConflict || deadline.PassedAt(client.runtime.clock.Now())) return status;
  }
}

void TransactionalWorkload::CountRead(WorkloadClient& client, const Status& status) {
  if (LacksMemory(client, status)) return outcomes().Count(client, OperationOutcome::Refused(RefusalCause::kNoMemory));
  outcomes().Count(client, client.ExplainIfTooOld(status, OperationDeadline(client)));
}

std::vector<Bytes> TransactionalWorkload::Rows() const {
  std::vector<Bytes> rows;
  for (uint64_t row = 0; row < options().keys; ++row) rows.push_back(Key(name(), row));
  return rows;
}

std::vector<Bytes> TransactionalWorkload::NamesOf(const Micros& micros) const {
  std::vector<Bytes> names;
  for (const check::MicroOp& micro : micros) {
    Bytes key = history().values().ToString(micro.key);
    if (names.empty() || names.back() != key) names.push_back(std::move(key));
  }
  return names;
}

std::vector<Bytes> TransactionalWorkload::Footprint(const Micros& micros) const {
  Micros writes = micros;
  std::erase_if(writes, [](const check::MicroOp& micro) { return check::IsRead(micro.kind); });
  return NamesOf(writes);
}

LawReport TransactionalWorkload::JudgeOperations() {
  LawReport history = JudgeHistory();
  if (history.verdict == LawReport::Verdict::kBroken) return history;
  if (LawReport reads = ledger_.Judge(); reads.verdict == LawReport::Verdict::kBroken) return reads;
  LawReport aborts = audit_.Judge();
  return aborts.verdict == LawReport::Verdict::kBroken ? aborts : history;
}

Status TransactionalWorkload::Finish(WorkloadClient& client, Deadline deadline) {
  // With a short retention, a read that waits for the lock of a dead client becomes too old.
  Status read = ReadFinalState(client, deadline);
  for (int attempt = 1; attempt < kFinalReadAttempts && read.code() == StatusCode::kInvalidArgument; ++attempt) {
    read = ReadFinalState(client, deadline);
  }
  ORRERY_RETURN_IF_ERROR(read);
  ORRERY_RETURN_IF_ERROR(AwaitNoLocks(client, deadline));
  return AwaitNoLeftovers(client, deadline);
}

Status TransactionalWorkload::AwaitNoLeftovers(WorkloadClient& client, Deadline deadline) const {
  for (const Bytes& row : Rows()) {
    while (true) {
      ORRERY_ASSIGN_OR_RETURN(const std::string left,
                              client.transactions->FindLeftover(row, client.awaits_collection, deadline));
      if (left.empty()) break;
      if (!client.awaits_collection || deadline.PassedAt(client.runtime.clock.Now())) {
        return Status(StatusCode::kTimeout, "key " + Printable(row) + " still holds " + left);
      }
      client.runtime.scheduler.SleepFor(kPauseBetweenSweeps);
    }
  }
  return Status::Ok();
}

Status TransactionalWorkload::AwaitNoLocks(WorkloadClient& client, Deadline deadline) {
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(const size_t left, client.transactions->ClearLocks(deadline));
    if (left == 0) return Status::Ok();
    if (deadline.PassedAt(client.runtime.clock.Now())) {
      return Status(StatusCode::kTimeout, std::to_string(left) + " locks are left of transactions that ended long ago");
    }
    client.runtime.scheduler.SleepFor(kPauseBetweenLooks);
  }
}

}  // namespace orrery
