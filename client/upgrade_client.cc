#include "client/upgrade_client.h"

#include <algorithm>

#include "client/inspect.h"
#include "runtime/clock.h"
#include "runtime/fiber/retry.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr Duration kInspectTimeout = seconds(1);
constexpr Duration kFinalizeRetry = milliseconds(50);

UpgradeProcess DescribeProcess(StoreId store, const Result<clusterpb::ProcessInfo>& info) {
  UpgradeProcess process;
  process.store = store;
  if (info.ok()) {
    process.incarnation = Incarnation(info->incarnation());
    process.software = info->software();
    process.version_max = info->version_max();
    process.prepared_version = info->prepared_version();
  } else if (info.code() == StatusCode::kVersionMismatch) {
    process.software = "0.1.0";
    process.version_max = process.prepared_version = kFirstClusterVersion;
  } else {
    process.answer = info.status();
  }
  return process;
}

bool IsPrepared(const UpgradeProcess& process) {
  return process.prepared_version >= kClusterVersion;
}

Status Unfinished(const Status& why) {
  return Status(StatusCode::kUnknownOutcome,
                "the finalization has begun and must be repeated: " + std::string(why.message()));
}

}  // namespace

Status UpgradeStatus::CheckReady() const {
  for (const UpgradeProcess& process : processes) {
    const std::string name = "store " + ToString(process.store);
    if (!process.answer.ok()) {
      return Status(StatusCode::kUnavailable, name + " does not answer (" + process.answer.ToString() +
                                                  "): start it, or remove it from the cluster");
    }
    if (process.version_max >= kClusterVersion) continue;
    return Status(StatusCode::kVersionMismatch, name + " runs " + process.software +
                                                    ", which does not support cluster version " +
                                                    std::to_string(kClusterVersion));
  }
  return Status::Ok();
}

bool UpgradeStatus::MayRollBack() const {
  return version < kClusterVersion && std::none_of(processes.begin(), processes.end(), IsPrepared);
}

Result<MembersResponse> UpgradeClient::Members(Deadline deadline) {
  if (pd_ == nullptr) return admin_.Members(deadline);
  const Bytes request = Encode(ChecksumRequest{.region = kPdRegion});
  ORRERY_ASSIGN_OR_RETURN(const Bytes answer, pd_->Ask(KvMethod::kMembers, request, deadline));
  ORRERY_ASSIGN_OR_RETURN(MembersResponse members, Decode<MembersResponse>(answer));
  pd_->LearnMembers(members.members);
  return members;
}

Result<UpgradeStatus> UpgradeClient::Show(Deadline deadline) {
  std::set<StoreId> stores;
  if (pd_ != nullptr) {
    ORRERY_ASSIGN_OR_RETURN(const PdOverview overview, pd_->Overview(deadline));
    for (const StoreOverview& store : overview.stores) {
      if (store.condition() != StoreCondition::kTombstone) stores.insert(store.store);
    }
  }
  ORRERY_ASSIGN_OR_RETURN(const MembersResponse members, Members(deadline));
  for (const Member& member : members.members) stores.insert(member.store);
  UpgradeStatus status{.version = members.cluster_version, .processes = {}};
  const Deadline soon = deadline.Earlier(Deadline::After(runtime_.clock.Now(), kInspectTimeout));
  for (const auto& [store, info] : InspectProcesses(runtime_, admin_.rpc(), stores, soon)) {
    status.processes.push_back(DescribeProcess(store, info));
  }
  return status;
}

/// Prepares every process of `status`, then has the placement driver record the version. kConflict if those are no
/// longer all processes.
Status UpgradeClient::Commit(const UpgradeStatus& status, Deadline deadline) {
  clusterpb::FinalizeVersionRequest request;
  request.set_version(kClusterVersion);
  for (const UpgradeProcess& process : status.processes) {
    clusterpb::Process& prepared = *request.add_prepared();
    ORRERY_RETURN_IF_ERROR(PrepareVersion(runtime_, admin_.rpc(), {process.store, process.incarnation}, kClusterVersion,
                                          deadline, &prepared));
    prepared.set_store(process.store.value());
    prepared.set_incarnation(process.incarnation.value());
  }
  if (pd_ == nullptr) return Status::Ok();
  return pd_->Ask(ClusterMethod::kFinalizeVersion, request.SerializeAsString(), deadline).status();
}

Status UpgradeClient::Finalize(Deadline deadline) {
  bool begun = false;
  return Retry(runtime_, Backoff::Every(kFinalizeRetry), deadline, [&]() -> NextTry {
    const Result<UpgradeStatus> status = Show(deadline);
    // Without a placement driver there is no record: the members' directories are all there is.
    const bool done = status.ok() && status->version >= kClusterVersion &&
                      (pd_ != nullptr || std::all_of(status->processes.begin(), status->processes.end(), IsPrepared));
    if (done) return Status::Ok();
    Status problem = status.ok() ? status->CheckReady() : status.status();
    if (!problem.ok() && !begun) return problem;
    // A store was rolled back before it was prepared. Waiting does not change its program.
    if (problem.code() == StatusCode::kVersionMismatch) return Unfinished(problem);
    if (problem.ok()) {
      begun = true;
      problem = Commit(*status, deadline);
      if (problem.ok() && pd_ != nullptr) return problem;
      if (problem.ok()) return NextTry::Now(Unfinished(DeadlinePassed(problem)));
    }
    return NextTry::Later(Unfinished(problem));
  });
}

}  // namespace orrery
