#pragma once

#include "api/proto/coprocessor.pb.h"
#include "api/proto/kvrpcpb.pb.h"
#include "api/rights.h"

namespace feedpb {
class ChangesRequest;
}

/// Which permissions each data request needs on which keys. Transactional requests are taken as TxnService takes them:
/// without prefixes, and with their keyspace in the context. Each function returns Ok or AccessDenied, or
/// kInvalidArgument for a raw key of API V2 without its prefix. None suspends.
namespace orrery {

Status CheckKeys(const Rights& rights, const kvrpcpb::RawGetRequest& request);
Status CheckKeys(const Rights& rights, const kvrpcpb::RawBatchGetRequest& request);
Status CheckKeys(const Rights& rights, const kvrpcpb::RawPutRequest& request);
Status CheckKeys(const Rights& rights, const kvrpcpb::RawBatchPutRequest& request);
Status CheckKeys(const Rights& rights, const kvrpcpb::RawDeleteRequest& request);
Status CheckKeys(const Rights& rights, const kvrpcpb::RawBatchDeleteRequest& request);
Status CheckKeys(const Rights& rights, const kvrpcpb::RawScanRequest& request);
Status CheckKeys(const Rights& rights, const kvrpcpb::RawBatchScanRequest& request);
Status CheckKeys(const Rights& rights, const kvrpcpb::RawDeleteRangeRequest& request);
Status CheckKeys(const Rights& rights, const kvrpcpb::RawGetKeyTTLRequest& request);
Status CheckKeys(const Rights& rights, const kvrpcpb::RawCASRequest& request);
Status CheckKeys(const Rights& rights, const kvrpcpb::RawChecksumRequest& request);
/// StoreMethod::kRawMutate, which borrows the message of a prewrite.
Status CheckRawMutations(const Rights& rights, const kvrpcpb::PrewriteRequest& request);

Status CheckKeys(const Rights& rights, const kvrpcpb::GetRequest& request);
Status CheckKeys(const Rights& rights, const kvrpcpb::BatchGetRequest& request);
Status CheckKeys(const Rights& rights, const kvrpcpb::ScanRequest& request);
Status CheckKeys(const Rights& rights, const kvrpcpb::PrewriteRequest& request);
Status CheckKeys(const Rights& rights, const kvrpcpb::CommitRequest& request);
Status CheckKeys(const Rights& rights, const kvrpcpb::BatchRollbackRequest& request);
Status CheckKeys(const Rights& rights, const kvrpcpb::TxnHeartBeatRequest& request);
Status CheckKeys(const Rights& rights, const kvrpcpb::PessimisticLockRequest& request);
Status CheckKeys(const Rights& rights, const kvrpcpb::ScanLockRequest& request);
Status CheckKeys(const Rights& rights, const kvrpcpb::DeleteRangeRequest& request);
Status CheckKeys(const Rights& rights, const kvrpcpb::UnsafeDestroyRangeRequest& request);
Status CheckKeys(const Rights& rights, const kvrpcpb::MvccGetByKeyRequest& request);
Status CheckKeys(const Rights& rights, const kvrpcpb::MvccGetByStartTsRequest& request);
Status CheckKeys(const Rights& rights, const kvrpcpb::GetLockWaitInfoRequest& request);
Status CheckKeys(const Rights& rights, const coprocessor::Request& request);
/// Its questions must lie in its scope, which FeedService checks.
Status CheckKeys(const Rights& rights, const feedpb::ChangesRequest& request);

// Whoever meets a lock has to resolve it, and its primary may be any key of the keyspace. These pass with any grant
// there. TxnService then does not take the caller's word for the outcome (server/store/txn/foreign_locks.cc).
Status CheckKeys(const Rights& rights, const kvrpcpb::CleanupRequest& request);
Status CheckKeys(const Rights& rights, const kvrpcpb::CheckTxnStatusRequest& request);
Status CheckKeys(const Rights& rights, const kvrpcpb::CheckSecondaryLocksRequest& request);
Status CheckKeys(const Rights& rights, const kvrpcpb::ResolveLockRequest& request);
Status CheckKeys(const Rights& rights, const kvrpcpb::PessimisticRollbackRequest& request);

// These name no keys of users.
Status CheckKeys(const Rights& rights, const kvrpcpb::ReadIndexRequest& request);
Status CheckKeys(const Rights& rights, const kvrpcpb::StoreSafeTSRequest& request);

}  // namespace orrery
