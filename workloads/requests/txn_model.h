#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "api/methods.h"
#include "api/proto/kvrpcpb.pb.h"
#include "runtime/base/bytes.h"
#include "workloads/requests/model_call.h"

namespace orrery {

/// A reference model of a store's transactional methods (Percolator with TiKV's extensions), on one keyspace of one
/// region. Each key has a lock and a map of records. There are no caches, no batches and no garbage collection. Does
/// not suspend.
class TxnModel {
 public:
  /// Requires: a transactional method of ModelledMethods().
  Status Apply(StoreMethod method, const ModelCall& call);
  /// Whether the key has a commit or rollback record of the transaction, which therefore cannot lock it any more.
  bool IsSettled(const Bytes& key, uint64_t start) const;

  bool operator==(const TxnModel&) const = default;

 private:
  using Keys = google::protobuf::RepeatedPtrField<std::string>;
  using Refusal = std::optional<kvrpcpb::KeyError>;

  struct Lock {
    kvrpcpb::Op type = kvrpcpb::PessimisticLock;
    Bytes primary = {};
    uint64_t start = 0;
    uint64_t ttl_ms = 0;
    uint64_t for_update = 0;
    uint64_t txn_size = 0;
    uint64_t min_commit = 0;
    bool async_commit = false;
    std::vector<Bytes> secondaries = {};
    Bytes value = {};

    bool prewritten() const { return type != kvrpcpb::PessimisticLock; }
    bool ExpiredAt(uint64_t now) const;
    kvrpcpb::LockInfo Info(const Bytes& key) const;
    bool operator==(const Lock&) const = default;
  };
  /// A commit record, or a rollback record, which is stored at its start timestamp.
  struct Record {
    kvrpcpb::Op type = kvrpcpb::Rollback;
    uint64_t start = 0;
    uint64_t commit = 0;
    Bytes value = {};
    bool overlapped_rollback = false;  ///< The transaction that started at `commit` is rolled back.

    bool operator==(const Record&) const = default;
  };
  struct Key {
    std::optional<Lock> lock;
    std::map<uint64_t, Record, std::greater<>> records;  ///< By `commit`, the newest first.
    uint64_t newest_read = 0;

    /// The newest put or delete up to `at`. Like the next two, nullptr if there is none.
    const Record* ChangeAt(uint64_t at) const;
    const Record* NewestCommit() const;
    const Record* CommitOf(uint64_t start) const;
    bool IsRolledBack(uint64_t start) const;
    bool IsLockedBy(uint64_t start) const { return lock && lock->start == start; }
    bool Exists() const;
    void RecordRollback(uint64_t start);
    bool operator==(const Key&) const = default;
  };

  // Validation, and the errors that several methods share: txn_model.cc.
  static Status CheckKey(const Bytes& key);
  /// Without repeats. Rejects an empty list.
  static Result<std::vector<Bytes>> CheckKeys(const Keys& keys);
  static Status CheckIssued(uint64_t timestamp);
  static Status CheckBelowMaximum(uint64_t timestamp);
  static Status CheckStart(uint64_t start);
  static kvrpcpb::KeyError Locked(const Bytes& key, const Lock& lock);
  static kvrpcpb::KeyError Conflict(const Bytes& key, uint64_t start, const Record& with,
                                    kvrpcpb::WriteConflict::Reason reason);
  static kvrpcpb::KeyError SelfRolledBack(const Bytes& key, uint64_t start);
  static kvrpcpb::KeyError AlreadyExists(const Bytes& key);
  static kvrpcpb::KeyError LockNotFound(const Bytes& key);
  static kvrpcpb::KeyError PrimaryMismatch(const Bytes& key, const Lock& lock);
  /// Those that were ever used, in order. An empty `end` is no bound.
  Result<std::vector<Bytes>> KeysIn(const Bytes& begin, const Bytes& end) const;

