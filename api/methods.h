#pragma once

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <type_traits>

#include "runtime/base/assert.h"

/// The methods of the native RPC protocol. All share one number space, and the numbers travel on the wire: never
/// renumber one, and never reuse one. A comment of the form "A -> B" names a method's request and its response.
namespace orrery {

/// The methods for looking up regions and administering a store (api/kv_api.h).
enum class KvMethod : uint16_t {
  // The numbers 16 to 19 are retired. They carried raw data, which now has typed services (api/service.h).
  kRegions = 20,  ///< RegionsRequest -> the matching regions that the store holds. Any store answers.

  kIdentify = 32,        ///< Empty -> IdentifyResponse. Any store answers, initialised or not.
  kInitialise = 33,      ///< InitialiseRequest -> empty.
  kMembers = 34,         ///< ChecksumRequest, which names a region -> MembersResponse. Only the leader answers.
  kChangeMembers = 35,   ///< ChangeMembersRequest -> empty, once the new configuration is in force.
  kTransferLeader = 36,  ///< TransferLeaderRequest -> empty, once the transfer has begun.
  kChecksum = 37,        ///< ChecksumRequest -> ChecksumResponse. Any replica answers for itself.
  kStatus = 38,          ///< Empty -> the store's status. Any store answers.
  kCompactLog = 39,      ///< ChecksumRequest, which names the region whose log is truncated -> empty.
  kSplit = 40,           ///< SplitRequest -> empty, once the split is applied. Only the leader answers.
};

/// The methods that PD serves for stores and clients (api/pd/pd_api.h).
enum class PdMethod : uint16_t {
  kRegister = 64,         ///< Registration -> empty.
  kStoreHeartbeat = 65,   ///< StoreReport -> StoreOrders.
  kRegionHeartbeat = 66,  ///< RegionReport -> an Instruction, or empty if PD has none.
  kTimestamps = 67,       ///< TakeRequest -> the last timestamp of the allocated batch.
  kIds = 68,              ///< TakeRequest -> the first id of the allocated batch.
  kOverview = 69,         ///< Empty -> PdOverview.
  kDrainStore = 70,       ///< The id of the store to drain -> empty.
  kKeepStore = 71,        ///< The id of the store to stop draining -> empty.
  kRemoveStore = 72,      ///< The id of the store to remove -> empty.
  kChangeRegion = 73,     ///< RegionWish -> the id of the operator that makes the change, or 0 if none is needed.
};

/// The methods that PD serves for administration (api/pd/pd_admin_api.h).
enum class PdAdminMethod : uint16_t {
  kCancel = 97,             ///< The id of the region whose operator is cancelled -> empty.
  kOperators = 98,          ///< Empty -> OperatorList.
  kWhy = 99,                ///< A region's id -> Sentences that explain how PD schedules it.
  kShowStore = 100,         ///< A store's id -> StoreDetail.
  kGc = 101,                ///< Empty -> GcOverview.
  kServiceSafePoint = 102,  ///< ServiceOrder -> GcOverview after the change.
  kGcSafePoint = 103,       ///< The timestamp to raise the GC safe point to -> GcOverview.
  kKeyspaces = 104,         ///< Empty -> KeyspaceList.
  /// KeyspaceOverview with the new name and the preferred id, or 0 -> KeyspaceList after the change.
  kCreateKeyspace = 105,
  /// A time in milliseconds since 1970 -> a timestamp of that time or later.
  kAdvanceTime = 106,
  /// KeyspaceOverview with the name and id of a keyspace that the caller has erased -> KeyspaceList after the change.
  kDeleteKeyspace = 107,
  // The messages of the following methods are declared in api/pd/moment.h.
  kJudgeMoment = 108,    ///< Moment -> MomentVerdict, which says whether the cluster's history contains it.
  kKeyspaceLives = 109,  ///< A timestamp -> KeyspaceLives, without the keyspaces that were deleted by then.
  kSkipRevisions = 110,  ///< Empty -> empty. Moves etcd's next revision beyond those of any earlier cluster.
  // Without Feature::kOwnedKeyspaces, the next two methods fail with kVersionMismatch.
  kKeyspaceHistory = 111,  ///< A timestamp -> KeyspaceHistory. It replaces kKeyspaceLives.
  /// KeyspaceOverview with the keyspace's name and id -> empty, once the deletion is recorded. PD then finishes it.
  kBeginKeyspaceDeletion = 112,
  kKeyspaceDeletions = 113,  ///< Empty -> KeyspaceDeletions (api/pd/pd_admin_api.h).
  kNewestFollower = 114,     ///< Empty -> GcOverview with only NewestFollower (pd/gc.h), which may have expired.
};

/// The methods that PD serves for deadlock detection and garbage collection (api/txn_driver_api.h).
enum class TxnDriverMethod : uint16_t {
  kWait = 128,     ///< WaitReport -> the lock waits that form a cycle with it; none if there is no deadlock.
  kGarbage = 129,  ///< GarbageReport -> GarbageOrders.
  // The following methods are for diagnosis only, so callers ignore kVersionMismatch.
  kReportGcBlockers = 130,  ///< Sentences (api/pd/pd_admin_api.h) on what blocks GC at the sender -> empty.
  kGcBlockers = 131,        ///< Empty -> Sentences on what blocks GC in the cluster.
};

/// The methods for reporting and limiting hot keys (api/traffic_api.h).
enum class TrafficMethod : uint16_t {
  kReport = 144,  ///< Empty -> TrafficReport.
  kLimit = 145,   ///< KeyLimit -> empty, once the limit is durable.
};

/// The cluster management methods whose messages are protobufs (api/proto/clusterpb.proto).
enum class ClusterMethod : uint16_t {
  kInspect = 160,         ///< InspectRequest -> ProcessInfo. Any process answers.
  kPrepareVersion = 161,  ///< PrepareVersionRequest -> empty, once the version is durable. Any process answers.
  // PD's leader answers the following methods.
  kFinalizeVersion = 162,  ///< FinalizeVersionRequest -> empty.
  kRegisterStore = 163,    ///< RegisterStoreRequest -> RegisterStoreResponse.
  kReportStore = 164,      ///< ReportStoreRequest -> ReportStoreResponse.
  kSettings = 165,         ///< The Settings to change -> all Settings.
  // Any store answers the following methods, unless their comments say otherwise.
  kSpace = 166,          ///< The caller's SpaceNotice -> the store's SpaceNotice.
  kMerge = 167,          ///< MergeRequest -> MergeResponse.
  kCompact = 168,        ///< CompactRequest -> CompactResponse.
  kLogLevel = 169,       ///< LogLevelRequest -> empty.
  kMaintenance = 170,    ///< MaintenanceRequest -> empty, once the store has durably entered or left maintenance.
  kForward = 171,        ///< ForwardRequest -> ForwardResponse.
  kHistory = 172,        ///< Empty -> History.
  kStateHash = 173,      ///< StateHashRequest -> StateHashResponse.
  kEtcd = 174,           ///< etcdcallpb.Call -> etcdcallpb.Reply. PD's leader answers.
  kReportRegions = 175,  ///< ReportRegionsRequest -> ReportRegionsResponse. PD's leader answers.
  kAdmit = 176,          ///< AdmitRequest -> AdmitResponse. PD's leader answers.
  kCheckAddress = 177,   ///< CheckAddressRequest -> CheckAddressResponse.
  kAnnounceStop = 178,   ///< Empty -> StopVerdict. The store tells others for a while that it waits to stop.
  kAdopt = 180,          ///< AdoptRequest -> AdoptResponse. Any store answers, and so does a blank process.
};

/// The methods that carry Redis messages between stores (server/redis/cluster/relay.h and coordination.h).
enum class RedisMethod : uint16_t {
  kTell = 192,  ///< A message for the receiving store's Redis clients -> the number of clients that received it.
  // The numbers 193 to 195 are retired. Release 0.2.0 uses them.
  kPushes = 196,   ///< RedisPushes -> RedisPushes. The store holds the request until it has any.
  kForward = 197,  ///< RedisForwardRequest -> RedisForwardReply.
};

/// The methods for reading, changing and distributing users and roles (api/proto/accesspb.proto).
enum class AccessMethod : uint16_t {
  kRead = 208,    ///< FetchRequest -> FetchResponse. PD's leader answers.
  kChange = 209,  ///< ChangeRequest -> ChangeResponse. PD's leader answers.
  kSync = 210,    ///< SyncRequest -> SyncResponse, once the revision is durable at the receiver. Any process answers.
};

/// The methods of tikvpb.Tikv; requests and replies travel as protobuf bytes (api/service.h).
enum class StoreMethod : uint16_t {
  kRawGet = 256,
  kRawBatchGet = 257,
  kRawPut = 258,
  kRawBatchPut = 259,
  kRawDelete = 260,
  kRawBatchDelete = 261,
  kRawScan = 262,
  kRawBatchScan = 263,
  kRawDeleteRange = 264,
  kRawGetKeyTtl = 265,
  kRawCompareAndSwap = 266,
  kRawChecksum = 267,
  /// Applies raw puts and deletes in one atomic write. TiKV has no such method.
  kRawMutate = 268,

