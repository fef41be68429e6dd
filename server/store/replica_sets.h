#pragma once

#include "api/proto/clusterpb.pb.h"

namespace orrery {

class Store;

/// Fills in `replica_sets`, `unapplied_entries` and `fences`. Wakes no region. Does not suspend.
void DescribeReplicas(const Store& store, clusterpb::Activity& activity);

}  // namespace orrery
