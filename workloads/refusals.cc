#include "workloads/refusals.h"

#include "api/methods.h"
#include "api/proto/kvrpcpb.pb.h"
#include "api/proto/tipb.pb.h"
#include "client/caller.h"
#include "workloads/admin/cluster_observer.h"
#include "workloads/workload.h"

namespace orrery {

Status NativeRefusalIn(const WorkloadClient& client, const Status& status, std::optional<RpcMethod> method) {
  const StatusCode code = status.code();
  if (code == StatusCode::kTimeout) return status;
  if (code == StatusCode::kCorruption) return Status::Ok();  // A violation may quote a refusal.
  if (IsRetryable(code) || code == StatusCode::kUnknownOutcome) return DeadlinePassed(status);
  if (client.LacksSpace(status)) return {StatusCode::kNoSpace, std::string(status.message())};
  const bool may_be_too_new = !method || FindMethod(method->number())->since > 1;
  return code == StatusCode::kVersionMismatch && may_be_too_new ? status : Status::Ok();
}

bool LacksMemory(const WorkloadClient& client, const Status& status) {
  const ClusterObserver* cluster = client.observer;
  return status.code() == StatusCode::kTooLarge &&
         (cluster == nullptr || cluster->WasMemoryShort() || cluster->Injections("server.txn.coprocessor_memory") > 0);
}

bool IsWithoutEffect(const errorpb::Error& error) {
  return error.has_not_leader() || error.has_epoch_not_match() || error.has_key_not_in_region() ||
         error.has_region_not_found() || error.has_mismatch_peer_id() || error.has_store_not_match() ||
         error.has_server_is_busy() || error.has_disk_full();
}

Status EtcdRefusalIn(const WorkloadClient& client, const Status& status) {
  // It is a refused call by gRPC, and an invalid one for the native calls of backups.
  const bool is_refused = status.code() == StatusCode::kConflict || status.code() == StatusCode::kInvalidArgument;
  if (is_refused && status.message().find("needs cluster version") != std::string_view::npos) {
    return {StatusCode::kVersionMismatch, std::string(status.message())};
  }
  return NativeRefusalIn(client, status);
}

Status SqlRefusalIn(WorkloadClient& client, const Bytes& answer) {
  constexpr int32_t kErrorOutOfMemory = 1038;
  tipb::SelectResponse response;
  if (!response.ParseFromString(answer) || response.error().code() != kErrorOutOfMemory) return Status::Ok();
  const Status refusal(StatusCode::kTooLarge, response.error().msg());
  return LacksMemory(client, refusal) ? client.Explain(RefusalCause::kNoMemory, refusal) : Status::Ok();
}

}  // namespace orrery
