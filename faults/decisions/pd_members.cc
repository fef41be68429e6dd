#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <set>

#include "api/pd/leader_rank.h"
#include "faults/decisions/subjects.h"
#include "pd/plan/member_plan.h"
#include "pd/testing/view_builder.h"

// The rules of docs/operate/placement.md, "PD's own members". The check tries every possible change.

namespace orrery::faults::decisions {
namespace {

class DrawnPdGroup {
 public:
  explicit DrawnPdGroup(Trial& trial) : trial_(trial), random_(trial.random) {
    trouble_ = random_.Chance(0.5) ? 0.03 : 0.2;
    wanted_ = 1 + 2 * static_cast<uint32_t>(random_.Below(3));
    trial_.Note(fmt::format("{} members are wanted, and a store is down after {} s", wanted_, kDownSeconds));
    AddStores();
    // The last two ids are processes of `orrery pd`.
    for (uint64_t left = 1 + random_.Below(wanted_ + 3); left > 0; --left) {
      const uint64_t id = 1 + random_.Below(stores_.size() + 2);
      if (voters_.contains(id) || learners_.contains(id)) continue;
      const bool leads = members_.empty();
      const bool has_lost_disk = !leads && random_.Chance(trouble_ / 2);
      const PdMember& member = members_.emplace_back(
          PdMember{.life = testing::ViewBuilder::Life(id, has_lost_disk ? 1 : 2),
                   .learner = !leads && random_.Chance(0.15),
                   .caught_up = leads || (!has_lost_disk && !random_.Chance(Ails(id) ? 0.6 : trouble_)),
                   .leads = leads});
      (member.learner ? learners_ : voters_).emplace(id, member);
      trial_.Note(fmt::format("member {}: leads {}, learner {}, caught up {}, has lost its disk {}", id, leads,
                              member.learner, member.caught_up, has_lost_disk));
    }
  }

  void Check() {
    const std::optional<PdMemberChange> change = PlanPdMembers(builder_.view, members_, wanted_);
    const uint64_t coming = change && change->coming ? change->coming->store.value() : 0;
    const uint64_t leaving = change ? change->leaving.value() : 0;
    trial_.Note(fmt::format("decided: {} comes and {} leaves (0: nobody)", coming, leaving));
    const bool changes_voters = change && !change->is_cleanup;
    Purpose due = kNoChange;
    for (uint64_t other = 0; other <= stores_.size(); ++other) {
      for (uint64_t old = 0; old <= stores_.size(); ++old) due = std::min(due, PurposeOf(other, old));
    }
    // A learner of an earlier attempt is preferred to a better store, so then the members need not spread at once.
    if (!changes_voters && (due != kSpread || learners_.empty())) ORRERY_ASSERT_THAT(due == kNoChange, kNames[due]);
    if (!changes_voters) return CheckCleanup(change);
    ORRERY_ASSERT_THAT(due != kNoChange && PurposeOf(coming, leaving) == due, "the most urgent change is made");
    ORRERY_ASSERT(coming == 0 || change->coming == testing::ViewBuilder::Life(coming, 2));
    trial_.Saw(kNames[due]);
    for (uint64_t other = 1; other <= stores_.size(); ++other) {
      if (coming == 0 && PurposeOf(0, other) == due) ORRERY_ASSERT(Pairs(0, leaving) <= Pairs(0, other));
      if (coming == 0 || learners_.contains(coming) || !MayJoin(other, leaving)) continue;
      ORRERY_ASSERT_THAT(!learners_.contains(other), "an interrupted change goes on with its learner");
      ORRERY_ASSERT_THAT(Pairs(coming, leaving) <= Pairs(other, leaving), "the newcomer stands furthest apart");
    }
  }

 private:
  static constexpr uint64_t kDownSeconds = 8;
  /// The most urgent one comes first.
  enum Purpose : uint8_t { kDropAiling, kShrink, kReplace, kGrow, kSpread, kNoChange };
  static constexpr std::array kNames = {"drop an ailing member", "shrink", "replace", "grow", "spread", "no change"};

  struct Store {
    uint64_t host = 0;
    uint64_t zone = 0;
    StoreState state = StoreState::kUp;
    uint64_t unheard_seconds = 0;
    bool is_slow = false;
    uint32_t rank = 0;
  };

