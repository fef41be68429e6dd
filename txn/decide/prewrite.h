#pragma once

#include "txn/decide/refusal.h"
#include "txn/mvcc/key_state.h"

/// First phase of a commit, key by key. Pure.
namespace orrery::txn {

enum class Assertion : uint8_t { kNone, kExists, kMissing };

/// What a transaction does to one key.
struct KeyMutation {
  enum class Kind : uint8_t {
    kPut,
    kDelete,
    kLock,            ///< Relies on the key's value.
    kInsert,          ///< A put of a key that must have no value.
    kCheckMissing,    ///< The key must have no value; nothing is written.
    kCheckUnchanged,  ///< As kLock, but a one-phase commit may leave no record.
  };
  /// What is known of the key by a pessimistic lock.
  enum class Relies : uint8_t {
    kNothing,  ///< Optimistic transactions: nobody may have committed since the start.
    kLock,     ///< The transaction has locked it.
    kOthers,   ///< Pessimistic transactions, of a key that no conflict can concern: other locks guard it.
  };
  Kind kind = Kind::kPut;
  Bytes row_key;
  Bytes value;
  Assertion assertion = Assertion::kNone;
  Relies relies = Relies::kNothing;
  /// kLock: the for-update timestamp of the answer that the transaction relies on; zero: of any.
  Timestamp locked_as_of;
};

/// What all keys of one request have in common.
struct PrewriteTerms {
  Bytes primary;
  Timestamp start;
  Timestamp for_update;  ///< Pessimistic transactions only.
  uint64_t ttl_ms = 0;
  uint64_t transaction_size = 0;
  Timestamp min_commit;  ///< Zero: the client does not expect commits to be refused as too early.
  Timestamp max_commit;  ///< Async and one-phase commit later than this must not be. Zero: any.
  bool async_commit = false;
  bool one_phase = false;
  bool one_phase_only = false;     ///< With `one_phase`: it fails rather than write locks.
  std::vector<Bytes> secondaries;  ///< With the primary, for async commit.
};

/// What became of one key.
struct Prewritten {
  enum class Kind : uint8_t {
    kNewLock,    ///< `lock` is to be written, and the mutation's value, if it is too long for it.
    kKept,       ///< A repeat: `lock` stands there already and stays as it is.
    kCommitted,  ///< A repeat: the transaction is committed at `commit`.
    kChecked,    ///< Nothing is to be written.
  };
  Kind kind = Kind::kChecked;
  LockRecord lock;
  Timestamp commit;
  /// A commit timestamp that the store chooses itself must be larger.
  Timestamp commit_above;
  bool had_lock = false;  ///< kNewLock: a pessimistic one.
};

std::variant<Prewritten, Refusal> DecidePrewrite(const PrewriteTerms& terms, const KeyMutation& mutation,
                                                 const KeyState& state);

/// The least timestamp at which the transaction may commit without asking the placement driver: above all reads that
/// may have missed it (`largest_read`), and above every record of its keys, so that no two meet at one timestamp.
/// Nothing: that would be later than allowed, or one of the keys was locked by an ordinary lock already.
std::optional<Timestamp> LeastCommit(const PrewriteTerms& terms, const std::vector<Prewritten>& keys,
                                     Timestamp largest_read);

/// The rows of a new lock. `value` is that of the mutation. Requires: kNewLock.
RowChanges LockRows(ByteView row_key, const Prewritten& key, Bytes value);
/// The rows of a key that is committed at once. Requires: kNewLock.
RowChanges OnePhaseRows(ByteView row_key, const Prewritten& key, Bytes value, Timestamp commit);

}  // namespace orrery::txn
