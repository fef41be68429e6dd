#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/base/ids.h"
#include "runtime/base/time.h"

namespace orrery::raft {
struct ConfState;
}  // namespace orrery::raft

namespace orrery::faults {

/// Who belongs to a group and who decides in it, as stores.
struct Electorate {
  std::set<StoreId> members;              ///< Learners, too.
  std::vector<std::set<StoreId>> halves;  ///< A majority of each decides; one set unless a change is under way.

  /// Whether `stores` decide by themselves. False without voters.
  bool IsQuorum(const std::set<StoreId>& stores) const;
  friend bool operator==(const Electorate&, const Electorate&) = default;
};
/// Requires: the members' contexts name stores.
Electorate ElectorateOf(const raft::ConfState& conf);

/// How one process hears another.
enum class Hearing : uint8_t {
  kNot,   ///< Not at all, in one direction or both.
  kLate,  ///< Both ways, but slower than usual, or not every message.
  kWell,
};

/// What the world shows of a cluster at one moment, as far as it decides whether the cluster has to serve.
struct ClusterSight {
  struct Store {
    StoreId id;
    /// Why it cannot do its part now ("down", "slow disk"); empty: it can. The words live for ever.
    std::string_view ails;
    bool awake = true;   ///< Its process runs, however badly.
    uint64_t life = 0;   ///< Changes with every start of the process.
    bool leads = false;  ///< The region that is watched, as it believes itself.
    LogIndex applied;
    uint64_t chunks = 0;  ///< Taken of the snapshot that it is being sent; never falls while one is under way.
    bool behind = false;  ///< It lacks what was committed a while ago.
    /// Its disk has hung for so long that it must have handed over what others can lead.
    bool must_hand_over = false;
  };

  Duration now{};
  std::vector<Store> stores;
  Electorate electorate;  ///< The newest in force anywhere.
  StoreId leader;         ///< Who won the latest election; invalid before the first.
  LogIndex committed;     ///< The highest position that anybody knew to be committed.
  /// For each store, how many snapshots of other regions it has sent or taken: stores do few at a time.
  std::map<StoreId, uint64_t> other_installs;
  bool transferring = false;  ///< The operator has leadership handed over: writes wait for it.
  /// Why a leader and a quorum may not be enough for the region to serve; empty: they are. The words live for ever.
  std::string_view needs_all;
  bool may_await_snapshot = false;  ///< A snapshot of some region is being sent, or was given up.
  std::function<Hearing(NodeId, NodeId)> hearing;

  const Store* Find(StoreId store) const;
  /// The voters that could decide together with `store`: awake and heard both ways, however late, and `store` itself.
  std::set<StoreId> Around(StoreId store) const;
  /// Whether Raft's messages must pass between two stores: their link is healthy, or it is cut, another member has
  /// healthy links to both, and no slower relay can have been chosen instead.
  bool HasPath(StoreId a, StoreId b) const;
};

/// One sight of each region, all of one moment. What is said of processes and links is the same in each.
using RegionSights = std::map<RegionId, ClusterSight>;

}  // namespace orrery::faults
