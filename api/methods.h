#pragma once

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <type_traits>

#include "runtime/base/assert.h"

/// Every method of the native RPC protocol. All share one number space, and the numbers travel on the wire: never
/// renumber one, and never reuse one.
namespace orrery {

/// Regions and administration of a store (api/kv_api.h).
enum class KvMethod : uint16_t {
  // 16 to 19 were raw data, which has typed services now (api/service.h).
  kRegions = 20,  ///< RegionsRequest; any store answers for what it holds.

  kIdentify = 32,        ///< Empty request. Any store answers, initialised or not.
  kInitialise = 33,      ///< InitialiseRequest, empty response.
  kMembers = 34,         ///< ChecksumRequest (region); leader only.
  kChangeMembers = 35,   ///< ChangeMembersRequest, empty response once the new configuration is in force.
  kTransferLeader = 36,  ///< TransferLeaderRequest, empty response once the transfer has begun.
  kChecksum = 37,        ///< ChecksumRequest; any replica answers for itself.
  kStatus = 38,          ///< Empty request; any store answers.
  kCompactLog = 39,      ///< ChecksumRequest (region), empty response.
  kSplit = 40,           ///< SplitRequest, empty response once it is applied; leader only.
};

/// The placement driver, for stores and clients (api/pd/pd_api.h).
enum class PdMethod : uint16_t {
  kRegister = 64,         ///< Registration; empty answer.
  kStoreHeartbeat = 65,   ///< StoreReport; StoreOrders.
  kRegionHeartbeat = 66,  ///< RegionReport; an Instruction, or nothing.
  kTimestamps = 67,       ///< TakeRequest; the last timestamp of the batch.
  kIds = 68,              ///< TakeRequest; the first id.
  kOverview = 69,         ///< Empty request; PdOverview.
  kDrainStore = 70,       ///< A store's id; empty answer. Likewise the next two.
  kKeepStore = 71,
  kRemoveStore = 72,
  kChangeRegion = 73,  ///< RegionWish; the id of the operator that does it, or 0 if nothing has to be done.
};

/// The placement driver, for operators (api/pd/pd_admin_api.h).
enum class PdAdminMethod : uint16_t {
  kCancel = 97,             ///< A region's id; empty answer.
  kOperators = 98,          ///< Empty request; OperatorList.
  kWhy = 99,                ///< A region's id; Sentences.
  kShowStore = 100,         ///< A store's id; StoreDetail.
  kGc = 101,                ///< Empty request; GcOverview.
  kServiceSafePoint = 102,  ///< ServiceOrder; GcOverview as it is then.
  kGcSafePoint = 103,       ///< The timestamp to raise it to; GcOverview.
  kKeyspaces = 104,         ///< Empty request; KeyspaceList.
  /// KeyspaceOverview with its name, and the least number that it may get; KeyspaceList as it is then.
  kCreateKeyspace = 105,
  /// Milliseconds since 1970; a timestamp of that time or later.
  kAdvanceTime = 106,
  /// KeyspaceOverview with its name and number; KeyspaceList as it is then.
  kDeleteKeyspace = 107,
  // The messages of these are in api/pd/moment.h.
  kJudgeMoment = 108,    ///< Moment; MomentVerdict.
  kKeyspaceLives = 109,  ///< A timestamp; KeyspaceLives, without the keyspaces that were deleted by then.
  kSkipRevisions = 110,  ///< Empty request and answer. etcd's next revision is beyond those of any earlier cluster.
};

/// Deadlock detection and garbage collection (api/txn_driver_api.h).
enum class TxnDriverMethod : uint16_t {
  kWait = 128,     ///< WaitReport; the waits that make a circle with it, or none.
  kGarbage = 129,  ///< GarbageReport; GarbageOrders.
  // These are for diagnosis only, so callers ignore kVersionMismatch.
  kReportGcBlockers = 130,  ///< Sentences (api/pd/pd_admin_api.h): what blocks collection at the sender; empty answer.
  kGcBlockers = 131,        ///< Empty request; Sentences: what blocks collection in the cluster.
};

/// Hot keys and their limits (api/traffic_api.h).
enum class TrafficMethod : uint16_t {
  kReport = 144,  ///< Empty request; TrafficReport.
  kLimit = 145,   ///< KeyLimit; empty answer once it is durable.
};

/// Orrery's own requests in protobuf (api/proto/clusterpb.proto).
enum class ClusterMethod : uint16_t {
  kInspect = 160,         ///< InspectRequest; ProcessInfo. Any process answers.
  kPrepareVersion = 161,  ///< PrepareVersionRequest; empty answer once it is durable. Any process answers.
  // The placement driver's leader answers these.
  kFinalizeVersion = 162,  ///< FinalizeVersionRequest; empty answer.
  kRegisterStore = 163,    ///< RegisterStoreRequest; RegisterStoreResponse.
  kReportStore = 164,      ///< ReportStoreRequest; ReportStoreResponse.
  kSettings = 165,         ///< Settings; Settings.
  // Any store answers these.
  kSpace = 166,          ///< SpaceNotice of the caller; that of the store.
  kMerge = 167,          ///< MergeRequest; MergeResponse.
  kCompact = 168,        ///< CompactRequest; CompactResponse.
  kLogLevel = 169,       ///< LogLevelRequest; empty answer.
  kMaintenance = 170,    ///< MaintenanceRequest; empty answer once it is durable.
  kForward = 171,        ///< ForwardRequest; ForwardResponse.
  kHistory = 172,        ///< Empty request; History.
  kStateHash = 173,      ///< StateHashRequest; StateHashResponse.
  kEtcd = 174,           ///< etcdcallpb.Call; etcdcallpb.Reply. The placement driver's leader answers.
  kReportRegions = 175,  ///< ReportRegionsRequest; ReportRegionsResponse. The placement driver's leader answers.
  kAdopt = 180,          ///< AdoptRequest; AdoptResponse. Any store answers, and so does a blank process.
};

/// Redis messages between stores (server/redis/cluster/relay.h, server/redis/cluster/coordination.h).
enum class RedisMethod : uint16_t {
  kTell = 192,  ///< A message for the clients of the store that is asked; how many have heard it.
  // 193 to 195 belong to release 0.2.0.
  kPushes = 196,   ///< RedisPushes; RedisPushes, once there are any.
  kForward = 197,  ///< RedisForwardRequest; RedisForwardReply.
};

/// Users and roles (api/proto/accesspb.proto).
enum class AccessMethod : uint16_t {
  // The placement driver's leader answers these.
  kRead = 208,    ///< FetchRequest; FetchResponse.
  kChange = 209,  ///< ChangeRequest; ChangeResponse.
  // Any process answers this.
  kSync = 210,  ///< SyncRequest; SyncResponse once the revision is durable there.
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
  /// Not one of TiKV's: raw puts and deletes in one atomic write.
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

