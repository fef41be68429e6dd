// Runs the planner alone on a large cluster until it has settled, and times its rounds. Operators take effect at once.
//
//   orrery_planner_bench [STORES [REGIONS]]
//
// The stores stand in three zones. One in a hundred is new and empty, and the regions differ in size.

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <set>

#include "pd/planner.h"
#include "runtime/base/random.h"

namespace orrery {
namespace {

constexpr uint64_t kZones = 3;
constexpr size_t kRoundsMax = 500;

StoreLife LifeOf(uint64_t store) {
  return {StoreId(store), Incarnation(1)};
}

ClusterView MakeView(uint64_t stores, uint64_t regions) {
  // Limits that make the rounds few, for the time of one hardly depends on them.
  const PdConfig config{.moves_per_store = 1000, .leader_moves = 1000};
  PdCommand command{.decided_on = std::nullopt, .records = {ClusterFacts{.cluster = ClusterId(1)}, config}};
  for (uint64_t id = 1; id <= stores; ++id) {
    command.records.emplace_back(StoreRecord{
        .life = LifeOf(id), .labels = {{"zone", std::to_string((id - 1) % kZones)}, {"host", std::to_string(id)}}});
  }
  PdState state;
  state.Apply(LogIndex(1), command, [](ByteView, std::optional<ByteView>) {});
  ClusterView view(state);
  Random random(1);
  const uint64_t used_per_zone = (stores - std::max(stores / 100, kZones)) / kZones;
  for (uint64_t id = kFirstFreeId; id < kFirstFreeId + regions; ++id) {
    const PeerId leader(1 + random.Below(kZones));
    RegionReport report{
        .region = {.id = RegionId(id), .epoch = {1, 1}}, .leader = leader, .size_bytes = (48 + random.Below(48)) << 20};
    Encoder(report.region.begin).BigEndian64(id);
    Encoder(report.region.end).BigEndian64(id + 1);
    for (uint64_t zone = 0; zone < kZones; ++zone) {
      report.region.members.push_back(
          {.peer = PeerId(zone + 1), .life = LifeOf(1 + zone + kZones * random.Below(used_per_zone))});
    }
    ORRERY_ASSERT(view.HearRegion(std::move(report)).ok());
  }
  return view;
}

struct Changes {
  std::set<std::pair<RegionId, StoreId>> left;  ///< Replicas that moved away.
  uint64_t moves = 0;
  uint64_t transfers = 0;
  uint64_t returns = 0;  ///< Replicas that came back.
};

void Perform(const Operator& what, ClusterView& view, Changes& changes) {
  RegionReport report = *view.regions().Find(what.region);
  std::vector<RegionMember>& members = report.region.members;
  for (const Step& step : what.steps) {
    if (step.kind == Step::Kind::kAddLearner) {
      members.push_back({.peer = PeerId(members.back().peer.value() + 1), .life = step.store});
      changes.returns += changes.left.count({what.region, step.store.store});
      ++changes.moves;
    } else if (step.kind == Step::Kind::kRemove) {
      std::erase_if(members, [&](const RegionMember& member) { return member.life == step.store; });
      changes.left.emplace(what.region, step.store.store);
    } else if (step.kind == Step::Kind::kTransferLeader) {
      report.leader = report.region.MemberOn(step.store.store)->peer;
      ++changes.transfers;
    }
  }
  ++report.region.epoch.conf_version;
  ORRERY_ASSERT(view.HearRegion(std::move(report)).ok());
}

int Run(uint64_t stores, uint64_t regions) {
  ClusterView view = MakeView(stores, regions);
  Changes changes;
  std::vector<double> rounds;
  for (bool settled = false; !settled && rounds.size() < kRoundsMax;) {
    const auto began = std::chrono::steady_clock::now();
    const Plan plan = MakePlan(view, {});
    rounds.push_back(std::chrono::duration<double>(std::chrono::steady_clock::now() - began).count());
    for (const Operator& what : plan.start) Perform(what, view, changes);
    settled = plan.start.empty();
  }
  const double last = rounds.back();
  std::ranges::sort(rounds);
  fmt::print("{} stores, {} regions: {} rounds, {} moves, {} leader transfers, {} replicas moved back\n", stores,
             regions, rounds.size(), changes.moves, changes.transfers, changes.returns);
  fmt::print("a round takes {:.3f} s (median), {:.3f} s (longest), {:.3f} s (settled)\n", rounds[rounds.size() / 2],
             rounds.back(), last);
  return rounds.size() < kRoundsMax && changes.moves > 0 && changes.returns == 0 ? 0 : 1;
}

}  // namespace
}  // namespace orrery

int main(int argc, char** argv) {
  const uint64_t stores = argc > 1 ? std::strtoull(argv[1], nullptr, 10) : 1000;
  const uint64_t regions = argc > 2 ? std::strtoull(argv[2], nullptr, 10) : 1'000'000;
  if (stores >= 6 && regions > 0) return orrery::Run(stores, regions);
  fmt::print(stderr, "usage: orrery_planner_bench [STORES [REGIONS]], with at least 6 stores\n");
  return 2;
}
