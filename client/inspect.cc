#include "client/inspect.h"

#include "client/caller.h"

namespace orrery {

Result<clusterpb::ProcessInfo> ProcessInfoOf(const RpcReply& reply) {
  ORRERY_RETURN_IF_ERROR(reply.status);
  return ParseClusterMessage<clusterpb::ProcessInfo>(reply.payload);
}

ProcessInfos InspectProcesses(Runtime& runtime, RpcClient& rpc, const std::set<StoreId>& stores, Deadline deadline) {
  return Caller(runtime, rpc)
      .CallAll(stores, {ClusterMethod::kInspect}, deadline, ParseClusterMessage<clusterpb::ProcessInfo>);
}

std::map<StoreId, Result<IdentifyResponse>> IdentifyStores(Runtime& runtime, RpcClient& rpc,
                                                           const std::vector<StoreId>& stores, Deadline deadline) {
  return Caller(runtime, rpc).CallAll(stores, {KvMethod::kIdentify}, deadline, Decode<IdentifyResponse>);
}

Status PrepareVersion(Runtime& runtime, RpcClient& rpc, const StoreLife& process, uint32_t version, Deadline deadline,
                      clusterpb::Process* answer) {
  clusterpb::PrepareVersionRequest request;
  request.set_incarnation(process.incarnation.value());
  request.set_version(version);
  const RpcReply reply =
      Caller(runtime, rpc)
          .CallOnce(process.store, {ClusterMethod::kPrepareVersion, request.SerializeAsString()}, deadline);
  const Status& status = reply.status;
  if (status.ok() && answer != nullptr) {
    ORRERY_ASSIGN_OR_RETURN(*answer, ParseClusterMessage<clusterpb::Process>(reply.payload));
  }
  if (status.code() != StatusCode::kVersionMismatch) return status.Wrap("store " + ToString(process.store));
  return Status(status.code(), status.reason(),
                "store " + ToString(process.store) + " runs a program that does not support cluster version " +
                    std::to_string(version));
}

}  // namespace orrery
