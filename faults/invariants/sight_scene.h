#pragma once

#include <algorithm>
#include <functional>
#include <set>
#include <string>
#include <utility>

#include "api/kv_api.h"
#include "faults/cluster/cluster_sight.h"

namespace orrery::faults {

/// A test fixture for the liveness invariants, with three stores and a client. Store 1 leads, and everything is healthy
/// until a test changes that.
struct SightScene {
  static constexpr StoreId kOne{1};
  static constexpr StoreId kTwo{2};
  static constexpr StoreId kThree{3};
  static constexpr NodeId kClientNode{kClientNodeBit | 1};

  std::set<std::pair<NodeId, NodeId>> cut;
  ClusterSight sight;  ///< Of the first region.

  SightScene() {
    sight.stores = {{.id = kOne, .leads = true}, {.id = kTwo}, {.id = kThree}};
    sight.electorate = {.members = {kOne, kTwo, kThree}, .halves = {{kOne, kTwo, kThree}}};
    sight.leader = kOne;
    sight.hearing = [this](NodeId a, NodeId b) {
      return cut.contains(std::minmax(a, b)) ? Hearing::kNot : Hearing::kWell;
    };
  }
  SightScene(const SightScene&) = delete;
  SightScene& operator=(const SightScene&) = delete;

  ClusterSight::Store& Store(StoreId id) { return sight.stores.at(id.value() - 1); }
  void Cut(NodeId a, NodeId b) { cut.insert(std::minmax(a, b)); }

  /// The first region, and `others`, of which only the electorates count.
  RegionSights With(const RegionSights& others) const {
    RegionSights all = {{kFirstRegion, sight}};
    for (const auto& [id, other] : others) (all[id] = sight).electorate = other.electorate;
    return all;
  }

  /// Looks ten times a second for so long, or until `look` says what is wrong.
  std::string Pass(Duration span, const std::function<std::string()>& look) {
    const Duration end = sight.now + span;
    while (sight.now < end) {
      sight.now += milliseconds(100);
      if (std::string words = look(); !words.empty()) return words;
    }
    return "";
  }
};

}  // namespace orrery::faults
