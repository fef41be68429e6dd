#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

namespace orrery::faults {

/// What may be done to a simulated cluster. The name of each stands in fault_kind.cc, with what it does.
enum class FaultKind : uint8_t {
  // Network.
  kClogSend,
  kClogReceive,
  kClogPair,
  kClogOneWay,
  kSwizzleClog,
  kFadingLeader,
  kPartitionHalves,
  kPartitionIsolate,
  kPartitionRing,
  kPartitionOneWay,
  kResetConnections,
  kSlowLink,
  kFlappingLink,
  kDelayedDuplicates,
  kQueueFull,
  kThinLink,
  kDropRegion,
  kDropMethod,
  kStranger,
  // Process.
  kKill,
  kPowerLoss,
  kPowerLossAll,
  kZoneOutage,
  kPause,
  kLowMemory,
  kSlowStore,
  kCrashLoop,
  kRestartInLease,
  kGracefulRestart,
  // Disk.
  kFsyncError,
  kWriteError,
  kDiskFull,
  kLowSpace,
  kTightDisks,
  kSlowDisk,
  kStuckDisk,
  kLateJob,
  kBitFlip,
  kRottenSectors,
  kLostDisk,
  kCrashInWrite,
  kCrashInSync,
  kReadError,
  kDirectorySyncError,
  // Clock.
  kWallStep,
  kClockDrift,
  // The operator.
  kTransferLeader,
  kReplaceStore,
  kCompactLog,
  kReaddStore,
  // The operator of a cluster with a placement driver.
  kSplitRegion,
  kTransferRegion,
  kMoveReplica,
  kChangeReplicas,
  kDrainStore,
  kHalveRegion,
  kCompactRegion,
  kReaddReplica,
  kMergeRegion,
  kTunePlacement,
  kCompactEngine,
  kMaintenance,
  kRemoveStore,
  kLostStore,
};

/// The parts of the list above.
enum class FaultFamily : uint8_t { kNetwork, kProcess, kDisk, kClock, kOperator };
FaultFamily FamilyOf(FaultKind kind);

/// What happens in a cluster that a fault may be aimed at.
enum class Moment : uint8_t {
  kElection,  ///< A replica has become leader; the others have not heard of it.
  kChange,    ///< A replica has taken up a joint configuration, or left it.
  kInstall,   ///< A replica begins to put a snapshot in the place of its state.
  kSend,      ///< A store begins to send its state to another; nothing of it has been read yet.
  kReceive,   ///< The same, seen from the other: nothing of it has arrived.
  kPin,       ///< A leader is about to pin the state that another store lacks.
  kNewLog,    ///< A store has begun another write-ahead log; nothing in it has been synced.
  kBetween,   ///< The operator's first of two changes of members has been carried out, the second not; there is the
              ///< leader.
  kDestroy,   ///< A store gives up a replica; that it did is not durable yet, and the rows are still there.
  kSplit,     ///< A store has applied a split, which is not durable yet.
  kPrewrite,  ///< A leader has applied a prewrite and has not replied.
  kCommit,    ///< A leader has committed some keys of a transaction and has not replied.
  kCollect,   ///< A leader begins to remove old versions from a region.
  kIngest,    ///< A store has ingested the files of a snapshot; the record that ends the import is not durable yet.
  kMerge,     ///< A replica has begun or ended its part in a merge, which is not durable yet.
  kPortion,   ///< A replica writes some rows of a large batch; its applied index follows the last.
  kRare,      ///< A store has hit a probe that this run has hardly hit before.
};
constexpr size_t kMomentCount = 17;

/// Whom a fault hits that hits one store.
enum class Aim : uint8_t {
  kUsual,      ///< Any store, leaders more often.
  kLeader,     ///< The one that leads.
  kDeposed,    ///< The one that led before.
  kThere,      ///< Where the moment came.
  kPlacement,  ///< The one that leads the placement driver.
};

struct FaultInfo {
  FaultKind kind;
  std::string_view name;   ///< As scenarios write it.
  std::string_view words;  ///< What it does.
};

/// Every kind, in the order of the enum.
const std::vector<FaultInfo>& AllFaults();
std::string_view FaultName(FaultKind kind);
std::optional<FaultKind> FaultByName(std::string_view name);

/// What a plan may choose of a kind, and the smallest cluster in which the kind does anything.
struct FaultLimits {
  bool lasts = true;  ///< How long it lasts.
  bool aims = true;   ///< Whom it hits. Not if it hits many, or chooses its victim by what that is.
  uint32_t members_min = 1;
  uint32_t stores_min = 1;  ///< Members and spare stores.
  uint32_t spares_min = 0;
  bool placement = false;  ///< Needs a placement driver.
};
FaultLimits LimitsOf(FaultKind kind);

}  // namespace orrery::faults
