#include "workloads/txn/ledger_workload.h"

#include <algorithm>
#include <iterator>

#include "runtime/clock.h"
#include "runtime/runtime.h"
#include "workloads/mix.h"
#include "workloads/values.h"

namespace orrery {
namespace {

constexpr double kLeaveLocksShare = 0.1;
constexpr Duration kWriteLockTtls[] = {milliseconds(300), seconds(1)};
/// Reads push a commit beyond the first two often, and beyond the last one seldom.
constexpr uint64_t kCommitWindows[] = {0, MakeTimestamp(2, 0).value(), MakeTimestamp(2000, 0).value()};
constexpr Timestamp kGreatestTimestamp(UINT64_MAX);

}  // namespace

Operation LedgerWorkload::DrawFrom(Mix mix, Random& random) const {
  return DrawSeededOperation(mix, options_.keys, random);
}

std::vector<Bytes> LedgerWorkload::SharedKeys(const Step& step, uint64_t count) const {
  std::vector<Bytes> keys;
  for (uint64_t key = step.operation.key; key < options_.keys && keys.size() < count; ++key) {
    keys.push_back(options_.key_prefix + NumberedKey(name(), key));
  }
  return keys;
}

Bytes LedgerWorkload::PrivateKey(const Step& step, uint64_t index) const {
  return NumberedKey(options_.key_prefix + Bytes(name()) + "/private/" + std::to_string(step.number()), index);
}

Bytes LedgerWorkload::LedgerKey(Keyspace keyspace, const Bytes& key) {
  return key + " in keyspace " + std::to_string(keyspace.id);
}

ProtocolRead::Shape LedgerWorkload::DrawShape(Random& draw) {
  return static_cast<ProtocolRead::Shape>(draw.Below(static_cast<uint64_t>(ProtocolRead::Shape::kCount)));
}

Status LedgerWorkload::Violation(const std::string& words) {
  if (violation_.empty()) violation_ = words;
  return Status(StatusCode::kCorruption, words);
}

void LedgerWorkload::Run(WorkloadClient& client, const Operation& operation) {
  Step step{.client = client,
            .operation = operation,
            .draw = Random(operation.detail).Split("ledger"),
            .deadline = Deadline::After(client.runtime.clock.Now(), client.TimeoutOr(options_.operation_timeout))};
  const Status status = Perform(step);
  if (status.code() == StatusCode::kCorruption) Violation(std::string(status.message())).IgnoreError();
  outcomes().Count(client, status);
}

Result<LedgerWorkload::Tracked> LedgerWorkload::Begin(ProtocolClient& protocol, Step& step,
                                                      const std::vector<Bytes>& keys, Duration lock_ttl,
                                                      double delete_share) {
  Tracked tracked{.txn = {.lock_ttl = lock_ttl}};
  AbortAudit::Plan plan{.lock_ttl = lock_ttl, .retention = step.client.retention};
  std::map<Bytes, VersionLedger::Content> writes;
  for (const Bytes& key : keys) {
    const bool deletes = step.draw.Chance(delete_share);
    kvrpcpb::Mutation& mutation = tracked.txn.mutations[key];
    mutation.set_key(key);
    mutation.set_op(deletes ? kvrpcpb::Del : kvrpcpb::Put);
    if (!deletes) mutation.set_value(MakeValue(step.number(), options_.value_bytes));
    plan.keys.push_back(LedgerKey(protocol.keyspace(), key));
    writes[plan.keys.back()] = deletes ? VersionLedger::Content() : step.number();
    written_[protocol.keyspace().id].insert(key);
  }
  tracked.audit = audit_.Begin(std::move(plan));
  ORRERY_ASSIGN_OR_RETURN(tracked.txn.start, protocol.Now());
  audit_.Started(tracked.audit, tracked.txn.start);
  tracked.version = ledger_.Begin(tracked.txn.start, writes);
  return tracked;
}

Status LedgerWorkload::End(WorkloadClient& client, const Tracked& tracked, const Status& status) {
  const ProtocolTransaction& txn = tracked.txn;
  if (status.code() == StatusCode::kCorruption) return status;
  if (txn.commit != Timestamp()) {
    ledger_.Committed(tracked.version, txn.commit);
    audit_.Committed(tracked.audit, txn.commit);
    return Status::Ok();
  }
  const Status outcome = txn.may_commit ? Status(StatusCode::kUnknownOutcome, status.ToString()) : status;
  client.cannot_retry |= client.LacksSpace(status);  // TiKV's clients give up at once, too.
  if (!txn.may_commit) ledger_.Aborted(tracked.version);
  return audit_.Failed(client, tracked.audit, outcome, txn.failure);
}

Status LedgerWorkload::Conclude(ProtocolClient& protocol, Tracked& tracked, const Status& prewritten) {
  ProtocolTransaction& txn = tracked.txn;
  const bool open = prewritten.ok() && txn.commit == Timestamp();
  const Status outcome = End(protocol.client(), tracked, open ? protocol.CommitPrimary(txn) : prewritten);
  if (txn.may_commit && !outcome.ok()) return outcome;
  const Status unlocked = protocol.Unlock(txn);
  if (unlocked.ok() && outcome.ok()) ledger_.Unlocked(tracked.version);
  return unlocked.code() == StatusCode::kCorruption ? unlocked : outcome;
}

Status LedgerWorkload::Write(ProtocolClient& protocol, Step& step, const std::vector<Bytes>& keys,
                             double delete_share) {
  const Duration lock_ttl = kWriteLockTtls[step.draw.Below(std::size(kWriteLockTtls))];
  ORRERY_ASSIGN_OR_RETURN(Tracked tracked, Begin(protocol, step, keys, lock_ttl, delete_share));
  ProtocolTransaction& txn = tracked.txn;
  txn.async_commit = step.draw.Chance(0.5);
  txn.one_phase = step.draw.Chance(0.4);
  if (step.draw.Chance(0.5)) txn.commit_window = kCommitWindows[step.draw.Below(std::size(kCommitWindows))];
  const Status prewritten = protocol.Prewrite(txn);
  if (!prewritten.ok() || !step.draw.Chance(kLeaveLocksShare)) return Conclude(protocol, tracked, prewritten);
  return End(protocol.client(), tracked, txn.commit == Timestamp() ? protocol.CommitPrimary(txn) : prewritten);
}

Result<ProtocolClient::Rows> LedgerWorkload::Read(ProtocolClient& protocol, const std::vector<Bytes>& keys,
                                                  const ProtocolRead& how,
                                                  FunctionRef<Timestamp(Timestamp now)> choose) {
  const AbortAudit::Id id = audit_.Begin({.retention = protocol.client().retention});
  const Timestamp acknowledged = ledger_.newest_commit();
  ORRERY_ASSIGN_OR_RETURN(const Timestamp now, protocol.Now());
  ledger_.AddFreshTimestamp(acknowledged, now);
  const Timestamp at = choose(now);
  audit_.Started(id, now);
  audit_.ReadsAt(id, at);
  std::vector<VersionLedger::Read> reads;
  for (const Bytes& key : keys) {
    VersionLedger::Read& read =
        reads.emplace_back(VersionLedger::Read{.key = LedgerKey(protocol.keyspace(), key), .at = at});
    // Both pass some locks, so they have to see only what was acknowledged, or even unlocked, before they began.
    if (how.read_committed || at == kGreatestTimestamp) {
      read.oldest = ledger_.NewestCommit(read.key, at, how.read_committed);
    }
  }
  Result<ProtocolClient::Rows> rows = protocol.Read(keys, at, how);
  if (!rows.ok()) return audit_.Failed(protocol.client(), id, rows.status(), TransactionFailure::kNone);
  for (size_t i = 0; i < keys.size(); ++i) {
    if (const auto row = rows->find(keys[i]); row != rows->end()) {
      reads[i].found = ParseValue(row->second);
      if (!reads[i].found) return Violation(reads[i].key + " holds the damaged value " + Printable(row->second));
    }
    ledger_.Add(std::move(reads[i]));
  }
  return rows;
}

Result<ProtocolClient::Rows> LedgerWorkload::ReadNow(ProtocolClient& protocol, const std::vector<Bytes>& keys,
                                                     const ProtocolRead& how) {
  return Read(protocol, keys, how, [](Timestamp now) { return now; });
}

Status LedgerWorkload::Finish(WorkloadClient& client, Deadline deadline) {
  for (const auto& [keyspace, keys] : written_) {
    ProtocolClient protocol(client, Keyspace{keyspace}, deadline, nullptr);
    Status read;
    do {  // A read that waits for an abandoned lock may become too old.
      read = ReadNow(protocol, {keys.begin(), keys.end()}).status();
    } while (read.code() == StatusCode::kInvalidArgument);
    ORRERY_RETURN_IF_ERROR(read.Wrap("final read in keyspace " + std::to_string(keyspace)));
  }
  return Status::Ok();
}

LawReport LedgerWorkload::JudgeOperations() {
  if (!violation_.empty()) return LawReport::Broken("protocol-violation", violation_);
  LawReport report = ledger_.Judge();
  return report.verdict == LawReport::Verdict::kHolds ? audit_.Judge() : report;
}

}  // namespace orrery