  // Not TiKV's: backup and restore (api/proto/backuppb.proto).
  kExport = 320,
  kPin = 321,
  kHoldPins = 322,
  kFence = 323,
  kIngest = 324,
  kFindOccupied = 325,
  kEraseIngested = 326,

  // Not TiKV's: the change feed (api/proto/feedpb.proto).
  kChanges = 336,
  kConfirmTerms = 337,
};

template <class T>
concept MethodEnum = std::is_enum_v<T> && std::is_same_v<std::underlying_type_t<T>, uint16_t>;

/// Who may call a method while access control is on. Stores may call everything.
enum class Needs : uint8_t {
  kNothing,  ///< Not even credentials.
  kUser,     ///< Any user that exists.
  kGrants,   ///< A user with grants for the request's keys (server/store/access/request_keys.h).
  kAdmin,    ///< A cluster administrator.
  kStore,
};

/// What a request may change. It decides what client/caller.h does after an attempt that may have been delivered.
enum class MethodEffect : uint8_t {
  /// It changes nothing that a caller can depend on. It is repeated, and its outcome is never unknown.
  kRead,
  /// It is repeated. A timeout, or a refusal for rights, version or space, is an unknown outcome. Other refusals are
  /// about the state, which the earlier attempt cannot have changed to the repetition's disadvantage.
  kIdempotent,
  /// It is repeated, but its own effect may be why the repetition is refused. Every later error is an unknown outcome.
  kRepeatMayFail,
  /// It is not repeated, and a lost answer is an unknown outcome.
  kAtMostOnce,
};

/// How long each attempt of a repeated request may take. A single attempt lasts until its deadline.
enum class MethodTimeouts : uint8_t {
  kProbe,     ///< The answer comes from memory, so every attempt gets ClientOptions::attempt_timeout.
  kRequest,   ///< Attempts grow as ClientOptions::AttemptTimeout says.
  kLongWork,  ///< As kRequest, but each attempt gets at least 30 seconds.
  kLongPoll,  ///< The server holds the request, so an attempt lasts until the deadline.
};

/// What is known of a method, whichever service has it. No column has a default.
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
  const char* name;  ///< In logs, in metric labels and as the role of fibers: never change one.
  Needs needs;
  MethodEffect effect;  ///< For a method that carries reads too, that of its writes. Its reads state their own.
  MethodTimeouts timeouts;
  /// The highest cluster version of the first release that serves it. Earlier releases answer kVersionMismatch.
  uint32_t since;
};

namespace method_table {

using enum Needs;
using enum MethodEffect;
using enum MethodTimeouts;

/// One row for each method above, by number. A method cannot be registered without its row.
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
    {ClusterMethod::kEtcd, "Etcd", kAdmin, kAtMostOnce, kRequest, 3},
    {ClusterMethod::kReportRegions, "ReportRegions", kStore, kIdempotent, kRequest, 4},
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

/// nullptr if no method has that number.
constexpr const MethodInfo* FindMethod(uint16_t number) {
  const MethodInfo* const row = std::ranges::lower_bound(kMethodTable, number, {}, &MethodInfo::number);
  return row != std::end(kMethodTable) && row->number == number ? row : nullptr;
}

/// A string with static lifetime. Requires: the method has a row in kMethodTable.
const char* MethodName(MethodEnum auto method) {
  const MethodInfo* info = FindMethod(static_cast<uint16_t>(method));
  ORRERY_ASSERT(info != nullptr);
  return info->name;
}

}  // namespace orrery
