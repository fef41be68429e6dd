// The simulator's ClusterClient::Open. A module that contains a program's own call of it still loads, and a module that
// links Orrery::client too never reaches a real cluster.

#include "client/blocking/cluster_client.h"

namespace orrery {

Result<ClusterClient> ClusterClient::Open(const ClusterClientOptions& /*options*/) {
  return Status(StatusCode::kInvalidArgument, "ClusterClient::Open does not work in the simulator: use Step::client()");
}

}  // namespace orrery
