#include "server/tikv/store_methods.h"

#include "server/tikv/batch_commands.h"
#include "server/tikv/coprocessor_stream.h"
#include "server/tikv/serve_unary.h"

namespace orrery {
namespace {

/// Serves `method` under its name in TiKV's protocol.
template <class Service, class Request, class Response>
void Add(const StoreCommands& commands, GrpcMethods& methods, const char* name,
         void (Service::*method)(const CallContext&, const Request&, Reply<Response>)) {
  AddUnary<Request, Response>(
      methods, std::string("/tikvpb.Tikv/") + name,
      [&commands, method](const CallContext& call, const Request& request, Reply<Response> reply) {
        commands.Call(method, call, request, std::move(reply));
      });
}

void AddRaw(const StoreCommands& commands, GrpcMethods& methods) {
  Add(commands, methods, "RawGet", &RawService::RawGet);
  Add(commands, methods, "RawBatchGet", &RawService::RawBatchGet);
  Add(commands, methods, "RawPut", &RawService::RawPut);
  Add(commands, methods, "RawBatchPut", &RawService::RawBatchPut);
  Add(commands, methods, "RawDelete", &RawService::RawDelete);
  Add(commands, methods, "RawBatchDelete", &RawService::RawBatchDelete);
  Add(commands, methods, "RawScan", &RawService::RawScan);
  Add(commands, methods, "RawBatchScan", &RawService::RawBatchScan);
  Add(commands, methods, "RawDeleteRange", &RawService::RawDeleteRange);
  Add(commands, methods, "RawGetKeyTTL", &RawService::RawGetKeyTtl);
  Add(commands, methods, "RawCompareAndSwap", &RawService::RawCompareAndSwap);
  Add(commands, methods, "RawChecksum", &RawService::RawChecksum);
}

void AddTransactional(const StoreCommands& commands, GrpcMethods& methods) {
  Add(commands, methods, "KvGet", &TxnService::KvGet);
  Add(commands, methods, "KvBatchGet", &TxnService::KvBatchGet);
  Add(commands, methods, "KvScan", &TxnService::KvScan);
  Add(commands, methods, "KvPrewrite", &TxnService::KvPrewrite);
  Add(commands, methods, "KvCommit", &TxnService::KvCommit);
  Add(commands, methods, "KvPessimisticLock", &TxnService::KvPessimisticLock);
  Add(commands, methods, "KVPessimisticRollback", &TxnService::KvPessimisticRollback);
  Add(commands, methods, "KvTxnHeartBeat", &TxnService::KvTxnHeartBeat);
  Add(commands, methods, "KvCleanup", &TxnService::KvCleanup);
  Add(commands, methods, "KvBatchRollback", &TxnService::KvBatchRollback);
  Add(commands, methods, "KvCheckTxnStatus", &TxnService::KvCheckTxnStatus);
  Add(commands, methods, "KvCheckSecondaryLocks", &TxnService::KvCheckSecondaryLocks);
  Add(commands, methods, "KvScanLock", &TxnService::KvScanLock);
  Add(commands, methods, "KvResolveLock", &TxnService::KvResolveLock);
  Add(commands, methods, "KvDeleteRange", &TxnService::KvDeleteRange);
  Add(commands, methods, "UnsafeDestroyRange", &TxnService::UnsafeDestroyRange);
  Add(commands, methods, "MvccGetByKey", &TxnService::MvccGetByKey);
  Add(commands, methods, "MvccGetByStartTs", &TxnService::MvccGetByStartTs);
  Add(commands, methods, "ReadIndex", &TxnService::ReadIndex);
  Add(commands, methods, "GetLockWaitInfo", &TxnService::GetLockWaitInfo);
  Add(commands, methods, "GetStoreSafeTS", &TxnService::GetStoreSafeTS);
  Add(commands, methods, "Coprocessor", &TxnService::Coprocessor);
}

}  // namespace

void AddStoreMethods(const StoreCommands& commands, GrpcMethods& methods) {
  AddRaw(commands, methods);
  AddTransactional(commands, methods);
  AddUnary<kvrpcpb::SplitRegionRequest, kvrpcpb::SplitRegionResponse>(
      methods, "/tikvpb.Tikv/SplitRegion",
      [&commands](const CallContext& call, const kvrpcpb::SplitRegionRequest& request,
                  Reply<kvrpcpb::SplitRegionResponse> reply) {
        commands.parts().splitter.SplitRegion(call, request, std::move(reply));
      });
  AddUnary<tikvpb::GCRequest, tikvpb::KeyErrorResponse>(
      methods, "/tikvpb.Tikv/KvGC",
      [&commands](const CallContext& call, const tikvpb::GCRequest& request, Reply<tikvpb::KeyErrorResponse> reply) {
        commands.parts().gc.Collect(call, request, std::move(reply));
      });
  AddUnary<tikvpb::IsAliveRequest, tikvpb::IsAliveResponse>(
      methods, "/tikvpb.Tikv/IsAlive",
      [](const CallContext&, const tikvpb::IsAliveRequest&, Reply<tikvpb::IsAliveResponse> reply) {
        tikvpb::IsAliveResponse response;
        response.set_available(true);
        reply(response);
      });
  methods.Add("/tikvpb.Tikv/CoprocessorStream", [&commands] { return MakeCoprocessorStream(commands); });
  methods.Add("/tikvpb.Tikv/BatchCommands", [&commands] { return MakeBatchCommands(commands); });
}

}  // namespace orrery
