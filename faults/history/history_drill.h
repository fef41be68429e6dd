#pragma once

#include <functional>
#include <list>
#include <optional>
#include <vector>

#include "faults/cluster/sim_cluster.h"
#include "faults/history/application.h"
#include "faults/history/archivist.h"
#include "faults/history/feed_copy.h"
#include "faults/history/staying_client.h"
#include "faults/run/failure.h"

namespace orrery::faults {

/// A scripted test phase in which an operator gives a cluster one timeline after another under the same id. In any
/// order, the cluster is founded anew and restored, its directories are copied and put back, and a store enters and
/// leaves maintenance. A backup service and two feed consumers keep running throughout, and a tenant's keyspace is
/// deleted and created again. It reports "history-mixed" if anything that is copied or would be restored is not the
/// state of one timeline at one point, or if a client that stays up reads another tenant's key. Call it only between
/// events.
class HistoryDrill {
 public:
  /// The references outlive the drill, which outlives the world's processes. Requires: a placement driver.
  HistoryDrill(SimCluster& first, const ClusterShape& shape, Random random);

  /// Starts the clients on the first cluster, which is under the scenario's faults.
  void StartClients();
  /// Goes on with stores of its own. `patience` limits each wait. Requires: all processes of the world are down.
  std::optional<Failure> Run(Duration patience);

  /// The process of the writer. It is stopped whenever the history changes, unlike that of the services.
  NodeId application_node() const { return SimCluster::ClientNode(shape_.clients); }

 private:
  using Copy = std::vector<Machines::DiskCopy>;  ///< Of each store.

  void AddNodes();
  void SpawnServices(const std::function<void(FiberName, std::function<void(ClientHost&)>)>& spawn);
  void Spawn(NodeId node, FiberName name, std::function<void(ClientHost&)> body);
  // The operator's steps. False: the drill has failed.
  bool Act(Random random);
  bool Found(bool restores);
  bool StopCluster();
  /// Begins a timeline, with invariants of its own. The disks are put back from `copy`, or wiped if that is null.
  void StartCluster(const Copy* copy);
  SimCluster& Present() { return timelines_.empty() ? first_ : timelines_.back(); }
  void StartApplication();
  bool Disturb(Random& random);
  bool CompareAtRest();
  /// Runs `step`, which suspends, in a process.
  bool Await(NodeId node, const char* phase, std::function<Status(ClientHost&, Deadline)> step);
  /// Runs the world for so long, or until `done`.
  bool Pass(Duration span, const std::function<bool()>& done = {});

  SimCluster& first_;
  sim::World& world_;
  const ClusterShape& shape_;
  Random random_;
  Duration patience_{};
  HistoryScene scene_;
  HistoryApplication application_{scene_};
  Archivist archivist_{scene_};
  StayingClient staying_client_{scene_};
  std::vector<FeedCopy> feed_copies_;
  std::vector<StoreId> stores_;
  NodeId services_node_;
  std::list<SimCluster> timelines_;  ///< The last one is the present one.
  std::vector<Copy> copies_;
  std::optional<Status> awaited_;
  std::optional<Failure> failure_;
};

}  // namespace orrery::faults