  kKvGet = 288,
  kKvBatchGet = 289,
  kKvScan = 290,
  kKvPrewrite = 291,
  kKvCommit = 292,
  kKvCleanup = 293,
  kKvBatchRollback = 294,
  kKvCheckTxnStatus = 295,
  kKvCheckSecondaryLocks = 296,
  kKvResolveLock = 297,
  kKvScanLock = 298,
  kKvTxnHeartBeat = 299,
  kKvPessimisticLock = 300,
  kKvPessimisticRollback = 301,
  kKvDeleteRange = 302,
  kUnsafeDestroyRange = 303,
  kMvccGetByKey = 304,
  kMvccGetByStartTs = 305,
  kReadIndex = 306,
  kGetStoreSafeTs = 307,
  kGetLockWaitInfo = 308,
  kCoprocessor = 309,

  // The methods for backup and restore (api/proto/backuppb.proto), which TiKV does not have.
  kExport = 320,
  kPin = 321,
  kHoldPins = 322,
  kFence = 323,
  kIngest = 324,
  kFindOccupied = 325,
  kEraseIngested = 326,

  // The methods for the change feed (api/proto/feedpb.proto), which TiKV does not have.
  kChanges = 336,
  kConfirmTerms = 337,
};

template <class T>
concept MethodEnum = std::is_enum_v<T> && std::is_same_v<std::underlying_type_t<T>, uint16_t>;

/// Who may call a method while access control is on. Stores may call everything.
enum class Needs : uint8_t {
  kNothing,  ///< Anybody, even without credentials.
  kUser,     ///< Any user that exists.
  kGrants,   ///< A user with grants for the request's keys (server/store/access/request_keys.h).
  kAdmin,    ///< A cluster administrator.
  kStore,    ///< Only the cluster's own stores.
};

/// What a request may change. It decides what client/caller.h does after an attempt that may have been delivered.
enum class MethodEffect : uint8_t {
  /// The request changes nothing that a caller can depend on. It is retried, and its outcome is never unknown.
  kRead,
  /// The request is retried. After an attempt that may have been applied, a timeout or a refusal for rights, version or
  /// space is an unknown outcome. Other refusals are definite, because the earlier attempt cannot have caused them.
  kIdempotent,
  /// The request is retried, but an earlier attempt's effect may be why the retry is refused. So every error after an
  /// attempt that may have been applied is an unknown outcome.
  kRepeatMayFail,
  /// The request is not retried once it may have been delivered, and a lost answer is an unknown outcome.
  kAtMostOnce,
};

/// How long each attempt of a retried request may take. A request that is sent only once waits until its deadline.
enum class MethodTimeouts : uint8_t {
  kProbe,     ///< The answer comes from memory, so every attempt gets ClientOptions::attempt_timeout.
  kRequest,   ///< The timeout grows after attempts that time out (ClientOptions::AttemptTimeout).
  kLongWork,  ///< The timeout grows as for kRequest, but is at least 30 seconds.
  kLongPoll,  ///< The server holds the request, so an attempt lasts until the deadline.
};

/// One row of kMethodTable: a method's name, access rule, retry rule and timeouts. No column has a default.
struct MethodInfo {
  constexpr MethodInfo(MethodEnum auto method, const char* method_name, Needs method_needs, MethodEffect method_effect,
                       MethodTimeouts method_timeouts, uint32_t first_version)
      : number(static_cast<uint16_t>(method)),
        name(method_name),
        needs(method_needs),
        effect(method_effect),
        timeouts(method_timeouts),
        since(first_version) {}

