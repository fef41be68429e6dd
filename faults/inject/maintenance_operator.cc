#include "faults/inject/maintenance_operator.h"

#include <fmt/core.h>

#include <algorithm>
#include <string>

#include "api/cluster_api.h"
#include "faults/invariants/stop_permit_invariant.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"
#include "server/health/diagnosis.h"

namespace orrery::faults {
namespace {

constexpr Duration kCanStopPatience = seconds(10);
constexpr Duration kMaintenanceRequestPatience = seconds(2);
constexpr Duration kMaintenanceStep = milliseconds(250);
constexpr Duration kStrayLookInterval = seconds(10);

void JudgeStopPermit(SimCluster& cluster, StoreId store, const TrueGroups& before, const ClusterFindings& findings) {
  // Stores of 0.2.0 and earlier do not describe their replicas, so can-stop has only the placement driver's older view.
  const auto is_old = [](const StoreFindings& each) { return each.reached.ok() && each.activity() == nullptr; };
  if (std::ranges::any_of(findings.stores, is_old)) return;
  ORRERY_PROBE(cluster.world().probes(), "faults.promise.stop_permit");
  const std::string words = CheckStopPermit(store, before, TrueGroupsOf(cluster));
  if (!words.empty()) cluster.Break("stop-keeps-majority", words, "");
}

}  // namespace

Status AskForMaintenance(ClientHost& host, StoreId store, bool on) {
  clusterpb::MaintenanceRequest request;
  request.set_on(on);
  const Deadline deadline = host.DeadlineIn(kMaintenanceRequestPatience);
  return host.rpc()
      .Call(Endpoint{NodeIdOf(store)}, ClusterMethod::kMaintenance, request.SerializeAsString(), deadline)
      .status();
}

Status MaintenanceOperator::Claim(StoreId store) {
  if (current_.valid()) return {StatusCode::kConflict, "another store is in maintenance"};
  if (!cluster_.Holders().contains(store)) return {StatusCode::kConflict, "the store is switched off"};
  current_ = store;
  if (watched_.insert(store).second) EndStrayMaintenance(store, 1);
  return Status::Ok();
}

void MaintenanceOperator::Perform(ClientHost& host, const FaultEntry& fault) {
  const StoreId store = current_;
  const MaintenanceInvariant::Electorates before = cluster_.Electorates();
  if (AskForMaintenance(host, store, true).ok() && AwaitCanStop(host, store)) {
    cluster_.maintenance().OnAllowedToStop(store, before);
    if (!cluster_.damaged().empty()) ORRERY_PROBE(host.runtime().probes, "faults.operator.may_stop_beside_damage");
    Restart(host, fault);
    cluster_.maintenance().OnEnded(store);
  }
  End(host, store);
  current_ = StoreId();
}

bool MaintenanceOperator::AwaitCanStop(ClientHost& host, StoreId store) const {
  const Deadline deadline = host.DeadlineIn(kCanStopPatience);
  while (!stopped_ && !deadline.PassedAt(host.runtime().clock.Now())) {
    ClusterSurvey survey({.runtime = host.runtime(), .store = nullptr, .rpc = host.rpc(), .pd = &host.pd()});
    const TrueGroups before = TrueGroupsOf(cluster_);
    survey.Run();
    if (ObstaclesToStopping(survey.findings(), store).empty()) {
      JudgeStopPermit(cluster_, store, before, survey.findings());
      return true;
    }
    ORRERY_PROBE(host.runtime().probes, "faults.operator.may_not_stop");
    Wait(host, seconds(1));
  }
  return false;
}

/// Processes are stopped and started between events.
void MaintenanceOperator::Restart(ClientHost& host, const FaultEntry& fault) {
  const StoreId store = current_;
  sim::World& world = cluster_.world();
  Wait(host, fault.lasts / 2);
  world.Schedule(world.Now(), fault.id + "/stop", [this, &world, store] {
    if (stopped_ || !world.IsUp(NodeIdOf(store))) return;
    ORRERY_PROBE(world.probes(), "faults.operator.stopped_for_maintenance");
    world.Crash(NodeIdOf(store), sim::CrashKind::kProcessKill);
    cluster_.HoldDown(store, true);
  });
  Wait(host, fault.lasts / 2);
  world.Schedule(world.Now() + Duration(1), fault.id + "/start", [this, store] {
    cluster_.HoldDown(store, false);
    cluster_.EnsureUp(store);
  });
}

void MaintenanceOperator::End(ClientHost& host, StoreId store) const {
  while (cluster_.Holders().contains(store)) {
    const Status ended = AskForMaintenance(host, store, false);
    if (ended.ok() || ended.code() == StatusCode::kVersionMismatch) return;
    host.runtime().scheduler.SleepFor(kMaintenanceStep);
  }
}

void MaintenanceOperator::EndStrayMaintenance(StoreId store, uint64_t look) {
  sim::World& world = cluster_.world();
  const std::string name = fmt::format("stray maintenance/store{}/{}", store.value(), look);
  world.Schedule(world.Now() + kStrayLookInterval, name, [this, store, look] {
    if (current_ != store && cluster_.IsInMaintenance(store)) {
      cluster_.RunOnOperator({"stray maintenance", HashCombine(store.value(), look)}, [store](ClientHost& host) {
        AskForMaintenance(host, store, false).IgnoreError();  // The next look tries again.
      });
    }
    EndStrayMaintenance(store, look + 1);
  });
}

void MaintenanceOperator::Wait(ClientHost& host, Duration span) const {
  const Deadline until = host.DeadlineIn(span);
  while (!stopped_ && !until.PassedAt(host.runtime().clock.Now())) host.runtime().scheduler.SleepFor(kMaintenanceStep);
}

}  // namespace orrery::faults
