#include "workloads/admin/upgrade_workload.h"

#include "client/inspect.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr OperationKind kUpgradeMix[] = {OperationKind::kInspect, OperationKind::kInspect, OperationKind::kInspect,
                                         OperationKind::kInspect, OperationKind::kInspect, OperationKind::kAdvance};
constexpr Duration kFinalizationRetryPause = milliseconds(200);

}  // namespace

Operation UpgradeWorkload::Draw(uint32_t, Random random) const {
  return DrawFrom(kUpgradeMix, random);
}

Status UpgradeWorkload::Perform(Step& step) {
  if (step.operation.kind != OperationKind::kAdvance) return Show(step).status();
  Status finalized = Finalize(step);
  if (finalized.code() == StatusCode::kVersionMismatch) {
    ORRERY_PROBE(step.client.runtime.probes, "workload.upgrade.refused_for_old_store");
  }
  return finalized;
}

Result<UpgradeStatus> UpgradeWorkload::Show(Step& step) {
  const bool was_finalized = finalized_;
  AdminClient admin(step.client.runtime, *step.client.rpc, step.client.kv);
  ORRERY_ASSIGN_OR_RETURN(UpgradeStatus status,
                          UpgradeClient(step.client.runtime, admin, step.client.pd).Show(step.deadline));
  ORRERY_RETURN_IF_ERROR(
      Require(requested_ || status.MayRollBack(), "a rollback is impossible without a finalization"));
  if (status.version < kClusterVersion) {
    ORRERY_RETURN_IF_ERROR(Require(!was_finalized, "the cluster version has fallen"));
    if (status.CheckReady().code() == StatusCode::kVersionMismatch) {
      ORRERY_PROBE(step.client.runtime.probes, "workload.upgrade.mixed_cluster");
    }
    return status;
  }
  finalized_ = true;
  ORRERY_PROBE(step.client.runtime.probes, "workload.upgrade.finalized");
  if (!was_finalized) return status;
  // The version was there before these answered. Only a directory that holds nothing yet may be unprepared.
  for (const UpgradeProcess& process : status.processes) {
    if (!process.answer.ok() || process.prepared_version >= status.version) continue;
    bool is_member = false;
    for (const auto& [id, region] : step.cluster.regions()) {
      const RegionMember* member = region.MemberOn(process.store);
      is_member |= member != nullptr && member->life.incarnation == process.incarnation;
    }
    if (!is_member) continue;
    // It may have been prepared, and been given a replica, since it answered.
    const auto again =
        InspectProcesses(step.client.runtime, *step.client.rpc, {process.store}, step.deadline).at(process.store);
    const bool unprepared =
        again.ok() && again->incarnation() == process.incarnation.value() && again->prepared_version() < status.version;
    ORRERY_RETURN_IF_ERROR(
        Require(!unprepared, "store " + ToString(process.store) + " holds replicas, and an old release could open it"));
  }
  return status;
}

Status UpgradeWorkload::Finalize(Step& step) {
  requested_ = true;
  ORRERY_PROBE(step.client.runtime.probes, "workload.upgrade.requested");
  AdminClient admin(step.client.runtime, *step.client.rpc, step.client.kv);
  ORRERY_RETURN_IF_ERROR(UpgradeClient(step.client.runtime, admin, step.client.pd).Finalize(step.deadline));
  finalized_ = true;
  return Status::Ok();
}

/// Once nothing fails, only an old or absent store may keep the version from rising.
Status UpgradeWorkload::CheckFinalState(Step& step) {
  for (Runtime& runtime = step.client.runtime;; runtime.scheduler.SleepFor(kFinalizationRetryPause)) {
    ORRERY_ASSIGN_OR_RETURN(const UpgradeStatus before, Show(step));
    if (!before.CheckReady().ok()) return Status::Ok();
    Status finalized = Finalize(step);
    if (finalized.ok()) return Show(step).status();
    // A store may be refused as busy, or be restarted, even now, but not for ever.
    if (finalized.code() != StatusCode::kUnavailable && finalized.code() != StatusCode::kVersionMismatch) {
      return finalized;
    }
    if (step.deadline.PassedAt(runtime.clock.Now())) return {StatusCode::kTimeout, finalized.ToString()};
  }
}

}  // namespace orrery
