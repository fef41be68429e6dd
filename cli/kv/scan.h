#pragma once

#include <cstdint>
#include <optional>

#include "cli/common/session.h"
#include "client/transaction.h"
#include "runtime/base/function_ref.h"

namespace orrery::cli {

/// Gives the pairs of a range to `row`, in order, page by page: all of them, or at most `limit`, or until it returns an
/// error. Each page is linearizable, two pages are two moments, each with the session's timeout. Returns whether the
/// limit left something out. With `transaction` it reads that one's keys instead of raw ones. Suspends.
Result<bool> ScanRange(Session& session, ScanRequest range, std::optional<uint64_t> limit,
                       FunctionRef<Status(const KeyValue&)> row, Transaction* transaction = nullptr);

/// "12", or "never expires". Requires: it was found.
std::string DescribeTtl(const TimeToLive& ttl);

/// The range of all keys that start with `prefix`.
ScanRequest PrefixRange(const Bytes& prefix);

}  // namespace orrery::cli
