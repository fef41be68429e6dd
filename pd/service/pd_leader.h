#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <tuple>

#include "api/pd/pd_admin_api.h"
#include "pd/coordinator.h"
#include "pd/decisions.h"
#include "pd/id_pool.h"
#include "pd/service/majority_clock.h"
#include "pd/settings_agreement.h"
#include "pd/state/pd_state.h"
#include "pd/timestamp_oracle.h"
#include "raft/region/leadership.h"
#include "runtime/fiber/mutex.h"
#include "runtime/fiber/task.h"
#include "runtime/fiber/wait_queue.h"

namespace accesspb {
class ChangeRequest;
class ChangeResponse;
class FetchRequest;
class FetchResponse;
}  // namespace accesspb

namespace orrery {

struct Runtime;

/// The placement driver at work, while this process leads it: decides on the applied state, proposes, and tells stores
/// what to do. What it has heard ends with the leadership. Owned by the node; hears of the leadership of kPdRegion from
/// the store's loop.
///
/// All functions that return a Result or a Status suspend; kNotLeader, kBusy and kUnknownOutcome (the leadership was
/// lost before the outcome was known) besides what they name. Each change is noted in the fiber's ChangeScope, so that
/// the dispatcher reports a failure after it as an unknown outcome.
class PdLeader final : public LeadershipListener {
 public:
  /// Finds the applied state of this process's replica.
  using StateOf = std::function<const PdState&()>;
  /// As MajorityClock::Read.
  using ReadClocks = std::function<std::optional<ClockReading>(const std::set<StoreId>& voters, bool waits_for_all)>;

  /// What a new cluster begins with.
  struct Facts {
    ClusterId cluster;
    uint32_t replicas = 3;
    bool plans = true;                          ///< False: somebody else sees to replicas and leaders.
    bool eager_start = true;                    ///< As in StoreOptions.
    PdConfig config = {};                       ///< What a new cluster is founded with.
    uint64_t split_bytes = kDefaultSplitBytes;  ///< As in PlacementConfig.
    Duration load_window = seconds(10);         ///< As in StoreOptions.
    bool moves_members = false;                 ///< A drain also takes the placement driver off a store.
  };

  PdLeader(Runtime& runtime, const Facts& facts, StateOf state_of, ReadClocks read_clocks);
  ~PdLeader() override;

  void OnLeadershipBegins(Leadership& leadership) override;
  void OnRegionChanged(const Region&) override {}
  void OnLeadershipEnds(RegionId region) override;

  bool leads() const { return leadership_ != nullptr; }
  /// Invalid while it does not lead.
  Term term() const { return leads() ? leadership_->term() : Term(); }
  /// What it believes and does; null while it does not lead. Dies with the next suspension.
  const Coordinator* coordinator() const { return coordinator_ ? &*coordinator_ : nullptr; }
  /// The applied state, which may be that of a deposed leader; null while it does not lead. Dies with the next
  /// suspension.
  const PdState* led_state() const { return leads() ? &state_of_() : nullptr; }
  uint64_t timestamps_given() const { return timestamps_given_; }

