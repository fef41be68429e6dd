#pragma once

#include "api/timestamp.h"
#include "runtime/base/bytes.h"

/// Where the versions of a transactional key stand. The row key (api/keys/keys.h) alone is the key of its lock, in
/// ColumnFamily::kLock. A commit record, in kWrite, has the commit timestamp behind the row key, a long value, in
/// kData, the start timestamp of the transaction that wrote it: each inverted and big-endian, so that newer versions
/// come first.
namespace orrery::txn {

/// No transaction begins here: "the newest there is", for reads.
inline constexpr Timestamp kNewest{UINT64_MAX};

Bytes VersionKey(ByteView row_key, Timestamp at);

struct VersionKeyParts {
  ByteView row_key;  ///< Points into the key.
  Timestamp at;
};
/// kCorruption if the key is too short for one.
Result<VersionKeyParts> ParseVersionKey(ByteView key);

/// The first row key behind `row_key` and its versions. kCorruption if that is none.
Result<Bytes> NextRowKey(ByteView row_key);
/// Whether a range that begins or ends at `bound` may hold only some versions of a key.
bool LiesAmongVersions(ByteView bound);

}  // namespace orrery::txn
