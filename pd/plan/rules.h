#pragma once

#include <optional>

#include "pd/plan/outlook.h"
#include "pd/reasons.h"

/// The planner's rules, each in a file of its own. All are functions of the outlook. Those about one region answer an
/// operator, or nothing, and then say why if something stands out; they are asked in this order, and only about regions
/// that have a leader, a majority, and no operator yet.
namespace orrery {

/// A replica whose store was removed or has lost its disk never comes back: it goes at once, so that it stops counting.
std::optional<Operator> PlanLost(const Outlook& outlook, const RegionReport& report, Reasons& reasons);
/// Fewer voters than wanted: another one.
std::optional<Operator> PlanMissing(const Outlook& outlook, const RegionReport& report, Reasons& reasons);
/// A replica that has been silent for too long is replaced.
std::optional<Operator> PlanDown(const Outlook& outlook, const RegionReport& report, Reasons& reasons);
/// A replica on a draining store moves away.
std::optional<Operator> PlanDrain(const Outlook& outlook, const RegionReport& report, Reasons& reasons);
/// More replicas than wanted, or a learner that an interrupted operator has left: one goes.
std::optional<Operator> PlanSurplus(const Outlook& outlook, const RegionReport& report, Reasons& reasons);
/// Replicas that stand closer together than they must move apart.
std::optional<Operator> PlanLabels(const Outlook& outlook, const RegionReport& report, Reasons& reasons);
/// Replicas on shards of different numbers move to matching ones (shards.h).
std::optional<Operator> PlanShards(const Outlook& outlook, const RegionReport& report, Reasons& reasons);

/// Hands leaders over until all stores lead about as many regions. Adds its operators to the outlook.
void PlanLeaders(Outlook& outlook);
/// Why the region keeps its leader.
void ExplainLeader(const Outlook& outlook, const RegionReport& report, Reasons& reasons);

/// Moves replicas from the fullest stores to the emptiest. Adds its operators to the outlook.
void PlanBalance(Outlook& outlook, PlanBookmark& bookmark);
/// Why the region keeps its stores.
void ExplainBalance(const Outlook& outlook, const RegionReport& report, Reasons& reasons);

/// Relieves stores with much more load than the average: by handing over or moving hot regions, else by splitting them.
/// Adds its operators to the outlook.
void PlanHot(Outlook& outlook);

/// Merges neighbours that have been small and cold for long. Adds its operators to the outlook.
void PlanMerges(Outlook& outlook, PlanBookmark& bookmark);
/// The merge of two settled neighbours, or else a move that brings their replicas closer to the same stores. Nothing if
/// no replica can move now.
std::optional<Operator> NextMergeStep(const Outlook& outlook, const RegionReport& source, const RegionReport& target,
                                      Purpose purpose);

}  // namespace orrery
