// The life of stores at the placement driver, on generated histories. Each request must be refused if and only if a
// stated reason applies, and the records and the leader's view must equal a plain model after every step.

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "faults/decisions/subjects.h"
#include "pd/cluster_view.h"
#include "pd/decisions.h"
#include "pd/plan/outlook.h"
#include "pd/service/pd_leader.h"

namespace orrery::faults::decisions {
namespace {

class StoreHistory {
 public:
  explicit StoreHistory(Trial& trial) : trial_(trial), random_(trial.random) {
    replicas_ = 1 + static_cast<uint32_t>(random_.Below(3));
    Apply(DecideInitialise(state_, kCluster, replicas_, {.silent_after = kSilentAfter, .down_after = kDownAfter})
              .value());
    view_.Advance(now_);
  }

  void Step() {
    const StoreId id(1 + random_.Below(kStores));
    trial_.Note(fmt::format("store {}, of {}", id.value(), Describe()));
    switch (random_.Below(12)) {
      case 0: Drain(id); break;
      case 1: random_.Chance(0.3) ? Keep(id) : ChangeReplicas(); break;
      case 2: Remove(id); break;
      case 3: MoveRegion(); break;
      case 4:
      case 5: Beat(id); break;
      case 6:
      case 7: PassTime(); break;
      case 8: random_.Chance(0.2) ? ChangeLeader() : ApplyLate(); break;
      default: Register(id);
    }
    CheckRecords();
    CheckView();
    CheckFounders();
  }

 private:
  static constexpr ClusterId kCluster{7};
  static constexpr uint64_t kStores = 5;
  static constexpr seconds kAliveFor{5};
  static constexpr seconds kSilentAfter{8};
  static constexpr seconds kDownAfter{14};

  struct Store {
    StoreRecord record = {};
    seconds unheard{0};  ///< While the present leader was listening.
  };
  /// The reasons that forbid a request.
  using Obstacles = std::map<std::string, bool>;

  bool Is(StoreId id, StoreState state) const { return stores_.contains(id) && stores_.at(id).record.state == state; }
  bool IsMember(StoreId id) const { return Is(id, StoreState::kUp) || Is(id, StoreState::kDraining); }
  bool Runs(StoreId id) const { return IsMember(id) && stores_.at(id).unheard < kAliveFor; }
  uint32_t CountUp() const {
    const auto is_up = [this](const auto& each) { return Is(each.first, StoreState::kUp); };
    return static_cast<uint32_t>(std::ranges::count_if(stores_, is_up));
  }
  std::vector<StoreLife> Running() const {
    std::vector<StoreLife> lives;
    for (const auto& [id, store] : stores_) {
      if (Runs(id)) lives.push_back(store.record.life);
    }
    return lives;
  }
  std::string Describe() const {
    std::string text = fmt::format("a cluster with {} replicas", replicas_);
    for (const auto& [id, store] : stores_) {
      text += fmt::format("; {}: disk {}, {}, state {}, unheard for {} s", id.value(),
                          store.record.life.incarnation.value(), store.record.address,
                          static_cast<int>(store.record.state), store.unheard.count());
    }
    return text;
  }
  /// Mostly the registered one.
  StoreLife DrawLife(StoreId id) {
    if (stores_.contains(id) && random_.Chance(0.6)) return stores_.at(id).record.life;
    return {id, Incarnation(random_.Below(5))};
  }

  StatusCode TryApply(const PdCommand& command) {
    index_ = index_.Next();
    const StatusCode code = state_.Apply(index_, command, [this](ByteView name, std::optional<ByteView> value) {
      rows_.erase(Bytes(name));
      if (value) rows_.emplace(name, *value);
    });
    view_.Learn(state_);
    return code;
  }
  void Apply(const PdCommand& command) { ORRERY_ASSERT(TryApply(command) == StatusCode::kOk); }

  /// Returns whether the request was granted. Its repetition must succeed, and change nothing.
  template <class Decide>
  bool Ask(const std::string& request, const Obstacles& obstacles, const Decide& decide) {
    std::vector<std::string> reasons;
    for (const auto& [reason, applies] : obstacles) {
      if (applies) reasons.push_back(reason);
    }
    const Result<PdCommand> command = decide();
    const std::string expected = request + ": " + (reasons.empty() ? "granted" : reasons.front());
    trial_.Note(fmt::format("  {}; the answer is {}", expected, command.status().ToString()));
    ORRERY_ASSERT(command.ok() == reasons.empty());
    if (reasons.size() <= 1) trial_.Saw(expected);
    if (!command.ok()) return false;
    if (command->records.empty()) return true;
    Apply(*command);
    earlier_.push_back(*command);
    ORRERY_ASSERT(decide().value().records.empty());
    return true;
  }

