#include "server/tikv/tinykv_methods.h"

#include "api/proto/tinykvpb.pb.h"
#include "server/tikv/serve_unary.h"

namespace orrery {
namespace {

template <class Service, class Request, class Response>
using Method = void (Service::*)(const CallContext&, const Request&, Reply<Response>);

std::string PathOf(const char* name) {
  return std::string("/tinykvpb.TinyKv/") + name;
}

template <class Service, class Request, class Response>
void Add(const StoreCommands& commands, GrpcMethods& methods, const char* name,
         Method<Service, Request, Response> method) {
  AddUnary<Request, Response>(
      methods, PathOf(name),
      [&commands, method](const CallContext& call, const Request& request, Reply<Response> reply) {
        commands.Call(method, call, request, std::move(reply));
      });
}

/// TinySQL numbers two kinds of mutations the other way round.
void AddPrewrite(const StoreCommands& commands, GrpcMethods& methods) {
  AddUnary<kvrpcpb::PrewriteRequest, kvrpcpb::PrewriteResponse>(
      methods, PathOf("KvPrewrite"),
      [&commands](const CallContext& call, const kvrpcpb::PrewriteRequest& theirs,
                  Reply<kvrpcpb::PrewriteResponse> reply) {
        kvrpcpb::PrewriteRequest request = theirs;
        for (kvrpcpb::Mutation& mutation : *request.mutable_mutations()) {
          if (mutation.op() == kvrpcpb::Op::Rollback) {
            mutation.set_op(kvrpcpb::Op::Lock);
          } else if (mutation.op() == kvrpcpb::Op::Lock) {
            mutation.set_op(kvrpcpb::Op::Rollback);
          }
        }
        commands.Call(&TxnService::KvPrewrite, call, request, std::move(reply));
      });
}

/// Whoever asks wants a transaction of which nothing is known to be rolled back.
void AddCheckTxnStatus(const StoreCommands& commands, GrpcMethods& methods) {
  AddUnary<tinykvpb::CheckTxnStatusRequest, tinykvpb::CheckTxnStatusResponse>(
      methods, PathOf("KvCheckTxnStatus"),
      [&commands](const CallContext& call, const tinykvpb::CheckTxnStatusRequest& theirs,
                  Reply<tinykvpb::CheckTxnStatusResponse> reply) {
        kvrpcpb::CheckTxnStatusRequest request;
        *request.mutable_context() = theirs.context();
        request.set_primary_key(theirs.primary_key());
        request.set_lock_ts(theirs.lock_ts());
        request.set_current_ts(theirs.current_ts());
        request.set_rollback_if_not_exist(true);
        commands.Call(&TxnService::KvCheckTxnStatus, call, request,
                      Reply<kvrpcpb::CheckTxnStatusResponse>(
                          [reply = std::move(reply)](const kvrpcpb::CheckTxnStatusResponse& answer) mutable {
                            tinykvpb::CheckTxnStatusResponse response;
                            if (answer.has_region_error()) *response.mutable_region_error() = answer.region_error();
                            // The response has no error field, and without a TTL or commit it means "rolled back".
                            if (answer.has_error())
                              *response.mutable_region_error() = FinalRegionError(answer.error().ShortDebugString());
                            response.set_lock_ttl(answer.lock_ttl());
                            response.set_commit_version(answer.commit_version());
                            response.set_action(answer.action());
                            reply(std::move(response));
                          }));
      });
}

void AddRawScan(const StoreCommands& commands, GrpcMethods& methods) {
  AddUnary<tinykvpb::RawScanRequest, tinykvpb::RawScanResponse>(
      methods, PathOf("RawScan"),
      [&commands](const CallContext& call, const tinykvpb::RawScanRequest& theirs,
                  Reply<tinykvpb::RawScanResponse> reply) {
        kvrpcpb::RawScanRequest request;
        *request.mutable_context() = theirs.context();
        request.set_start_key(theirs.start_key());
        request.set_limit(theirs.limit());
        request.set_cf(theirs.cf());
        commands.Call(
            &RawService::RawScan, call, request,
            Reply<kvrpcpb::RawScanResponse>([reply = std::move(reply)](const kvrpcpb::RawScanResponse& answer) mutable {
              tinykvpb::RawScanResponse response;
              if (answer.has_region_error()) *response.mutable_region_error() = answer.region_error();
              *response.mutable_kvs() = answer.kvs();
              reply(std::move(response));
            }));
      });
}

}  // namespace

void AddTinyKvMethods(const StoreCommands& commands, GrpcMethods& methods) {
  Add(commands, methods, "KvGet", &TxnService::KvGet);
  Add(commands, methods, "KvScan", &TxnService::KvScan);
  AddPrewrite(commands, methods);
  Add(commands, methods, "KvCommit", &TxnService::KvCommit);
  AddCheckTxnStatus(commands, methods);
  Add(commands, methods, "KvBatchRollback", &TxnService::KvBatchRollback);
  Add(commands, methods, "KvResolveLock", &TxnService::KvResolveLock);
  Add(commands, methods, "RawGet", &RawService::RawGet);
  Add(commands, methods, "RawPut", &RawService::RawPut);
  Add(commands, methods, "RawDelete", &RawService::RawDelete);
  AddRawScan(commands, methods);
  Add(commands, methods, "Coprocessor", &TxnService::Coprocessor);
}

}  // namespace orrery
