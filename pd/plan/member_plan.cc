#include "pd/plan/member_plan.h"

#include <algorithm>
#include <map>
#include <string_view>
#include <tuple>
#include <utility>

#include "api/pd/leader_rank.h"
#include "pd/topology.h"
#include "runtime/base/assert.h"

namespace orrery {
namespace {

/// A store that has missed a few heartbeats is not made a member.
constexpr Duration kNewcomerHeardWithin = seconds(5);

class PdMemberPlanner {
 public:
  PdMemberPlanner(const ClusterView& view, const std::vector<PdMember>& members) : view_(view), members_(members) {
    std::map<StoreId, StoreRecord> records;
    for (const auto& [id, store] : view.stores()) records.emplace(id, store.record);
    topology_.Update(records, view.config().location_labels);
    for (const PdMember& member : members) {
      if (!member.learner) voters_.push_back(member);
    }
  }

  std::optional<PdMemberChange> Plan(size_t wanted) const {
    std::optional<PdMemberChange> change = voters_.size() > wanted ? Shrink() : Replace();
    if (!change && voters_.size() < wanted) change = Grow();
    if (!change && voters_.size() <= wanted) change = Spread();
    return change ? change : CleanUp();
  }

 private:
  /// Null for a process that holds no data.
  const StoreView* StoreOf(StoreId store) const {
    const auto found = view_.stores().find(store);
    return found == view_.stores().end() ? nullptr : &found->second;
  }

  /// Why its store should not hold the placement driver; empty if it may.
  std::string_view Ailment(const PdMember& member) const {
    const StoreView* const store = StoreOf(member.life.store);
    if (store == nullptr) return "";
    if (store->record.state == StoreState::kTombstone) return "was removed";
    if (store->record.state == StoreState::kDraining) return "is draining";
    return store->silent >= view_.config().down_after ? "is down" : "";
  }

  /// It does not help the majority now, and is not expected to again.
  bool IsLost(const PdMember& member) const { return !member.caught_up && !Ailment(member).empty(); }

  /// Every voter that stays must be caught up. Only if the one that leaves is lost may others be lost too: otherwise
  /// two lost members of five would wait for each other.
  bool MayChange(const PdMember* leaving) const {
    const bool repairs = leaving != nullptr && IsLost(*leaving);
    return std::ranges::all_of(voters_, [&](const PdMember& voter) {
      return &voter == leaving || voter.caught_up || (repairs && IsLost(voter));
    });
  }

  bool IsFit(const StoreView& store) const {
    return store.record.state == StoreState::kUp && store.silent < kNewcomerHeardWithin && !store.report.disk_slow &&
           !store.report.address_in_doubt && store.report.leader_rank < kLowSpaceRank;
  }

  bool SharesHost(StoreId a, StoreId b) const {
    const StoreView* const first = StoreOf(a);
    const StoreView* const second = StoreOf(b);
    if (first == nullptr || second == nullptr) return false;
    const std::string_view host = HostOf(first->record, view_.config());
    return !host.empty() && host == HostOf(second->record, view_.config());
  }

  const PdMember* MemberOn(StoreId store) const {
    const auto found = std::ranges::find(members_, store, [](const PdMember& member) { return member.life.store; });
    return found == members_.end() ? nullptr : &*found;
  }

  bool MayJoin(const StoreView& store, StoreId leaving) const {
    const StoreLife& life = store.record.life;
    const auto is_in_the_way = [&](const PdMember& member) {
      if (member.life.store == life.store) return !member.learner || member.life != life;
      return !member.learner && member.life.store != leaving && SharesHost(member.life.store, life.store);
    };
    return IsFit(store) && std::ranges::none_of(members_, is_in_the_way);
  }

  /// Of the voters after a change. Either store may be invalid.
  Closeness ClosenessWith(StoreId coming, StoreId leaving) const {
    std::vector<const Location*> locations = {topology_.Find(coming)};
    for (const PdMember& voter : voters_) {
      if (voter.life.store != leaving) locations.push_back(topology_.Find(voter.life.store));
    }
    std::erase(locations, nullptr);
    Closeness closeness{};
    for (size_t i = 0; i < locations.size(); ++i) {
      for (size_t j = 0; j < i; ++j) AddPair(*locations[i], *locations[j], closeness);
    }
    return closeness;
  }

