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

/// The placement driver, for stores and clients (api/pd_api.h).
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

/// The placement driver, for operators (api/pd_admin_api.h).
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
  /// Milliseconds since 1970; a timestamp of that time or later. 8c1809c answers kVersionMismatch.
  kAdvanceTime = 106,
  /// KeyspaceOverview with its name and number; KeyspaceList as it is then. 8c1809c answers kVersionMismatch.
  kDeleteKeyspace = 107,
  // 085b90f answers these with kVersionMismatch. Their messages are in api/moment.h.
  kJudgeMoment = 108,    ///< Moment; MomentVerdict.
  kKeyspaceLives = 109,  ///< A timestamp; KeyspaceLives, without the keyspaces that were deleted by then.
  kSkipRevisions = 110,  ///< Empty request and answer. etcd's next revision is beyond those of any earlier cluster.
};

/// Deadlock detection and garbage collection (api/txn_driver_api.h).
enum class TxnDriverMethod : uint16_t {
  kWait = 128,     ///< WaitReport; the waits that make a circle with it, or none.
  kGarbage = 129,  ///< GarbageReport; GarbageOrders.
  // For diagnosis only. A release without them answers kVersionMismatch, which callers ignore.
  kReportGcBlockers = 130,  ///< Sentences (api/pd_admin_api.h): what blocks collection at the sender; empty answer.
  kGcBlockers = 131,        ///< Empty request; Sentences: what blocks collection in the cluster.
};

/// Hot keys and their limits (api/traffic_api.h).
enum class TrafficMethod : uint16_t {
  kReport = 144,  ///< Empty request; TrafficReport.
  kLimit = 145,   ///< KeyLimit; empty answer once it is durable.
};

/// Orrery's own requests in protobuf (api/proto/clusterpb.proto). Release 00001bd answers kVersionMismatch.
enum class ClusterMethod : uint16_t {
  kInspect = 160,         ///< InspectRequest; ProcessInfo. Any process answers.
  kPrepareVersion = 161,  ///< PrepareVersionRequest; empty answer once it is durable. Any process answers.
  // The placement driver's leader answers these.
  kFinalizeVersion = 162,  ///< FinalizeVersionRequest; empty answer.
  kRegisterStore = 163,    ///< RegisterStoreRequest; RegisterStoreResponse.
  kReportStore = 164,      ///< ReportStoreRequest; ReportStoreResponse.
  kSettings = 165,         ///< Settings; Settings.
  // Any store answers these.
  kSpace = 166,     ///< SpaceNotice of the caller; that of the store.
  kMerge = 167,     ///< MergeRequest; MergeResponse.
  kCompact = 168,   ///< CompactRequest; CompactResponse.
  kLogLevel = 169,  ///< LogLevelRequest; empty answer.
  // 8c1809c answers these with kVersionMismatch.
  kMaintenance = 170,  ///< MaintenanceRequest; empty answer once it is durable.
  kForward = 171,      ///< ForwardRequest; ForwardResponse.
  kHistory = 172,      ///< Empty request; History.
  kStateHash = 173,    ///< StateHashRequest; StateHashResponse.
  kEtcd = 174,         ///< etcdcallpb.Call; etcdcallpb.Reply. The placement driver's leader answers.
  // 085b90f answers these with kVersionMismatch.
  kReportRegions = 175,  ///< ReportRegionsRequest; ReportRegionsResponse. The placement driver's leader answers.
  kAdopt = 180,          ///< AdoptRequest; AdoptResponse. Any store answers, and so does a blank process.
};

/// Redis messages between stores (server/redis/cluster/relay.h, server/redis/cluster/coordination.h).
enum class RedisMethod : uint16_t {
  kTell = 192,  ///< A message for the clients of the store that is asked; how many have heard it.
  // 193 to 195 belong to release 0.2.0. 00001bd answers the following with kVersionMismatch.
  kPushes = 196,   ///< RedisPushes; RedisPushes, once there are any.
  kForward = 197,  ///< RedisForwardRequest; RedisForwardReply. Release 0.2.0 answers kVersionMismatch.
};

/// Users and roles (api/proto/accesspb.proto). Release 00001bd answers kVersionMismatch.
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
  /// Not one of TiKV's: raw puts and deletes in one atomic write. 00001bd answers kVersionMismatch.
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

  // Not TiKV's: backup and restore (api/proto/backuppb.proto). 00001bd answers kVersionMismatch.
  kExport = 320,
  kPin = 321,
  kHoldPins = 322,
  kFence = 323,
  kIngest = 324,
  kFindOccupied = 325,
  kEraseIngested = 326,

  // Not TiKV's: the change feed (api/proto/feedpb.proto). 8c1809c answers kVersionMismatch.
  kChanges = 336,
  kConfirmTerms = 337,
};

