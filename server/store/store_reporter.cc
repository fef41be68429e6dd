#include "server/store/store_reporter.h"

#include "api/cluster_api.h"
#include "api/known_methods.h"
#include "server/store/version_gate.h"

namespace orrery {

Status StoreReporter::RegisterWithVersion(const Registration& store, const Directory& directory, Deadline deadline) {
  clusterpb::RegisterStoreRequest request;
  request.set_registration(EncodePd(store));
  request.set_version_max(config_.version_max);
  request.set_replicas(directory.replicas);
  request.set_founder(directory.is_founder);
  if (const StoreDeclaration& declared = config_.declared; Has(config_.version_max, Feature::kStoreOrigins)) {
    request.set_origin(static_cast<uint32_t>(declared.origin.kind));
    request.set_shard_of(declared.origin.shard_of.value());
    request.set_insists(declared.insists);
  }
  while (true) {
    request.set_prepared_version(gate_.prepared_version());
    ORRERY_ASSIGN_OR_RETURN(const Bytes answer,
                            pd_.Ask(ClusterMethod::kRegisterStore, request.SerializeAsString(), deadline));
    ORRERY_ASSIGN_OR_RETURN(const auto response, ParseClusterMessage<clusterpb::RegisterStoreResponse>(answer));
    if (response.prepare_version() == 0) return Status::Ok();
    ORRERY_RETURN_IF_ERROR(gate_.Prepare(response.prepare_version()));
  }
}

Status StoreReporter::Register(const Registration& store, const Directory& directory, Deadline deadline) {
  if (!KnowsMethod(config_.version_max, ClusterMethod::kRegisterStore)) return pd_.Register(store, deadline);
  Status status = RegisterWithVersion(store, directory, deadline);
  if (status.code() != StatusCode::kVersionMismatch) return status;
  status = pd_.Register(store, deadline);
  if (status.code() != StatusCode::kConflict) return status;
  // The cluster may have been finalized since the first answer, and then refuses the old form.
  const Status again = RegisterWithVersion(store, directory, deadline);
  return again.code() == StatusCode::kVersionMismatch ? status : again;
}

Result<StoreOrders> StoreReporter::Report(const StoreReport& report, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(StoreOrders orders, ReportStore(report, deadline));
  pd_term_ = orders.term;
  pd_leader_ = pd_.believed_leader();
  return orders;
}

Result<StoreOrders> StoreReporter::ReportStore(const StoreReport& report, Deadline deadline) {
  // Release 0.1.0 would average capacities with the zeros of its own stores.
  const StoreReport old_form{.life = report.life, .replicas = report.replicas, .leaders = report.leaders};
  if (!KnowsMethod(config_.version_max, ClusterMethod::kReportStore)) return pd_.Report(old_form, deadline);
  clusterpb::ReportStoreRequest request;
  request.set_report(EncodePd(report));
  request.set_disk_slow(report.disk_slow);
  request.set_leader_rank(report.leader_rank);
  request.set_refilling(report.refilling);
  request.set_address_in_doubt(report.address_in_doubt);
  request.set_loop_full(report.loop_full);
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

bool StoreReporter::batches() const {
  return Has(gate_.prepared_version(), Feature::kRegionBatches);
}

Result<StoreReporter::RegionOrders> StoreReporter::Report(std::span<const RegionReport> reports, Deadline deadline) {
  if (!batches()) return ReportSingly(reports, deadline);
  Result<RegionOrders> orders = ReportTogether(reports, deadline);
  // This store may be prepared for a version that the cluster has not reached.
  return orders.code() == StatusCode::kVersionMismatch ? ReportSingly(reports, deadline) : orders;
}

Result<StoreReporter::RegionOrders> StoreReporter::ReportTogether(std::span<const RegionReport> reports,
                                                                  Deadline deadline) {
  clusterpb::ReportRegionsRequest request;
  for (const RegionReport& report : reports) request.add_reports(EncodePd(report));
  ORRERY_ASSIGN_OR_RETURN(const Bytes answer,
                          pd_.Ask(ClusterMethod::kReportRegions, request.SerializeAsString(), deadline));
  ORRERY_ASSIGN_OR_RETURN(const auto response, ParseClusterMessage<clusterpb::ReportRegionsResponse>(answer));
  RegionOrders orders{.heard_by = Term(response.term())};
  for (const std::string& bytes : response.instructions()) {
    ORRERY_ASSIGN_OR_RETURN(std::optional<Instruction> instruction, DecodePd<std::optional<Instruction>>(bytes));
    if (instruction) orders.instructions.push_back(*std::move(instruction));
  }
  for (const uint64_t region : response.refused()) orders.refused.emplace_back(region);
  return orders;
}

/// These answers name no term. A process that has led in one term hears reports only in that one or in later ones.
Result<StoreReporter::RegionOrders> StoreReporter::ReportSingly(std::span<const RegionReport> reports,
                                                                Deadline deadline) {
  RegionOrders orders{.heard_by = pd_term_};
  const StoreId leader = pd_leader_;
  for (const RegionReport& report : reports) {
    Result<std::optional<Instruction>> instruction = pd_.Report(report, deadline);
    if (instruction.code() == StatusCode::kConflict || instruction.code() == StatusCode::kInvalidArgument) {
      orders.refused.push_back(report.region.id);
      continue;
    }
    ORRERY_RETURN_IF_ERROR(instruction.status());
    if (pd_.believed_leader() != leader) orders.heard_by = Term();
    if (*instruction) orders.instructions.push_back(**std::move(instruction));
  }
  return orders;
}

}  // namespace orrery
