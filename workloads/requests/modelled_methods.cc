#include "workloads/requests/modelled_methods.h"

#include <algorithm>

#include "api/proto/kvrpcpb.pb.h"
#include "runtime/base/assert.h"

namespace orrery {
namespace {

constexpr bool kReadsOnly = false;
constexpr bool kWritesToo = true;

template <class Request, class Response>
ModelledMethod Modelled(StoreMethod method, bool writes, uint32_t weight) {
  return {.method = method,
          .mode = method < StoreMethod::kKvGet ? KeyMode::kRaw : KeyMode::kTransactional,
          .writes = writes,
          .weight = weight,
          .request = Request::descriptor(),
          .response = Response::descriptor()};
}

}  // namespace

std::span<const ModelledMethod> ModelledMethods() {
  using enum StoreMethod;
  namespace kv = kvrpcpb;
  static const ModelledMethod methods[] = {
      Modelled<kv::RawGetRequest, kv::RawGetResponse>(kRawGet, kReadsOnly, 2),
      Modelled<kv::RawBatchGetRequest, kv::RawBatchGetResponse>(kRawBatchGet, kReadsOnly, 2),
      Modelled<kv::RawGetKeyTTLRequest, kv::RawGetKeyTTLResponse>(kRawGetKeyTtl, kReadsOnly, 2),
      Modelled<kv::RawScanRequest, kv::RawScanResponse>(kRawScan, kReadsOnly, 4),
      Modelled<kv::RawBatchScanRequest, kv::RawBatchScanResponse>(kRawBatchScan, kReadsOnly, 2),
      Modelled<kv::RawChecksumRequest, kv::RawChecksumResponse>(kRawChecksum, kReadsOnly, 1),
      Modelled<kv::RawPutRequest, kv::RawPutResponse>(kRawPut, kWritesToo, 2),
      Modelled<kv::RawBatchPutRequest, kv::RawBatchPutResponse>(kRawBatchPut, kWritesToo, 4),
      Modelled<kv::RawDeleteRequest, kv::RawDeleteResponse>(kRawDelete, kWritesToo, 1),
      Modelled<kv::RawBatchDeleteRequest, kv::RawBatchDeleteResponse>(kRawBatchDelete, kWritesToo, 1),
      Modelled<kv::RawDeleteRangeRequest, kv::RawDeleteRangeResponse>(kRawDeleteRange, kWritesToo, 1),
      Modelled<kv::RawCASRequest, kv::RawCASResponse>(kRawCompareAndSwap, kWritesToo, 4),
      Modelled<kv::PrewriteRequest, kv::RawBatchPutResponse>(kRawMutate, kWritesToo, 1),

      Modelled<kv::GetRequest, kv::GetResponse>(kKvGet, kReadsOnly, 6),
      Modelled<kv::BatchGetRequest, kv::BatchGetResponse>(kKvBatchGet, kReadsOnly, 6),
      Modelled<kv::ScanRequest, kv::ScanResponse>(kKvScan, kReadsOnly, 8),
      Modelled<kv::ScanLockRequest, kv::ScanLockResponse>(kKvScanLock, kReadsOnly, 3),
      Modelled<kv::MvccGetByKeyRequest, kv::MvccGetByKeyResponse>(kMvccGetByKey, kReadsOnly, 1),
      Modelled<kv::MvccGetByStartTsRequest, kv::MvccGetByStartTsResponse>(kMvccGetByStartTs, kReadsOnly, 1),
      Modelled<kv::PrewriteRequest, kv::PrewriteResponse>(kKvPrewrite, kWritesToo, 12),
      Modelled<kv::PessimisticLockRequest, kv::PessimisticLockResponse>(kKvPessimisticLock, kWritesToo, 8),
      Modelled<kv::CommitRequest, kv::CommitResponse>(kKvCommit, kWritesToo, 4),
      Modelled<kv::BatchRollbackRequest, kv::BatchRollbackResponse>(kKvBatchRollback, kWritesToo, 2),
      Modelled<kv::CleanupRequest, kv::CleanupResponse>(kKvCleanup, kWritesToo, 3),
      Modelled<kv::CheckTxnStatusRequest, kv::CheckTxnStatusResponse>(kKvCheckTxnStatus, kWritesToo, 7),
      Modelled<kv::CheckSecondaryLocksRequest, kv::CheckSecondaryLocksResponse>(kKvCheckSecondaryLocks, kWritesToo, 3),
      Modelled<kv::ResolveLockRequest, kv::ResolveLockResponse>(kKvResolveLock, kWritesToo, 5),
      Modelled<kv::TxnHeartBeatRequest, kv::TxnHeartBeatResponse>(kKvTxnHeartBeat, kWritesToo, 3),
      Modelled<kv::PessimisticRollbackRequest, kv::PessimisticRollbackResponse>(kKvPessimisticRollback, kWritesToo, 3),
      Modelled<kv::DeleteRangeRequest, kv::DeleteRangeResponse>(kKvDeleteRange, kWritesToo, 1),
      Modelled<kv::UnsafeDestroyRangeRequest, kv::UnsafeDestroyRangeResponse>(kUnsafeDestroyRange, kWritesToo, 1),
  };
  return methods;
}

const ModelledMethod& ModelledMethodOf(StoreMethod method) {
  const std::span<const ModelledMethod> methods = ModelledMethods();
  const auto found = std::ranges::find(methods, method, &ModelledMethod::method);
  ORRERY_ASSERT_THAT(found != methods.end(), MethodName(method));
  return *found;
}

std::unique_ptr<google::protobuf::Message> NewMessage(const google::protobuf::Descriptor* type) {
  return std::unique_ptr<google::protobuf::Message>(
      google::protobuf::MessageFactory::generated_factory()->GetPrototype(type)->New());
}

}  // namespace orrery
