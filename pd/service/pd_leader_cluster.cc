// The placement driver's leader and the cluster as a whole: its version, its settings and its time.

#include <algorithm>
#include <iterator>

#include "pd/service/pd_leader.h"
#include "pd/settings.h"
#include "pd/store_origins.h"
#include "pd/version_decisions.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/fiber/change_scope.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr TunableDuration kClockPollInterval("timeout.pd.clock_interval", seconds(10), milliseconds(200));
constexpr Duration kClockPollRetry = milliseconds(200);
/// Fewer clocks cannot outvote one of them.
constexpr size_t kClockVotersMin = 3;

/// Whose clocks count: those of the members, and of all stores if the members are too few and that makes enough.
std::set<StoreId> ClockVoters(const std::set<StoreId>& members, const PdState& state) {
  if (members.size() >= kClockVotersMin) return members;
  std::set<StoreId> all = members;
  for (const auto& [id, store] : state.stores()) {
    if (store.state != StoreState::kTombstone) all.insert(id);
  }
  return all.size() >= kClockVotersMin ? all : members;
}

/// Of the placement driver's own group, or of a region that has reported to it.
bool IsKnownMember(const StoreLife& life, const Region& driver, const ClusterView& view) {
  const auto has_it = [&life](const Region& region) {
    const RegionMember* member = region.MemberOn(life.store);
    return member != nullptr && member->life == life;
  };
  return has_it(driver) ||
         std::ranges::any_of(view.regions().by_id(), [&](const auto& each) { return has_it(each.second.region); });
}

}  // namespace

Result<uint32_t> PdLeader::Register(const Registration& store, const StoreProgram& program) {
  uint32_t to_prepare = 0;
  const StoreId id = store.life.store;
  const auto decide = [&](const PdState& state) -> Result<PdCommand> {
    ORRERY_RETURN_IF_ERROR(CheckStoreVersion(state, id, program.version_max));
    // A founder that was replaced before it could register is in no record, and would pass for the newer directory.
    const auto known = state.stores().find(id);
    if (program.is_founder && known != state.stores().end() && known->second.life != store.life) {
      ORRERY_PROBE(runtime_.probes, "pd.founder_superseded");
      return Status(StatusCode::kConflict,
                    "store " + ToString(id) + " has started with a newer data directory since it founded the cluster");
    }
    ORRERY_ASSIGN_OR_RETURN(PdCommand command, DecideRegister(state, store, Alive()));
    to_prepare = program.prepared_version < state.version() ? state.version() : 0;
    if (!program.insists) ORRERY_RETURN_IF_ERROR(CheckOrigin(state, store, program.origin));
    if (to_prepare != 0) return PdCommand();
    // A registered directory keeps its replicas in any case, and its admission alone decides whether it serves.
    if (known == state.stores().end() || known->second.life != store.life) {
      ORRERY_RETURN_IF_ERROR(CheckAdmitted(state, store.life));
    }
    if (auto record = RecordOrigin(state, store.life, program.origin)) command.records.emplace_back(*std::move(record));
    return command;
  };
  // The placement driver gives replicas only to registered stores. An operator may not have waited for that.
  if (program.replicas > 0 && leads() && !state_of_().stores().contains(id) &&
      !IsKnownMember(store.life, leadership_->region(), coordinator_->view())) {
    ORRERY_RETURN_IF_ERROR(ConfirmLeadership());
    return Status(StatusCode::kConflict,
                  "store " + ToString(id) + " holds data, but this placement driver has no record of it: it was " +
                      "created again after the cluster's own was lost, and would reuse ids and timestamps");
  }
  ORRERY_RETURN_IF_ERROR(Decide(decide, Basis::kLocalState));
  return to_prepare;
}

Status PdLeader::FinalizeVersion(uint32_t version, const std::vector<StoreLife>& prepared,
                                 const std::vector<ProcessRecord>& processes) {
  if (version > kClusterVersion) {
    return Status(StatusCode::kVersionMismatch, "cluster version " + std::to_string(version) + " is not supported");
  }
  if (!leads()) return NotLeading();
  if (version <= state_of_().version()) return Status::Ok();  // Without waiting for other decisions.
  ORRERY_PROBE(runtime_.probes, "pd.version.proposed");
  const auto decide = [&](const PdState& state) -> Result<PdCommand> {
    const std::vector<RegionMember>& members = leadership_->region().members;
    ORRERY_ASSIGN_OR_RETURN(PdCommand command, DecideVersion(state, version, prepared, members));
    if (Has(version, Feature::kClusterSettings) && !Has(state.version(), Feature::kClusterSettings)) {
      std::ranges::move(FirstAgreement(state, members, processes), std::back_inserter(command.records));
    }
    return command;
  };
  // The log may still hold a member that was added before this process was prepared.
  ORRERY_RETURN_IF_ERROR(Decide(decide, Basis::kAppliedLog));
  ORRERY_LOG(runtime_.log, LogLevel::kInfo, "pd", "the cluster has version {}", version);
  return Status::Ok();
}

