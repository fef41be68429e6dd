#include "raft/region/store_routes.h"

#include <doctest/doctest.h>

#include <utility>

namespace orrery {
namespace {

/// Stores 1 to N, of which each sends a message to each other one at every tick.
class RoutedStores {
 public:
  static constexpr uint32_t kPeriod = 10;

  explicit RoutedStores(uint64_t count) {
    for (uint64_t id = 1; id <= count; ++id) routes_.emplace(StoreId(id), StoreRoutes(kPeriod));
    Run(1);
  }

  /// Returns how many probes were sent.
  size_t Run(uint32_t periods) {
    size_t probes = 0;
    for (uint32_t tick = 0; tick < periods * kPeriod; ++tick) {
      for (auto& [from, routes] : routes_) {
        if (talking) SendToAll(from);
        for (const StoreRoutes::Probe& probe : routes.Tick()) {
          ++probes;
          if (!Deliver(from, probe.hop, probe.to.store)) continue;
          const StoreId back = probe.hop == probe.to.store ? from : probe.hop;
          routes_.at(probe.to.store).OnProbe({.store = from}, back);
          if (Deliver(probe.to.store, back, from)) routes.OnAnswer(probe.to.store, probe.hop);
        }
      }
    }
    return probes;
  }
  uint64_t Hop(uint64_t from, uint64_t to) const { return routes_.at(StoreId(from)).NextHop(StoreId(to)).value(); }

  std::set<std::pair<uint64_t, uint64_t>> cut;  ///< From, to.
  bool talking = true;

 private:
  void SendToAll(StoreId from) {
    for (const auto& [to, unused] : routes_) {
      if (to == from) continue;
      routes_.at(from).OnSent({.store = to});
      Deliver(from, routes_.at(from).NextHop(to), to);
    }
  }
  bool Deliver(StoreId from, StoreId hop, StoreId to) {
    if (cut.contains({from.value(), hop.value()}) || cut.contains({hop.value(), to.value()})) return false;
    routes_.at(to).OnFrame(from, hop == to ? from : hop);
    return true;
  }

  std::map<StoreId, StoreRoutes> routes_;
};

TEST_CASE("StoreRoutes: healthy links cost no probes, busy or idle") {
  RoutedStores stores(3);
  CHECK(stores.Run(20) == 0);
  stores.talking = false;
  CHECK(stores.Run(3) <= 3);  // For the last message on each link.
  CHECK(stores.Run(20) == 0);
}

TEST_CASE("StoreRoutes: a link that breaks in either direction is bypassed in both, until it works again") {
  RoutedStores stores(3);
  stores.cut = {{1, 2}};
  SUBCASE("one direction") {}
  SUBCASE("both") {
    stores.cut.insert({2, 1});
  }
  stores.Run(2);
  CHECK(stores.Hop(2, 1) == 1);
  stores.Run(2);
  for (int period = 0; period < 50; ++period) {
    stores.Run(1);
    REQUIRE(stores.Hop(1, 2) == 3);
    REQUIRE(stores.Hop(2, 1) == 3);
  }
  stores.cut.clear();
  stores.Run(2);
  CHECK(stores.Hop(1, 2) == 2);
  CHECK(stores.Hop(2, 1) == 1);
  CHECK(stores.Run(10) == 0);
}

TEST_CASE("StoreRoutes: a relay that fails is replaced by the only one of many that works") {
  RoutedStores stores(12);
  stores.cut = {{1, 2}, {2, 1}};
  stores.Run(4);
  REQUIRE(stores.Hop(1, 2) == 3);
  for (uint64_t relay = 3; relay < 12; ++relay) stores.cut.insert({relay, 2});
  stores.Run(6);
  CHECK(stores.Hop(1, 2) == 12);
  CHECK(stores.Hop(2, 1) == 12);
}

TEST_CASE("StoreRoutes: nothing is relayed to a dead store, and it is forgotten when nobody needs it") {
  RoutedStores stores(3);
  stores.cut = {{1, 2}, {2, 1}, {3, 2}, {2, 3}};
  CHECK(stores.Run(10) > 0);
  CHECK(stores.Hop(1, 2) == 2);
  stores.talking = false;
  stores.Run(31);
  CHECK(stores.Run(10) == 0);
}

}  // namespace
}  // namespace orrery