  // pd_leader_cluster.cc
  /// What a store says beside its Registration. The defaults stand for release 00001bd, which says nothing.
  struct StoreProgram {
    uint32_t version_max = kFirstClusterVersion;
    uint32_t prepared_version = kFirstClusterVersion;
    uint32_t replicas = 0;    ///< Of data regions.
    bool is_founder = false;  ///< `ctl init` has adopted this directory.
    StoreOrigin origin = {};
    bool insists = false;  ///< The origin of the id's earlier directory does not matter.
  };
  /// 0 once the store is registered; else the version that it must prepare first. Errors of DecideRegister,
  /// CheckStoreVersion, CheckOrigin and CheckAdmitted, and kConflict for an unknown store that holds replicas, or a
  /// founder that was replaced.
  Result<uint32_t> Register(const Registration& store, const StoreProgram& program);
  /// Errors of DecideVersion; kVersionMismatch. `processes` has the settings of those that have told them.
  Status FinalizeVersion(uint32_t version, const std::vector<StoreLife>& prepared,
                         const std::vector<ProcessRecord>& processes = {});
  /// Judges and records the settings of a process, as DecideAdmission does, and sets `verdict`. Returns the cluster's.
  /// Linearizable.
  Result<SettingMap> Admit(const ProcessRecord& applicant, Status& verdict);
  /// Takes new values for those of Facts. Does not suspend.
  void Reconfigure(uint64_t split_bytes, bool moves_members);
  /// How far the timestamps are ahead of the majority's clocks; 0 if they are not, or these are unknown. Does not
  /// suspend.
  uint64_t LeadMs() const;
  /// Carries the cluster's time ahead, for good: later timestamps are of `ms` since 1970 at least. Returns one.
  /// kInvalidArgument: that is over ten years ahead. kTimeout.
  Result<uint64_t> AdvanceTime(uint64_t ms, Deadline deadline);
  struct SettingsView {
    SettingMap settings;
    LogIndex revision;
    bool outdated = false;  ///< Nothing was changed, because the request named another revision.
  };
  /// Linearizable; without `changes` it only reads. Errors of DecideSettings.
  Result<SettingsView> ChangeSettings(const std::map<std::string, std::string>& changes, LogIndex revision);

  // pd_leader_access.cc
  /// A snapshot that it returns is linearizable.
  Result<accesspb::FetchResponse> FetchAccess(const accesspb::FetchRequest& known) const;
  /// Errors of DecideAccess. `caller` is for the audit log.
  Result<accesspb::ChangeResponse> ChangeAccess(const accesspb::ChangeRequest& request, const std::string& caller);

  // pd_leader_history.cc
  /// Linearizable, as the next. kTimeout.
  Result<MomentVerdict> JudgeMoment(const Moment& moment, Deadline deadline);
  /// kInvalidArgument with Feature::kOwnedKeyspaces if a number below the highest one is unused.
  Result<KeyspaceLives> ListKeyspaceLives(Timestamp since) const;
  /// Linearizable. kVersionMismatch without Feature::kOwnedKeyspaces.
  Result<KeyspaceHistory> ListKeyspaceHistory(Timestamp since) const;
  /// etcd's next revision follows from the present time. Does nothing without Feature::kHistories. kTimeout.
  Status SkipRevisions(Deadline deadline);

  Result<StoreOrders> Hear(const StoreReport& report);
  Result<std::optional<Instruction>> Hear(RegionReport report);
  /// The last of `count` timestamps in a row.
  Result<Timestamp> Timestamps(uint32_t count, Deadline deadline);
  /// The first of `count` ids in a row.
  Result<uint64_t> Ids(uint32_t count);
  Status DrainStore(StoreId store);
  Status KeepStore(StoreId store);
  Status RemoveStore(StoreId store);
  Result<PdOverview> Overview() const;

  // For people: pd_leader_admin.cc, and api/pd/pd_admin_api.h for what is meant.
  /// The operator that does it; 0 if nothing has to be done. kNotFound, kConflict and kInvalidArgument name what is
  /// wrong with the wish; kAlreadyExists: something as urgent is being done about the region.
  Result<uint64_t> ChangeRegion(const RegionWish& wish);
  Status CancelOperator(RegionId region);
  Result<OperatorList> ListOperators() const;
  Result<Sentences> WhyRegion(RegionId region) const;
  Result<StoreDetail> ShowStore(StoreId store) const;
  /// This and ListKeyspaces are linearizable, and suspend unless the leader holds its lease.
  Result<GcOverview> ShowGc();
  Result<GcOverview> ShowNewestFollower();
  Result<GcOverview> OrderService(const ServiceOrder& order);
  Result<GcOverview> RaiseGcSafePoint(Timestamp wanted);
  /// For the cluster's own collector, which tries again anyway: Ok does not prove that this process still leads.
  /// Requires: timestamps have reached `wanted`.
  Status TryRaiseGcSafePoint(Timestamp wanted);
  Result<KeyspaceList> ListKeyspaces() const;
  /// Errors of DecideKeyspace. KeyspaceKeeper chooses the number.
  Result<KeyspaceList> CreateKeyspace(const KeyspaceOverview& wanted, Deadline deadline);
  /// Only its name: the caller erases the data. Errors of DecideKeyspaceDeletion.
  Result<KeyspaceList> DeleteKeyspace(const KeyspaceOverview& keyspace, Deadline deadline);
  /// Errors of DecideKeyspaceDeletionBegins. KeyspaceKeeper does the rest.
  Status BeginKeyspaceDeletion(const KeyspaceOverview& keyspace);
  /// Linearizable. It leaves the deletions' progress unset.
  Result<KeyspaceDeletions> ListKeyspaceDeletions() const;

