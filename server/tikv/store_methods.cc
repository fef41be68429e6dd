#include "server/tikv/store_methods.h"

#include <string_view>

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

/// TiKV's protocol spells one method differently from its neighbours.
const char* SpellingInTikv(const char* name) {
  return std::string_view(name) == "KvPessimisticRollback" ? "KVPessimisticRollback" : name;
}

void AddTransactional(const StoreCommands& commands, GrpcMethods& methods) {
#define ORRERY_ADD_METHOD(name, ...) Add(commands, methods, SpellingInTikv(#name), &TxnService::name);
  ORRERY_TXN_METHODS(ORRERY_ADD_METHOD, ORRERY_ADD_METHOD)
#undef ORRERY_ADD_METHOD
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
