// Access control in a simulated cluster: who has which certificate, and the first users.

#include "api/access/access_policy.h"
#include "client/access_client.h"
#include "faults/cluster/sim_cluster.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"
#include "workloads/access/tenants.h"

namespace orrery::faults {

void SimCluster::IssueCertificates() {
  for (const NodeId node : world_.nodes()) {
    world_.SetIdentity(node, IsClientNode(node) ? PeerIdentity{.store = {}, .user = std::string(kRootUser)}
                                                : PeerIdentity{.store = StoreOf(node), .user = {}});
  }
  for (uint32_t tenant = 1; tenant < shape_.access_clients; ++tenant) {
    world_.SetIdentity(ClientNode(shape_.first_access_client + tenant), {.store = {}, .user = TenantUser(tenant)});
  }
}

bool SimCluster::CreateUsers(ClientHost& host, Deadline deadline) {
  AccessClient access(host.runtime(), host.rpc(), host.pd());
  while (!deadline.PassedAt(host.runtime().clock.Now())) {
    const Result<uint64_t> revision = access.Change(CreateTenants(shape_.access_clients - 1), deadline);
    if (revision.ok()) return access.Sync(*revision, stores_, deadline).unreached.empty();
    host.PauseBeforeRetry();
  }
  return false;
}

}  // namespace orrery::faults