  /// What is known of the regions that have a key in [begin, end), by key; empty where this process does not lead.
  std::vector<std::pair<Region, StoreId>> RegionsIn(ByteView begin, ByteView end) const;

 private:
  using Decision = std::function<Result<PdCommand>(const PdState&)>;

  /// What a refusal, or a decision that changes nothing, rests on. Neither passes through the log.
  enum class Basis : uint8_t {
    kLocalState,      ///< It may be that of a deposed leader: for callers that repeat their request anyway.
    kConfirmedState,  ///< The leadership is confirmed first.
    kAppliedLog,      ///< As kLocalState, and a change is decided again once all that was proposed before is applied.
  };

  /// Decides and proposes until nobody else decided in between. Decisions take turns, so a repeated request adds
  /// nothing to a slow log: it waits for the first, and then finds its work done.
  Status Decide(const Decision& decision, Basis basis = Basis::kConfirmedState);
  /// Ok if no successor had begun when it was called, so the state read before was current; else kNotLeader. kBusy:
  /// too many reads are waiting. Suspends unless the leader holds its lease.
  Status ConfirmLeadership() const;
  /// For Decide alone.
  Status Propose(const PdCommand& command);
  void RecordRegion(const Region& region);
  void Run();
  /// Does not suspend.
  void BeginEra(const PdState& state);
  Status RecordEra();
  void FoundFirstRegions();
  Status RecordAgreement();
  std::vector<StoreLife> Alive() const;
  uint64_t CalendarMs() const;
  uint64_t MajorityMs() const;
  void FollowMajorityClock();
  uint64_t PresentMs() const;
  /// A time that the placement driver's timestamps have surely reached.
  static uint64_t GivenMs(const PdState& state);
  /// A time that no timestamp given out so far has passed.
  uint64_t LatestMs(const PdState& state);
  static Status NotLeading();
  void RaiseLimits();
  Status AwaitLimit(Deadline deadline);

  Runtime& runtime_;
  Facts facts_;
  StateOf state_of_;
  ReadClocks read_clocks_;
  Leadership* leadership_ = nullptr;
  std::optional<Coordinator> coordinator_;
  TimestampOracle timestamps_;
  /// The present when it was last written down, by the clock that is never set.
  mutable struct KnownMs {
    Instant at;
    uint64_t ms = 0;
  } time_;
  bool knows_time_ = false;  ///< Until then no timestamp is given out.
  std::optional<ClockReading> calendar_;
  uint64_t timestamps_given_ = 0;
  Instant started_;
  Era era_;                     ///< Of the present leadership. It may not be recorded yet.
  uint64_t cold_start_ms_ = 0;  ///< As ColdStartMs, when that began.
  IdPool ids_;
  Mutex deciding_;
  std::set<std::tuple<RegionId, uint64_t, uint64_t>> recording_;  ///< Ids and epochs of region records in flight.
  Condition limits_{"placement driver: limits"};
  uint64_t limits_heard_ = 0;
  Task loop_;
  Task clocks_;
};

StoreCondition ConditionOf(const StoreView& store, const PdConfig& config);
/// The name of that.
std::string StateName(const StoreView& store, const PdConfig& config);

}  // namespace orrery
