#pragma once

#include <optional>
#include <string>
#include <vector>

#include "pd/plan/outlook.h"
#include "pd/plan/shards.h"
#include "pd/reasons.h"

/// What the planner's rules share: where a replica may stand, and the steps that bring it there.
namespace orrery {

/// Members by what they are worth.
struct Census {
  uint32_t voters = 0;
  uint32_t good_voters = 0;
  uint32_t learners = 0;

  /// Whether the leader can get anything committed.
  bool HasMajority() const { return good_voters > voters / 2; }
};
Census Count(const Outlook& outlook, const RegionReport& report);

/// Where the region has voters, `leaving` (may be nullptr) left out.
std::vector<StoreId> VotersBut(const Region& region, const RegionMember* leaving);

/// The store that shall get another replica of the region, `leaving` (may be nullptr) being about to go: among those
/// that may receive, where replicas stand least closely together; then a learner that is there already, then a
/// matching shard, then the emptiest. Nothing if there is no such store, or if it or the leader's store is busy with
/// `moves` others. A missing replica that has no other place may fill a refilling store beyond PdConfig::full_percent.
std::optional<StoreLife> ChoosePlace(const Outlook& outlook, const RegionReport& report, const RegionMember* leaving,
                                     uint32_t moves, Reasons& reasons);

/// The voter that leads with the least effort when `leaving` must not: nullptr if nobody else can.
const RegionMember* ChooseLeader(const Outlook& outlook, const RegionReport& report, const RegionMember& leaving);

/// An operator that puts the replica `leaving` on `place`: learner first, then the vote passes over jointly. `why` goes
/// into its reason.
Operator Replace(const Outlook& outlook, const RegionReport& report, const RegionMember& leaving, StoreLife place,
                 Purpose purpose, const std::string& why);
/// An operator that takes a replica away, after its leadership. Nothing if nobody else can lead, or if those that
/// answer would be no majority any more.
std::optional<Operator> TakeAway(const Outlook& outlook, const RegionReport& report, const RegionMember& leaving,
                                 const std::string& why, Reasons& reasons);

/// Whether nothing more urgent than balance is the matter with the region, and nothing is being done about it.
bool IsSettled(const Outlook& outlook, const RegionReport& report);
/// The same, whatever operator it has: for repairs, which take the place of a split or a merge.
bool IsComplete(const Outlook& outlook, const RegionReport& report);
/// Whether `to` has room for a new replica of the region, and is not busy with its share of other moves.
bool MayTake(const Outlook& outlook, const RegionReport& report, const StoreOutlook& to);
/// What moves if the region's replica on `from` moves to `to` without need, as WithMatchingShards. Nothing unless `to`
/// may take it, its replicas stand no closer together afterwards, and its leader is not busy with other moves.
std::optional<std::vector<ReplicaMove>> FindMoves(const Outlook& outlook, const RegionReport& report, StoreId from,
                                                  const StoreOutlook& to);
/// Balance takes half of what a store may receive and send.
uint32_t MovesPerStore(const Outlook& outlook);

/// "store 4".
std::string Name(StoreId store);

}  // namespace orrery
