#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "faults/decisions/subjects.h"
#include "server/health/rebuild_rules.h"

// When a store may stop, give up its damaged data, delete its quarantine, or lose its id to a joining process. The
// check counts voters in the cluster that it has drawn. The rules see only what the stores would report of it.

namespace orrery::faults::decisions {
namespace {

class DrawnSurvey {
 public:
  explicit DrawnSurvey(Trial& trial) : trial_(trial), random_(trial.random) {
    trouble_ = random_.Chance(0.6) ? 0.02 : 0.12;
    findings_.has_pd = true;
    findings_.replicas = random_.Chance(0.6) ? 3 : 5;
    for (uint64_t id = 1, count = 3 + random_.Below(5); id <= count; ++id) AddStore(id);
    for (uint64_t left = 2 + random_.Below(3); left > 0; --left) AddGroup();
  }

  void Check() {
    const bool all_are_led = std::ranges::all_of(groups_, &Group::is_led);
    bool has_next = false;
    for (const auto& [id, store] : stores_) {
      const StoreId named(id);
      trial_.Note(fmt::format("the rules are asked about store {}", id));
      for (const Departure why : {Departure::kStop, Departure::kRebuild, Departure::kFailure}) {
        const bool may_leave = KeepsMajorities(id, why);
        ORRERY_ASSERT(IsDispensable(findings_, named, why) == (all_are_led && may_leave));
        // A region without a leader may or may not be an obstacle for the stores outside it.
        const bool is_allowed = ObstaclesToStopping(findings_, named, why).empty();
        if (all_are_led || (store.answers && !may_leave)) ORRERY_ASSERT(is_allowed == may_leave);
        trial_.Saw(may_leave ? "may leave" : "is needed");
        if (may_leave != KeepsMajorities(id, Departure::kFailure)) trial_.Saw("another store may leave first");
      }
      const bool may_rebuild = all_are_led && KeepsMajorities(id, Departure::kRebuild);
      const bool another_is_maintained = std::ranges::any_of(stores_, [self = id](const auto& other) {
        return other.first != self && other.second.answers && other.second.is_maintained;
      });
      ORRERY_ASSERT(AwaitsMaintenance(findings_, named) == (another_is_maintained && !may_rebuild));
      const bool is_ready = store.answers && store.is_damaged && store.rebuilds && may_rebuild;
      ORRERY_ASSERT(IsNextToRebuild(findings_, named) == (is_ready && !has_next));
      if (is_ready) trial_.Saw(std::exchange(has_next, true) ? "waits for its turn" : "is next");
      CheckQuarantine(id, all_are_led);
    }
    if (all_are_led) CheckHiddenRegion();
  }

 private:
  static constexpr Incarnation kPresentDisk{2};

  struct Store {
    bool answers = true;
    bool is_damaged = false;
    bool rebuilds = false;
    bool has_postponed = false;
    bool is_maintained = false;
  };
  struct Group {
    bool is_pd = false;
    bool is_led = false;
    bool is_joint = false;
    std::set<uint64_t> voters = {};
    std::set<uint64_t> current = {};  ///< The voters that answer, have kept their disks, and are caught up.
  };

  void AddStore(uint64_t id) {
    const Store& store = stores_[id] = {.answers = !random_.Chance(trouble_),
                                        .is_damaged = random_.Chance(0.3),
                                        .rebuilds = random_.Chance(0.7),
                                        .has_postponed = random_.Chance(0.3),
                                        .is_maintained = random_.Chance(0.15)};
    trial_.Note(fmt::format("store {}: answers {}, damaged {}, rebuilds {}, has postponed that {}, in maintenance {}",
                            id, store.answers, store.is_damaged, store.rebuilds, store.has_postponed,
                            store.is_maintained));
    StoreFindings& found = findings_.stores.emplace_back();
    found.overview.store = StoreId(id);
    if (!store.answers) found.reached = Status(StatusCode::kTimeout, "no answer");
    if (!store.answers) return;
    clusterpb::ProcessInfo& process = found.process.emplace();
    process.set_incarnation(kPresentDisk.value());
    process.mutable_fitness()->set_damaged(store.is_damaged);
    process.mutable_fitness()->set_maintenance(store.is_maintained);
    process.mutable_activity()->set_rebuilds_damaged(store.rebuilds);
    process.mutable_activity()->set_rebuild_postponed(store.has_postponed);
  }

