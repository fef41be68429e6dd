#include "pd/testing/large_cluster.h"

#include <algorithm>

#include "runtime/base/random.h"

namespace orrery::testing {
namespace {

constexpr uint64_t kZones = 3;

StoreLife FirstLifeOf(uint64_t store) {
  return {StoreId(store), Incarnation(1)};
}

}  // namespace

LargeCluster::LargeCluster(uint64_t stores, uint64_t regions, uint64_t used) {
  // The largest limits, which make the rounds few and each as long as it can be.
  const PdConfig config{.moves_per_store = 1000, .leader_moves = 1000};
  PdCommand command{.decided_on = std::nullopt, .records = {ClusterFacts{.cluster = ClusterId(1)}, config}};
  for (uint64_t id = 1; id <= stores; ++id) {
    command.records.emplace_back(
        StoreRecord{.life = FirstLifeOf(id),
                    .labels = {{"zone", std::to_string((id - 1) % kZones)}, {"host", std::to_string(id)}}});
  }
  state_.Apply(++applied_, command, [](ByteView, std::optional<ByteView>) {});
  view_.Learn(state_);
  Random draw(1);
  const uint64_t used_per_zone = (used != 0 ? used : stores - std::max(stores / 100, kZones)) / kZones;
  for (uint64_t id = kFirstFreeId; id < kFirstFreeId + regions; ++id) {
    const PeerId leader(1 + draw.Below(kZones));
    RegionReport report{
        .region = {.id = RegionId(id), .epoch = {1, 1}}, .leader = leader, .size_bytes = (48 + draw.Below(48)) << 20};
    Encoder(report.region.begin).BigEndian64(id);
    Encoder(report.region.end).BigEndian64(id + 1);
    for (uint64_t zone = 0; zone < kZones; ++zone) {
      report.region.members.push_back(
          {.peer = PeerId(zone + 1), .life = FirstLifeOf(1 + zone + kZones * draw.Below(used_per_zone))});
    }
    const Status heard = view_.HearRegion(std::move(report));
    ORRERY_ASSERT(heard.ok());
  }
}

void LargeCluster::Record(PdRecord record) {
  const PdCommand command{.decided_on = std::nullopt, .records = {std::move(record)}};
  state_.Apply(++applied_, command, [](ByteView, std::optional<ByteView>) {});
  view_.Learn(state_);
}

void LargeCluster::Drain(StoreId store) {
  StoreRecord record = state_.stores().at(store);
  record.state = StoreState::kDraining;
  Record(std::move(record));
}

double LargeCluster::MeanPeers() const {
  std::set<std::pair<StoreId, StoreId>> pairs;
  for (const auto& [id, report] : view_.regions().by_id()) {
    for (const RegionMember& a : report.region.members) {
      for (const RegionMember& b : report.region.members) {
        if (a.peer != b.peer) pairs.emplace(a.life.store, b.life.store);
      }
    }
  }
  return static_cast<double>(pairs.size()) / static_cast<double>(view_.index().stores().size());
}

Plan LargeCluster::NextPlan() {
  Plan plan = MakePlan(view_, {}, bookmark_);
  bookmark_ = plan.bookmark;
  steps_max_ = std::max(steps_max_, plan.steps);
  is_quiet_ &= plan.start.empty();
  is_settled_ = bookmark_ == PlanBookmark() && std::exchange(is_quiet_, true);
  return plan;
}

void LargeCluster::Perform(const Plan& plan) {
  for (const Operator& what : plan.start) Perform(what);
}

void LargeCluster::Perform(const Operator& what) {
  RegionReport report = *view_.regions().Find(what.region);
  std::vector<RegionMember>& members = report.region.members;
  for (const Step& step : what.steps) {
    if (step.kind == Step::Kind::kAddLearner) {
      members.push_back({.peer = PeerId(members.back().peer.value() + 1), .life = step.store});
      returns_ += left_.count({what.region, step.store.store});
      ++moves_;
    } else if (step.kind == Step::Kind::kRemove) {
      std::erase_if(members, [&](const RegionMember& member) { return member.life == step.store; });
      left_.emplace(what.region, step.store.store);
    } else if (step.kind == Step::Kind::kTransferLeader) {
      report.leader = report.region.MemberOn(step.store.store)->peer;
      ++transfers_;
    }
  }
  ++report.region.epoch.conf_version;
  const Status heard = view_.HearRegion(std::move(report));
  ORRERY_ASSERT(heard.ok());
}

}  // namespace orrery::testing