  void AddStores() {
    const uint64_t hosts = 2 + random_.Below(12);
    const uint64_t zones = 1 + random_.Below(4);
    for (uint64_t id = 1, count = 1 + random_.Below(8); id <= count; ++id) {
      Store& store = stores_[id] = {.host = random_.Below(hosts)};
      store.zone = store.host % zones;
      if (random_.Chance(trouble_)) store.state = random_.Chance(0.7) ? StoreState::kDraining : StoreState::kTombstone;
      if (random_.Chance(2 * trouble_)) store.unheard_seconds = 4 + random_.Below(kDownSeconds - 2);
      store.is_slow = random_.Chance(trouble_);
      if (random_.Chance(trouble_))
        store.rank = std::array{kSlowRank, kLowSpaceRank, kMaintenanceRank}[random_.Below(3)];
      builder_.Store(id, std::to_string(store.host), store.state, 2).Label(id, "zone", std::to_string(store.zone));
      trial_.Note(fmt::format("store {}: host {}, zone {}, state {}, unheard for {} s, slow {}, rank {}", id,
                              store.host, store.zone, static_cast<int>(store.state), store.unheard_seconds,
                              store.is_slow, store.rank));
    }
    for (uint64_t left = kDownSeconds + 2; left-- > 0;) {
      builder_.Silence(seconds(1), {});
      for (const auto& [id, store] : stores_) {
        if (left != store.unheard_seconds || store.state == StoreState::kTombstone) continue;
        const StoreLife life = testing::ViewBuilder::Life(id, 2);
        ORRERY_ASSERT(
            builder_.view.HearStore({.life = life, .disk_slow = store.is_slow, .leader_rank = store.rank}).ok());
      }
    }
  }

  bool Ails(uint64_t id) const {
    return stores_.contains(id) &&
           (stores_.at(id).state != StoreState::kUp || stores_.at(id).unheard_seconds >= kDownSeconds);
  }
  bool IsUsable(uint64_t id) const {
    const Store& store = stores_.at(id);
    const bool is_outdated = learners_.contains(id) && learners_.at(id).life.incarnation != Incarnation(2);
    return !Ails(id) && store.unheard_seconds < 5 && !store.is_slow && store.rank < kLowSpaceRank && !is_outdated;
  }
  bool MayJoin(uint64_t id, uint64_t leaving) const {
    return IsUsable(id) && !voters_.contains(id) && std::ranges::none_of(stores_, [&](const auto& other) {
             return other.first != leaving && voters_.contains(other.first) && other.second.host == stores_.at(id).host;
           });
  }
  /// How many pairs of voters share a zone after the change, and how many a host.
  std::pair<int, int> Pairs(uint64_t coming, uint64_t leaving) const {
    std::map<uint64_t, int> in_zone;
    std::map<uint64_t, int> on_host;
    std::pair<int, int> pairs;
    for (const auto& [id, store] : stores_) {
      if (id == leaving || store.state == StoreState::kTombstone || (id != coming && !voters_.contains(id))) continue;
      pairs.first += in_zone[store.zone]++;
      pairs.second += on_host[store.host]++;
    }
    return pairs;
  }

  /// What the change would be good for; kNoChange if it is useless or forbidden. An id of 0 stands for nobody.
  Purpose PurposeOf(uint64_t coming, uint64_t leaving) const {
    if (leaving != 0 && !(voters_.contains(leaving) && stores_.contains(leaving))) return kNoChange;
    if (coming != 0 && !MayJoin(coming, leaving)) return kNoChange;
    const bool drops_lost = Ails(leaving) && !voters_.at(leaving).caught_up;
    for (const auto& [id, voter] : voters_) {
      if (id != leaving && !voter.caught_up && !(drops_lost && Ails(id))) return kNoChange;
    }
    if (voters_.size() > wanted_)
      return coming != 0 || leaving == 0 ? kNoChange : (Ails(leaving) ? kDropAiling : kShrink);
    if (coming == 0) return kNoChange;
    if (Ails(leaving)) return kReplace;
    if (leaving != 0) return Pairs(coming, leaving) < Pairs(0, 0) ? kSpread : kNoChange;
    const bool reaches_odd = voters_.size() % 2 == 0 || std::ranges::any_of(stores_, [&](const auto& next) {
                               return MayJoin(next.first, 0) && next.second.host != stores_.at(coming).host;
                             });
    return voters_.size() < wanted_ && reaches_odd ? kGrow : kNoChange;
  }

  /// A learner leaves unless it is still catching up on a store that could become a member.
  void CheckCleanup(const std::optional<PdMemberChange>& change) {
    std::set<StoreId> stray;
    for (const auto& [id, learner] : learners_) {
      if (learner.caught_up || (stores_.contains(id) && !IsUsable(id))) stray.emplace(id);
    }
    ORRERY_ASSERT(change ? !change->coming && stray.contains(change->leaving) : stray.empty());
    trial_.Saw(change ? "remove a learner" : kNames[kNoChange]);
  }

  Trial& trial_;
  Random& random_;
  double trouble_ = 0;
  uint32_t wanted_ = 0;
  std::map<uint64_t, Store> stores_;
  std::map<uint64_t, PdMember> voters_;
  std::map<uint64_t, PdMember> learners_;
  std::vector<PdMember> members_;
  testing::ViewBuilder builder_{3, {.silent_after = seconds(5), .down_after = seconds(kDownSeconds)}};
};

}  // namespace

Subject PdMembersSubject() {
  return {.name = "pd-members",
          .law = "PD makes the most urgent change of its members that is safe, with the best newcomer, and no other",
          .run = [](Trial& trial) { DrawnPdGroup(trial).Check(); },
          .states = 60,
          .cases = {"drop an ailing member", "shrink", "replace", "grow", "spread", "remove a learner", "no change"}};
}

}  // namespace orrery::faults::decisions
