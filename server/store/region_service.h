#pragma once

#include <vector>

#include "api/kv_api.h"
#include "raft/kv/known_time.h"
#include "raft/region/error_reply.h"
#include "raft/region/store/store.h"
#include "runtime/rpc/rpc_server.h"

namespace orrery {

class PdLeader;

/// Tells clients which regions there are and who leads them, as far as this store knows. Owned by the node; the stores
/// outlive it.
class RegionService {
 public:
  /// `pd` knows all regions while it leads; null: there is no placement driver here.
  RegionService(Store& store, const KnownTime& time, const PdLeader* pd) : store_(store), time_(time), pd_(pd) {}

  void RegisterAt(RpcServer& server);

 private:
  void Regions(const Bytes& request, Responder responder);
  std::vector<StoreAddress> HoldersOf(const std::vector<KnownRegion>& regions) const;

  Store& store_;
  const KnownTime& time_;
  const PdLeader* pd_;
};

/// The replica of `region` here, or why there is none.
Result<Peer*> FindReplica(Store& store, RegionId region);
/// How many replicas the store has and how many of them lead, but for the placement driver's own.
struct StoreShare {
  uint32_t replicas = 0;
  uint32_t leaders = 0;
};
StoreShare ShareOf(const Store& store);
}  // namespace orrery