  void Register(StoreId id) {
    Registration asked{.cluster = random_.Chance(0.95) ? kCluster : ClusterId(8), .life = DrawLife(id)};
    if (const uint64_t place = random_.Below(kStores + 4); place > 0) asked.address = "host:" + std::to_string(place);
    if (stores_.contains(id) && random_.Chance(0.4)) asked.address = stores_.at(id).record.address;
    asked.labels["zone"] = std::to_string(random_.Below(2));
    asked.doors["redis"] = std::to_string(random_.Below(2));
    trial_.Note(fmt::format("  disk {} registers at {}", asked.life.incarnation.value(), asked.address));
    const StoreRecord before = stores_.contains(id) ? stores_.at(id).record : StoreRecord();
    const bool keeps_disk = before.life == asked.life;
    Obstacles obstacles = {{"other cluster", asked.cluster != kCluster},
                           {"incomplete", !asked.life.incarnation.valid() || asked.address.empty()},
                           {"removed id", Is(id, StoreState::kTombstone)},
                           {"replaced disk", std::ranges::count(before.past, asked.life.incarnation) > 0},
                           {"id in use", !keeps_disk && Runs(id)}};
    for (const auto& [other, store] : stores_) {
      if (other == id || !IsMember(other) || store.record.address != asked.address) continue;
      // Stores that keep their disks may exchange their addresses.
      obstacles[Runs(other) ? "address in use" : "address of a silent store"] |= Runs(other) || !keeps_disk;
    }
    const std::vector<StoreLife> running = Running();
    if (!Ask("register", obstacles, [&] { return DecideRegister(state_, asked, running); })) return;
    Store& store = stores_[id];
    if (!keeps_disk) store.unheard = seconds(0);
    if (!keeps_disk && before.life.store.valid()) {
      trial_.Saw(Is(id, StoreState::kDraining) ? "new disk while draining" : "new disk");
      store.record.past.push_back(before.life.incarnation);
    }
    store.record.life = asked.life;
    store.record.address = asked.address;
    store.record.labels = asked.labels;
    store.record.doors = asked.doors;
  }

  void Drain(StoreId id) {
    const Obstacles obstacles = {{"no member", !IsMember(id)},
                                 {"too few left", Is(id, StoreState::kUp) && CountUp() <= replicas_}};
    if (Ask("drain", obstacles, [&] { return DecideDrain(state_, id); }))
      stores_.at(id).record.state = StoreState::kDraining;
  }

  void Keep(StoreId id) {
    if (Ask("keep", {{"no member", !IsMember(id)}}, [&] { return DecideKeep(state_, id); }))
      stores_.at(id).record.state = StoreState::kUp;
  }

  void Remove(StoreId id) {
    const bool drains = Is(id, StoreState::kDraining);
    const auto is_there = [id](const auto& each) { return each.second.MemberOn(id) != nullptr; };
    const Obstacles obstacles = {{"unknown", !stores_.contains(id)},
                                 {"not drained", Is(id, StoreState::kUp)},
                                 {"has a replica", drains && std::ranges::any_of(regions_, is_there)},
                                 {"unknown region", drains && regions_.size() < 2}};
    if (Ask("remove", obstacles, [&] { return DecideRemove(state_, id); }))
      stores_.at(id).record.state = StoreState::kTombstone;
  }

  void ChangeReplicas() {
    const auto wanted = 1 + static_cast<uint32_t>(random_.Below(3));
    const Obstacles obstacles = {{"too few stores", wanted != replicas_ && wanted > CountUp()}};
    if (Ask("replicas", obstacles, [&] { return DecideReplicas(state_, wanted); })) replicas_ = wanted;
  }

  /// Two regions cover all keys. A learner, or a replica on a lost disk, is a replica too.
  void MoveRegion() {
    const bool is_left = random_.Chance(0.5);
    Region region{.id = RegionId(is_left ? 10 : 11), .epoch = {.version = 1, .conf_version = index_.value()}};
    (is_left ? region.end : region.begin) = "m";
    for (const auto& [id, store] : stores_) {
      if (!IsMember(id) || !random_.Chance(0.4)) continue;
      const StoreLife life = random_.Chance(0.8) ? store.record.life : StoreLife{id, Incarnation(9)};
      const bool is_learner = !region.members.empty() && random_.Chance(0.3);
      region.members.push_back({.peer = PeerId(id.value()), .life = life, .learner = is_learner});
    }
    if (region.members.empty()) return;
    Apply({.decided_on = std::nullopt, .records = {region}});
    regions_[region.id] = region;
  }

  /// Only the registered disk of a store that was not removed is heard.
  void Beat(StoreId id) {
    const StoreLife life = DrawLife(id);
    const bool counts = IsMember(id) && stores_.at(id).record.life == life;
    ORRERY_ASSERT(view_.HearStore({.life = life}).ok() == counts);
    trial_.Saw(counts ? "heard" : "not heard");
    if (counts) stores_.at(id).unheard = seconds(0);
  }

  /// A leader that was paused has not listened.
  void PassTime() {
    const bool is_pause = random_.Chance(0.1);
    const seconds span(is_pause ? 6 + random_.Below(30) : 1 + random_.Below(5));
    view_.Advance(now_ += span);
    for (auto& [id, store] : stores_) store.unheard += is_pause ? seconds(0) : span;
  }

