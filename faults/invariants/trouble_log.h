#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "faults/cluster/cluster_sight.h"

namespace orrery::faults {

/// Formats ids as "1, 3", for the message of a violation.
template <class Id>
std::string Names(const std::set<Id>& ids) {
  std::string names;
  for (const Id id : ids) names += (names.empty() ? "" : ", ") + ToString(id);
  return names;
}

/// Records when each process, link and region was last under the effect of a fault. The liveness invariants take their
/// excuses from here alone, so an excuse reaches only as far as the fault did, and ends with the repair. Times are on
/// the simulator's clock.
class TroubleLog {
 public:
  /// Records since when a process, link or region has been healthy, and what was wrong before.
  struct Spell {
    Duration since{};  ///< The last moment of trouble.
    Duration fell{};   ///< When that trouble began.
    std::string_view trouble = "not looked at";
    bool ill = false;

    void Note(std::string_view trouble_now, Duration now);
  };
  struct RegionLog {
    Electorate electorate;
    Spell voters;                      ///< They changed, or the operator had leadership handed over.
    std::map<StoreId, Spell> behind;   ///< By member.
    std::map<StoreId, Duration> lost;  ///< When each store last fell ill while it led.
    StoreId server;                    ///< The last healthy leader of a healthy quorum.
    /// It has had no such leader since a fault touched a member. Losing one for another reason does not count.
    Spell unserved;
    Spell needs_all;  ///< ClusterSight::needs_all.
  };

  /// A fault may still cost a region its leader for `recovery` after it has ended.
  explicit TroubleLog(Duration recovery) : recovery_(recovery) {}

  /// A moment later than the last one. `clients` says why each client process cannot ask now; empty: it can.
  /// Requires: a region.
  void Look(const RegionSights& sights, const std::map<NodeId, std::string_view>& clients);

  const Spell& Of(NodeId node) const;
  const Spell& Between(NodeId a, NodeId b) const;
  /// The regions of the last look.
  const std::map<RegionId, RegionLog>& regions() const { return regions_; }
  Duration recovery() const { return recovery_; }
  /// The last moment at which one of `stores`, or a link between two of them, was in trouble.
  Duration LastTrouble(const std::set<StoreId>& stores) const;
  /// The same for the client and its links to them.
  Duration LastTrouble(NodeId client, const std::set<StoreId>& stores) const;
  /// The same as the first, but each trouble counts for no more than its first `noticed_within`.
  Duration LastNewTrouble(const std::set<StoreId>& stores, Duration noticed_within) const;
  /// Whether the store has had time to hear from the placement driver since it last started.
  bool HasMetDriver(StoreId store) const { return met_driver_.contains(store); }
  /// The longest stretch between `begin` and `end` in which nothing at all was in trouble, or recovering from it; not
  /// positive if there is none. A store that is down and a member of no region is no trouble.
  Duration LongestCalm(Duration begin, Duration end) const;

 private:
  void NoteStores(const ClusterSight& sight);
  void NoteRegion(const ClusterSight& sight, RegionLog& region);
  void NoteContactWithDriver(const ClusterSight& sight);
  void NoteCalm(const ClusterSight& sight);

  Duration recovery_;
  std::map<NodeId, Spell> nodes_;
  std::map<std::pair<NodeId, NodeId>, Spell> ways_;
  std::map<StoreId, uint64_t> boots_;
  std::set<StoreId> just_fell_;  ///< They or one of their links, at the last look.
  std::set<StoreId> met_driver_;
  std::map<RegionId, RegionLog> regions_;
  Spell never_seen_;
  Duration calm_from_{};
  std::vector<std::pair<Duration, Duration>> calms_;  ///< Those that are over.
};

}  // namespace orrery::faults
