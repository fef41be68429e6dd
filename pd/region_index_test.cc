#include "pd/region_index.h"

#include <doctest/doctest.h>

#include "pd/cluster_view.h"
#include "runtime/base/random.h"

namespace orrery {
namespace {

constexpr uint64_t kIndexedStores = 12;

/// Any range, any members: it may split, merge or replace known regions, and name stores that are unknown.
RegionReport DrawRegion(Random& random, uint64_t version) {
  const auto begin = static_cast<char>('a' + random.Below(24));
  RegionReport report{.region = {.id = RegionId(kFirstFreeId + random.Below(40)), .epoch = {version, version}},
                      .leader = PeerId(1)};
  report.region.begin = Bytes(1, begin);
  report.region.end = Bytes(1, static_cast<char>(begin + 1 + random.Below(2)));
  for (uint64_t peer = 1 + random.Below(4); peer > 0; --peer) {
    report.region.members.push_back({.peer = PeerId(peer),
                                     .life = {StoreId(1 + random.Below(kIndexedStores + 1)), Incarnation(1)},
                                     .learner = peer > 1 && random.Chance(0.1)});
  }
  return report;
}

PdRecord DrawRecord(Random& random, uint64_t version) {
  if (random.Chance(0.3)) return DrawRegion(random, version).region;
  if (random.Chance(0.05)) return PdConfig{};
  if (random.Chance(0.05)) return PdConfig{.location_labels = {"host"}};
  StoreRecord store;
  store.life.store = StoreId(1 + random.Below(kIndexedStores));
  store.life.incarnation = Incarnation(1 + random.Below(2));
  store.state = random.Chance(0.1) ? StoreState::kTombstone : StoreState::kUp;
  store.labels["zone"] = std::to_string(random.Below(3));
  store.labels["host"] = std::to_string(random.Below(20));
  return store;
}

/// An index with the same topology that has been told of each region once.
RegionIndex Rebuilt(const ClusterView& view) {
  RegionIndex index = view.index();
  for (const auto& [id, report] : view.regions().by_id()) index.Remove(report);
  REQUIRE(index.stores().empty());
  REQUIRE(index.weight() == 0);
  for (const auto& [id, report] : view.regions().by_id()) index.Add(report);
  return index;
}

TEST_CASE("region index: after any reports and records it is what the regions add up to") {
  Random random = Random(1).Split("region index");
  PdState state;
  ClusterView view(state);
  for (uint64_t step = 1; step <= 3000; ++step) {
    CAPTURE(step);
    const RegionReport* known = view.regions().Find(RegionId(kFirstFreeId + random.Below(40)));
    if (random.Chance(0.2)) {
      const PdCommand command{.decided_on = std::nullopt, .records = {DrawRecord(random, step)}};
      state.Apply(LogIndex(step), command, [](ByteView, std::optional<ByteView>) {});
      view.Learn(state);
    } else if (known != nullptr) {
      RegionReport report = *known;
      report.size_bytes = random.Below(4) << 20;
      if (report.Leader() == nullptr || random.Chance(0.2)) {
        report.leader = PeerId(1 + random.Below(report.region.members.size()));
      }
      report.silent.resize(random.Chance(0.1) ? 1 : 0);
      REQUIRE(view.HearRegion(report).ok());
    } else {
      REQUIRE(view.HearRegion(DrawRegion(random, step)).ok());
    }
    const bool is_the_same = Rebuilt(view).stores() == view.index().stores();
    REQUIRE(is_the_same);
  }
}

TEST_CASE("topology: zones are the values of the widest label in which stores differ") {
  std::map<StoreId, StoreRecord> stores;
  const auto add = [&](uint64_t id, const std::string& zone, const std::string& rack) {
    stores[StoreId(id)] = {.life = {StoreId(id), Incarnation(1)}, .labels = {{"zone", zone}, {"rack", rack}}};
  };
  Topology topology;
  const auto at = [&](uint64_t id) { return *topology.Find(StoreId(id)); };
  add(1, "a", "r1");
  add(2, "a", "r2");
  topology.Update(stores, {"zone", "rack"});
  CHECK(at(1).zone != at(2).zone);
  add(3, "b", "r1");
  topology.Update(stores, {"zone", "rack"});
  CHECK(at(1).zone == at(2).zone);
  CHECK(at(1).zone != at(3).zone);
  Closeness closeness{};
  AddPair(at(1), at(2), closeness);
  AddPair(at(1), at(3), closeness);  // Racks of one name in two zones are two racks.
  CHECK(closeness == Closeness{1});
  CHECK(topology.Find(StoreId(4)) == nullptr);
}

}  // namespace
}  // namespace orrery
