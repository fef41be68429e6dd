#pragma once

#include "api/keys/keys.h"
#include "runtime/base/random.h"
#include "workloads/admin/cluster_observer.h"
#include "workloads/admin/pd_gateway.h"

namespace orrery {

/// Looks up a key at the placement driver's endpoint for API V1 clients of `mode`, which know only their own keys of
/// the default keyspace. Suspends. kCorruption: the returned borders, read as such a client reads them, do not enclose
/// the key or are not those of the region. Other errors as of PdGateway::Call.
Status CheckV1Lookup(PdGateway& gateway, KeyMode mode, const ClusterObserver& cluster, Random& draw, Deadline deadline);

}  // namespace orrery
