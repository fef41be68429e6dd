#include "pd/service/pd_leader.h"

#include <algorithm>
#include <map>
#include <set>
#include <string_view>

#include "raft/region/await_confirmation.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/base/tunable_size.h"
#include "runtime/clock.h"
#include "runtime/fiber/change_scope.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/future.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/log.h"
#include "runtime/runtime.h"
#include "runtime/wall_ms.h"

namespace orrery {
namespace {

constexpr TunableDuration kRound("timeout.pd.round", seconds(1), milliseconds(50));
/// A store that was not heard for longer founds nothing, and another life of it may register.
constexpr Duration kAliveFor = seconds(5);
constexpr Duration kAskAgain = milliseconds(20);
/// The present gains on the majority's calendar by this part of the time that passes,
constexpr uint64_t kHastePart = 8;
/// and waits for it by this part, which lengthens every TTL meanwhile.
constexpr uint64_t kDelayPart = 25;
constexpr uint64_t kRebaseMs = 1000;
constexpr TunableDuration kConfirmTimeout("timeout.pd.confirmation", seconds(2), milliseconds(2));

void NoteFinished(Runtime& runtime, const Operator& what) {
  if (!what.moves_load) return;
  if (what.steps.front().kind == Step::Kind::kSplit) {
    ORRERY_PROBE(runtime.probes, "pd.hot.split");
  } else {
    ORRERY_PROBE(runtime.probes, "pd.hot.moved");
  }
  ORRERY_LOG(runtime.log, LogLevel::kInfo, "pd", "region {} {}; done: {}", ToString(what.region), what.reason,
             ToString(what.steps));
}

/// A later leader may remove a store on which the log shows no replica, so only a recorded replica gets a vote. An
/// earlier replica on the same store does not count, because the record of its removal may still follow.
bool AwaitsRecord(const std::optional<Instruction>& instruction, const Region& region, const PdState& state) {
  if (!instruction || instruction->step.kind != Step::Kind::kPromote) return false;
  const StoreId store = instruction->step.store.store;
  const Region* recorded = state.regions().Find(region.id);
  const RegionMember* known = recorded == nullptr ? nullptr : recorded->MemberOn(store);
  const RegionMember* learner = region.MemberOn(store);
  return known == nullptr || learner == nullptr || known->peer != learner->peer;
}

/// A removed store has none once another store uses it, so that nobody dials it there.
std::vector<StoreAddress> AddressesOf(const PdState& state) {
  std::set<std::string_view> in_use;
  for (const auto& [id, store] : state.stores()) {
    if (store.state != StoreState::kTombstone) in_use.insert(store.address);
  }
  std::vector<StoreAddress> stores;
  for (const auto& [id, store] : state.stores()) {
    const bool is_taken = store.state == StoreState::kTombstone && in_use.contains(store.address);
    stores.push_back({.store = id, .address = is_taken ? std::string() : store.address});
  }
  return stores;
}

}  // namespace

StoreCondition ConditionOf(const StoreView& store, const PdConfig& config) {
  switch (store.record.state) {
    case StoreState::kDraining: return StoreCondition::kDraining;
    case StoreState::kTombstone: return StoreCondition::kTombstone;
    case StoreState::kUp: break;
  }
  if (store.silent >= config.down_after) return StoreCondition::kDown;
  return store.silent >= kAliveFor ? StoreCondition::kSilent : StoreCondition::kUp;
}

std::string StateName(const StoreView& store, const PdConfig& config) {
  return std::string(StoreConditionName(ConditionOf(store, config)));
}

Status PdLeader::NotLeading() {
  return Status(StatusCode::kNotLeader, "this process does not lead the placement driver");
}

PdLeader::PdLeader(Runtime& runtime, const Facts& facts, StateOf state_of, ReadClocks read_clocks)
    : runtime_(runtime),
      facts_(facts),
      state_of_(std::move(state_of)),
      read_clocks_(std::move(read_clocks)),
      started_(runtime.clock.Now()) {}

PdLeader::~PdLeader() = default;

void PdLeader::OnLeadershipBegins(Leadership& leadership) {
  ORRERY_ASSERT(leadership.region().id == kPdRegion);
  leadership_ = &leadership;
  const PdState& state = state_of_();
  if (!state.cluster().founding.empty()) ORRERY_PROBE(runtime_.probes, "pd.taken_over");
  coordinator_.emplace(state, runtime_.clock.Now());
  coordinator_->set_split_bytes(facts_.split_bytes);
  timestamps_.Begin(leadership.term(), state.timestamps_below_ms());
  // This process's own calendar counts only where it lies within what the log allows already.
  knows_time_ = CalendarMs() >= GivenMs(state) && CalendarMs() < state.timestamps_below_ms();
  time_ = {.at = runtime_.clock.Now(), .ms = knows_time_ ? CalendarMs() : GivenMs(state)};
  calendar_.reset();
  BeginEra(state);
  ids_.Begin(state.ids_below());
  coordinator_->set_load_window(facts_.load_window);
  RaiseLimits();
  loop_ = runtime_.domain.Spawn({"placement driver", leadership.term().value()}, [this] { Run(); });
  clocks_ = runtime_.domain.Spawn({"majority clock", leadership.term().value()}, [this] { FollowMajorityClock(); });
}

void PdLeader::OnLeadershipEnds(RegionId) {
  leadership_ = nullptr;
  loop_.Reset();
  clocks_.Reset();
  timestamps_.End();
  ids_.End();
  coordinator_.reset();
  limits_.NotifyAll();
}

uint64_t PdLeader::CalendarMs() const {
  return WallMs(runtime_.clock);
}

/// By the clock that is never set, from the majority's calendar of when the leadership began. Had the time to follow a
/// calendar that is set, no lock would expire for an hour, or every session would at once. It only nears it. A
/// calendar that no majority agrees on may be a single clock that is behind, so it slows nothing down.
uint64_t PdLeader::PresentMs() const {
  const auto passed = static_cast<uint64_t>((runtime_.clock.Now() - time_.at) / milliseconds(1));
  const uint64_t by_clock = time_.ms + passed;
  const uint64_t calendar = MajorityMs();
  const uint64_t behind = calendar > by_clock ? calendar - by_clock : 0;
  const uint64_t ahead = calendar_ && calendar_->agreed && by_clock > calendar ? by_clock - calendar : 0;
  const uint64_t present = by_clock + std::min(behind, passed / kHastePart) - std::min(ahead, passed / kDelayPart);
  if (passed >= kRebaseMs) time_ = {.at = time_.at + milliseconds(static_cast<int64_t>(passed)), .ms = present};
  return present;
}

uint64_t PdLeader::GivenMs(const PdState& state) {
  const uint64_t below = state.timestamps_below_ms();
  return below > TimestampOracle::kWindowMs ? below - TimestampOracle::kWindowMs : below;
}

/// Rounds of the planner, for as long as the leadership lasts.
void PdLeader::Run() {
  while (true) {
    const auto initialise = [this](const PdState& state) {
      return DecideInitialise(state, facts_.cluster, facts_.replicas, facts_.config);
    };
    Decide(initialise, Basis::kLocalState).IgnoreError();  // The next round tries again, or who leads next.
    RecordEra().IgnoreError();
    RecordAgreement().IgnoreError();
    RaiseLimits();
    FoundFirstRegions();
    if (facts_.plans) coordinator_->Tick(runtime_.clock.Now());
    runtime_.scheduler.SleepFor(kRound.Get());
  }
}

/// Once enough stores are alive. Suspends, unless it is done already.
void PdLeader::FoundFirstRegions() {
  if (!state_of_().cluster().founding.empty()) return;
  const Status founded =
      Decide([this](const PdState& state) { return DecideFounding(state, Alive()); }, Basis::kLocalState);
  if (founded.ok()) ORRERY_LOG(runtime_.log, LogLevel::kInfo, "pd", "the first regions have their founders");
}

std::vector<StoreLife> PdLeader::Alive() const {
  std::vector<StoreLife> alive;
  for (const auto& [id, store] : coordinator_->view().stores()) {
    if (store.silent < kAliveFor && store.report.life == store.record.life) alive.push_back(store.record.life);
  }
  return alive;
}

Status PdLeader::Propose(const PdCommand& command) {
  if (!leads()) return NotLeading();
  Promise<ApplyOutcome> promise;
  Future<ApplyOutcome> future = promise.GetFuture();
  leadership_->Propose(EncodePdCommand(command), [promise = std::move(promise)](Result<ApplyOutcome> outcome) mutable {
    promise.Set(std::move(outcome));
  });
  ORRERY_ASSIGN_OR_RETURN(const ApplyOutcome outcome, future.Get());
  if (outcome.code != StatusCode::kOk) return Status(outcome.code, "something else was decided first");
  if (leads()) coordinator_->Learn(state_of_());
  return Status::Ok();
}

Status PdLeader::ConfirmLeadership() const {
  if (!leads()) return NotLeading();
  const Deadline deadline = Deadline::After(runtime_.clock.Now(), kConfirmTimeout.Get());
  const Status confirmed = AwaitConfirmation(*leadership_, deadline);
  // A full queue of reads says nothing about who leads.
  return confirmed.ok() || confirmed.code() == StatusCode::kBusy ? confirmed : NotLeading();
}

Status PdLeader::Decide(const Decision& decision, Basis basis) {
  const MutexLock lock(deciding_);
  while (true) {
    if (!leads()) return NotLeading();
    const Result<PdCommand> command = decision(state_of_());
    if (!command.ok() || command->records.empty()) {
      if (basis == Basis::kConfirmedState) ORRERY_RETURN_IF_ERROR(ConfirmLeadership());
      return command.status();
    }
    if (basis == Basis::kAppliedLog) {
      basis = Basis::kLocalState;
      // A command that changes nothing.
      ORRERY_RETURN_IF_ERROR(Propose(PdCommand{.decided_on = std::nullopt, .records = {TimestampsBelow()}}));
      continue;
    }
    const Status proposed = Propose(*command);
    if (proposed.ok()) ChangeScope::NoteChange();
    if (proposed.code() != StatusCode::kConflict) return proposed;
    ORRERY_PROBE(runtime_.probes, "pd.decided_again");
  }
}

/// Asks for new limits of timestamps and ids where they are needed. Does not suspend.
void PdLeader::RaiseLimits() {
  const auto propose = [this](PdRecord record, std::function<void(bool)> told) {
    leadership_->Propose(EncodePdCommand(PdCommand{.decided_on = std::nullopt, .records = {std::move(record)}}),
                         [this, told = std::move(told)](Result<ApplyOutcome> outcome) {
                           const bool ok = outcome.ok() && outcome->code == StatusCode::kOk;
                           told(ok);
                           if (!ok) return;  // Those who wait ask again after a moment.
                           ++limits_heard_;
                           limits_.NotifyAll();
                         });
  };
  if (const std::optional<uint64_t> below = knows_time_ ? timestamps_.NextLimit(PresentMs()) : std::nullopt) {
    propose(TimestampsBelow{*below},
            [this, below = *below](bool ok) { ok ? timestamps_.OnLimit(below) : timestamps_.OnLimitRefused(); });
  }
  if (const std::optional<uint64_t> below = ids_.NextLimit()) {
    propose(IdsBelow{*below}, [this, below = *below](bool ok) { ok ? ids_.OnLimit(below) : ids_.OnLimitRefused(); });
  }
}

/// Waits until a limit that was asked for is in the log, or for a moment: it may be refused at once, for as long as the
/// disk stands still, and two who woke each other to ask again would never let go of the loop.
Status PdLeader::AwaitLimit(Deadline deadline) {
  const uint64_t heard = limits_heard_;
  const Deadline moment = deadline.Earlier(Deadline::After(runtime_.clock.Now(), kAskAgain));
  if (limits_.AwaitUntil(moment, [&] { return limits_heard_ != heard || !leads(); })) return Status::Ok();
  if (!deadline.PassedAt(runtime_.clock.Now())) return Status::Ok();
  return Status(StatusCode::kTimeout,
                "the placement driver's log did not take a new limit in time, or too many timestamps are asked for");
}

Result<Timestamp> PdLeader::Timestamps(uint32_t count, Deadline deadline) {
  while (true) {
    if (!leads()) return NotLeading();
    const Result<TimestampBatch> batch = timestamps_.Take(count, PresentMs());
    RaiseLimits();
    if (batch.code() == StatusCode::kBusy) {
      ORRERY_RETURN_IF_ERROR(AwaitLimit(deadline));
      continue;
    }
    ORRERY_RETURN_IF_ERROR(batch.status());
    // A successor may have begun already: it counts only if this leadership lasted until after it was taken.
    ORRERY_RETURN_IF_ERROR(AwaitConfirmation(*leadership_, deadline));
    if (!leads() || leadership_->term() != batch->term) return NotLeading();
    timestamps_given_ += count;
    return batch->last;
  }
}

Result<uint64_t> PdLeader::Ids(uint32_t count) {
  const Deadline deadline = Deadline::After(runtime_.clock.Now(), seconds(5));
  while (true) {
    if (!leads()) return NotLeading();
    const Result<uint64_t> first = ids_.Take(count);
    RaiseLimits();
    if (first.code() != StatusCode::kBusy) return first;
    ORRERY_RETURN_IF_ERROR(AwaitLimit(deadline));
  }
}

Result<StoreOrders> PdLeader::Hear(const StoreReport& report) {
  if (!leads()) return NotLeading();
  ORRERY_RETURN_IF_ERROR(coordinator_->HearStore(report));
  if (facts_.eager_start) FoundFirstRegions();
  if (!leads()) return NotLeading();
  const PdState& state = state_of_();
  // No later timestamp is smaller, whoever gives it out: so it needs no confirmation.
  const Result<TimestampBatch> now = timestamps_.Take(1, PresentMs());
  StoreOrders orders{.found = FoundedBy(state, report.life),
                     .stores = AddressesOf(state),
                     .clock_ms = std::max(GivenMs(state), now.ok() ? PhysicalMs(now->last) : 0),
                     .term = leadership_->term(),
                     .wanted = {},
                     .drivers = {}};
  for (const RegionMember& member : leadership_->region().members) {
    if (!member.learner) orders.drivers.push_back(member.life.store);
  }
  for (const auto& [region, course] : coordinator_->operators().under_way()) {
    const RegionReport* known = coordinator_->view().regions().Find(region);
    const RegionMember* leader = known == nullptr ? nullptr : known->Leader();
    if (leader != nullptr && leader->life == report.life) orders.wanted.push_back(region);
  }
  return orders;
}

Result<std::optional<Instruction>> PdLeader::Hear(RegionReport report) {
  if (!leads()) return NotLeading();
  const Operators& operators = coordinator_->operators();
  const uint64_t finished = operators.ended(Operators::End::kFinished);
  const Region region = report.region;
  Result<std::optional<Instruction>> instruction = coordinator_->HearRegion(std::move(report), runtime_.clock.Now());
  if (instruction.ok()) RecordRegion(region);
  if (instruction.ok() && AwaitsRecord(*instruction, region, state_of_())) {
    // The step before changes nothing now, but any instruction makes the region report again soon.
    (*instruction)->step = AddLearner((*instruction)->step.store);
  }
  if (operators.ended(Operators::End::kFinished) > finished) {
    NoteFinished(runtime_, operators.history().back().course.what);
  }
  return instruction;
}

/// Does not suspend. If the record is lost, the next report brings it again, or RemoveStore does.
void PdLeader::RecordRegion(const Region& region) {
  if (state_of_().regions().Judge(region) != RegionMap<Region>::News::kNew) return;
  if (runtime_.probes.Buggify("pd.region_record_refused", 0.5)) return;  // Legal: a full log refuses it too.
  const std::tuple key(region.id, region.epoch.version, region.epoch.conf_version);
  if (!recording_.insert(key).second) return;
  leadership_->Propose(EncodePdCommand(PdCommand{.decided_on = std::nullopt, .records = {region}}),
                       [this, key](const Result<ApplyOutcome>&) { recording_.erase(key); });
}

Status PdLeader::DrainStore(StoreId store) {
  return Decide([store](const PdState& state) { return orrery::DecideDrain(state, store); });
}

Status PdLeader::KeepStore(StoreId store) {
  return Decide([store](const PdState& state) { return orrery::DecideKeep(state, store); });
}

Status PdLeader::RemoveStore(StoreId store) {
  if (!leads()) return NotLeading();
  if (leadership_->region().MemberOn(store) != nullptr) {
    return Status(StatusCode::kConflict, "the process of store " + ToString(store) +
                                             " holds the placement driver: take it away first, with " +
                                             (facts_.moves_members ? "ctl store drain --wait" : "ctl member"));
  }
  // A region whose record was refused by the log does not report again while it sleeps.
  const auto unrecorded = [this](const PdState& state) {
    constexpr TunableSize kRecordsMax("size.pd.late_records", 256);
    PdCommand command{.decided_on = std::nullopt, .records = {}};
    for (const auto& [id, report] : coordinator_->view().regions().by_id()) {
      if (state.regions().Judge(report.region) != RegionMap<Region>::News::kNew) continue;
      ORRERY_PROBE(runtime_.probes, "pd.regions_recorded_late");
      command.records.emplace_back(report.region);
      if (kRecordsMax.ReachedBy(command.records.size())) break;
    }
    return command;
  };
  ORRERY_RETURN_IF_ERROR(Decide(unrecorded, Basis::kLocalState));
  return Decide([this, store](const PdState& state) -> Result<PdCommand> {
    ORRERY_ASSIGN_OR_RETURN(PdCommand command, orrery::DecideRemove(state, store));
    if (command.records.empty()) return command;
    const DrainProgress left = DrainProgressOf(coordinator_->view(), {}, store);
    if (left.replicas == 0) return command;
    return Status(StatusCode::kUnavailable,
                  "store " + ToString(store) + " is not known to be empty: " + left.blocked.at(0));
  });
}

namespace {

/// What the regions say that a store has. What it said of itself last is out of date once it is silent.
struct Share {
  uint32_t replicas = 0;
  uint32_t leaders = 0;
};

std::map<StoreId, Share> SharesOf(const ClusterView& view) {
  std::map<StoreId, Share> shares;
  for (const auto& [id, report] : view.regions().by_id()) {
    for (const RegionMember& member : report.region.members) ++shares[member.life.store].replicas;
    if (const RegionMember* leader = report.Leader(); leader != nullptr) ++shares[leader->life.store].leaders;
  }
  // Whoever sees a draining store without replicas may stop it, so the count is the one that a removal waits for.
  for (const auto& [id, store] : view.stores()) {
    if (shares[id].replicas == 0) shares[id].replicas = DrainProgressOf(view, {}, id).replicas;
  }
  return shares;
}

}  // namespace

Result<PdOverview> PdLeader::Overview() const {
  if (!leads()) return NotLeading();
  const ClusterView& view = coordinator_->view();
  std::map<StoreId, Share> shares = SharesOf(view);
  PdOverview overview{.replicas = view.replicas(), .stores = {}, .regions = {}};
  for (const auto& [id, store] : view.stores()) {
    overview.stores.push_back(StoreOverview{.store = id,
                                            .address = store.record.address,
                                            .state = StateName(store, view.config()),
                                            .replicas = shares[id].replicas,
                                            .leaders = shares[id].leaders,
                                            .capacity_bytes = store.report.capacity_bytes,
                                            .free_bytes = store.report.free_bytes});
  }
  view.regions().VisitFrom("", [&](const RegionReport& report) {
    const RegionMember* leader = report.Leader();
    const auto course = coordinator_->operators().under_way().find(report.region.id);
    const bool busy = course != coordinator_->operators().under_way().end();
    overview.regions.push_back(RegionOverview{.region = report.region,
                                              .leader = leader == nullptr ? StoreId() : leader->life.store,
                                              .size_bytes = report.size_bytes,
                                              .doing = busy ? ToString(course->second.what.steps) : std::string()});
    return true;
  });
  return overview;
}

std::vector<std::pair<Region, StoreId>> PdLeader::RegionsIn(ByteView begin, ByteView end) const {
  std::vector<std::pair<Region, StoreId>> regions;
  if (!leads()) return regions;
  coordinator_->view().regions().VisitFrom(begin, [&](const RegionReport& report) {
    if (!RangesOverlap(report.region.begin, report.region.end, begin, end)) return false;
    const RegionMember* leader = report.Leader();
    regions.emplace_back(report.region, leader == nullptr ? StoreId() : leader->life.store);
    return true;
  });
  return regions;
}

}  // namespace orrery
