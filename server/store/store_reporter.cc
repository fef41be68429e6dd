#include "server/store/store_reporter.h"

#include "api/cluster_api.h"
#include "server/store/version_gate.h"

namespace orrery {

Status StoreReporter::RegisterWithVersion(const Registration& store, uint32_t replicas, Deadline deadline) {
  clusterpb::RegisterStoreRequest request;
  request.set_registration(EncodePd(store));
  request.set_version_max(config_.version_max);
  request.set_replicas(replicas);
  while (true) {
    request.set_prepared_version(gate_.prepared_version());
    ORRERY_ASSIGN_OR_RETURN(const Bytes answer,
                            pd_.Ask(ClusterMethod::kRegisterStore, request.SerializeAsString(), deadline));
    ORRERY_ASSIGN_OR_RETURN(const auto response, ParseClusterMessage<clusterpb::RegisterStoreResponse>(answer));
    if (response.prepare_version() == 0) return Status::Ok();
    ORRERY_RETURN_IF_ERROR(gate_.Prepare(response.prepare_version()));
  }
}

Status StoreReporter::Register(const Registration& store, uint32_t replicas, Deadline deadline) {
  if (config_.version_max == kFirstClusterVersion) return pd_.Register(store, deadline);
  Status status = RegisterWithVersion(store, replicas, deadline);
  if (status.code() != StatusCode::kVersionMismatch) return status;
  status = pd_.Register(store, deadline);
  if (status.code() != StatusCode::kConflict) return status;
  // The old process that answered first may not have been the leader, and a finalized cluster refuses the old form.
  const StoreId refuser = pd_.believed_leader();
  const Status again = RegisterWithVersion(store, replicas, deadline);
  return again.code() == StatusCode::kVersionMismatch && pd_.believed_leader() == refuser ? status : again;
}

Result<StoreOrders> StoreReporter::Report(const StoreReport& report, Deadline deadline) {
  // Release 00001bd would average capacities with the zeros of its own stores.
  const StoreReport old_form{.life = report.life, .replicas = report.replicas, .leaders = report.leaders};
  if (config_.version_max == kFirstClusterVersion) return pd_.Report(old_form, deadline);
  clusterpb::ReportStoreRequest request;
  request.set_report(EncodePd(report));
  request.set_disk_slow(report.disk_slow);
  request.set_leader_rank(report.leader_rank);
  request.set_refilling(report.refilling);
  request.set_space_level(static_cast<uint32_t>(report.space));
  for (const RegionLoad& load : report.loads) {
    clusterpb::RegionLoad& message = *request.add_loads();
    message.set_region(load.region.value());
    message.set_version(load.version);
    message.set_per_second(load.per_second);
    message.set_split_key(load.split_key);
    message.set_origin(load.origin.value());
  }
  const Result<Bytes> answer = pd_.Ask(ClusterMethod::kReportStore, request.SerializeAsString(), deadline);
  if (answer.code() == StatusCode::kVersionMismatch) return pd_.Report(old_form, deadline);
  ORRERY_RETURN_IF_ERROR(answer.status());
  ORRERY_ASSIGN_OR_RETURN(const auto response, ParseClusterMessage<clusterpb::ReportStoreResponse>(*answer));
  return DecodePd<StoreOrders>(response.orders());
}

}  // namespace orrery
