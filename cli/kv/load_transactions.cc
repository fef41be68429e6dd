#include "cli/kv/load_transactions.h"

#include <algorithm>
#include <iterator>

#include "cli/kv/kv_load.h"

namespace orrery::cli {
namespace {

Status Attempt(TransactionClient& client, const LoadTransaction& kind, const std::vector<Bytes>& keys, ByteView value,
               Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<Transaction> txn, client.Begin({.pessimistic = kind.locks}, deadline));
  if (kind.locks) ORRERY_RETURN_IF_ERROR(txn->LockKeys(keys, deadline));
  if (kind.scanned_rows > 0) return txn->Scan({.begin = keys.front(), .limit = kind.scanned_rows}, deadline).status();
  for (uint32_t i = 0; i < kind.reads; ++i) ORRERY_RETURN_IF_ERROR(txn->Get(keys[i], deadline).status());
  for (uint32_t i = 0; i < kind.writes; ++i) ORRERY_RETURN_IF_ERROR(txn->Put(keys[i], Bytes(value), deadline));
  return txn->Commit(deadline).status();
}

}  // namespace

const LoadTransaction* FindLoadTransaction(std::string_view name) {
  const auto found = std::find_if(std::begin(kLoadTransactions), std::end(kLoadTransactions),
                                  [&](const LoadTransaction& kind) { return kind.name == name; });
  return found == std::end(kLoadTransactions) ? nullptr : found;
}

Status RunLoadTransaction(TransactionClient& client, const LoadTransaction& kind, uint32_t keys, ByteView value,
                          Random& random, Deadline deadline) {
  std::vector<Bytes> chosen;
  for (uint32_t i = 0; i < std::max(kind.reads, kind.writes); ++i) chosen.push_back(BenchKey(random.Below(keys)));
  while (true) {
    const Status status = Attempt(client, kind, chosen, value, deadline);
    if (status.code() != StatusCode::kConflict) return status;
  }
}

}  // namespace orrery::cli