  /// The next leader knows only the stored rows, and gives every store time to report.
  void ChangeLeader() {
    state_ = PdState();
    for (const auto& [name, value] : rows_) ORRERY_ASSERT(state_.Restore(name, value).ok());
    view_ = ClusterView(state_);
    view_.Advance(now_);
    for (auto& [id, store] : stores_) store.unheard = seconds(0);
  }

  /// A decision on an earlier state must not undo a later one.
  void ApplyLate() {
    if (earlier_.empty()) return;
    ORRERY_ASSERT(TryApply(earlier_[random_.Below(earlier_.size())]) == StatusCode::kConflict);
  }

  void CheckRecords() const {
    ORRERY_ASSERT(state_.cluster().replicas == replicas_);
    ORRERY_ASSERT(state_.stores().size() == stores_.size());
    ORRERY_ASSERT(view_.stores().size() == stores_.size());
    for (const auto& [id, store] : stores_) {
      ORRERY_ASSERT(state_.stores().at(id) == store.record && view_.stores().at(id).record == store.record);
    }
  }

  StoreCondition ExpectedCondition(StoreId id) const {
    if (Is(id, StoreState::kTombstone)) return StoreCondition::kTombstone;
    if (Is(id, StoreState::kDraining)) return StoreCondition::kDraining;
    if (Runs(id)) return StoreCondition::kUp;
    return stores_.at(id).unheard < kDownAfter ? StoreCondition::kSilent : StoreCondition::kDown;
  }

  /// What operators are shown, and what the planner may do with each store.
  void CheckView() {
    const std::map<RegionId, Operators::Course> under_way;
    const Outlook outlook(view_, under_way);
    for (const auto& [id, store] : stores_) {
      const StoreCondition condition = ConditionOf(view_.stores().at(id), view_.config());
      ORRERY_ASSERT(condition == ExpectedCondition(id));
      trial_.Saw(std::string(StoreConditionName(condition)));
      const StoreOutlook* const planned = outlook.Find(id);
      ORRERY_ASSERT((planned != nullptr) == IsMember(id));
      if (planned == nullptr) continue;
      ORRERY_ASSERT(planned->MayReceive() == (Is(id, StoreState::kUp) && store.unheard < kSilentAfter));
      ORRERY_ASSERT(planned->is_down == (store.unheard >= kDownAfter));
    }
  }

  /// A cluster is founded as soon as enough stores are up and running, and only on those.
  void CheckFounders() {
    std::set<StoreId> fit;
    for (const auto& [id, store] : stores_) {
      if (Runs(id) && Is(id, StoreState::kUp)) fit.insert(id);
    }
    const Result<PdCommand> founding = DecideFounding(state_, Running());
    ORRERY_ASSERT(founding.ok() == (fit.size() >= replicas_));
    trial_.Saw(founding.ok() ? "founded" : "not founded");
    if (!founding.ok()) return;
    for (const Region& region : std::get<ClusterFacts>(founding->records.back()).founding) {
      ORRERY_ASSERT(region.members.size() == replicas_);
      for (const RegionMember& member : region.members) {
        ORRERY_ASSERT(fit.contains(member.life.store) && stores_.at(member.life.store).record.life == member.life);
      }
    }
  }

  Trial& trial_;
  Random& random_;
  // The model.
  uint32_t replicas_ = 0;
  std::map<StoreId, Store> stores_;
  std::map<RegionId, Region> regions_;
  // The placement driver.
  PdState state_;
  ClusterView view_;
  std::map<Bytes, Bytes> rows_;
  std::vector<PdCommand> earlier_;
  LogIndex index_;
  Instant now_ = Instant::FromNanos(0);
};

void TryStoreLifecycle(Trial& trial) {
  StoreHistory history(trial);
  for (int step = 0; step < 150; ++step) history.Step();
}

}  // namespace

Subject StoreLifecycleSubject() {
  return {.name = "store-lifecycle",
          .law = "a request about a store is refused only for a reason, and never granted against one",
          .run = TryStoreLifecycle,
          .states = 5,
          .cases = {"register: granted",
                    "register: other cluster",
                    "register: incomplete",
                    "register: removed id",
                    "register: replaced disk",
                    "register: id in use",
                    "register: address in use",
                    "register: address of a silent store",
                    "new disk",
                    "new disk while draining",
                    "drain: granted",
                    "drain: no member",
                    "drain: too few left",
                    "keep: granted",
                    "keep: no member",
                    "remove: granted",
                    "remove: unknown",
                    "remove: not drained",
                    "remove: has a replica",
                    "remove: unknown region",
                    "replicas: granted",
                    "replicas: too few stores",
                    "heard",
                    "not heard",
                    "founded",
                    "not founded",
                    "up",
                    "silent",
                    "down",
                    "draining",
                    "tombstone"}};
}

}  // namespace orrery::faults::decisions
