#pragma once

#include "api/service.h"
#include "server/store/txn/reads.h"

namespace orrery {

/// Serves the requests that list locks, versions and lock waits, for cleanup and debugging. Owned by TxnService; the
/// constructor's arguments must outlive it. The handlers that take a TxnCall may suspend.
class TxnInspection {
 public:
  TxnInspection(TxnReads& reads, txn::Leaders& leaders, txn::GivenTimestamps& given, const KnownTime& time)
      : reads_(reads), leaders_(leaders), given_(given), time_(time) {}

  Status ScanLock(TxnCall& call, const kvrpcpb::ScanLockRequest& request, kvrpcpb::ScanLockResponse& response);
  Status VersionsOfKey(TxnCall& call, const kvrpcpb::MvccGetByKeyRequest& request,
                       kvrpcpb::MvccGetByKeyResponse& response);
  Status VersionsOfStart(TxnCall& call, const kvrpcpb::MvccGetByStartTsRequest& request,
                         kvrpcpb::MvccGetByStartTsResponse& response);
  Status LockWaitInfo(TxnCall& call, const kvrpcpb::GetLockWaitInfoRequest& request,
                      kvrpcpb::GetLockWaitInfoResponse& response);
  void TellSafeTimestamp(const CallContext& call, const kvrpcpb::StoreSafeTSRequest& request,
                         Reply<kvrpcpb::StoreSafeTSResponse> reply);

 private:
  TxnReads& reads_;
  txn::Leaders& leaders_;
  txn::GivenTimestamps& given_;
  const KnownTime& time_;
};

}  // namespace orrery
