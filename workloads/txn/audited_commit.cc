#include "workloads/txn/audited_commit.h"

#include <memory>
#include <utility>

#include "client/txn/lock_life.h"

namespace orrery {

Status CommitAudited(WorkloadClient& client, TransactionClient& transactions, AbortAudit& audit,
                     const TransactionOptions& options, const std::map<Bytes, Bytes>& rows, Deadline deadline) {
  AbortAudit::Plan plan{.lock_ttl = options.lock_life, .retention = client.retention};
  for (const auto& [key, value] : rows) plan.keys.push_back(key);
  const AbortAudit::Id id = audit.Begin(std::move(plan));
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<Transaction> txn, transactions.Begin(options, deadline));
  audit.Started(id, txn->start());
  for (const auto& [key, value] : rows) ORRERY_RETURN_IF_ERROR(txn->Put(key, value, deadline));
  if (!options.pessimistic) audit.CommitsWithTtl(id, LockLifeAtCommit(options.lock_life));
  const Result<Timestamp> commit = txn->Commit(deadline);
  if (commit.code() == StatusCode::kConflict) return audit.Failed(client, id, commit.status(), txn->failure());
  if (commit.ok()) {
    audit.Committed(id, *commit);
  } else if (commit.code() != StatusCode::kUnknownOutcome) {
    audit.Failed(id, Status(StatusCode::kCancelled, commit.status().ToString()), TransactionFailure::kNone);
  }
  return commit.status();
}

}  // namespace orrery
