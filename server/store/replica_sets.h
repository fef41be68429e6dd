#pragma once

#include "api/proto/clusterpb.pb.h"

namespace orrery {

class Store;

/// Describes the store's replicas in the fields `replica_sets`, `unapplied_entries` and `fences` of `activity`. Wakes
/// no region. Does not suspend.
void DescribeReplicas(const Store& store, clusterpb::Activity& activity);

}  // namespace orrery
