#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "client/options.h"
#include "client/txn/commit.h"
#include "client/txn/snapshot.h"
#include "client/txn/write_buffer.h"
#include "runtime/fiber/task.h"

namespace orrery {

struct TransactionOptions {
  /// False: conflicts show at the commit. True: each write locks its key first, and waits for others.
  bool pessimistic = false;
  /// Where a transaction qualifies, it is committed once all its keys are locked: one round trip less.
  bool async_commit = true;
  /// Where all keys lie in one region, the transaction may be committed by its only request.
  bool one_phase = true;
  /// For how long others respect its locks when nothing is heard of it. 100 ms to 60 s. It is heard of as long as the
  /// process runs.
  Duration lock_life = seconds(3);

  /// kInvalidArgument naming the field.
  Status Validate() const;
};

/// One transaction: what it reads is the state at its start (Snapshot) under its own writes; what it writes takes
/// effect at Commit, all or nothing, or never. That is snapshot isolation; where everything read is also locked
/// (LockKeys) it is serializable.
///
/// A pessimistic transaction locks keys as of now, and reads what it has not locked as of its start: it locks whatever
/// it decides by, before it reads that.
///
/// All functions that take a deadline may suspend. One fiber uses a transaction at a time. Errors besides those named:
/// kTimeout, kInvalidArgument and kTooLarge for the caller's input, and after kConflict and kAlreadyExists failure()
/// says more. A transaction that is dropped without an end rolls its locks back behind the caller's back.
class Transaction {
 public:
  /// Use TransactionClient::Begin. `parts` outlives the transaction.
  Transaction(TransactionParts& parts, const TransactionOptions& options, Timestamp start);
  ~Transaction();
  Transaction(const Transaction&) = delete;
  Transaction& operator=(const Transaction&) = delete;

  Timestamp start() const { return start_; }
  /// Of the state that it reads: start(), or later after Reserve.
  Timestamp reads_at() const { return snapshot_.at(); }
  /// Neither committed nor rolled back. Everything below requires it.
  bool open() const { return open_; }
  TransactionFailure failure() const { return failure_; }
  /// Whether a read failed, with kInvalidArgument, because the GC safe point has passed start(): begin anew.
  bool too_old() const { return snapshot_.too_old(); }

  /// nullopt: there is none. Of a key that this transaction has locked, the newest value: nobody can change it.
  Result<std::optional<Bytes>> Get(const Bytes& key, Deadline deadline);
  /// Those that exist.
  Result<std::map<Bytes, Bytes>> BatchGet(const std::vector<Bytes>& keys, Deadline deadline);
  /// As BatchGet, but long values may be cut.
  Result<std::map<Bytes, Bytes>> BatchGetHeads(const std::vector<Bytes>& keys, ValueHeads heads, Deadline deadline);
  /// In the order of the scan, at most range.limit.
  Result<std::vector<KeyValue>> Scan(const TxnRange& range, Deadline deadline);

  /// The same over pages that `read` takes from the state at reads_at(), as Snapshot::Scan does.
  Result<std::vector<KeyValue>> Scan(const TxnRange& range,
                                     FunctionRef<Result<std::vector<KeyValue>>(const TxnRange&)> read);

  /// For an optimistic transaction that keeps losing conflicts: waits for pessimistic locks on `keys`, and from then on
  /// reads the state as of having got them. Keys that begin with one of these are not checked for conflicts, so all
  /// their writers must write or lock that one too. After an error it can only be rolled back. Requires: nothing was
  /// read or written, and no key begins with another.
  ///
  /// Until the commit begins, the locks are kept alive only while `wanted_until` has not passed, so that a caller that
  /// hangs does not block others. The caller may move that deadline, which outlives the transaction. Null means none.
  Status Reserve(const std::vector<Bytes>& keys, Deadline deadline, const Deadline* wanted_until = nullptr);

  /// For a caller that retries conflicts: Commit fails with kConflict rather than wait for a pessimistic lock while it
  /// holds prewritten keys. The owner may be waiting for those in Reserve, unseen by deadlock detection.
  void AvoidReservations() { avoids_reservations_ = true; }

  Status Put(const Bytes& key, Bytes value, Deadline deadline);
  /// kAlreadyExists if the key is there: at once, or (not pessimistic) at the commit.
  Status Insert(const Bytes& key, Bytes value, Deadline deadline);
  Status Erase(const Bytes& key, Deadline deadline);
  /// Nobody else commits to these keys before this transaction has ended. Not pessimistic: if somebody has, the commit
  /// fails. After an error some may be locked.
  Status LockKeys(const std::vector<Bytes>& keys, Deadline deadline);

  /// What it is going to commit. Valid until its next write.
  const WriteBuffer::Map& writes() const { return buffer_.writes(); }
  /// Writes since then are undone by ReturnTo, which may suspend if they are more than 1,000; locks stay.
  WriteBuffer::Savepoint Save() const { return buffer_.Save(); }
  void ReturnTo(WriteBuffer::Savepoint savepoint) { buffer_.ReturnTo(savepoint); }
  /// As WriteBuffer::Squash.
  void Squash(WriteBuffer::Savepoint savepoint, FunctionRef<void(ByteView, ByteView)> freed) {
    buffer_.Squash(savepoint, freed);
  }

  /// Commit fails with kNoSpace where disks are nearly full, unless the transaction only erases keys, or has said by
  /// this call that it frees more than it writes.
  void AllowOnFullDisk() { frees_space_ = true; }

  /// Commit fails with kConflict rather than choose a timestamp above `latest`. Zero: any will do.
  void CommitBy(Timestamp latest) { latest_ = latest; }

