#pragma once

#include <map>

#include "client/transaction.h"
#include "workloads/txn/abort_audit.h"

namespace orrery {

/// Writes `rows` in one optimistic transaction of `transactions`. `audit` gets to judge a conflict, which `client` then
/// takes for a refusal; any other error is left to the caller. Suspends.
Status CommitAudited(WorkloadClient& client, TransactionClient& transactions, AbortAudit& audit,
                     const TransactionOptions& options, const std::map<Bytes, Bytes>& rows, Deadline deadline);

}  // namespace orrery
