#pragma once

#include <optional>
#include <variant>
#include <vector>

#include "api/wait_edge.h"
#include "raft/kv/command.h"
#include "txn/mvcc/records.h"

namespace orrery::txn {

/// Why a command has no effect at a key. What is not named by its kind is not set.
struct Refusal {
  enum class Kind : uint8_t {
    kLocked,                  ///< lock: another transaction's.
    kConflict,                ///< conflict_start, conflict_commit, reason.
    kAlreadyExists,           ///< The key has a value.
    kAssertionFailed,         ///< expected_value, conflict_start, conflict_commit: of the version that is there.
    kLockMissing,             ///< The transaction has no (prewritten) lock there, or none any more.
    kPessimisticLockMissing,  ///< What the transaction had read under it may have changed.
    kUnknownTransaction,      ///< Nothing is known of it.
    kNotPrimary,              ///< lock: the transaction's, which names another primary.
    kCommitTooEarly,          ///< min_commit
    kCommitted,               ///< conflict_commit: it is committed already.
    kDeadlock,                ///< lock: for which it would wait; cycle.
    kTooOld,                  ///< min_commit: it began at or before this safe point, and locks nothing any more.
    kBadRequest,              ///< text
  };
  enum class Reason : uint8_t {
    kOptimistic,   ///< Somebody committed after the transaction began.
    kPessimistic,  ///< Somebody committed after the timestamp as of which the key was to be locked.
    kRolledBack,   ///< The transaction is rolled back there.
    kLateCheck,    ///< The check was put off until prewrite.
  };
  using Wait = WaitEdge;

  Kind kind = Kind::kLocked;
  Bytes row_key;
  Timestamp start;  ///< Of the transaction that is refused.
  std::optional<LockRecord> lock;
  Reason reason = Reason::kOptimistic;
  Timestamp conflict_start;
  Timestamp conflict_commit;
  Timestamp min_commit;
  bool expected_value = false;
  std::vector<Wait> cycle;
  std::string text;

  friend bool operator==(const Refusal&, const Refusal&) = default;
};

/// What a command does to one key.
using RowChanges = std::vector<RowChange>;

// The changes that commands are made of. The rows of a transaction's own key: `row_key` as in api/keys/keys.h.
RowChange PutLock(ByteView row_key, const LockRecord& lock);
RowChange RemoveLock(ByteView row_key);
RowChange PutCommit(ByteView row_key, const Version& version);

}  // namespace orrery::txn
