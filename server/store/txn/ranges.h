#pragma once

#include <functional>

#include "server/store/txn/txn_call.h"
#include "txn/leaders.h"

namespace orrery {

/// Serves the requests that delete a range of transactional keys with all their versions. Owned by TxnService; the
/// constructor's arguments must outlive it. All functions suspend.
class RangeDeletion {
 public:
  /// TxnService::Parts describes the arguments.
  RangeDeletion(Runtime& runtime, Store& store, txn::Leaders& leaders, std::function<bool()> serves_feeds)
      : runtime_(runtime), store_(store), leaders_(leaders), serves_feeds_(std::move(serves_feeds)) {}

  Status DeleteRange(TxnCall& call, const kvrpcpb::DeleteRangeRequest& request, kvrpcpb::DeleteRangeResponse& response);
  Status DestroyRange(TxnCall& call, const kvrpcpb::UnsafeDestroyRangeRequest& request,
                      kvrpcpb::UnsafeDestroyRangeResponse& response);

 private:
  Result<bool> RemoveSomeRows(RegionId region, const KeySpan& range, Deadline deadline);
  Result<bool> DestroyHere(const Region& region, const KeySpan& range, Deadline deadline);

  Runtime& runtime_;
  Store& store_;
  txn::Leaders& leaders_;
  std::function<bool()> serves_feeds_;
};

}  // namespace orrery
