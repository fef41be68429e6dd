#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "client/transaction.h"
#include "runtime/base/random.h"

namespace orrery::cli {

/// What one transaction of a load does to uniformly drawn keys.
struct LoadTransaction {
  std::string_view name;  ///< As on the command line.
  uint32_t reads = 0;
  uint32_t writes = 0;
  bool locks = false;         ///< Pessimistic: locks its key, reads it, then writes it.
  uint32_t scanned_rows = 0;  ///< Not 0: its read is a scan from its key on.
};
constexpr LoadTransaction kLoadTransactions[] = {
    {.name = "txn-get", .reads = 1},
    {.name = "txn-put", .writes = 1},
    {.name = "txn-put10", .writes = 10},
    {.name = "txn-update", .reads = 1, .writes = 1, .locks = true},
    {.name = "txn-scan", .reads = 1, .scanned_rows = 256},
};
/// nullptr: a load by that name has no transactions.
const LoadTransaction* FindLoadTransaction(std::string_view name);

/// Runs one to its commit; begins anew whenever somebody else was faster. Suspends.
Status RunLoadTransaction(TransactionClient& client, const LoadTransaction& kind, uint32_t keys, ByteView value,
                          Random& random, Deadline deadline);

}  // namespace orrery::cli
