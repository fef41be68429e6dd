#include "faults/scenario/fault_kind.h"

#include <iterator>

#include "runtime/base/assert.h"

namespace orrery::faults {
namespace {

constexpr FaultInfo kFaults[] = {
    {FaultKind::kClogSend, "clog_send", "nothing a store sends leaves for a while"},
    {FaultKind::kClogReceive, "clog_receive", "nothing sent to a store arrives for a while"},
    {FaultKind::kClogPair, "clog_pair", "messages between two stores are blocked for a while"},
    {FaultKind::kClogOneWay, "clog_one_way", "messages from one store to another are blocked for a while"},
    {FaultKind::kSwizzleClog, "swizzle_clog",
     "a random set of stores is clogged one by one, released in another order"},
    {FaultKind::kFadingLeader, "fading_leader",
     "followers lose their leader one by one; the one it would count on longest restarts just then"},
    {FaultKind::kPartitionHalves, "partition_halves", "the stores are partitioned into two random halves"},
    {FaultKind::kPartitionIsolate, "partition_isolate", "one store, often the leader, is isolated"},
    {FaultKind::kPartitionRing, "partition_ring", "each store reaches only its neighbours in a ring"},
    {FaultKind::kPartitionOneWay, "partition_one_way",
     "messages from one half to the other are blocked, in one direction only"},
    {FaultKind::kResetConnections, "reset_connections", "every connection of a store is reset"},
    {FaultKind::kSlowLink, "slow_link", "messages between two stores take much longer"},
    {FaultKind::kFlappingLink, "flapping_link", "the link between two stores fails for two seconds at a time"},
    {FaultKind::kDelayedDuplicates, "delayed_duplicates", "messages of an ended connection arrive again, late"},
    {FaultKind::kQueueFull, "queue_full", "a store's send queues shrink to almost nothing"},
    {FaultKind::kThinLink, "thin_link", "the links of a store carry few bytes per second"},
    {FaultKind::kDropRegion, "drop_region", "the Raft messages of one region to and from a store vanish"},
    {FaultKind::kDropMethod, "drop_method", "requests of one native method to a store vanish"},
    {FaultKind::kStranger, "stranger", "a process outside the cluster sends a store invalid messages"},
    {FaultKind::kKill, "kill", "a process dies; the disk keeps everything that was written"},
    {FaultKind::kPowerLoss, "power_loss", "a machine loses power: unsynced data is lost or torn"},
    {FaultKind::kPowerLossAll, "power_loss_all", "all machines lose power at once and come back one by one"},
    {FaultKind::kZoneOutage, "zone_outage", "all machines of one zone lose power, and come back together"},
    {FaultKind::kPause, "pause", "a process is paused, then resumed"},
    {FaultKind::kLowMemory, "low_memory",
     "a store is near or above its memory limit for a while; above it, a client tries to make it hold more"},
    {FaultKind::kSlowStore, "slow_store",
     "the network, disk or CPU of one store is much slower than the others' for a while"},
    {FaultKind::kCrashLoop, "crash_loop", "a store crashes again and again soon after its start"},
    {FaultKind::kRestartInLease, "restart_in_lease", "the leader dies and is back within its lease"},
    {FaultKind::kGracefulRestart, "graceful_restart", "a store is asked to stop, and started again"},
    {FaultKind::kFsyncError, "fsync_error", "an fsync fails and its data is lost"},
    {FaultKind::kWriteError, "write_error", "a write fails, whole or in part"},
    {FaultKind::kDiskFull, "disk_full", "a disk is full for a while, without warning"},
    {FaultKind::kLowSpace, "low_space", "one disk or all have little free space for a while, and report it"},
    {FaultKind::kTightDisks, "tight_disks",
     "from now on, the data that a damaged store gives up fills more than half of its disk"},
    {FaultKind::kSlowDisk, "slow_disk", "a disk takes much longer for a while"},
    {FaultKind::kStuckDisk, "stuck_disk", "a disk does not answer for a while"},
    {FaultKind::kLateJob, "late_job", "one lane's next blocking job begins late, the other lanes overtake it"},
    {FaultKind::kBitFlip, "bit_flip",
     "a bit of the log flips while the store is down, or some bits of its tables; it is down, or runs"},
    {FaultKind::kRottenSectors, "rotten_sectors",
     "some sectors of a store's tables hold something else, often at a table's end; it is down, or runs"},
    {FaultKind::kLostDisk, "lost_disk", "a store loses its disk and comes back as a new member"},
    {FaultKind::kCrashInWrite, "crash_in_write", "power is lost in the middle of the n-th next disk operation"},
    {FaultKind::kCrashInSync, "crash_in_sync",
     "power is lost in the middle of the n-th next fsync of a log, a table, a manifest or a folder"},
    {FaultKind::kReadError, "read_error", "reads of a disk fail for a while, some or all"},
    {FaultKind::kDirectorySyncError, "directory_sync_error", "an fsync of a folder fails"},
    {FaultKind::kWallStep, "wall_step", "the calendar clock of one store, or of all, jumps either way"},
    {FaultKind::kClockDrift, "clock_drift", "a store's clock runs fast or slow within the allowed drift"},
    {FaultKind::kTransferLeader, "transfer_leader", "the operator hands leadership to another store"},
    {FaultKind::kReplaceStore, "replace_store", "the operator replaces a member by a spare store"},
    {FaultKind::kCompactLog, "compact_log", "the operator makes a store compact its log"},
    {FaultKind::kReaddStore, "readd_store",
     "the operator removes a member, up or down, and adds it again with its disk"},
    {FaultKind::kSplitRegion, "split_region", "the operator splits a region, between rows or right at its border"},
    {FaultKind::kTransferRegion, "transfer_region", "the operator hands a region to another leader"},
    {FaultKind::kMoveReplica, "move_replica", "the operator has a replica of a region moved to another store"},
    {FaultKind::kChangeReplicas, "change_replicas",
     "a region gains or loses a member without the placement driver's involvement"},
    {FaultKind::kDrainStore, "drain_store", "the operator starts to drain a store, then cancels the drain"},
    {FaultKind::kHalveRegion, "halve_region", "the operator splits a region in the middle of its rows"},
    {FaultKind::kCompactRegion, "compact_region", "the operator makes every replica of a region compact its log"},
    {FaultKind::kReaddReplica, "readd_replica", "the operator removes a replica and adds one on the same store"},
    {FaultKind::kMergeRegion, "merge_region", "the operator merges a region into the next one"},
    {FaultKind::kTunePlacement, "tune_placement", "the operator changes when regions are merged or split by load"},
    {FaultKind::kCompactEngine, "compact_engine", "the operator makes the stores of a region compact their files"},
    {FaultKind::kMaintenance, "maintenance",
     "the operator puts a store in maintenance, stops it if can-stop agrees, starts it and ends the maintenance"},
    {FaultKind::kRemoveStore, "remove_store", "the operator drains a store, removes it and switches it off"},
    {FaultKind::kLostStore, "lost_store", "a machine fails and never comes back"},
};

}  // namespace

const std::vector<FaultInfo>& AllFaults() {
  static const std::vector<FaultInfo> kAll(std::begin(kFaults), std::end(kFaults));
  return kAll;
}

FaultFamily FamilyOf(FaultKind kind) {
  if (kind <= FaultKind::kStranger) return FaultFamily::kNetwork;
  if (kind <= FaultKind::kGracefulRestart || kind == FaultKind::kLostStore) return FaultFamily::kProcess;
  if (kind <= FaultKind::kDirectorySyncError) return FaultFamily::kDisk;
  return kind <= FaultKind::kClockDrift ? FaultFamily::kClock : FaultFamily::kOperator;
}

std::string_view FaultName(FaultKind kind) {
  const FaultInfo& info = AllFaults().at(static_cast<size_t>(kind));
  ORRERY_ASSERT(info.kind == kind);
  return info.name;
}

std::optional<FaultKind> FaultByName(std::string_view name) {
  for (const FaultInfo& info : AllFaults()) {
    if (info.name == name) return info.kind;
  }
  return std::nullopt;
}

/// What takes durable state from a member needs others that are a quorum without it.
FaultLimits LimitsOf(FaultKind kind) {
  switch (kind) {
    case FaultKind::kClogSend:
    case FaultKind::kClogReceive:
    case FaultKind::kPartitionOneWay:
    case FaultKind::kThinLink:
    case FaultKind::kDropMethod:
    case FaultKind::kStranger:
    case FaultKind::kKill:
    case FaultKind::kPowerLoss:
    case FaultKind::kPause:
    case FaultKind::kLowMemory:
    case FaultKind::kSlowStore:
    case FaultKind::kFsyncError:
    case FaultKind::kDiskFull:
    case FaultKind::kSlowDisk:
    case FaultKind::kStuckDisk:
    case FaultKind::kLateJob:
    case FaultKind::kCrashInWrite:
    case FaultKind::kCrashInSync:
    case FaultKind::kReadError: return {};
    case FaultKind::kClogPair:
    case FaultKind::kClogOneWay:
    case FaultKind::kPartitionIsolate:
    case FaultKind::kDropRegion:
    case FaultKind::kFlappingLink:
    case FaultKind::kSlowLink: return {.stores_min = 2};
    case FaultKind::kLowSpace:
    case FaultKind::kSwizzleClog:
    case FaultKind::kPartitionHalves:
    case FaultKind::kDelayedDuplicates:
    case FaultKind::kZoneOutage:
    case FaultKind::kPowerLossAll: return {.aims = false};
    case FaultKind::kFadingLeader: return {.aims = false, .members_min = 3};
    case FaultKind::kPartitionRing: return {.aims = false, .stores_min = 4};
    case FaultKind::kQueueFull: return {.lasts = false, .stores_min = 2};
    case FaultKind::kResetConnections:
    case FaultKind::kCrashLoop:
    case FaultKind::kGracefulRestart:
    case FaultKind::kWriteError:
    case FaultKind::kWallStep:
    case FaultKind::kClockDrift:
    case FaultKind::kCompactLog: return {.lasts = false};
    case FaultKind::kRestartInLease: return {.lasts = false, .aims = false};
    case FaultKind::kBitFlip:
    case FaultKind::kRottenSectors:
    case FaultKind::kDirectorySyncError: return {.members_min = 3};
    case FaultKind::kLostDisk: return {.lasts = false, .members_min = 3};
    case FaultKind::kTransferLeader:
    case FaultKind::kReaddStore: return {.lasts = false, .members_min = 2};
    case FaultKind::kReplaceStore: return {.lasts = false, .spares_min = 1};
    case FaultKind::kMergeRegion:
    case FaultKind::kTunePlacement:
    case FaultKind::kCompactEngine:
    case FaultKind::kHalveRegion:
    case FaultKind::kCompactRegion:
    case FaultKind::kSplitRegion: return {.lasts = false, .aims = false, .placement = true};
    case FaultKind::kTransferRegion: return {.lasts = false, .aims = false, .members_min = 2, .placement = true};
    case FaultKind::kMoveReplica: return {.lasts = false, .aims = false, .spares_min = 1, .placement = true};
    case FaultKind::kReaddReplica:
    case FaultKind::kChangeReplicas: return {.lasts = false, .aims = false, .members_min = 3, .placement = true};
    case FaultKind::kDrainStore: return {.spares_min = 1, .placement = true};
    case FaultKind::kMaintenance: return {.members_min = 3, .placement = true};
    case FaultKind::kTightDisks: return {.lasts = false, .aims = false, .members_min = 3, .placement = true};
    case FaultKind::kRemoveStore:
      return {.lasts = false, .aims = false, .members_min = 3, .spares_min = 1, .placement = true};
    case FaultKind::kLostStore: return {.lasts = false, .members_min = 3, .stores_min = 4, .placement = true};
  }
  ORRERY_UNREACHABLE("a fault of no kind");
}

}  // namespace orrery::faults
