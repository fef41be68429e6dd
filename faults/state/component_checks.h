#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string_view>
#include <vector>

#include "faults/state/state_rules.h"
#include "runtime/base/key_span.h"
#include "server/node_layers.h"

namespace orrery {
class Peer;
class Task;
namespace txn {
struct Led;
}
}  // namespace orrery

/// Shows the state of each component of a store to StateRules. The sources are compiled without access control, so that
/// node code needs no accessors for them. They only read memory, and call nothing that reads the disk or touches a
/// cache: that would change the run. Between events only. Internal to StateChecker.
namespace orrery::faults {

/// What the checks remember of the whole cluster.
struct ClusterHistory {
  /// The largest values that any replica of the placement driver has applied.
  struct Logged {
    uint64_t timestamps_below_ms = 0;
    uint64_t safe_point = 0;
    /// One of those replicas has led, so none that is seen later can know older decisions that this lacks.
    bool is_complete = false;
  };
  struct RestoreJob {
    std::vector<KeySpan> ranges;
    Watermarks phases;
  };

  Logged logged;
  std::map<std::string_view, Watermarks> watermarks;  ///< By item.
  std::map<uint64_t, RestoreJob> restore_jobs;
  /// By region: its state is hashed at indexes that are multiples of this.
  std::map<RegionId, uint64_t> digest_strides;
  /// No timestamp that is issued from now on is smaller; the second as of the previous event.
  uint64_t next_timestamp = 0;
  uint64_t next_timestamp_before = 0;
  uint64_t driver_looks = 0;
};

/// What the checks remember of one process, from its start.
struct ProcessHistory {
  struct Leadership {
    std::weak_ptr<const txn::Led> led;
    uint64_t next_timestamp = 0;  ///< When it began.
  };

  std::map<RegionId, Leadership> leaderships;
  uint64_t largest_read = 0;
  uint64_t known_time_ms = 0;
  uint64_t policy_revision = 0;
};

/// One store under inspection.
struct Inspection {
  StoreId store;
  NodeLayers layers;
  StateRules& rules;
  ClusterHistory& cluster;
  ProcessHistory& process;
};

/// Whether the task's fiber is suspended in the wait of that name (World::DumpFibers shows them).
bool WaitsIn(const Task& task, std::string_view wait);

/// Raises `logged` to what the store's replica of the placement driver has applied. May be called within an event.
void NoteDriverLog(StoreData& data, ClusterHistory::Logged& logged);

// Constant cost, or that of the regions that the store leads.
void CheckPlacementDriver(const Inspection& at);
void CheckTransactions(const Inspection& at);
/// Transactional requests in progress, and the reads and commits that the store's Redis service makes without any.
size_t CountTransactionalWork(const Inspection& at);
void CheckServices(const Inspection& at);

/// The replicated state of a replica that has changed.
void CheckReplica(const Inspection& at, const Peer& peer);

// The cost of a visit to each replica or connection.
void CheckRegions(const Inspection& at);
void CheckRedis(const Inspection& at);

// The cost of rebuilding a cache or an index.
void CheckLogCache(const Inspection& at);
void CheckPlacementIndex(const Inspection& at);

}  // namespace orrery::faults
