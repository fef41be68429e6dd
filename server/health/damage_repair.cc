#include "server/health/damage_repair.h"

#include <algorithm>
#include <utility>

#include "client/pd_client.h"
#include "raft/region/store.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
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
constexpr Duration kRepairInterval = seconds(2);

/// A leader that moves during a survey can be counted twice, and hide a region without one: so two surveys must agree.
/// Suspends.
bool HoldsTwice(const ClusterSurvey::Parts& parts, FunctionRef<bool(const ClusterFindings&)> rule) {
  const auto holds = [&] {
    ClusterSurvey survey(parts);
    survey.Run();
    parts.runtime.scheduler.SleepFor(kSurveyPause +
                                     ClusterSurvey::kRestPerRegion * std::ssize(survey.findings().regions));
    return rule(survey.findings());
  };
  return holds() && holds();  // NOLINT(misc-redundant-expression): each call surveys anew.
}

}  // namespace

bool AskIfDispensable(Runtime& runtime, const StoreConfig& config, RpcTransport& transport) {
  const std::optional<DriverHint> hint = FindDriver(runtime, config, {});
  if (!hint) return false;
  RpcClient rpc(transport);
  PdClient pd(runtime, rpc, hint->members);
  pd.Learn(hint->known.drivers);
  const Deadline deadline = Deadline::After(runtime.clock.Now(), kDispensableWithin);
  const auto is_dispensable = [&](const ClusterFindings& findings) { return IsDispensable(findings, config.store); };
  while (!HoldsTwice({.runtime = runtime, .store = nullptr, .rpc = rpc, .pd = &pd}, is_dispensable)) {
    if (!deadline.PassedAt(runtime.clock.Now())) continue;
    ORRERY_PROBE(runtime.probes, "server.damage.still_needed");
    ORRERY_LOG(runtime.log, LogLevel::kWarn, "node",
               "this store is damaged, but the cluster cannot do without it yet: see `orrery ctl health`");
    return false;
  }
  return true;
}

DamageRepair::DamageRepair(Parts parts) : parts_(std::move(parts)) {
  if (rebuilds()) loop_ = parts_.runtime.domain.Spawn("damage repair", [this] { Run(); });
}

void DamageRepair::Describe(clusterpb::Activity& activity) const {
  activity.set_damage(parts_.directory.damage().value_or(""));
  activity.set_rebuilds_damaged(rebuilds() && !parts_.links.RelaysAny());
  for (const std::string& folder : quarantines_) activity.add_quarantines(folder);
}

void DamageRepair::Run() {
  Runtime& runtime = parts_.runtime;
  Result<std::vector<std::string>> listed = Status(StatusCode::kUnavailable, "not listed yet");
  const StoreLife self = parts_.store.parts().self;
  const auto is_next = [&](const ClusterFindings& findings) { return IsNextToRebuild(findings, self.store); };
  const auto may_discard = [&](const ClusterFindings& findings) {
    return IsRebuilt(findings, self) || (parts_.space.level() != SpaceLevel::kOk &&
                                         IsDispensable(findings, self.store) && HasSoundCopies(findings, self.store));
  };
  while (true) {
    if (!listed.ok() || !quarantines_.empty()) {  // An operator may remove one.
      runtime.offload.Run(Lane::kBackground, [&] { listed = ListQuarantines(runtime.disk); });
      if (listed.ok()) quarantines_ = *listed;
    }
    runtime.scheduler.SleepFor(kRepairInterval);
    if (const std::optional<std::string>& damage = parts_.directory.damage()) {
      if (!Holds(is_next)) continue;
      ORRERY_PROBE(runtime.probes, "server.damage.restarts");
      return parts_.stop(Status(StatusCode::kCorruption, *damage + "; the next start rebuilds the store"));
    }
    const bool all_kept = std::ranges::all_of(quarantines_, [this](const auto& each) { return kept_.contains(each); });
    if (!all_kept && Holds(may_discard)) RemoveQuarantines();
  }
}

/// Suspends.
bool DamageRepair::Holds(FunctionRef<bool(const ClusterFindings&)> rule) {
  return HoldsTwice({.runtime = parts_.runtime, .store = &parts_.store, .rpc = parts_.rpc, .pd = parts_.pd}, rule);
}

/// Suspends.
void DamageRepair::RemoveQuarantines() {
  Runtime& runtime = parts_.runtime;
  for (const std::string& folder : std::vector(quarantines_)) {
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
