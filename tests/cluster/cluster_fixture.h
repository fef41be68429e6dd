#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/admin_client.h"
#include "client/kv_client.h"
#include "client/pd_client.h"
#include "faults/cluster/sim_ports.h"
#include "server/store_config.h"
#include "sim/world.h"

namespace orrery {

namespace faults {
class ClientHost;
class ClusterOracle;
class SimCluster;
struct ClusterShape;
}  // namespace faults

/// Verbs for stories about a faults::SimCluster in a world of its own. Stories run in the operator's process.
class Cluster {
 public:
  struct Options {
    uint64_t stores = 3;
    uint64_t seed = 1;
    /// Founding members: the first so many.
    uint64_t founders = 3;
    /// Client processes besides the operator's, for RunOnClients.
    uint32_t clients = 0;
    /// Of all clients, as in ClientOptions.
    Duration attempt_timeout_max = {};
    /// Calm: no buggify, constant latencies.
    bool calm = true;
    /// Whether the founders hold a placement driver. It founds the first regions once `replicas` stores are up.
    bool placement = false;
    uint32_t replicas = 3;
    uint64_t split_bytes = kDefaultSplitBytes;
    /// Whether stores answer HTTP about themselves, at port 80.
    bool status_pages = false;
    /// Whether they serve TiKV's clients, at the ports of faults/cluster/sim_ports.h.
    bool tikv_doors = false;
    Duration versions_kept = minutes(10);
    std::function<void(StoreOptions&)> tune = [](StoreOptions&) {};
    /// Has the last word on a store's configuration, each time it boots.
    std::function<void(StoreConfig&)> configure = [](StoreConfig&) {};
  };

  /// What the invariants have seen so far.
  class Watch {
   public:
    explicit Watch(const faults::ClusterOracle& oracle) : oracle_(oracle) {}

    /// The first invariant that was broken, if any.
    std::vector<std::string> violations() const;
    uint64_t snapshots() const;
    /// How many entries of a region's log have taken effect anywhere.
    size_t Entries(RegionId region) const;
    uint64_t hashes() const;
    /// The first region's leader of the newest term that had one.
    PeerId leader() const;

   private:
    const faults::ClusterOracle& oracle_;
  };

  Cluster() : Cluster(Options()) {}
  /// Stores that end stay down until the story boots them.
  explicit Cluster(const Options& options);
  /// A cluster as scenarios have it.
  Cluster(const faults::ClusterShape& shape, const sim::WorldOptions& world);
  /// Ends the program if an invariant was broken or a store ended itself with an error, unless the story expects that.
  ~Cluster();
  void ExpectViolation() { expects_violation_ = true; }
  void ExpectExit(StoreId store, StatusCode code);
  /// For tests whose clients make up timestamps and outcomes: from now on VersionAudit reports nothing.
  void ExpectForgedRequests();
  /// As World::StepWallClock, but the invariants are told.
  void StepWallClock(NodeId node, Duration step);
  /// An operator is about to move the cluster's time so far ahead of the true time.
  void ExpectTimeAhead(Duration lead);

  /// What a client did: runs as a fiber of the client node until it returns. False, and killed, if it did
  /// not within `limit`.
  using Story = std::function<void(KvClient&, AdminClient&)>;
  bool Run(const Story& story, Duration limit = seconds(60));
  /// The same for several at once.
  bool RunAll(const std::vector<Story>& stories, Duration limit = seconds(60));
  /// Only begins them: they go on whenever the world runs, and are killed along with any that exceeds its limit.
  void Begin(const std::vector<Story>& stories);
  /// Runs the i-th body in the i-th client process, all at once. A null body leaves its process alone.
  using Body = std::function<void(faults::ClientHost&)>;
  bool RunOnClients(const std::vector<Body>& bodies, Duration limit = seconds(60));
  /// The operator's clock.
  Instant Now();

  /// From within a story.
  Status Initialise(AdminClient& admin);

  // Each runs the world until the client has its answer.
  Status Initialise();
  /// Raises the cluster version. Requires: it has a placement driver.
  Status Finalize();
  /// What a store answers to an HTTP request for `path`, header and all; empty if it does not.
  std::string Page(StoreId store, const std::string& path);
  /// What the placement driver knows; empty if it does not answer.
  PdOverview Overview();
  Status Put(const Bytes& key, const Bytes& value);
  /// "<none>" for an absent key, "<CODE>" for an error.
  std::string Get(const Bytes& key);
  Status Change(std::vector<StoreId> add, std::vector<StoreId> remove);
  Result<ChecksumResponse> Checksum(StoreId store, RegionId region = kFirstRegion);
  Result<StatusResponse> StatusOf(StoreId store);
  /// The store that leads, once all agree; StoreId() if nobody does within a while.
  StoreId AwaitLeader();
  /// True once all of these stores report one checksum at one applied index.
  bool AwaitEqual(const std::vector<StoreId>& stores, RegionId region = kFirstRegion);
  void PutMany(uint64_t from, uint64_t to);

  void Crash(StoreId store, sim::CrashKind kind = sim::CrashKind::kPowerLoss);
  void Boot(StoreId store);
  void WipeDisk(StoreId store);
  /// After WipeDisk: it boots without StartMode::kNew.
  void StartAsExisting(StoreId store);
  Member AsMember(StoreId store) const;

  sim::World& world() { return *world_; }
  faults::SimCluster& simulated() { return *simulated_; }
  Watch watch() const;
  uint64_t ProbeCount(const std::string& name) const;

 private:
  struct Part {
    NodeId process;
    Body body;
  };

  /// Parts that have not returned within `limit` are killed.
  bool RunParts(const std::vector<Part>& parts, Duration limit);
  faults::ClientHost& HostOf(NodeId process);

  bool expects_violation_ = false;
  uint64_t parts_begun_ = 0;
  std::unique_ptr<faults::SimCluster> simulated_;
  std::unique_ptr<sim::World> world_;  ///< Ends first: its nodes refer to the observers of `simulated_`.
};

}  // namespace orrery
