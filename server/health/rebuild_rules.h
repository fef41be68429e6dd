#pragma once

#include "server/page/cluster_survey.h"

/// When a damaged store may give up its data (docs/operate/recovery.md, "Damaged stores"). All functions are pure.
namespace orrery {

/// Whether every region of `store` and the placement driver have a leader and a majority that is caught up without
/// it. False while a store of 0.2.0 or earlier answers, which does not say who is caught up.
bool IsDispensable(const ClusterFindings& findings, StoreId store);
/// Whether `store` is the first of the running stores that are damaged and dispensable. Two that restart together could
/// each find the other missing.
bool IsNextToRebuild(const ClusterFindings& findings, StoreId store);
/// Whether every region has all its replicas, caught up, and none on an earlier incarnation of `self`.
bool IsRebuilt(const ClusterFindings& findings, const StoreLife& self);
/// Whether every region has two replicas that are caught up, on other stores than `store` and without known damage.
bool HasSoundCopies(const ClusterFindings& findings, StoreId store);

}  // namespace orrery
