#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "api/pd_admin_api.h"
#include "pd/coordinator.h"
#include "pd/decisions.h"
#include "pd/id_pool.h"
#include "pd/pd_state.h"
#include "pd/timestamp_oracle.h"
#include "raft/region/leadership.h"
#include "runtime/fiber/mutex.h"
#include "runtime/fiber/task.h"
#include "runtime/fiber/wait_queue.h"

namespace orrery {

struct Runtime;

/// The placement driver at work, while this process leads it: decides on the applied state, proposes, and tells stores
/// what to do. What it has heard ends with the leadership. Owned by the node; hears of the leadership of kPdRegion from
/// the store's loop.
///
/// All functions that return a Result or a Status suspend; kNotLeader, kBusy and kUnknownOutcome (the leadership was
/// lost before the outcome was known) besides what they name.
class PdLeader final : public LeadershipListener {
 public:
  /// Finds the applied state of this process's replica.
  using StateOf = std::function<const PdState&()>;

  /// What a new cluster begins with.
  struct Facts {
    ClusterId cluster;
    uint32_t replicas = 3;
    bool plans = true;        ///< False: somebody else sees to replicas and leaders.
    bool eager_start = true;  ///< As in StoreOptions.
    PdConfig config = {};     ///< What a new cluster is founded with.
  };

  PdLeader(Runtime& runtime, const Facts& facts, StateOf state_of);
  ~PdLeader() override;

  void OnLeadershipBegins(Leadership& leadership) override;
  void OnRegionChanged(const Region&) override {}
  void OnLeadershipEnds(RegionId region) override;

  bool leads() const { return leadership_ != nullptr; }
  /// What it believes and does; null while it does not lead. Dies with the next suspension.
  const Coordinator* coordinator() const { return coordinator_ ? &*coordinator_ : nullptr; }
  uint64_t timestamps_given() const { return timestamps_given_; }

  Status Register(const Registration& store);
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

  // For people: pd_leader_admin.cc, and api/pd_admin_api.h for what is meant.
  /// The operator that does it; 0 if nothing has to be done. kNotFound, kConflict and kInvalidArgument name what is
  /// wrong with the wish; kAlreadyExists: something as urgent is being done about the region.
  Result<uint64_t> ChangeRegion(const RegionWish& wish);
  Status CancelOperator(RegionId region);
  Result<OperatorList> ListOperators() const;
  Result<Sentences> WhyRegion(RegionId region) const;
  Result<StoreDetail> ShowStore(StoreId store) const;
  /// This and ListKeyspaces are linearizable, and suspend unless the leader holds its lease.
  Result<GcOverview> ShowGc();
  Result<GcOverview> OrderService(const ServiceOrder& order);
  Result<GcOverview> RaiseGcSafePoint(Timestamp wanted);
  /// For the cluster's own collector, which tries again anyway: Ok does not prove that this process still leads.
  /// Requires: timestamps have reached `wanted`.
  Status TryRaiseGcSafePoint(Timestamp wanted);
  Result<KeyspaceList> ListKeyspaces() const;
  Result<KeyspaceList> CreateKeyspace(const std::string& name);

  /// What is known of the regions that have a key in [begin, end), by key; empty where this process does not lead.
  std::vector<std::pair<Region, StoreId>> RegionsIn(ByteView begin, ByteView end) const;

 private:
  using Decision = std::function<Result<PdCommand>(const PdState&)>;

  /// What a refusal, or a decision that changes nothing, rests on. Neither passes through the log.
  enum class Basis : uint8_t {
    kLocalState,      ///< It may be that of a deposed leader: for callers that repeat their request anyway.
    kConfirmedState,  ///< The leadership is confirmed first.
  };

  /// Decides and proposes until nobody else decided in between.
  Status Decide(const Decision& decision, Basis basis = Basis::kConfirmedState);
  /// Ok if no successor had begun when it was called, so the state read before was current; else kNotLeader. Suspends
  /// unless the leader holds its lease.
  Status ConfirmLeadership() const;
  Status Propose(const PdCommand& command);
  void Run();
  void FoundFirstRegions();
  std::vector<StoreLife> Alive() const;
  uint64_t CalendarMs() const;
  uint64_t PresentMs();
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
  Leadership* leadership_ = nullptr;
  std::optional<Coordinator> coordinator_;
  TimestampOracle timestamps_;
  /// The present when it was last written down, by the clock that is never set.
  struct KnownMs {
    Instant at;
    uint64_t ms = 0;
  } time_;
  uint64_t timestamps_given_ = 0;
  IdPool ids_;
  Mutex deciding_;
  Condition limits_{"placement driver: limits"};
  uint64_t limits_heard_ = 0;
  Task loop_;
};

StoreCondition ConditionOf(const StoreView& store, const PdConfig& config);
/// The name of that.
std::string StateName(const StoreView& store, const PdConfig& config);

}  // namespace orrery
