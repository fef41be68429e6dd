#pragma once

#include "server/health/diagnosis.h"
#include "server/page/cluster_survey.h"

/// The rules for when a damaged store may discard its data (docs/operate/recovery.md, "Damaged stores"). All functions
/// are pure.
namespace orrery {

/// Whether every region of `store` and the placement driver have a leader and a majority that is caught up without
/// it. False while a store of 0.2.0 or earlier answers, which does not say who is caught up.
bool IsDispensable(const ClusterFindings& findings, StoreId store, Departure departure = Departure::kRebuild);
/// Whether `store` is not dispensable while another store is in maintenance.
bool AwaitsMaintenance(const ClusterFindings& findings, StoreId store);
/// Whether `store` is the first of the running stores that are damaged and dispensable. Two that restart together could
/// each find the other missing.
bool IsNextToRebuild(const ClusterFindings& findings, StoreId store);
/// Whether every region has all its replicas, caught up, and none on an earlier incarnation of `self`.
bool IsRebuilt(const ClusterFindings& findings, const StoreLife& self);
/// Whether every region has two replicas that are caught up, one of them without known damage. Nothing is asked of the
/// placement driver's group unless `store` is in it.
bool HasSpareCopies(const ClusterFindings& findings, StoreId store);
/// Whether the disk of `self` is too full for the placement driver to fill it further, or to give it one of the regions
/// that lack a replica. `full_percent` is the placement driver's setting.
bool LacksSpaceToRebuild(const ClusterFindings& findings, const StoreLife& self, uint32_t full_percent);

}  // namespace orrery