  /// Ends the transaction. Returns the timestamp of its effects (its start, if it has none). kUnknownOutcome: it may
  /// have taken effect, may yet, or never. After every other error it has none. If the fiber is cancelled
  /// during the call, the outcome is unknown as well; the transaction still takes effect on all of its keys or none.
  Result<Timestamp> Commit(Deadline deadline);
  /// Ends the transaction without effect. An error means that some locks are left, until they expire.
  Status Rollback(Deadline deadline);
  /// Ends it as the death of its process would: nobody is told.
  void Abandon();

 private:
  struct LockedKey {
    Timestamp for_update;
    std::optional<Bytes> value;
  };

  Status CheckWrite(const Bytes& key, ByteView value) const;
  Status Acquire(const std::vector<Bytes>& keys, bool must_be_absent, Deadline deadline);
  Status AcquireInRegion(const RegionCaller::Route& route, std::span<const Bytes> keys, bool must_be_absent,
                         Deadline deadline);
  /// kOk: locked. kBusy: others' locks are in the way. kEpochNotMatch and other errors as they come.
  Status AskForLocks(const RegionCaller::Route& route, std::span<const Bytes> keys, bool must_be_absent,
                     Timestamp for_update, std::vector<kvrpcpb::LockInfo>& locks, Deadline deadline);
  void StartKeeper(const Bytes& primary);
  void KeepAlive(const Bytes& primary);
  CommitPlan Plan() const;
  /// Ends it. Returns the keys that may be locked.
  std::vector<Bytes> End();
  /// Ends it and frees its memory, in slices. May suspend.
  void EndAndRelease();

  TransactionParts& parts_;
  TransactionOptions options_;
  const Timestamp start_;
  Timestamp latest_;
  Snapshot snapshot_;
  Instant began_;
  WriteBuffer buffer_;
  std::map<Bytes, LockedKey> locked_;  ///< Of a pessimistic transaction.
  bool reserves_ = false;              ///< Then `asked_for_` is locked, and `locked_` stays empty.
  std::set<Bytes> asked_for_;          ///< To be locked. It may be that nobody has told that they are.
  Bytes primary_;                      ///< Of a pessimistic transaction that has locked something.
  bool avoids_reservations_ = false;
  bool broken_ = false;  ///< Some locks name a primary that was not locked: it can only be rolled back.
  bool open_ = true;
  bool frees_space_ = false;
  TransactionFailure failure_ = TransactionFailure::kNone;
  const Deadline* reserved_until_ = nullptr;  ///< See Reserve.
  Task keeper_;                               ///< Tells the primary's region that the transaction is alive.
};

/// The transactional API of a cluster that has a placement driver. Many fibers may share one client; it outlives its
/// transactions and snapshots.
class TransactionClient {
 public:
  /// Requires: options.Validate().ok(). The references outlive the client.
  TransactionClient(Runtime& runtime, RpcClient& rpc, PdClient& pd, ClientOptions options);
  /// What still goes on behind answers ends where it stands. Requires: no transaction is left.
  ~TransactionClient() { behind_.KillAll(); }
  TransactionClient(const TransactionClient&) = delete;
  TransactionClient& operator=(const TransactionClient&) = delete;

  /// Begins at a fresh timestamp: the transaction sees whatever was acknowledged before this call. Suspends. kTimeout;
  /// kInvalidArgument naming an option.
  Result<std::unique_ptr<Transaction>> Begin(const TransactionOptions& options, Deadline deadline);
  /// An optimistic transaction at a timestamp that the placement driver gave out for it alone. Does not suspend.
  std::unique_ptr<Transaction> BeginAt(Timestamp start) {
    return std::make_unique<Transaction>(parts_, TransactionOptions(), start);
  }
  /// The state at a timestamp that the placement driver gave out. Does not suspend.
  Snapshot At(Timestamp timestamp) { return Snapshot(regions_, resolver_, timestamp); }
  /// Suspends. kTimeout.
  Result<Timestamp> Now(Deadline deadline);
  /// When the transaction that began at `start` has committed; zero: it has not, and now never will. Requires: its
  /// commit writes or locks `key`. Suspends. kTimeout; kUnknownOutcome: the stores have forgotten the transaction.
  Result<Timestamp> Settle(Timestamp start, const Bytes& key, Deadline deadline);
  /// For callers that send protocol requests themselves. Owned by this client.
  RegionCaller& regions() { return regions_; }

  /// Calls `visit` for the locks of the transactions that began up to `newest`, by key, until it returns an error. None
  /// of the regions visited chooses a commit timestamp up to `newest` afterwards. Suspends. kTimeout.
  Status VisitLocks(Timestamp newest, FunctionRef<Status(const kvrpcpb::LockInfo&)> visit, Deadline deadline);
  /// Finds the locks of all transactions that began before now, and removes those that dead ones have left. Returns how
  /// many are still held. Suspends. kTimeout.
  Result<size_t> ClearLocks(Deadline deadline);
  /// What is stored about a key and is of no use, in words; empty: nothing. That is a value which no record and no lock
  /// names. `collected`: nobody has written there for longer than old versions are kept, so that these, too, are of no
  /// use. Suspends. kTimeout.
  Result<std::string> FindLeftover(const Bytes& key, bool collected, Deadline deadline);

  /// When one of its transactions or snapshots last had to wait for somebody else's transaction, which is alive.
  /// Instant::Min(): never.
  Instant blocked_at() const { return resolver_.blocked_at(); }

  /// Waits for what goes on behind answers: keys that follow their primary, locks that are removed. False: the deadline
  /// passed first; others will find out. Suspends.
  [[nodiscard]] bool Settle(Deadline deadline) { return behind_.JoinAllUntil(deadline); }

 private:
  RegionCaller regions_;
  TaskGroup behind_;
  LockResolver resolver_;
  TransactionParts parts_;
};

}  // namespace orrery