template <class T>
concept MethodEnum = std::is_enum_v<T> && std::is_same_v<std::underlying_type_t<T>, uint16_t>;

/// What is known of a method, whichever service has it.
struct MethodInfo {
  constexpr MethodInfo(MethodEnum auto method, const char* method_name)
      : number(static_cast<uint16_t>(method)), name(method_name) {}

  uint16_t number;
  const char* name;  ///< In logs, in metric labels and as the role of fibers: never change one.
};

/// One row for each method above, by number. A method cannot be registered without its row.
inline constexpr MethodInfo kMethodTable[] = {
    {KvMethod::kRegions, "Regions"},
    {KvMethod::kIdentify, "Identify"},
    {KvMethod::kInitialise, "Initialise"},
    {KvMethod::kMembers, "Members"},
    {KvMethod::kChangeMembers, "ChangeMembers"},
    {KvMethod::kTransferLeader, "TransferLeader"},
    {KvMethod::kChecksum, "Checksum"},
    {KvMethod::kStatus, "Status"},
    {KvMethod::kCompactLog, "CompactLog"},
    {KvMethod::kSplit, "Split"},
    {PdMethod::kRegister, "Register"},
    {PdMethod::kStoreHeartbeat, "StoreHeartbeat"},
    {PdMethod::kRegionHeartbeat, "RegionHeartbeat"},
    {PdMethod::kTimestamps, "Timestamps"},
    {PdMethod::kIds, "Ids"},
    {PdMethod::kOverview, "Overview"},
    {PdMethod::kDrainStore, "DrainStore"},
    {PdMethod::kKeepStore, "KeepStore"},
    {PdMethod::kRemoveStore, "RemoveStore"},
    {PdMethod::kChangeRegion, "ChangeRegion"},
    {PdAdminMethod::kCancel, "CancelOperator"},
    {PdAdminMethod::kOperators, "Operators"},
    {PdAdminMethod::kWhy, "Why"},
    {PdAdminMethod::kShowStore, "ShowStore"},
    {PdAdminMethod::kGc, "Gc"},
    {PdAdminMethod::kServiceSafePoint, "ServiceSafePoint"},
    {PdAdminMethod::kGcSafePoint, "GcSafePoint"},
    {PdAdminMethod::kKeyspaces, "Keyspaces"},
    {PdAdminMethod::kCreateKeyspace, "CreateKeyspace"},
    {PdAdminMethod::kAdvanceTime, "AdvanceTime"},
    {PdAdminMethod::kDeleteKeyspace, "DeleteKeyspace"},
    {PdAdminMethod::kJudgeMoment, "JudgeMoment"},
    {PdAdminMethod::kKeyspaceLives, "KeyspaceLives"},
    {PdAdminMethod::kSkipRevisions, "SkipRevisions"},
    {TxnDriverMethod::kWait, "Wait"},
    {TxnDriverMethod::kGarbage, "Garbage"},
    {TxnDriverMethod::kReportGcBlockers, "ReportGcBlockers"},
    {TxnDriverMethod::kGcBlockers, "GcBlockers"},
    {TrafficMethod::kReport, "Traffic"},
    {TrafficMethod::kLimit, "LimitKey"},
    {ClusterMethod::kInspect, "Inspect"},
    {ClusterMethod::kPrepareVersion, "PrepareVersion"},
    {ClusterMethod::kFinalizeVersion, "FinalizeVersion"},
    {ClusterMethod::kRegisterStore, "RegisterStore"},
    {ClusterMethod::kReportStore, "ReportStore"},
    {ClusterMethod::kSettings, "Settings"},
    {ClusterMethod::kSpace, "Space"},
    {ClusterMethod::kMerge, "Merge"},
    {ClusterMethod::kCompact, "Compact"},
    {ClusterMethod::kLogLevel, "LogLevel"},
    {ClusterMethod::kMaintenance, "Maintenance"},
    {ClusterMethod::kForward, "Forward"},
    {ClusterMethod::kHistory, "History"},
    {ClusterMethod::kStateHash, "StateHash"},
    {ClusterMethod::kEtcd, "Etcd"},
    {ClusterMethod::kReportRegions, "ReportRegions"},
    {ClusterMethod::kAdopt, "Adopt"},
    {RedisMethod::kTell, "redis: tell"},
    {RedisMethod::kPushes, "redis: pushes"},
    {RedisMethod::kForward, "redis: forward"},
    {AccessMethod::kRead, "ReadAccess"},
    {AccessMethod::kChange, "ChangeAccess"},
    {AccessMethod::kSync, "SyncAccess"},
    {StoreMethod::kRawGet, "RawGet"},
    {StoreMethod::kRawBatchGet, "RawBatchGet"},
    {StoreMethod::kRawPut, "RawPut"},
    {StoreMethod::kRawBatchPut, "RawBatchPut"},
    {StoreMethod::kRawDelete, "RawDelete"},
    {StoreMethod::kRawBatchDelete, "RawBatchDelete"},
    {StoreMethod::kRawScan, "RawScan"},
    {StoreMethod::kRawBatchScan, "RawBatchScan"},
    {StoreMethod::kRawDeleteRange, "RawDeleteRange"},
    {StoreMethod::kRawGetKeyTtl, "RawGetKeyTTL"},
    {StoreMethod::kRawCompareAndSwap, "RawCompareAndSwap"},
    {StoreMethod::kRawChecksum, "RawChecksum"},
    {StoreMethod::kRawMutate, "RawMutate"},
    {StoreMethod::kKvGet, "KvGet"},
    {StoreMethod::kKvBatchGet, "KvBatchGet"},
    {StoreMethod::kKvScan, "KvScan"},
    {StoreMethod::kKvPrewrite, "KvPrewrite"},
    {StoreMethod::kKvCommit, "KvCommit"},
    {StoreMethod::kKvCleanup, "KvCleanup"},
    {StoreMethod::kKvBatchRollback, "KvBatchRollback"},
    {StoreMethod::kKvCheckTxnStatus, "KvCheckTxnStatus"},
    {StoreMethod::kKvCheckSecondaryLocks, "KvCheckSecondaryLocks"},
    {StoreMethod::kKvResolveLock, "KvResolveLock"},
    {StoreMethod::kKvScanLock, "KvScanLock"},
    {StoreMethod::kKvTxnHeartBeat, "KvTxnHeartBeat"},
    {StoreMethod::kKvPessimisticLock, "KvPessimisticLock"},
    {StoreMethod::kKvPessimisticRollback, "KvPessimisticRollback"},
    {StoreMethod::kKvDeleteRange, "KvDeleteRange"},
    {StoreMethod::kUnsafeDestroyRange, "UnsafeDestroyRange"},
    {StoreMethod::kMvccGetByKey, "MvccGetByKey"},
    {StoreMethod::kMvccGetByStartTs, "MvccGetByStartTs"},
    {StoreMethod::kReadIndex, "ReadIndex"},
    {StoreMethod::kGetStoreSafeTs, "GetStoreSafeTS"},
    {StoreMethod::kGetLockWaitInfo, "GetLockWaitInfo"},
    {StoreMethod::kCoprocessor, "Coprocessor"},
    {StoreMethod::kExport, "Export"},
    {StoreMethod::kPin, "Pin"},
    {StoreMethod::kHoldPins, "HoldPins"},
    {StoreMethod::kFence, "Fence"},
    {StoreMethod::kIngest, "Ingest"},
    {StoreMethod::kFindOccupied, "FindOccupied"},
    {StoreMethod::kEraseIngested, "EraseIngested"},
    {StoreMethod::kChanges, "Changes"},
    {StoreMethod::kConfirmTerms, "ConfirmTerms"},
};
static_assert(std::adjacent_find(std::begin(kMethodTable), std::end(kMethodTable),
                                 [](const MethodInfo& a, const MethodInfo& b) { return a.number >= b.number; }) ==
                  std::end(kMethodTable),
              "method numbers must be unique and ascending");

/// nullptr if no method has that number.
constexpr const MethodInfo* FindMethod(uint16_t number) {
  for (const MethodInfo& method : kMethodTable) {
    if (method.number == number) return &method;
  }
  return nullptr;
}

/// A string with static lifetime. Requires: the method has a row in kMethodTable.
const char* MethodName(MethodEnum auto method) {
  const MethodInfo* info = FindMethod(static_cast<uint16_t>(method));
  ORRERY_ASSERT(info != nullptr);
  return info->name;
}

}  // namespace orrery