  uint16_t number;
  const char* name;  ///< Appears in logs, metric labels and the names of fibers, so it must never change.
  Needs needs;
  MethodEffect effect;  ///< The requests of a method that carries both reads and writes may state their own.
  MethodTimeouts timeouts;
  /// The highest cluster version of the first release that serves the method. Earlier releases answer kVersionMismatch.
  uint32_t since;
};

namespace method_table {

using enum Needs;
using enum MethodEffect;
using enum MethodTimeouts;

/// One row for each RPC method, sorted by number. A method cannot be registered without its row.
inline constexpr MethodInfo kMethodTable[] = {
    {KvMethod::kRegions, "Regions", kUser, kRead, kRequest, 1},
    {KvMethod::kIdentify, "Identify", kUser, kRead, kProbe, 1},
    {KvMethod::kInitialise, "Initialise", kAdmin, kIdempotent, kLongWork, 1},
    {KvMethod::kMembers, "Members", kUser, kRead, kRequest, 1},
    {KvMethod::kChangeMembers, "ChangeMembers", kAdmin, kRepeatMayFail, kRequest, 1},
    {KvMethod::kTransferLeader, "TransferLeader", kAdmin, kIdempotent, kRequest, 1},
    {KvMethod::kChecksum, "Checksum", kAdmin, kRead, kLongWork, 1},
    {KvMethod::kStatus, "Status", kUser, kRead, kProbe, 1},
    {KvMethod::kCompactLog, "CompactLog", kAdmin, kIdempotent, kRequest, 1},
    {KvMethod::kSplit, "Split", kAdmin, kRepeatMayFail, kRequest, 1},
    {PdMethod::kRegister, "Register", kStore, kIdempotent, kRequest, 1},
    {PdMethod::kStoreHeartbeat, "StoreHeartbeat", kStore, kIdempotent, kRequest, 1},
    {PdMethod::kRegionHeartbeat, "RegionHeartbeat", kStore, kIdempotent, kRequest, 1},
    {PdMethod::kTimestamps, "Timestamps", kUser, kRead, kRequest, 1},
    {PdMethod::kIds, "Ids", kUser, kRead, kRequest, 1},
    {PdMethod::kOverview, "Overview", kAdmin, kRead, kRequest, 1},
    {PdMethod::kDrainStore, "DrainStore", kAdmin, kIdempotent, kRequest, 1},
    {PdMethod::kKeepStore, "KeepStore", kAdmin, kIdempotent, kRequest, 1},
    {PdMethod::kRemoveStore, "RemoveStore", kAdmin, kIdempotent, kRequest, 1},
    {PdMethod::kChangeRegion, "ChangeRegion", kAdmin, kRepeatMayFail, kRequest, 1},
    {PdAdminMethod::kCancel, "CancelOperator", kAdmin, kRepeatMayFail, kRequest, 1},
    {PdAdminMethod::kOperators, "Operators", kAdmin, kRead, kRequest, 1},
    {PdAdminMethod::kWhy, "Why", kAdmin, kRead, kRequest, 1},
    {PdAdminMethod::kShowStore, "ShowStore", kAdmin, kRead, kRequest, 1},
    {PdAdminMethod::kGc, "Gc", kAdmin, kRead, kRequest, 1},
    {PdAdminMethod::kServiceSafePoint, "ServiceSafePoint", kAdmin, kIdempotent, kRequest, 1},
    {PdAdminMethod::kGcSafePoint, "GcSafePoint", kAdmin, kIdempotent, kRequest, 1},
    {PdAdminMethod::kKeyspaces, "Keyspaces", kUser, kRead, kRequest, 1},
    {PdAdminMethod::kCreateKeyspace, "CreateKeyspace", kAdmin, kRepeatMayFail, kRequest, 1},
    {PdAdminMethod::kAdvanceTime, "AdvanceTime", kAdmin, kIdempotent, kRequest, 3},
    {PdAdminMethod::kDeleteKeyspace, "DeleteKeyspace", kAdmin, kIdempotent, kRequest, 3},
    {PdAdminMethod::kJudgeMoment, "JudgeMoment", kUser, kRead, kRequest, 4},
    {PdAdminMethod::kKeyspaceLives, "KeyspaceLives", kAdmin, kRead, kRequest, 4},
    {PdAdminMethod::kSkipRevisions, "SkipRevisions", kAdmin, kIdempotent, kRequest, 4},
    {PdAdminMethod::kKeyspaceHistory, "KeyspaceHistory", kAdmin, kRead, kRequest, 5},
    {PdAdminMethod::kBeginKeyspaceDeletion, "BeginKeyspaceDeletion", kAdmin, kIdempotent, kRequest, 5},
    {PdAdminMethod::kKeyspaceDeletions, "KeyspaceDeletions", kUser, kRead, kRequest, 5},
    {PdAdminMethod::kNewestFollower, "NewestFollower", kAdmin, kRead, kRequest, 5},
    {TxnDriverMethod::kWait, "Wait", kStore, kIdempotent, kRequest, 1},
    {TxnDriverMethod::kGarbage, "Garbage", kStore, kIdempotent, kRequest, 1},
    {TxnDriverMethod::kReportGcBlockers, "ReportGcBlockers", kStore, kIdempotent, kRequest, 2},
    {TxnDriverMethod::kGcBlockers, "GcBlockers", kAdmin, kRead, kRequest, 2},
    {TrafficMethod::kReport, "Traffic", kAdmin, kRead, kProbe, 1},
    {TrafficMethod::kLimit, "LimitKey", kAdmin, kIdempotent, kRequest, 1},
    {ClusterMethod::kInspect, "Inspect", kAdmin, kRead, kProbe, 2},
    {ClusterMethod::kPrepareVersion, "PrepareVersion", kAdmin, kIdempotent, kLongWork, 2},
    {ClusterMethod::kFinalizeVersion, "FinalizeVersion", kAdmin, kIdempotent, kRequest, 2},
    {ClusterMethod::kRegisterStore, "RegisterStore", kStore, kIdempotent, kRequest, 2},
    {ClusterMethod::kReportStore, "ReportStore", kStore, kIdempotent, kRequest, 2},
    {ClusterMethod::kSettings, "Settings", kAdmin, kIdempotent, kRequest, 2},
    {ClusterMethod::kSpace, "Space", kStore, kIdempotent, kProbe, 2},
    {ClusterMethod::kMerge, "Merge", kStore, kIdempotent, kRequest, 2},
    {ClusterMethod::kCompact, "Compact", kAdmin, kIdempotent, kRequest, 2},
    {ClusterMethod::kLogLevel, "LogLevel", kAdmin, kIdempotent, kRequest, 2},
    {ClusterMethod::kMaintenance, "Maintenance", kAdmin, kIdempotent, kLongWork, 3},
    {ClusterMethod::kForward, "Forward", kStore, kAtMostOnce, kLongPoll, 3},
    {ClusterMethod::kHistory, "History", kAdmin, kRead, kProbe, 3},
    {ClusterMethod::kStateHash, "StateHash", kAdmin, kRead, kRequest, 3},
    {ClusterMethod::kEtcd, "Etcd", kAdmin, kRepeatMayFail, kRequest, 3},
    {ClusterMethod::kReportRegions, "ReportRegions", kStore, kIdempotent, kRequest, 4},
    {ClusterMethod::kAdmit, "Admit", kStore, kIdempotent, kRequest, 5},
    {ClusterMethod::kCheckAddress, "CheckAddress", kStore, kRead, kRequest, 5},
    {ClusterMethod::kAnnounceStop, "AnnounceStop", kAdmin, kIdempotent, kLongWork, 5},
    {ClusterMethod::kAdopt, "Adopt", kAdmin, kIdempotent, kLongWork, 4},
    {RedisMethod::kTell, "redis: tell", kStore, kAtMostOnce, kRequest, 1},
    {RedisMethod::kPushes, "redis: pushes", kStore, kRead, kLongPoll, 2},
    {RedisMethod::kForward, "redis: forward", kStore, kAtMostOnce, kLongPoll, 3},
    {AccessMethod::kRead, "ReadAccess", kAdmin, kRead, kRequest, 2},
    {AccessMethod::kChange, "ChangeAccess", kAdmin, kIdempotent, kRequest, 2},
    {AccessMethod::kSync, "SyncAccess", kAdmin, kIdempotent, kLongPoll, 2},
    {StoreMethod::kRawGet, "RawGet", kGrants, kRead, kRequest, 1},
    {StoreMethod::kRawBatchGet, "RawBatchGet", kGrants, kRead, kRequest, 1},
    {StoreMethod::kRawPut, "RawPut", kGrants, kRepeatMayFail, kRequest, 1},
    {StoreMethod::kRawBatchPut, "RawBatchPut", kGrants, kRepeatMayFail, kRequest, 1},
    {StoreMethod::kRawDelete, "RawDelete", kGrants, kRepeatMayFail, kRequest, 1},
    {StoreMethod::kRawBatchDelete, "RawBatchDelete", kGrants, kRepeatMayFail, kRequest, 1},
    {StoreMethod::kRawScan, "RawScan", kGrants, kRead, kRequest, 1},
    {StoreMethod::kRawBatchScan, "RawBatchScan", kGrants, kRead, kRequest, 1},
    {StoreMethod::kRawDeleteRange, "RawDeleteRange", kGrants, kRepeatMayFail, kRequest, 1},
    {StoreMethod::kRawGetKeyTtl, "RawGetKeyTTL", kGrants, kRead, kRequest, 1},
    {StoreMethod::kRawCompareAndSwap, "RawCompareAndSwap", kGrants, kRepeatMayFail, kRequest, 1},
    {StoreMethod::kRawChecksum, "RawChecksum", kGrants, kRead, kLongWork, 1},
    {StoreMethod::kRawMutate, "RawMutate", kGrants, kRepeatMayFail, kRequest, 2},
    {StoreMethod::kKvGet, "KvGet", kGrants, kRead, kRequest, 1},
    {StoreMethod::kKvBatchGet, "KvBatchGet", kGrants, kRead, kRequest, 1},
    {StoreMethod::kKvScan, "KvScan", kGrants, kRead, kRequest, 1},
    {StoreMethod::kKvPrewrite, "KvPrewrite", kGrants, kIdempotent, kRequest, 1},
    {StoreMethod::kKvCommit, "KvCommit", kGrants, kIdempotent, kRequest, 1},
    {StoreMethod::kKvCleanup, "KvCleanup", kGrants, kIdempotent, kRequest, 1},
    {StoreMethod::kKvBatchRollback, "KvBatchRollback", kGrants, kIdempotent, kRequest, 1},
    {StoreMethod::kKvCheckTxnStatus, "KvCheckTxnStatus", kGrants, kIdempotent, kRequest, 1},
    {StoreMethod::kKvCheckSecondaryLocks, "KvCheckSecondaryLocks", kGrants, kIdempotent, kRequest, 1},
    {StoreMethod::kKvResolveLock, "KvResolveLock", kGrants, kIdempotent, kRequest, 1},
    {StoreMethod::kKvScanLock, "KvScanLock", kGrants, kRead, kRequest, 1},
    {StoreMethod::kKvTxnHeartBeat, "KvTxnHeartBeat", kGrants, kIdempotent, kRequest, 1},
    {StoreMethod::kKvPessimisticLock, "KvPessimisticLock", kGrants, kIdempotent, kRequest, 1},
    {StoreMethod::kKvPessimisticRollback, "KvPessimisticRollback", kGrants, kIdempotent, kRequest, 1},
    {StoreMethod::kKvDeleteRange, "KvDeleteRange", kGrants, kIdempotent, kRequest, 1},
    {StoreMethod::kUnsafeDestroyRange, "UnsafeDestroyRange", kGrants, kIdempotent, kRequest, 1},
    {StoreMethod::kMvccGetByKey, "MvccGetByKey", kGrants, kRead, kRequest, 1},
    {StoreMethod::kMvccGetByStartTs, "MvccGetByStartTs", kGrants, kRead, kRequest, 1},
    {StoreMethod::kReadIndex, "ReadIndex", kAdmin, kRead, kRequest, 1},
    {StoreMethod::kGetStoreSafeTs, "GetStoreSafeTS", kUser, kRead, kRequest, 1},
    {StoreMethod::kGetLockWaitInfo, "GetLockWaitInfo", kGrants, kRead, kRequest, 1},
    {StoreMethod::kCoprocessor, "Coprocessor", kGrants, kRead, kRequest, 1},
    {StoreMethod::kExport, "Export", kAdmin, kRead, kRequest, 2},
    {StoreMethod::kPin, "Pin", kAdmin, kIdempotent, kRequest, 2},
    {StoreMethod::kHoldPins, "HoldPins", kAdmin, kIdempotent, kRequest, 2},
    {StoreMethod::kFence, "Fence", kAdmin, kIdempotent, kRequest, 2},
    {StoreMethod::kIngest, "Ingest", kAdmin, kIdempotent, kRequest, 2},
    {StoreMethod::kFindOccupied, "FindOccupied", kAdmin, kRead, kRequest, 2},
    {StoreMethod::kEraseIngested, "EraseIngested", kAdmin, kIdempotent, kRequest, 2},
    {StoreMethod::kChanges, "Changes", kGrants, kRead, kRequest, 3},
    {StoreMethod::kConfirmTerms, "ConfirmTerms", kStore, kRead, kProbe, 3},
};
static_assert(std::adjacent_find(std::begin(kMethodTable), std::end(kMethodTable),
                                 [](const MethodInfo& a, const MethodInfo& b) { return a.number >= b.number; }) ==
                  std::end(kMethodTable),
              "method numbers must be unique and ascending");

}  // namespace method_table

using method_table::kMethodTable;

/// Returns the row of kMethodTable for a method number, or null if there is none.
constexpr const MethodInfo* FindMethod(uint16_t number) {
  const MethodInfo* const row = std::ranges::lower_bound(kMethodTable, number, {}, &MethodInfo::number);
  return row != std::end(kMethodTable) && row->number == number ? row : nullptr;
}

/// The highest cluster version of the first release that takes bundles. Senders find out by trying.
inline constexpr uint32_t kFirstVersionWithBundles = 5;

/// Returns whether the requests that one turn of the event loop has for a store travel as one (RpcSending::kBundled).
constexpr bool IsBundled(uint16_t number) {
  return number == static_cast<uint16_t>(RedisMethod::kForward) ||
         number == static_cast<uint16_t>(StoreMethod::kKvPrewrite) ||
         number == static_cast<uint16_t>(StoreMethod::kKvCommit);
}

/// Returns the method's name, which has static lifetime. Requires: the method has a row in kMethodTable.
const char* MethodName(MethodEnum auto method) {
  const MethodInfo* info = FindMethod(static_cast<uint16_t>(method));
  ORRERY_ASSERT(info != nullptr);
  return info->name;
}

}  // namespace orrery
