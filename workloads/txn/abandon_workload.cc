#include "workloads/txn/abandon_workload.h"

#include <algorithm>

#include "client/manual_transaction.h"
#include "client/transaction.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "workloads/boundaries.h"
#include "workloads/values.h"

namespace orrery {
namespace {

/// The last usable ones, far from those that tenants get.
constexpr uint32_t kAbandonKeyspaces[] = {kKeyspaceMax - 2, kKeyspaceMax - 1};
constexpr uint64_t kAbandonTtlMs = 1000;
/// Transactions start up to so far in the past, so that the safe point reaches them while faults still happen.
constexpr uint64_t kAbandonAgeMaxMs = 10'000;
/// Their logical part is from here on, which keeps them apart from the timestamps that were given out then.
constexpr uint64_t kAbandonFirstLogical = 1 << 17;
constexpr Duration kAbandonTimePatience = seconds(5);

/// Waits until `key` has no lock. The timestamp at which its value was committed; zero if it has none.
Result<uint64_t> AwaitAbandonedKey(WorkloadClient& client, Keyspace keyspace, const Bytes& key, Deadline deadline) {
  const ManualTransaction observer{.regions = client.transactions->regions(), .keyspace = keyspace};
  while (true) {
    const Result<kvrpcpb::MvccInfo> seen = observer.Inspect(key, deadline);
    if (!seen.ok())
      return seen.status().Wrap("waiting for garbage collection to unlock key " + Printable(key) + " in keyspace " +
                                std::to_string(keyspace.id));
    const kvrpcpb::MvccInfo& info = *seen;
    if (!info.has_lock()) {
      const bool has_value = !info.writes().empty() && info.writes(0).type() == kvrpcpb::Put;
      return has_value ? info.writes(0).commit_ts() : uint64_t{0};
    }
    client.runtime.scheduler.SleepFor(seconds(1));
  }
}

/// Nobody else writes its keys, so only its age explains a conflict. Suspends.
Status ExplainRollback(WorkloadClient& client, const ManualTransaction& txn, const Status& conflict) {
  ORRERY_ASSIGN_OR_RETURN(const Timestamp now,
                          client.transactions->Now(Deadline::After(client.runtime.clock.Now(), kAbandonTimePatience)));
  const auto retention_ms = static_cast<uint64_t>(client.retention / milliseconds(1));
  const bool is_old = PhysicalMs(now) - PhysicalMs(txn.start) >= std::min(txn.ttl_ms, retention_ms);
  return is_old ? client.Explain(RefusalCause::kTooOld, conflict) : conflict;
}

}  // namespace

Operation AbandonWorkload::Draw(uint32_t, Random random) const {
  return Operation{.kind = OperationKind::kTransact, .detail = random.Below(uint64_t{1} << 31)};
}

void AbandonWorkload::Run(WorkloadClient& client, const Operation& operation) {
  const Deadline deadline = Deadline::After(client.runtime.clock.Now(), client.TimeoutOr(options_.operation_timeout));
  const Result<Timestamp> now = client.transactions->Now(deadline);
  if (!now.ok()) return outcomes().Count(client, now.status());
  Random draw = Random(operation.detail).Split("abandon");
  const uint64_t number = ValueNumber(client.index, operation.ordinal);
  Abandoned& record =
      abandoned_.emplace_back(Abandoned{.keyspace = {kAbandonKeyspaces[draw.Below(std::size(kAbandonKeyspaces))]},
                                        .primary = options_.key_prefix + NumberedKey("abandon-primary", number),
                                        .secondary = options_.key_prefix + NumberedKey("abandon-secondary", number)});
  const uint64_t age_ms = std::min(1 + draw.Below(kAbandonAgeMaxMs), PhysicalMs(*now));
  const uint64_t logical = kAbandonFirstLogical + abandoned_.size() % kAbandonFirstLogical;
  const ManualTransaction txn{
      .regions = client.transactions->regions(),
      .keyspace = record.keyspace,
      .start = MakeTimestamp(PhysicalMs(*now) - age_ms, logical),
      .primary = record.primary,
      .ttl_ms = draw.Chance(0.25) ? kAbandonTtlMs : Boundaries(draw, &client.runtime.probes).Number<uint64_t>(),
      .min_commit = now->Next()};
  const auto stage = static_cast<Stage>(draw.Below(static_cast<uint64_t>(Stage::kCount)));
  const Status status = RunUpTo(stage, client, txn, record, deadline);
  if (status.code() == StatusCode::kConflict) {
    record.commits = false;
    return outcomes().Count(client, ExplainRollback(client, txn, status));
  }
  client.cannot_retry = client.LacksSpace(status);  // A copy of the refused prewrite may still be admitted.
  const OperationOutcome outcome = client.OutcomeOf(status);
  const bool is_open = !record.commits.has_value() && outcome.kind() != OperationOutcome::Kind::kUnexplained;
  outcomes().Count(client, is_open ? OperationOutcome::Unknown() : outcome);
}

Status AbandonWorkload::RunUpTo(Stage stage, WorkloadClient& client, ManualTransaction txn, Abandoned& record,
                                Deadline deadline) const {
  if (stage == Stage::kLocked) {
    ORRERY_RETURN_IF_ERROR(txn.Lock(record.primary, deadline));
    return txn.Lock(record.secondary, deadline);
  }
  const Bytes value(options_.value_bytes, 'v');
  if (stage == Stage::kSecondaryOnly) return txn.Prewrite(record.secondary, value, deadline).status();
  if (stage == Stage::kAsyncPartial || stage == Stage::kAsyncComplete) txn.secondaries = {record.secondary};
  ORRERY_ASSIGN_OR_RETURN(const bool primary_async, txn.Prewrite(record.primary, value, deadline));
  if (stage == Stage::kAsyncPartial) return Status::Ok();
  if (primary_async) record.commits.reset();
  ORRERY_ASSIGN_OR_RETURN(const bool secondary_async, txn.Prewrite(record.secondary, value, deadline));
  record.commits = primary_async && secondary_async;
  if (stage != Stage::kPrimaryCommitted && stage != Stage::kPrimaryOverwritten) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(const Timestamp commit, client.transactions->Now(deadline));
  record.commits.reset();
  ORRERY_RETURN_IF_ERROR(txn.Commit(record.primary, commit, deadline));
  record.commits = true;
  if (stage == Stage::kPrimaryCommitted) return Status::Ok();
  // From now on the record that decides the secondary's fate is garbage, too.
  record.overwritten_commit = commit;
  ORRERY_ASSIGN_OR_RETURN(txn.start, client.transactions->Now(deadline));
  txn.min_commit = txn.start.Next();
  const auto overwrite = [&]() -> Status {
    ORRERY_RETURN_IF_ERROR(txn.Prewrite(record.primary, value, deadline).status());
    ORRERY_ASSIGN_OR_RETURN(const Timestamp later, client.transactions->Now(deadline));
    ORRERY_RETURN_IF_ERROR(txn.Commit(record.primary, later, deadline));
    record.overwrite_commit = later;
    return Status::Ok();
  };
  const Status overwritten = overwrite();
  return overwritten.code() == StatusCode::kConflict ? Status::Ok() : overwritten;  // Too old by now.
}

Status AbandonWorkload::Finish(WorkloadClient& client, Deadline deadline) {
  for (const Abandoned& txn : abandoned_) {
    ORRERY_ASSIGN_OR_RETURN(const uint64_t newest, AwaitAbandonedKey(client, txn.keyspace, txn.primary, deadline));
    if (txn.overwrite_commit != Timestamp() && newest != txn.overwrite_commit.value()) {
      report_ = LawReport::Broken("abandoned-transaction",
                                  Printable(txn.primary) + " was overwritten at " + ToString(txn.overwrite_commit) +
                                      ", and its newest version is of " + std::to_string(newest),
                                  "lost-commit");
      break;
    }
    const uint64_t primary = txn.overwritten_commit == Timestamp() ? newest : txn.overwritten_commit.value();
    ORRERY_ASSIGN_OR_RETURN(const uint64_t secondary, AwaitAbandonedKey(client, txn.keyspace, txn.secondary, deadline));
    const bool committed = primary != 0;
    if (primary == secondary && txn.commits.value_or(committed) == committed) continue;
    const char* const wrong_outcome = committed ? "committed-unasked" : "lost-commit";
    report_ = LawReport::Broken("abandoned-transaction",
                                "in keyspace " + std::to_string(txn.keyspace.id) + ", " + Printable(txn.primary) +
                                    " has commit timestamp " + std::to_string(primary) + " and its secondary " +
                                    std::to_string(secondary),
                                primary == secondary ? wrong_outcome : "torn");
    break;
  }
  return Status::Ok();
}

}  // namespace orrery
