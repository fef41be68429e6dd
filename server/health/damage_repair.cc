#include "server/health/damage_repair.h"

#include <algorithm>
#include <utility>

#include "client/pd_client.h"
#include "client/settings_client.h"
#include "pd/state/config.h"
#include "raft/region/store/store.h"
#include "runtime/base/parse_digits.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/disk.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/offload.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/runtime.h"
#include "server/health/rebuild_rules.h"
#include "server/store/driver_placement.h"
#include "server/store/links/link_table.h"
#include "server/store/space_watch.h"
#include "storage/damage_record.h"
#include "storage/store_directory.h"

namespace orrery {
namespace {

/// Enough for the elections that the store's exit has caused. If the cluster needs the store, it waits meanwhile.
constexpr Duration kDispensableWithin = seconds(4);
constexpr Duration kSurveyPause = milliseconds(250);
constexpr TunableDuration kRepairInterval("timeout.server.repair_interval", seconds(2), milliseconds(100));
/// Empty. Keeps StoreReport::refilling across restarts.
constexpr char kRefillingFile[] = "REFILLING";

/// The default if the placement driver does not say. Suspends.
uint32_t ReadFullPercent(Runtime& runtime, PdClient& pd) {
  const Deadline deadline = Deadline::After(runtime.clock.Now(), ClusterSurvey::kPatience);
  ClusterSettings settings = ReadSettings(pd, deadline).value_or(ClusterSettings());
  return ParseDigits<uint32_t>(settings["full_percent"]).value_or(PdConfig().full_percent);
}

}  // namespace

bool HoldsTwice(const ClusterSurvey::Parts& parts, FunctionRef<bool(const ClusterFindings&)> rule) {
  for (int surveys = 1;; ++surveys) {
    ClusterSurvey survey(parts);
    survey.Run();
    const bool holds = rule(survey.findings());
    if (holds && surveys == 2) return true;
    parts.runtime.scheduler.SleepFor(kSurveyPause +
                                     ClusterSurvey::kRestPerRegion * std::ssize(survey.findings().regions));
    if (!holds) return false;
  }
}

Dispensable AskIfDispensable(Runtime& runtime, const StoreConfig& config, RpcTransport& transport) {
  const std::optional<DriverHint> hint = FindDriver(runtime, config, {});
  if (!hint) return Dispensable::kNo;
  RpcClient rpc(transport);
  PdClient pd(runtime, rpc, hint->members);
  pd.Learn(hint->known.drivers);
  const Deadline deadline = Deadline::After(runtime.clock.Now(), kDispensableWithin);
  bool awaits_maintenance = false;
  const auto is_dispensable = [&](const ClusterFindings& findings) {
    if (!IsDispensable(findings, config.store, Departure::kFailure)) return false;
    awaits_maintenance |= AwaitsMaintenance(findings, config.store);
    return true;
  };
  while (!HoldsTwice({.runtime = runtime, .store = nullptr, .rpc = rpc, .pd = &pd}, is_dispensable)) {
    if (!deadline.PassedAt(runtime.clock.Now())) continue;
    ORRERY_PROBE(runtime.probes, "server.damage.still_needed");
    ORRERY_LOG(runtime.log, LogLevel::kWarn, "node",
               "this store is damaged, but the cluster cannot do without it yet: see `orrery ctl health`");
    return Dispensable::kNo;
  }
  return awaits_maintenance ? Dispensable::kAfterMaintenance : Dispensable::kYes;
}

DamageRepair::DamageRepair(Parts parts) : parts_(std::move(parts)) {
  if (rebuilds()) loop_ = parts_.runtime.domain.Spawn("damage repair", [this] { Run(); });
}

void DamageRepair::Describe(clusterpb::Activity& activity) const {
  activity.set_damage(parts_.directory.damage().value_or(""));
  activity.set_rebuilds_damaged(is_restarting_ || (rebuilds() && !parts_.links.RelaysAny()));
  activity.set_rebuild_postponed(is_postponed_);
  for (const std::string& folder : quarantines_) activity.add_quarantines(folder);
}

void DamageRepair::Run() {
  Runtime& runtime = parts_.runtime;
  Result<std::vector<std::string>> listed = Status(StatusCode::kUnavailable, "not listed yet");
  while (true) {
    if (!listed.ok() || !quarantines_.empty()) {  // An operator may remove one.
      bool is_marked = false;
      runtime.offload.Run(Lane::kBackground, [&] {
        listed = ListQuarantines(runtime.disk);
        is_marked = runtime.disk.Exists(kRefillingFile).value_or(false);
      });
      // One that an operator has removed may have been in the way too.
      if (is_marked || (listed.ok() && listed->size() < quarantines_.size())) SetRefilling(true);
      if (listed.ok()) quarantines_ = *listed;
    }
    runtime.scheduler.SleepFor(kRepairInterval.Get());
    if (const std::optional<std::string>& damage = parts_.directory.damage(); damage && MayRestart()) {
      ORRERY_PROBE(runtime.probes, "server.damage.restarts");
      is_restarting_ = true;
      return parts_.stop(Status(StatusCode::kCorruption, *damage + std::string(kRestartsToRebuild)));
    }
    const bool all_kept = std::ranges::all_of(quarantines_, [this](const auto& each) { return kept_.contains(each); });
    if (!all_kept || parts_.space.refilling()) FollowRebuild();
  }
}

/// `ctl store can-stop` counts on a store whose rebuild is postponed. The survey that decides on the restart begins
/// after the postponement has ended, so it sees the maintenance of any store that was allowed to stop. Suspends.
bool DamageRepair::MayRestart() {
  const StoreId self = parts_.store.parts().self.store;
  const auto is_next = [&](const ClusterFindings& findings) {
    const bool was_postponed = std::exchange(is_postponed_, AwaitsMaintenance(findings, self));
    if (is_postponed_ && !was_postponed) {
      ORRERY_PROBE(parts_.runtime.probes, "server.damage.awaits_maintenance");
      ORRERY_LOG(parts_.runtime.log, LogLevel::kWarn, "node",
                 "this store is damaged, but keeps its data while another store is in maintenance");
    }
    return IsNextToRebuild(findings, self);
  };
  return Holds(is_next) && !parts_.links.RelaysAny();
}

/// Suspends.
void DamageRepair::FollowRebuild() {
  const StoreLife self = parts_.store.parts().self;
  const uint32_t full_percent = ReadFullPercent(parts_.runtime, *parts_.pd);
  bool is_rebuilt = true;
  const auto may_remove = [&](const ClusterFindings& findings) {
    if (IsRebuilt(findings, self)) return true;
    is_rebuilt = false;
    const bool lacks_space =
        parts_.space.level() != SpaceLevel::kOk || LacksSpaceToRebuild(findings, self, full_percent);
    return lacks_space && HasSpareCopies(findings, self.store);
  };
  if (!Holds(may_remove)) return;
  SetRefilling(!is_rebuilt);
  RemoveQuarantines();
}

/// Suspends.
void DamageRepair::SetRefilling(bool refilling) {
  if (refilling == parts_.space.refilling()) return;
  Runtime& runtime = parts_.runtime;
  if (refilling) ORRERY_PROBE(runtime.probes, "server.damage.refilling");
  parts_.space.set_refilling(refilling);
  Status status;
  runtime.offload.Run(Lane::kBackground, [&] {
    status = refilling ? runtime.disk.WriteFileDurably(kRefillingFile, "") : runtime.disk.Remove(kRefillingFile);
  });
  if (!status.ok()) ORRERY_LOG(runtime.log, LogLevel::kWarn, "node", "{}: {}", kRefillingFile, status.ToString());
}

/// Suspends.
bool DamageRepair::Holds(FunctionRef<bool(const ClusterFindings&)> rule) {
  return HoldsTwice({.runtime = parts_.runtime, .store = &parts_.store, .rpc = parts_.rpc, .pd = parts_.pd}, rule);
}

/// Suspends.
void DamageRepair::RemoveQuarantines() {
  Runtime& runtime = parts_.runtime;
  for (const std::string& folder : std::vector(quarantines_)) {
    if (kept_.contains(folder)) continue;
    Status removed;
    runtime.offload.Run(Lane::kCompaction, [&] { removed = RemoveQuarantine(runtime.disk, folder); });
    if (removed.code() == StatusCode::kConflict) kept_.insert(folder);
    if (!removed.ok() && removed.code() != StatusCode::kNotFound) {
      ORRERY_LOG(runtime.log, LogLevel::kWarn, "node", "{} is not removed: {}", folder, removed.ToString());
      continue;
    }
    ORRERY_PROBE(runtime.probes, "server.damage.quarantine_removed");
    ORRERY_LOG(runtime.log, LogLevel::kInfo, "node", "removed the damaged data in {}, which is no longer needed",
               folder);
    std::erase(quarantines_, folder);
  }
}

}  // namespace orrery
