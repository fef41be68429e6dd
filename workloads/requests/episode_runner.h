#pragma once

#include <map>

#include "workloads/requests/episode.h"

namespace orrery {

/// Runs the episodes of one workload, and rolls back the locks that they leave: garbage collection cannot resolve all
/// of them, because their transactions break the protocol. One object serves all clients. Its functions suspend, and
/// require a client with `pd`, `transactions` and `rpc`.
class EpisodeRunner {
 public:
  /// First removes the locks that the client's last episode has left. Errors as Episode::Run.
  Status Run(WorkloadClient& client, const EpisodePlan& plan, Random random, Deadline deadline);
  /// Removes the locks that any client has left. kTimeout.
  Status Finish(WorkloadClient& client, Deadline deadline);

 private:
  /// A client's routes and leftover locks, which outlive its process.
  struct ClientState {
    RegionChannel::Routes routes;
    EpisodeArea area;  ///< Of its last episode.
    PossibleLocks locks;
  };

  static Status RemoveLocks(WorkloadClient& client, ClientState& state, Random random, Deadline deadline);

  std::map<uint32_t, ClientState> clients_;
};

}  // namespace orrery