  /// The first group is PD's.
  void AddGroup() {
    Group group{.is_pd = groups_.empty(), .is_joint = random_.Chance(trouble_)};
    RegionOverview overview;
    overview.region.id = RegionId(10 + groups_.size());
    const uint64_t wanted = random_.Chance(0.2) ? 1 + random_.Below(5) : findings_.replicas;
    while (group.voters.size() < std::min(wanted, stores_.size()))
      group.voters.insert(1 + random_.Below(stores_.size()));
    clusterpb::ReplicaSet set;
    for (const uint64_t id : group.voters) {
      const StoreLife life{StoreId(id), random_.Chance(trouble_) ? Incarnation(1) : kPresentDisk};
      overview.region.members.push_back({.peer = PeerId(id), .life = life});
      clusterpb::Process& voter = *set.add_voters();
      voter.set_store(id);
      voter.set_incarnation(life.incarnation.value());
      const bool lags = random_.Chance(trouble_);
      if (lags) set.add_lagging(id);
      if (!lags && life.incarnation == kPresentDisk && stores_.at(id).answers) group.current.insert(id);
    }
    group.is_led = !group.current.empty() && !random_.Chance(trouble_);
    if (group.is_led) overview.leader = StoreId(*group.current.begin());
    set.set_joint(group.is_joint);
    set.set_placement_driver(group.is_pd);
    set.set_regions(1);
    set.set_first_region(overview.region.id.value());
    for (const uint64_t id : group.voters) {
      // A follower reports a region only if it knows of no leader, which it may do wrongly.
      set.set_led(overview.leader == StoreId(id));
      if (!stores_.at(id).answers || (group.is_led && !set.led() && !random_.Chance(trouble_))) continue;
      *findings_.stores[id - 1].process->mutable_activity()->add_replica_sets() = set;
    }
    trial_.Note(fmt::format("region {}: PD's {}, led {}, joint {}, voters {}, current voters {}", set.first_region(),
                            group.is_pd, group.is_led, group.is_joint, fmt::join(group.voters, " "),
                            fmt::join(group.current, " ")));
    if (group.is_pd) findings_.pd_leader = overview.leader;
    if (group.is_pd && !group.is_led && random_.Chance(0.5))
      findings_.pd_reached = Status(StatusCode::kTimeout, "no answer");
    if (!group.is_pd) findings_.regions.push_back(overview);
    groups_.push_back(group);
  }

  /// Whether each group of `leaving` has a majority without it, and without the stores that may leave at any moment.
  bool KeepsMajorities(uint64_t leaving, Departure why) const {
    const auto stays = [&](uint64_t id) {
      const Store& store = stores_.at(id);
      if (why == Departure::kStop && store.is_damaged && store.rebuilds && !store.has_postponed) return false;
      return id != leaving && !(why == Departure::kRebuild && store.is_maintained);
    };
    return std::ranges::all_of(groups_, [&](const Group& group) {
      const bool has_majority = std::ranges::count_if(group.current, stays) > std::ssize(group.voters) / 2;
      return !group.voters.contains(leaving) || (group.is_led && !group.is_joint && has_majority);
    });
  }

  void CheckQuarantine(uint64_t id, bool all_are_led) {
    bool is_whole = all_are_led;
    bool has_spares = all_are_led;
    for (const Group& group : groups_) {
      is_whole &= !group.is_joint && group.current == group.voters;
      is_whole &= group.is_pd || group.voters.size() >= findings_.replicas;
      if (group.is_pd && !group.voters.contains(id)) continue;
      const auto is_sound = [this](uint64_t holder) { return !stores_.at(holder).is_damaged; };
      has_spares &= group.current.size() > 1 && std::ranges::any_of(group.current, is_sound);
    }
    ORRERY_ASSERT(IsRebuilt(findings_, {StoreId(id), kPresentDisk}) == is_whole);
    ORRERY_ASSERT(HasSpareCopies(findings_, StoreId(id)) == has_spares);
    trial_.Saw(is_whole ? "rebuilt" : (has_spares ? "has spare copies" : "has no spare copies"));
  }

  /// Adds a region whose leader has died before any follower noticed, so that only PD knows of it. Another region has
  /// just split, which keeps the number of led regions equal to that of the listed ones.
  void CheckHiddenRegion() {
    const auto dead = std::ranges::find_if(stores_, [](const auto& store) { return !store.second.answers; });
    if (dead == stores_.end()) return;
    for (auto& set : *findings_.stores[findings_.regions.front().leader.value() - 1]
                          .process->mutable_activity()
                          ->mutable_replica_sets()) {
      if (RegionId(set.first_region()) == findings_.regions.front().region.id) set.set_regions(2);
    }
    const std::set<uint64_t> voters{dead->first, 1 + random_.Below(stores_.size()), 1 + random_.Below(stores_.size())};
    trial_.Note(fmt::format("a region with the voters {} is hidden", fmt::join(voters, " ")));
    Region& hidden = findings_.regions.emplace_back().region;
    for (const uint64_t id : voters)
      hidden.members.push_back({.peer = PeerId(id), .life = {StoreId(id), kPresentDisk}});
    const auto answering = std::ranges::count_if(voters, [this](uint64_t id) { return stores_.at(id).answers; });
    for (const uint64_t id : voters) {
      const bool keeps_majority = answering - (stores_.at(id).answers ? 1 : 0) > std::ssize(voters) / 2;
      ORRERY_ASSERT(keeps_majority || !ObstaclesToStopping(findings_, StoreId(id)).empty());
      ORRERY_ASSERT(answering > 1 || !HasSpareCopies(findings_, StoreId(id)));
      ORRERY_ASSERT(!IsRebuilt(findings_, {StoreId(id), kPresentDisk}));
    }
    trial_.Saw("a region is hidden");
  }

  Trial& trial_;
  Random& random_;
  double trouble_ = 0;
  std::map<uint64_t, Store> stores_;
  std::vector<Group> groups_;
  ClusterFindings findings_;
};

}  // namespace

Subject DepartureSubject() {
  return {.name = "departure",
          .law = "a store may leave exactly if its groups keep their majorities, and one damaged store goes first",
          .run = [](Trial& trial) { DrawnSurvey(trial).Check(); },
          .states = 25,
          .cases = {"may leave", "is needed", "another store may leave first", "is next", "waits for its turn",
                    "rebuilt", "has spare copies", "has no spare copies", "a region is hidden"}};
}

}  // namespace orrery::faults::decisions
