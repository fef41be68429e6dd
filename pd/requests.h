#pragma once

#include "pd/cluster_view.h"
#include "pd/operator.h"
#include "pd/plan/planner.h"

/// What people ask of a single region, as operators: orrery ctl region split|transfer|move|scatter. Errors name what is
/// wrong: kNotFound (no such region or store), kInvalidArgument, kConflict (not as the cluster stands). Pure.
namespace orrery {

/// Splits at `keys` (ascending, inside of the region, not its first one); without keys in halves.
Result<Operator> RequestSplit(const ClusterView& view, RegionId region, std::vector<Bytes> keys);
/// Hands the leadership to the replica on `to`.
Result<Operator> RequestTransfer(const ClusterView& view, RegionId region, StoreId to);
/// Moves the replica on `from` to the store `to`.
Result<Operator> RequestMove(const ClusterView& view, RegionId region, StoreId from, StoreId to);
/// Moves a replica from the store with the most of them to one with fewer, or else the leadership likewise: for regions
/// that were just split and all stand in one place. No steps: it stands as well as it can.
Result<Operator> RequestScatter(const ClusterView& view, const UnderWay& under_way, RegionId region);

/// The next operator on the way to merging the region into its right neighbour: ask again when it has ended, until the
/// region is gone. kUnavailable: one of the two needs repair first.
Result<Operator> RequestMerge(const ClusterView& view, RegionId region);

}  // namespace orrery
