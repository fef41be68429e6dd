#pragma once

#include "txn/decide/refusal.h"
#include "txn/mvcc/key_state.h"

/// Locks that a transaction takes before it writes. Pure.
namespace orrery::txn {

/// What all keys of one request have in common.
struct PessimisticTerms {
  Bytes primary;
  Timestamp start;
  Timestamp for_update;  ///< The transaction reads the keys as of then. At least its start.
  uint64_t ttl_ms = 0;
  Timestamp min_commit;
  bool only_if_exists = false;    ///< Keys without a value stay unlocked.
  bool despite_conflict = false;  ///< Fair locking: a key committed after `for_update` is locked as of that commit.
};

/// What became of one key.
struct PessimisticLocked {
  std::optional<LockRecord> lock;  ///< To be written; none: nothing changes.
  std::optional<Version> change;   ///< The key's newest put or delete: the value that the transaction reads.
  Timestamp conflict = {};         ///< Not zero: the key is locked as of this timestamp, which is later than requested.
};

/// `must_miss`: the key must have no value. Repeats are checked as the first request was. A request that comes late,
/// after its transaction's end, locks nothing.
std::variant<PessimisticLocked, Refusal> DecidePessimisticLock(const PessimisticTerms& terms, ByteView row_key,
                                                               bool must_miss, const KeyState& state);

}  // namespace orrery::txn
