#pragma once

#include <map>

#include "client/transaction.h"
#include "workloads/txn/abort_audit.h"

namespace orrery {

/// Writes `rows` in one optimistic transaction of `transactions`. `audit` checks that a conflict has a cause, and
/// `client` then counts it as a refusal; any other error is left to the caller. Suspends.
Status CommitAudited(WorkloadClient& client, TransactionClient& transactions, AbortAudit& audit,
                     const TransactionOptions& options, const std::map<Bytes, Bytes>& rows, Deadline deadline);

}  // namespace orrery
