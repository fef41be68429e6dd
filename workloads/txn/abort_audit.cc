#include "workloads/txn/abort_audit.h"

#include <algorithm>
#include <utility>

#include "api/too_old.h"

namespace orrery {

AbortAudit::Id AbortAudit::Begin(Plan plan) {
  const Id id = txns_.size();
  for (const Bytes& key : plan.keys) by_key_[key].push_back(id);
  txns_.push_back({.plan = std::move(plan)});
  return id;
}

void AbortAudit::Committed(Id id, Timestamp commit) {
  txns_.at(id).commit = commit;
  txns_[id].next = txns_.size();
}

void AbortAudit::Failed(Id id, const Status& status, TransactionFailure failure, bool lacks_space) {
  ORRERY_ASSERT(!status.ok());
  txns_.at(id).status = status;
  txns_[id].failure = failure;
  txns_[id].lacks_space = lacks_space;
  txns_[id].next = txns_.size();
}

Status AbortAudit::Failed(WorkloadClient& client, Id id, const Status& status, TransactionFailure failure) {
  Failed(id, status, failure, client.LacksSpace(status));
  const StatusCode code = status.code();
  if (code == StatusCode::kConflict || code == StatusCode::kAlreadyExists) {
    return client.Explain(RefusalCause::kConflict, status);
  }
  const bool is_too_old = code == StatusCode::kInvalidArgument && IsReadTooOld(status.message());
  return is_too_old ? client.Explain(RefusalCause::kTooOld, status) : status;
}

bool AbortAudit::HasRival(const Txn& txn, FunctionRef<bool(const Txn&)> fits) const {
  for (const Bytes& key : txn.plan.keys) {
    const std::vector<Id>& users = by_key_.at(key);
    // The latest first: they are the likeliest.
    for (auto id = std::lower_bound(users.begin(), users.end(), txn.next); id != users.begin();) {
      const Txn& rival = txns_[*--id];
      if (&rival != &txn && rival.start != Timestamp() && fits(rival)) return true;
    }
  }
  return false;
}

bool AbortAudit::MayBeOlder(const Txn& txn, Duration age) const {
  const uint64_t since_ms = PhysicalMs(txn.reads_at != Timestamp() ? txn.reads_at : txn.start);
  for (Id id = txn.next; id < txns_.size(); ++id) {
    if (txns_[id].start == Timestamp()) continue;
    return PhysicalMs(txns_[id].start) >= since_ms + static_cast<uint64_t>(age / milliseconds(1));
  }
  return true;
}

std::string_view AbortAudit::Unexplained(Id id) const {
  const Txn& txn = txns_[id];
  const auto conflict = [&] {
    return HasRival(txn, [&](const Txn& rival) {
      // A transaction that holds other keys gives way to a younger one, or to a pessimistic one that was running.
      const bool has_precedence = rival.start > txn.start || (rival.plan.pessimistic && rival.next > id);
      return rival.MayCommitAfter(txn.start) || (txn.plan.keys.size() > 1 && has_precedence);
    });
  };
  const auto deadlock = [&] {
    return txn.plan.pessimistic && HasRival(txn, [&](const Txn& rival) {
             return rival.plan.pessimistic && (rival.next > id || rival.commit == Timestamp());
           });
  };
  const auto expired = [&] { return MayBeOlder(txn, std::min(txn.plan.lock_ttl, txn.plan.retention)); };
  switch (txn.status.code()) {
    case StatusCode::kOk:
    case StatusCode::kTimeout:
    case StatusCode::kUnknownOutcome:
    case StatusCode::kCancelled: return "";
    case StatusCode::kAlreadyExists:
      return HasRival(txn, [](const Txn& rival) { return !rival.aborted(); }) ? "" : "already-exists";
    case StatusCode::kInvalidArgument: return MayBeOlder(txn, txn.plan.retention) ? "" : "refused";
    case StatusCode::kNoSpace: return txn.lacks_space ? "" : "no-space";
    case StatusCode::kConflict: break;
    default: return "error";
  }
  switch (txn.failure) {
    case TransactionFailure::kConflict: return conflict() ? "" : "write-conflict";
    case TransactionFailure::kDeadlock: return deadlock() ? "" : "deadlock";
    case TransactionFailure::kRolledBack: return expired() ? "" : "rolled-back";
    default: return conflict() || deadlock() || expired() ? "" : "conflict";
  }
}

LawReport AbortAudit::Judge() const {
  for (Id id = 0; id < txns_.size(); ++id) {
    const std::string_view kind = Unexplained(id);
    if (kind.empty()) continue;
    const Txn& txn = txns_[id];
    std::string words = std::string(txn.plan.pessimistic ? "pessimistic " : "") + "transaction " + ToString(txn.start);
    if (txn.reads_at != Timestamp()) words += ", which read as of " + ToString(txn.reads_at) + ",";
    words += " ended with \"" + txn.status.ToString() +
             "\", and nothing in the history explains that. Its lock TTL is " +
             std::to_string(txn.plan.lock_ttl / milliseconds(1)) + " ms; its keys:";
    for (const Bytes& key : txn.plan.keys) words += " " + Printable(key);
    return LawReport::Broken("needless-abort", std::move(words), std::string(kind));
  }
  return LawReport::Holds();
}

}  // namespace orrery