  /// The stores that could take the place of `leaving`, the best first. A learner of an earlier attempt is best, so
  /// that every leader chooses the same.
  std::vector<StoreLife> Newcomers(StoreId leaving) const {
    std::map<std::tuple<bool, Closeness, bool, uint32_t, StoreId>, StoreLife> by_cost;
    for (const auto& [id, store] : view_.stores()) {
      if (!MayJoin(store, leaving)) continue;
      const bool is_further_shard = topology_.Find(id) != nullptr && topology_.Find(id)->shard > 0;
      by_cost[{MemberOn(id) == nullptr, ClosenessWith(id, leaving), is_further_shard, store.report.leader_rank, id}] =
          store.record.life;
    }
    std::vector<StoreLife> newcomers;
    newcomers.reserve(by_cost.size());
    for (const auto& [cost, life] : by_cost) newcomers.push_back(life);
    return newcomers;
  }

  std::optional<PdMemberChange> Replace() const {
    for (const PdMember& voter : voters_) {
      const std::string_view ailment = Ailment(voter);
      if (ailment.empty() || !MayChange(&voter)) continue;
      const std::vector<StoreLife> newcomers = Newcomers(voter.life.store);
      if (newcomers.empty()) continue;
      return PdMemberChange{.coming = newcomers.front(),
                            .leaving = voter.life.store,
                            .reason = "store " + ToString(voter.life.store) + " " + std::string(ailment)};
    }
    return std::nullopt;
  }

  std::optional<PdMemberChange> Shrink() const {
    std::map<std::tuple<bool, Closeness, bool, StoreId>, const PdMember*> by_cost;
    for (const PdMember& voter : voters_) {
      const StoreId store = voter.life.store;
      if (StoreOf(store) == nullptr || !MayChange(&voter)) continue;
      by_cost[{Ailment(voter).empty(), ClosenessWith(StoreId(), store), voter.leads, store}] = &voter;
    }
    if (by_cost.empty()) return std::nullopt;
    return PdMemberChange{.leaving = by_cost.begin()->second->life.store, .reason = "it has too many members"};
  }

  /// An even number of voters tolerates no more failures than one less, so it is only a step to the next odd one.
  std::optional<PdMemberChange> Grow() const {
    const std::vector<StoreLife> newcomers = Newcomers(StoreId());
    if (newcomers.empty() || !MayChange(nullptr)) return std::nullopt;
    const auto can_follow = [&](const StoreLife& other) {
      return other != newcomers.front() && !SharesHost(other.store, newcomers.front().store);
    };
    if (voters_.size() % 2 == 1 && std::ranges::none_of(newcomers, can_follow)) return std::nullopt;
    return PdMemberChange{.coming = newcomers.front(), .reason = "it has too few members"};
  }

  /// Each such change makes the voters stand strictly further apart, so they come to an end.
  std::optional<PdMemberChange> Spread() const {
    std::optional<PdMemberChange> best;
    std::pair<Closeness, bool> best_cost(ClosenessWith(StoreId(), StoreId()), false);
    for (const PdMember& voter : voters_) {
      const StoreId store = voter.life.store;
      if (topology_.Find(store) == nullptr || !MayChange(&voter)) continue;
      const std::vector<StoreLife> newcomers = Newcomers(store);
      if (newcomers.empty()) continue;
      const std::pair<Closeness, bool> cost(ClosenessWith(newcomers.front().store, store), voter.leads);
      if (cost >= best_cost) continue;
      best_cost = cost;
      best = PdMemberChange{.coming = newcomers.front(), .leaving = store, .reason = "its members stand too close"};
    }
    return best;
  }

  /// A learner that is still catching up stays, and so does one that replaces its own store's lost disk.
  std::optional<PdMemberChange> CleanUp() const {
    for (const PdMember& member : members_) {
      const StoreId id = member.life.store;
      if (std::ranges::any_of(voters_, [id](const PdMember& voter) { return voter.life.store == id; })) continue;
      const StoreView* const store = StoreOf(id);
      const bool is_useless = store != nullptr && (!IsFit(*store) || store->record.life != member.life);
      if (!member.caught_up && !is_useless) continue;
      return PdMemberChange{.leaving = id, .is_cleanup = true, .reason = "an interrupted change has left a learner"};
    }
    return std::nullopt;
  }

  const ClusterView& view_;
  const std::vector<PdMember>& members_;
  std::vector<PdMember> voters_;
  Topology topology_;
};

}  // namespace

std::optional<PdMemberChange> PlanPdMembers(const ClusterView& view, const std::vector<PdMember>& members,
                                            uint32_t wanted) {
  ORRERY_ASSERT(wanted > 0);
  return PdMemberPlanner(view, members).Plan(wanted);
}

}  // namespace orrery
