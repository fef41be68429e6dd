#pragma once

#include <cstdint>

#include "runtime/base/callback.h"
#include "runtime/base/time.h"

/// How the services of a store are called, whichever protocol a request came by. A service is a class with a function
/// for each method:
///
///   void RawGet(const CallContext& call, const kvrpcpb::RawGetRequest& request, Reply<kvrpcpb::RawGetResponse> reply);
///
/// It runs on the store's loop and must not suspend; what takes longer goes on in a fiber of the service's own. Errors
/// stand in the response: of routing in `region_error`, others in the field that the message has for them.
namespace orrery {

struct CallContext {
  /// In this node's clock: afterwards nobody waits for the answer. Deadline::Never() if the caller named none.
  Deadline deadline;
};

/// Called once with the answer, from within the call or later. Dropping it uncalled tells the caller that the outcome
/// is unknown.
template <class Response>
using Reply = Callback<void(Response)>;

/// The numbers of the methods of tikvpb.Tikv in Orrery's own RPC, where requests and answers travel as protobuf bytes.
/// They travel on the wire: never renumber.
enum class StoreMethod : uint16_t {
  kRawGet = 256,
  kRawBatchGet = 257,
  kRawPut = 258,
  kRawBatchPut = 259,
  kRawDelete = 260,
  kRawBatchDelete = 261,
  kRawScan = 262,
  kRawBatchScan = 263,
  kRawDeleteRange = 264,
  kRawGetKeyTtl = 265,
  kRawCompareAndSwap = 266,
  kRawChecksum = 267,
  /// Not one of TiKV's: raw puts and deletes in one atomic write. 00001bd answers kVersionMismatch.
  kRawMutate = 268,

  kKvGet = 288,
  kKvBatchGet = 289,
  kKvScan = 290,
  kKvPrewrite = 291,
  kKvCommit = 292,
  kKvCleanup = 293,
  kKvBatchRollback = 294,
  kKvCheckTxnStatus = 295,
  kKvCheckSecondaryLocks = 296,
  kKvResolveLock = 297,
  kKvScanLock = 298,
  kKvTxnHeartBeat = 299,
  kKvPessimisticLock = 300,
  kKvPessimisticRollback = 301,
  kKvDeleteRange = 302,
  kUnsafeDestroyRange = 303,
  kMvccGetByKey = 304,
  kMvccGetByStartTs = 305,
  kReadIndex = 306,
  kGetStoreSafeTs = 307,
  kGetLockWaitInfo = 308,
  kCoprocessor = 309,
};

}  // namespace orrery
