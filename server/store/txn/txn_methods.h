#pragma once

/// The methods of TxnService. Its public functions, their registration for Orrery's RPC and for gRPC, and the dispatch
/// of BatchCommands are all made from this table. The columns are:
///
///   1. the name of the public function, which also names the method in gRPC, in fibers and in the slow log;
///   2. its StoreMethod;
///   3. the function that handles it, of TxnService or of one of its parts;
///   4. the type of the request;
///   5. the type of the response;
///   6. for a BATCHED method, its field in the requests and responses of tikvpb.Tikv/BatchCommands.
///
/// A new method needs a row here, its handler, a number and a row in api/methods.h, and a check of its keys in
/// server/store/access/method_rules.cc. A number without a row in api/methods.h fails an assertion when a store starts.
#define ORRERY_TXN_METHODS(BATCHED, UNBATCHED)                                                                         \
  BATCHED(KvGet, kKvGet, TxnService::GetSoon, kvrpcpb::GetRequest, kvrpcpb::GetResponse, get)                          \
  BATCHED(KvBatchGet, kKvBatchGet, TxnReads::BatchGet, kvrpcpb::BatchGetRequest, kvrpcpb::BatchGetResponse, batch_get) \
  BATCHED(KvScan, kKvScan, TxnReads::Scan, kvrpcpb::ScanRequest, kvrpcpb::ScanResponse, scan)                          \
  BATCHED(KvPrewrite, kKvPrewrite, TxnService::Prewrite, kvrpcpb::PrewriteRequest, kvrpcpb::PrewriteResponse,          \
          prewrite)                                                                                                    \
  BATCHED(KvCommit, kKvCommit, TxnService::Commit, kvrpcpb::CommitRequest, kvrpcpb::CommitResponse, commit)            \
  BATCHED(KvPessimisticLock, kKvPessimisticLock, TxnService::PessimisticLock, kvrpcpb::PessimisticLockRequest,         \
          kvrpcpb::PessimisticLockResponse, pessimistic_lock)                                                          \
  BATCHED(KvPessimisticRollback, kKvPessimisticRollback, TxnService::PessimisticRollback,                              \
          kvrpcpb::PessimisticRollbackRequest, kvrpcpb::PessimisticRollbackResponse, pessimistic_rollback)             \
  BATCHED(KvTxnHeartBeat, kKvTxnHeartBeat, TxnService::TxnHeartBeat, kvrpcpb::TxnHeartBeatRequest,                     \
          kvrpcpb::TxnHeartBeatResponse, txn_heart_beat)                                                               \
  BATCHED(KvCleanup, kKvCleanup, TxnService::Cleanup, kvrpcpb::CleanupRequest, kvrpcpb::CleanupResponse, cleanup)      \
  BATCHED(KvBatchRollback, kKvBatchRollback, TxnService::BatchRollback, kvrpcpb::BatchRollbackRequest,                 \
          kvrpcpb::BatchRollbackResponse, batch_rollback)                                                              \
  BATCHED(KvCheckTxnStatus, kKvCheckTxnStatus, TxnService::CheckTxnStatus, kvrpcpb::CheckTxnStatusRequest,             \
          kvrpcpb::CheckTxnStatusResponse, check_txn_status)                                                           \
  BATCHED(KvCheckSecondaryLocks, kKvCheckSecondaryLocks, TxnService::CheckSecondaryLocks,                              \
          kvrpcpb::CheckSecondaryLocksRequest, kvrpcpb::CheckSecondaryLocksResponse, check_secondary_locks)            \
  BATCHED(KvScanLock, kKvScanLock, TxnInspection::ScanLock, kvrpcpb::ScanLockRequest, kvrpcpb::ScanLockResponse,       \
          scan_lock)                                                                                                   \
  BATCHED(KvResolveLock, kKvResolveLock, TxnService::ResolveLock, kvrpcpb::ResolveLockRequest,                         \
          kvrpcpb::ResolveLockResponse, resolve_lock)                                                                  \
  BATCHED(KvDeleteRange, kKvDeleteRange, RangeDeletion::DeleteRange, kvrpcpb::DeleteRangeRequest,                      \
          kvrpcpb::DeleteRangeResponse, delete_range)                                                                  \
  UNBATCHED(UnsafeDestroyRange, kUnsafeDestroyRange, RangeDeletion::DestroyRange, kvrpcpb::UnsafeDestroyRangeRequest,  \
            kvrpcpb::UnsafeDestroyRangeResponse)                                                                       \
  UNBATCHED(MvccGetByKey, kMvccGetByKey, TxnInspection::VersionsOfKey, kvrpcpb::MvccGetByKeyRequest,                   \
            kvrpcpb::MvccGetByKeyResponse)                                                                             \
  UNBATCHED(MvccGetByStartTs, kMvccGetByStartTs, TxnInspection::VersionsOfStart, kvrpcpb::MvccGetByStartTsRequest,     \
            kvrpcpb::MvccGetByStartTsResponse)                                                                         \
  UNBATCHED(ReadIndex, kReadIndex, TxnReads::IndexToRead, kvrpcpb::ReadIndexRequest, kvrpcpb::ReadIndexResponse)       \
  UNBATCHED(GetLockWaitInfo, kGetLockWaitInfo, TxnInspection::LockWaitInfo, kvrpcpb::GetLockWaitInfoRequest,           \
            kvrpcpb::GetLockWaitInfoResponse)                                                                          \
  UNBATCHED(GetStoreSafeTS, kGetStoreSafeTs, TxnInspection::TellSafeTimestamp, kvrpcpb::StoreSafeTSRequest,            \
            kvrpcpb::StoreSafeTSResponse)                                                                              \
  BATCHED(Coprocessor, kCoprocessor, TxnReads::Compute, coprocessor::Request, coprocessor::Response, coprocessor)