  // txn_model_reads.cc
  static Status CheckRead(const kvrpcpb::Context& context, uint64_t at);
  /// The value, or the lock that hides it; nullopt if there is neither.
  std::optional<kvrpcpb::KvPair> Read(const Bytes& key, const kvrpcpb::Context& context, uint64_t at,
                                      bool need_commit_ts);
  Status Get(const kvrpcpb::GetRequest& request, kvrpcpb::GetResponse& response);
  Status BatchGet(const kvrpcpb::BatchGetRequest& request, const kvrpcpb::BatchGetResponse& seen,
                  kvrpcpb::BatchGetResponse& response);
  Status Scan(const kvrpcpb::ScanRequest& request, kvrpcpb::ScanResponse& response);
  Status ScanLock(const kvrpcpb::ScanLockRequest& request, kvrpcpb::ScanLockResponse& response);
  kvrpcpb::MvccInfo Describe(const Bytes& key);
  Status GetByKey(const kvrpcpb::MvccGetByKeyRequest& request, kvrpcpb::MvccGetByKeyResponse& response);
  Status GetByStart(const kvrpcpb::MvccGetByStartTsRequest& request, kvrpcpb::MvccGetByStartTsResponse& response);

  // txn_model_locks.cc
  template <class Request>
  static Status CheckLocking(const Request& request);
  static Status CheckPrewrite(const kvrpcpb::PrewriteRequest& request);
  Result<Refusal> RefusePrewrite(const kvrpcpb::PrewriteRequest& request, int index);
  /// 0: the store falls back to two-phase commit.
  uint64_t ChooseCommit(const kvrpcpb::PrewriteRequest& request, uint64_t seen);
  void WriteLock(const kvrpcpb::PrewriteRequest& request, const kvrpcpb::Mutation& mutation, uint64_t async_commit);
  Status Prewrite(const kvrpcpb::PrewriteRequest& request, const kvrpcpb::PrewriteResponse& seen,
                  kvrpcpb::PrewriteResponse& response);
  Result<Refusal> LockKey(const kvrpcpb::PessimisticLockRequest& request, const kvrpcpb::Mutation& mutation,
                          kvrpcpb::PessimisticLockKeyResult& result);
  Status PessimisticLock(const kvrpcpb::PessimisticLockRequest& request, const kvrpcpb::PessimisticLockResponse& seen,
                         kvrpcpb::PessimisticLockResponse& response);

  // txn_model_ends.cc
  /// Requires: the key has a prewritten lock.
  Result<Refusal> CommitLock(const Bytes& key, uint64_t commit);
  Status RollBack(const Bytes& key, uint64_t start);
  Status Commit(const kvrpcpb::CommitRequest& request, kvrpcpb::CommitResponse& response);
  Status BatchRollback(const kvrpcpb::BatchRollbackRequest& request, kvrpcpb::BatchRollbackResponse& response);
  Status Cleanup(const kvrpcpb::CleanupRequest& request, kvrpcpb::CleanupResponse& response);
  Status CheckLockedPrimary(const kvrpcpb::CheckTxnStatusRequest& request, kvrpcpb::CheckTxnStatusResponse& response);
  Status CheckTxnStatus(const kvrpcpb::CheckTxnStatusRequest& request, kvrpcpb::CheckTxnStatusResponse& response);
  Status CheckSecondaryLocks(const kvrpcpb::CheckSecondaryLocksRequest& request,
                             kvrpcpb::CheckSecondaryLocksResponse& response);
  Status ResolveLock(const kvrpcpb::ResolveLockRequest& request, kvrpcpb::ResolveLockResponse& response);
  Status HeartBeat(const kvrpcpb::TxnHeartBeatRequest& request, kvrpcpb::TxnHeartBeatResponse& response);
  Status PessimisticRollback(const kvrpcpb::PessimisticRollbackRequest& request,
                             kvrpcpb::PessimisticRollbackResponse& response);
  Status DeleteRange(const kvrpcpb::DeleteRangeRequest& request, kvrpcpb::DeleteRangeResponse& response);
  Status DestroyRange(const kvrpcpb::UnsafeDestroyRangeRequest& request, kvrpcpb::UnsafeDestroyRangeResponse& response);

  std::map<Bytes, Key> keys_;
  std::set<uint64_t> waiters_;  ///< The transactions that have waited for a lock.
};

}  // namespace orrery
