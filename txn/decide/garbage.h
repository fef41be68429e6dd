#pragma once

#include <vector>

#include "txn/decide/refusal.h"

/// What is stored of a key that nobody needs any more. Pure.
namespace orrery::txn {

/// Appends the removal of a record, and then that of its long value if it has one.
void RemoveVersion(ByteView row_key, const Version& version, RowChanges& rows);

/// The rows of all records that no read at `safe` or later can see, and that no transaction still looks for. In such an
/// order that after any first part of them reads at `safe` or later see the same. `versions`: all records at or below
/// `safe`, newest first.
RowChanges DecideGarbage(ByteView row_key, const std::vector<Version>& versions);

}  // namespace orrery::txn