Result<SettingMap> PdLeader::Admit(const ProcessRecord& applicant, Status& verdict) {
  constexpr Duration kServingWithin = seconds(3);
  const auto decide = [&](const PdState& state) {
    std::set<StoreId> serving;
    for (const auto& [id, store] : coordinator_->view().stores()) {
      if (store.has_reported && store.silent < kServingWithin) serving.insert(id);
    }
    AdmissionDecision decision = DecideAdmission(state, leadership_->region().members, applicant, serving);
    verdict = std::move(decision.verdict);
    return std::move(decision.command);
  };
  if (!leads()) return NotLeading();
  // The usual question must not queue behind decisions that wait for a slow log.
  ORRERY_RETURN_IF_ERROR(IsAdmittedAlready(state_of_(), applicant) ? ConfirmLeadership() : Decide(decide));
  if (!leads()) return NotLeading();
  return ClusterSettingsOf(state_of_());
}

/// Agreement may also come about without an admission: the last store that differed is removed, say.
Status PdLeader::RecordAgreement() {
  return Decide([this](const PdState& state) { return DecideAgreement(state, leadership_->region().members); },
                Basis::kLocalState);
}

void PdLeader::Reconfigure(uint64_t split_bytes, bool moves_members) {
  facts_.split_bytes = split_bytes;
  facts_.moves_members = moves_members;
  if (coordinator_) coordinator_->set_split_bytes(split_bytes);
}

Result<PdLeader::SettingsView> PdLeader::ChangeSettings(const std::map<std::string, std::string>& changes,
                                                        LogIndex revision) {
  SettingsView view;
  ORRERY_RETURN_IF_ERROR(Decide([&](const PdState& state) -> Result<PdCommand> {
    ORRERY_ASSIGN_OR_RETURN(PdCommand command, DecideSettings(state, changes, leadership_->region().members));
    view.outdated = !command.records.empty() && state.decided_at() != revision;
    if (view.outdated) command.records.clear();
    return command;
  }));
  if (!leads()) return NotLeading();
  view.settings = ClusterSettingsOf(state_of_());
  for (auto& [name, text] : SettingsOf(state_of_())) view.settings[name].text = std::move(text);
  view.revision = state_of_().decided_at();
  return view;
}

/// The calendar as a majority of the voters has it; 0 before the first reading.
uint64_t PdLeader::MajorityMs() const {
  if (!calendar_) return 0;
  return calendar_->WallMsAt(runtime_.clock.Now());
}

uint64_t PdLeader::LeadMs() const {
  if (!leads() || !calendar_) return 0;
  return std::max({timestamps_.next_ms(), PresentMs(), MajorityMs()}) - MajorityMs();
}

Result<uint64_t> PdLeader::AdvanceTime(uint64_t ms, Deadline deadline) {
  constexpr uint64_t kAdvanceMaxMs = uint64_t{3650} * 24 * 3600 * 1000;
  // With a timestamp, this leader knows the time.
  ORRERY_ASSIGN_OR_RETURN(Timestamp now, Timestamps(1, deadline));
  if (ms <= PhysicalMs(now)) return now.value();
  if (ms - PhysicalMs(now) > kAdvanceMaxMs || ms > TimestampOracle::kPhysicalMax) {
    return Status(StatusCode::kInvalidArgument, "the cluster's time cannot be advanced by more than ten years");
  }
  ORRERY_LOG(runtime_.log, LogLevel::kWarn, "pd", "the cluster's time is advanced by {} s on request",
             (ms - PhysicalMs(now)) / 1000);
  time_ = {.at = runtime_.clock.Now(), .ms = std::max(ms, PresentMs())};
  ChangeScope::NoteChange();
  while (PhysicalMs(now) < ms) {
    ORRERY_RETURN_IF_ERROR(AwaitLimit(deadline));
    ORRERY_ASSIGN_OR_RETURN(now, Timestamps(1, deadline));
  }
  return now.value();
}

/// The time that passed while nobody led is made up in one step, as soon as a majority confirms it. Never returns.
void PdLeader::FollowMajorityClock() {
  bool caught_up = false;
  for (Duration retry = kClockPollRetry;; retry = std::min(2 * retry, kClockPollInterval.Get())) {
    const std::set<StoreId> voters = VotingStores(leadership_->region());
    const std::optional<ClockReading> reading = read_clocks_(ClockVoters(voters, state_of_()), caught_up);
    if (reading) calendar_ = reading;
    if (reading && !caught_up) {
      const uint64_t present = std::max(PresentMs(), MajorityMs());
      time_ = {.at = runtime_.clock.Now(), .ms = present};
      caught_up = reading->agreed;
    }
    // Without a majority's clocks the log's time serves, if there is one.
    if (!knows_time_ && (reading || state_of_().timestamps_below_ms() > 0)) {
      knows_time_ = true;
      RaiseLimits();
    }
    runtime_.scheduler.SleepFor(caught_up ? kClockPollInterval.Get() : retry);
  }
}

}  // namespace orrery
