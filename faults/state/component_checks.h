#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string_view>
#include <vector>

#include "api/timestamp.h"
#include "faults/state/state_rules.h"
#include "runtime/base/function_ref.h"
#include "runtime/base/key_span.h"
#include "server/node_layers.h"

namespace orrery {
class Peer;
class Task;
namespace sim {
class World;
}
namespace txn {
struct Led;
}
}  // namespace orrery

/// Checks the state of each component of a store with StateRules. The sources are compiled without access control, so
/// that node code needs no accessors for them. They only read memory, and call nothing that reads the disk or touches a
/// cache: that would change the run. Between events only. Internal to StateChecker.
namespace orrery::faults {

class PromiseLedger;

/// The state that the checks keep about the whole cluster between events.
struct ClusterHistory {
  /// The largest values that any replica of the placement driver has applied.
  struct Logged {
    uint64_t timestamps_below_ms = 0;
    uint64_t safe_point = 0;
    uint64_t access_revision = 0;
    uint32_t version = 0;
    std::set<StoreId> removed_stores;
    /// One of those replicas has led, so none that is seen later can know older decisions that this lacks.
    bool is_complete = false;

    /// The largest safe point that a store may adopt. A transaction that began exactly at `safe_point` must go on.
    Timestamp AdoptableSafePoint() const { return Timestamp(safe_point == 0 ? 0 : safe_point - 1); }
    /// The present has reached this, in milliseconds since 1970, even if no timestamp has.
    uint64_t ReachedMs() const;
  };
  struct RestoreJob {
    std::vector<KeySpan> ranges;
    Watermarks phases;
  };

  Logged logged;
  /// The first one seen. An offline recovery may have set it beyond a hold.
  std::optional<Timestamp> first_safe_point;
  std::map<std::string_view, Watermarks> watermarks;  ///< By item.
  std::map<uint64_t, RestoreJob> restore_jobs;
  std::map<uint32_t, Watermarks> deleted_keyspaces;
  bool has_erased = false;
  /// The greatest mark that any store was seen to have; the second as of the previous look.
  Timestamp resolved;
  Timestamp resolved_before;
  Duration next_look_at_expiries{};
  StateLag expiry_lag;
  /// By region: the last version whose memory of writes was compared with the ledger.
  std::map<RegionId, uint64_t> compared_versions;
  /// By store and directory: the revision of the users and roles that is on the disk.
  std::map<std::pair<StoreId, Incarnation>, uint64_t> durable_policies;
  /// By region: its state is hashed at indexes that are multiples of this.
  std::map<RegionId, uint64_t> digest_strides;
  /// No timestamp that is issued from now on is smaller; the second as of the previous event.
  uint64_t next_timestamp = 0;
  uint64_t next_timestamp_before = 0;
  uint64_t driver_looks = 0;
  StoreId driver;  ///< The last one that was seen to lead the placement driver.
};

/// The state that the checks keep about one process, since it started.
struct ProcessHistory {
  struct Leadership {
    std::weak_ptr<const txn::Led> led;
    uint64_t next_timestamp = 0;  ///< When it began.
    StateLag safe_point = {};
    uint64_t version = 0;     ///< Of its region.
    Timestamp resolved = {};  ///< The cluster's greatest mark when the leadership began, or got that version.
  };

  /// How far the placement driver's view of a region is behind, since the leader of either last changed.
  struct ReportLags {
    std::pair<Term, Term> terms = {};  ///< Of the placement driver and of the region.
    StateLag applied = {};
    StateLag caught_up = {};
  };

  /// DataMachine::row_writes of a leader, at the last look.
  struct WriteCount {
    Term term = {};
    LogIndex applied = {};
    uint64_t row_writes = 0;
  };

  std::map<RegionId, Leadership> leaderships;
  std::map<RegionId, WriteCount> write_counts;
  std::map<RegionId, ReportLags> report_lags;
  std::vector<RegionId> learning;        ///< Leaderships that were not yet seen to know of earlier reads.
  std::map<RegionId, Term> handed_over;  ///< The last term in which a follower was told to take over.
  uint64_t ranges_hash = 0;              ///< Of the replicas' ranges when their index was last checked.
  /// The resolved marks as they were last judged.
  KeyRangeMap<Timestamp> store_resolved;
  KeyRangeMap<Timestamp> driver_resolved;
  Timestamp removable;
  Timestamp adopted;
  StateLag timer_lag;
  Duration paused{};  ///< Within turns, when its timers were last judged.
  StateLag known_time_lag;
  StateLag policy_lag;
  StateLag driver_safe_point_lag;
  uint64_t largest_read = 0;
  uint64_t known_time_ms = 0;
  uint64_t policy_revision = 0;
  /// The scrub's passes over the files and its bytes at the last look, and its bytes at the last look before a pass
  /// ended. Whole passes may lie between two looks.
  uint64_t scrub_passes = 0;
  uint64_t scrubbed_bytes = 0;
  uint64_t scrubbed_before_pass = 0;
};

/// The context for checking one store: its components, the rules, and what earlier checks have recorded.
struct Inspection {
  StoreId store;
  NodeLayers layers;
  StateRules& rules;
  ClusterHistory& cluster;
  ProcessHistory& process;
  sim::World& world;
  PromiseLedger* ledger;  ///< May be null.
  /// Nothing unless that store is of this cluster, and serves.
  FunctionRef<std::optional<NodeLayers>(StoreId)> layers_of;
};

/// Whether the task's fiber is suspended in the wait of that name (World::DumpFibers shows them).
bool WaitsIn(const Task& task, std::string_view wait);

/// Raises `logged` to what the store's replica of the placement driver has applied. May be called within an event.
void NoteDriverLog(StoreData& data, ClusterHistory::Logged& logged);

/// Every timestamp that was issued so far is smaller. If the result is at least `wanted`, it may be less than that
/// bound. Requires: the placement driver's log is complete.
uint64_t IssuedBelow(const Inspection& at, uint64_t wanted);
/// A claim that the cluster's time has reached `ms` since 1970.
void CheckTimeReached(const Inspection& at, const char* item, uint64_t ms);

// Constant cost.
void CheckPlacementDriver(const Inspection& at);
void CheckTransactions(const Inspection& at);
/// Transactional requests in progress, and the reads and commits that the store's Redis service makes without any.
size_t CountTransactionalWork(const Inspection& at);
void CheckServices(const Inspection& at);

/// The replicated state of a replica that has changed.
void CheckReplica(const Inspection& at, const Peer& peer);
/// Notices that a leadership of that region has begun. It does so only when its replica changes.
void NoteLeadership(const Inspection& at, RegionId region);

// The cost of a visit to each replica or connection.
/// With `rebuilds`, also checks the index of ranges if no range has changed.
void CheckRegions(const Inspection& at, bool rebuilds);
void CheckLedRegions(const Inspection& at);
void CheckLeaderships(const Inspection& at);
void CheckResolvedMarks(const Inspection& at);
void CheckRedis(const Inspection& at);

/// What the store's leaders believe of their followers. The cost of a visit to each of those.
void CheckLeaders(const Inspection& at);
/// What the store believes that the placement driver has heard of its regions.
void CheckRegionReports(const Inspection& at);

// The cost of rebuilding a cache or an index.
void CheckLogCache(const Inspection& at);
void CheckPlacementIndex(const Inspection& at);

/// Marks and timers that must not stay behind. Only for a cluster without faults.
void CheckProgress(const Inspection& at);
/// The part of CheckProgress about the placement driver's view of the regions that the store leads.
void CheckReportsFollow(const Inspection& at);

}  // namespace orrery::faults
