#pragma once

#include "api/access/rights.h"
#include "api/proto/coprocessor.pb.h"
#include "api/proto/kvrpcpb.pb.h"

namespace feedpb {
class ChangesRequest;
}

/// The CheckKeys overloads check that `rights` permit a data request on all of its keys. Transactional requests have
/// the form that TxnService takes: keys without prefixes, and the keyspace in the context. Each overload returns Ok,
/// AccessDenied, or kInvalidArgument for a raw key of API V2 without its prefix. None suspends.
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
/// Checks the keys of StoreMethod::kRawMutate, which reuses the message type of a prewrite.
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
/// Checks only the feed's scope. FeedService checks that the requested ranges lie within that scope.
Status CheckKeys(const Rights& rights, const feedpb::ChangesRequest& request);

// Requests that resolve locks. Whoever meets a lock has to resolve it, and its primary may be any key of the keyspace,
// so any grant there suffices; a pessimistic rollback needs write grants. TxnService therefore verifies the outcome
// that the caller claims (server/store/txn/foreign_locks.cc).
Status CheckKeys(const Rights& rights, const kvrpcpb::CleanupRequest& request);
Status CheckKeys(const Rights& rights, const kvrpcpb::CheckTxnStatusRequest& request);
Status CheckKeys(const Rights& rights, const kvrpcpb::CheckSecondaryLocksRequest& request);
Status CheckKeys(const Rights& rights, const kvrpcpb::ResolveLockRequest& request);
Status CheckKeys(const Rights& rights, const kvrpcpb::PessimisticRollbackRequest& request);

// Requests that name no user keys. ReadIndex needs a cluster administrator, and StoreSafeTS is open to every user.
Status CheckKeys(const Rights& rights, const kvrpcpb::ReadIndexRequest& request);
Status CheckKeys(const Rights& rights, const kvrpcpb::StoreSafeTSRequest& request);

}  // namespace orrery
