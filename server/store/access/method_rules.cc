#include "server/store/access/method_rules.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <span>

#include "api/cluster_api.h"
#include "api/fence.h"
#include "api/kv_api.h"
#include "api/pd/pd_admin_api.h"
#include "api/proto/accesspb.pb.h"
#include "api/proto/backuppb.pb.h"
#include "api/proto/feedpb.pb.h"
#include "api/traffic_api.h"
#include "server/store/access/audit_log.h"
#include "server/store/access/request_keys.h"

namespace orrery {
namespace {

template <class Request, Status (*Check)(const Rights&, const Request&) = CheckKeys>
Status CheckSerialized(const Rights& rights, ByteView bytes) {
  ORRERY_ASSIGN_OR_RETURN(const Request request, ParseClusterMessage<Request>(bytes));
  return Check(rights, request);
}

// Arguments for the audit log. A malformed request is refused by its handler.

template <class Message>
std::string AuditMessage(ByteView request) {
  return DescribeMessage(*Message::descriptor(), request);
}

std::string AuditNoArguments(ByteView /*request*/) {
  return "";
}

std::string AuditNumber(ByteView request) {
  const Result<uint64_t> number = DecodePd<uint64_t>(request);
  return number.ok() ? std::to_string(*number) : "";
}

std::string AuditedMembers(const std::vector<Member>& members, std::string_view verb) {
  std::string text;
  for (const Member& member : members) {
    text += fmt::format(", {} store {} at \"{}\"", verb, member.store.value(), Printable(member.address));
  }
  return text;
}

std::string AuditedFields(const InitialiseRequest& request) {
  return "cluster " + ToString(request.cluster) + AuditedMembers(request.members, "with");
}

std::string AuditedFields(const ChangeMembersRequest& request) {
  std::string text = "region " + ToString(request.region) + AuditedMembers(request.add, "add");
  for (const StoreId store : request.remove) text += ", remove store " + ToString(store);
  return text;
}

std::string AuditedFields(const TransferLeaderRequest& request) {
  return "region " + ToString(request.region) + " to store " + ToString(request.to_store);
}

std::string AuditedFields(const ChecksumRequest& request) {
  return "region " + ToString(request.region);
}

std::string AuditedFields(const SplitRequest& request) {
  std::string text = "region " + ToString(request.region);
  for (const SplitPoint& point : request.points) text += " at \"" + Printable(point.row_key) + "\"";
  return text;
}

template <class Request>
std::string AuditDecoded(ByteView request) {
  const Result<Request> decoded = Decode<Request>(request);
  return decoded.ok() ? AuditedFields(*decoded) : "";
}

std::string AuditRegionWish(ByteView request) {
  const Result<RegionWish> wish = DecodePd<RegionWish>(request);
  if (!wish.ok()) return "";
  std::string text = "region " + ToString(wish->region);
  switch (wish->kind) {
    case RegionWish::Kind::kSplit: text += ": split"; break;
    case RegionWish::Kind::kTransfer: text += ": transfer"; break;
    case RegionWish::Kind::kMove: text += ": move"; break;
    case RegionWish::Kind::kScatter: text += ": scatter"; break;
    case RegionWish::Kind::kMerge: text += ": merge"; break;
  }
  if (wish->from.valid()) text += " from store " + ToString(wish->from);
  if (wish->to.valid()) text += " to store " + ToString(wish->to);
  for (const Bytes& key : wish->keys) text += " at \"" + Printable(key) + "\"";
  return text;
}

std::string AuditService(ByteView request) {
  const Result<ServiceOrder> order = DecodePd<ServiceOrder>(request);
  if (!order.ok()) return "";
  return fmt::format("{} at {} for {} ms", Printable(order->service), order->safe_point.value(), order->lifetime_ms);
}

std::string AuditKeyspace(ByteView request) {
  const Result<KeyspaceOverview> keyspace = DecodePd<KeyspaceOverview>(request);
  if (!keyspace.ok()) return "";
  return Printable(keyspace->name) + (keyspace->id == 0 ? "" : ", number " + std::to_string(keyspace->id));
}

std::string AuditKeyLimit(ByteView request) {
  const Result<KeyLimit> limit = DecodeKeyLimit(request);
  return limit.ok() ? fmt::format("{} to {} per second", Printable(limit->row_key), limit->per_second) : "";
}

std::string AuditFence(ByteView bytes) {
  const Result<backuppb::FenceRequest> request = ParseClusterMessage<backuppb::FenceRequest>(bytes);
  if (!request.ok()) return "";
  Decoder decoder(request->change());
  const Result<Fence> change = DecodeFence(decoder);
  return fmt::format("region {}: {}", request->context().region_id(),
                     change.ok() ? change->ToString() + " to " + FencePhaseName(change->phase) : "read");
}

constexpr MethodRule kForAnybody{.needs = Needs::kNothing};
constexpr MethodRule kForUsers{.needs = Needs::kUser};
constexpr MethodRule kForAdmins{.needs = Needs::kAdmin};

/// The calls are written to the audit log.
constexpr MethodRule Audited(std::string (&describe)(ByteView)) {
  return {.is_audited = true, .describe = &describe};
}

constexpr MethodRule Acknowledged(MethodRule rule) {
  rule.only_acknowledges = true;
  return rule;
}

template <class Request>
constexpr MethodRule kByKeys{.check_keys = CheckSerialized<Request>};
template <class Request>
constexpr MethodRule kByKeysAudited{
    .check_keys = CheckSerialized<Request>, .is_audited = true, .describe = AuditMessage<Request>};

struct RpcRuleRow {
  RpcMethod method;
  MethodRule rule;
};

/// The methods that need more than their row of kMethodTable. Those of StoreMethod have these rules in gRPC too.
constexpr RpcRuleRow kRpcChecks[] = {
    {KvMethod::kInitialise, Audited(AuditDecoded<InitialiseRequest>)},
    {KvMethod::kChangeMembers, Audited(AuditDecoded<ChangeMembersRequest>)},
    {KvMethod::kTransferLeader, Audited(AuditDecoded<TransferLeaderRequest>)},
    {KvMethod::kCompactLog, Audited(AuditDecoded<ChecksumRequest>)},
    {KvMethod::kSplit, Audited(AuditDecoded<SplitRequest>)},
    {PdMethod::kDrainStore, Audited(AuditNumber)},
    {PdMethod::kKeepStore, Audited(AuditNumber)},
    {PdMethod::kRemoveStore, Audited(AuditNumber)},
    {PdMethod::kChangeRegion, Audited(AuditRegionWish)},
    {PdAdminMethod::kCancel, Audited(AuditNumber)},
    {PdAdminMethod::kServiceSafePoint, Audited(AuditService)},
    {PdAdminMethod::kGcSafePoint, Audited(AuditNumber)},
    {PdAdminMethod::kCreateKeyspace, Audited(AuditKeyspace)},
    {PdAdminMethod::kAdvanceTime, Audited(AuditNumber)},
    {PdAdminMethod::kDeleteKeyspace, Audited(AuditKeyspace)},
    {PdAdminMethod::kSkipRevisions, Audited(AuditNoArguments)},
    {PdAdminMethod::kBeginKeyspaceDeletion, Audited(AuditKeyspace)},
    {TrafficMethod::kLimit, Audited(AuditKeyLimit)},
    {ClusterMethod::kPrepareVersion, Audited(AuditMessage<clusterpb::PrepareVersionRequest>)},
    {ClusterMethod::kFinalizeVersion, Audited(AuditMessage<clusterpb::FinalizeVersionRequest>)},
    {ClusterMethod::kSettings, Audited(AuditMessage<clusterpb::Settings>)},
    {ClusterMethod::kCompact, Audited(AuditMessage<clusterpb::CompactRequest>)},
    {ClusterMethod::kLogLevel, Audited(AuditMessage<clusterpb::LogLevelRequest>)},
    {ClusterMethod::kMaintenance, Audited(AuditMessage<clusterpb::MaintenanceRequest>)},
    {ClusterMethod::kAnnounceStop, Audited(AuditNoArguments)},
    {ClusterMethod::kAdopt, Audited(AuditMessage<clusterpb::AdoptRequest>)},
    {AccessMethod::kRead, Audited(AuditMessage<accesspb::FetchRequest>)},
    {AccessMethod::kChange, Acknowledged({})},  // The placement driver audits it, with its outcome.
    {AccessMethod::kSync, Acknowledged({})},
    {StoreMethod::kRawGet, kByKeys<kvrpcpb::RawGetRequest>},
    {StoreMethod::kRawBatchGet, kByKeys<kvrpcpb::RawBatchGetRequest>},
    {StoreMethod::kRawPut, Acknowledged(kByKeys<kvrpcpb::RawPutRequest>)},
    {StoreMethod::kRawBatchPut, Acknowledged(kByKeys<kvrpcpb::RawBatchPutRequest>)},
    {StoreMethod::kRawDelete, Acknowledged(kByKeys<kvrpcpb::RawDeleteRequest>)},
    {StoreMethod::kRawBatchDelete, Acknowledged(kByKeys<kvrpcpb::RawBatchDeleteRequest>)},
    {StoreMethod::kRawScan, kByKeys<kvrpcpb::RawScanRequest>},
    {StoreMethod::kRawBatchScan, kByKeys<kvrpcpb::RawBatchScanRequest>},
    {StoreMethod::kRawDeleteRange, Acknowledged(kByKeys<kvrpcpb::RawDeleteRangeRequest>)},
    {StoreMethod::kRawGetKeyTtl, kByKeys<kvrpcpb::RawGetKeyTTLRequest>},
    {StoreMethod::kRawCompareAndSwap, kByKeys<kvrpcpb::RawCASRequest>},
    {StoreMethod::kRawChecksum, kByKeys<kvrpcpb::RawChecksumRequest>},
    {StoreMethod::kRawMutate,
     Acknowledged({.check_keys = CheckSerialized<kvrpcpb::PrewriteRequest, CheckRawMutations>})},
    {StoreMethod::kKvGet, kByKeys<kvrpcpb::GetRequest>},
    {StoreMethod::kKvBatchGet, kByKeys<kvrpcpb::BatchGetRequest>},
    {StoreMethod::kKvScan, kByKeys<kvrpcpb::ScanRequest>},
    {StoreMethod::kKvPrewrite, kByKeys<kvrpcpb::PrewriteRequest>},
    {StoreMethod::kKvCommit, Acknowledged(kByKeys<kvrpcpb::CommitRequest>)},
    {StoreMethod::kKvCleanup, kByKeys<kvrpcpb::CleanupRequest>},
    {StoreMethod::kKvBatchRollback, Acknowledged(kByKeys<kvrpcpb::BatchRollbackRequest>)},
    {StoreMethod::kKvCheckTxnStatus, kByKeys<kvrpcpb::CheckTxnStatusRequest>},
    {StoreMethod::kKvCheckSecondaryLocks, kByKeys<kvrpcpb::CheckSecondaryLocksRequest>},
    {StoreMethod::kKvResolveLock, kByKeys<kvrpcpb::ResolveLockRequest>},
    {StoreMethod::kKvScanLock, kByKeys<kvrpcpb::ScanLockRequest>},
    {StoreMethod::kKvTxnHeartBeat, kByKeys<kvrpcpb::TxnHeartBeatRequest>},
    {StoreMethod::kKvPessimisticLock, kByKeys<kvrpcpb::PessimisticLockRequest>},
    {StoreMethod::kKvPessimisticRollback, kByKeys<kvrpcpb::PessimisticRollbackRequest>},
    {StoreMethod::kKvDeleteRange, kByKeysAudited<kvrpcpb::DeleteRangeRequest>},
    {StoreMethod::kUnsafeDestroyRange, kByKeysAudited<kvrpcpb::UnsafeDestroyRangeRequest>},
    {StoreMethod::kMvccGetByKey, kByKeys<kvrpcpb::MvccGetByKeyRequest>},
    {StoreMethod::kMvccGetByStartTs, kByKeys<kvrpcpb::MvccGetByStartTsRequest>},
    {StoreMethod::kGetLockWaitInfo, kByKeys<kvrpcpb::GetLockWaitInfoRequest>},
    {StoreMethod::kCoprocessor, kByKeys<coprocessor::Request>},
    {StoreMethod::kHoldPins, Audited(AuditMessage<backuppb::HoldPinsRequest>)},
    {StoreMethod::kFence, Audited(AuditFence)},
    {StoreMethod::kChanges, kByKeys<feedpb::ChangesRequest>},
};

/// The rules of all native methods, in the order of kMethodTable.
constexpr auto kRpcRules = [] {
  std::array<MethodRule, std::size(kMethodTable)> rules;
  for (const RpcRuleRow& row : kRpcChecks) rules[FindMethod(row.method.number()) - kMethodTable] = row.rule;
  for (size_t i = 0; i < rules.size(); ++i) rules[i].needs = kMethodTable[i].needs;
  return rules;
}();

struct PathRuleRow {
  std::string_view path;
  MethodRule rule;
};

/// StoreCommands checks the keys of each request within.
constexpr MethodRule kByKeysWithin{.needs = Needs::kGrants};
constexpr MethodRule kByKeysWithinAcknowledged = Acknowledged(kByKeysWithin);
/// For administrators, and written to the audit log with its message or query.
constexpr MethodRule kAuditedCall{.needs = Needs::kAdmin, .is_audited = true};

/// The gRPC methods that are not in StoreMethod.
constexpr PathRuleRow kGrpcRules[] = {
    {"/grpc.health.v1.Health/Check", kForAnybody},
    {"/grpc.health.v1.Health/Watch", kForAnybody},
    {"/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", kForUsers},
    {"/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo", kForUsers},
    {"/tikvpb.Tikv/BatchCommands", kByKeysWithin},
    {"/tikvpb.Tikv/BatchCoprocessor", kByKeysWithin},
    {"/tikvpb.Tikv/KvGC", kAuditedCall},
    {"/tikvpb.Tikv/CoprocessorStream", kByKeysWithin},
    {"/tikvpb.Tikv/KVPessimisticRollback", kByKeysWithin},
    {"/tikvpb.Tikv/IsAlive", kForUsers},
    {"/tikvpb.Tikv/SplitRegion", kAuditedCall},
    {"/watchpb.Feed/Watch", kByKeysWithin},
    {"/etcdserverpb.Cluster/MemberList", kForUsers},
    {"/etcdserverpb.KV/Range", kForUsers},  // EtcdService hides the keys from all but administrators.
    {"/etcdserverpb.KV/Put", kForAdmins},
    {"/etcdserverpb.KV/DeleteRange", kForAdmins},
    {"/etcdserverpb.KV/Txn", kForAdmins},
    {"/etcdserverpb.KV/Compact", kAuditedCall},
    {"/etcdserverpb.Lease/LeaseGrant", kForAdmins},
    {"/etcdserverpb.Lease/LeaseRevoke", kForAdmins},
    {"/etcdserverpb.Lease/LeaseKeepAlive", kForAdmins},
    {"/etcdserverpb.Lease/LeaseTimeToLive", kForAdmins},
    {"/etcdserverpb.Lease/LeaseLeases", kForAdmins},
    {"/etcdserverpb.Maintenance/Alarm", kForUsers},  // It changes nothing.
    {"/etcdserverpb.Maintenance/Status", kForUsers},
    {"/etcdserverpb.Watch/Watch", kForAdmins},
    {"/keyspacepb.Keyspace/LoadKeyspace", kForUsers},
    {"/meta_storagepb.MetaStorage/Get", kForUsers},
    {"/meta_storagepb.MetaStorage/Watch", kForUsers},
    {"/resource_manager.ResourceManager/AcquireTokenBuckets", kForUsers},
    {"/resource_manager.ResourceManager/AddResourceGroup", kForUsers},
    {"/resource_manager.ResourceManager/DeleteResourceGroup", kForUsers},
    {"/resource_manager.ResourceManager/GetResourceGroup", kForUsers},
    {"/resource_manager.ResourceManager/ListResourceGroups", kForUsers},
    {"/resource_manager.ResourceManager/ModifyResourceGroup", kForUsers},
    {"/pdpb.PD/AllocID", kForUsers},
    {"/pdpb.PD/BatchScanRegions", kForUsers},
    {"/pdpb.PD/GetAllStores", kForUsers},
    {"/pdpb.PD/GetClusterConfig", kForUsers},
    {"/pdpb.PD/GetClusterInfo", kForUsers},
    {"/pdpb.PD/GetGCSafePoint", kForUsers},
    {"/pdpb.PD/GetGCState", kForUsers},
    {"/pdpb.PD/GetMembers", kForUsers},
    {"/pdpb.PD/GetMinTS", kForUsers},
    {"/pdpb.PD/GetPrevRegion", kForUsers},
    {"/pdpb.PD/GetRegion", kForUsers},
    {"/pdpb.PD/GetRegionByID", kForUsers},
    {"/pdpb.PD/GetStore", kForUsers},
    {"/pdpb.PD/IsBootstrapped", kForUsers},
    {"/pdpb.PD/QueryRegion", kForUsers},
    {"/pdpb.PD/ScanRegions", kForUsers},
    {"/pdpb.PD/Tso", kForUsers},
    {"/pdpb.PD/GetOperator", kForAdmins},
    {"/pdpb.PD/AdvanceGCSafePoint", kAuditedCall},
    {"/pdpb.PD/AdvanceTxnSafePoint", kAuditedCall},
    {"/pdpb.PD/DeleteGCBarrier", kAuditedCall},
    {"/pdpb.PD/ScatterRegion", kAuditedCall},
    {"/pdpb.PD/SetGCBarrier", kAuditedCall},
    {"/pdpb.PD/SplitRegions", kAuditedCall},
    {"/pdpb.PD/UpdateGCSafePoint", kAuditedCall},
    {"/pdpb.PD/UpdateServiceGCSafePoint", kAuditedCall},
};

constexpr PathRuleRow kPageRules[] = {
    {"/health", kForAnybody},
    {"/ready", kForAnybody},
    {"/livez", kForAnybody},
    {"/readyz", kForAnybody},
    {"/caught-up", kForAnybody},
    {"/", kForUsers},
    {"/status", kForUsers},
    {"/version", kForUsers},
    {"/metrics", kForUsers},
    {"/config", kForAdmins},
    {"/debug/pprof/profile", kAuditedCall},
    {"/debug/pprof/heap", kAuditedCall},
    {"/ui", kForUsers},
    {"/ui/", kForUsers},
    {"/ui/style.css", kForUsers},
    {"/ui/page.css", kForUsers},
    {"/ui/page.js", kForUsers},
    {"/ui/region_map.js", kForUsers},
    {"/ui/render.js", kForUsers},
    {"/ui/charts.js", kForUsers},
    {"/ui/cluster", kForAdmins},
    {"/ui/history", kForAdmins},
    {"/ui/regions", kForAdmins},
    {"/ui/locate", kForAdmins},
    {"/pd/api/v1/ping", kForAnybody},
    {"/pd/api/v1/config/cluster-version", kForUsers},
    {"/pd/api/v1/hotspot/regions/read", kForAdmins},
    {"/pd/api/v1/hotspot/regions/write", kForAdmins},
    {"/pd/api/v1/health", kForUsers},
    {"/pd/api/v1/members", kForUsers},
    {"/pd/api/v1/min-resolved-ts", kForUsers},
    {"/pd/api/v1/regions", kForUsers},
    {"/pd/api/v1/status", kForUsers},
    {"/pd/api/v1/stores", kForUsers},
    {"/pd/api/v1/version", kForUsers},
};

const MethodRule* FindPathRule(std::span<const PathRuleRow> rows, std::string_view path) {
  const auto found = std::ranges::find(rows, path, &PathRuleRow::path);
  return found == rows.end() ? nullptr : &found->rule;
}

}  // namespace

const MethodRule* RuleOfRpc(RpcMethod method) {
  if (method == RpcMethod(RpcOwnMethod::kEcho)) return &kForUsers;
  const MethodInfo* const row = FindMethod(method.number());
  return row == nullptr ? nullptr : &kRpcRules[row - kMethodTable];
}

const MethodRule* RuleOfGrpc(std::string_view path) {
  const std::string_view service = path.substr(0, path.rfind('/') + 1);
  const std::string_view name = path.substr(service.size());
  if (service == "/schedulerpb.Scheduler/") return FindPathRule(kGrpcRules, "/pdpb.PD/" + std::string(name));
  if (const MethodRule* rule = FindPathRule(kGrpcRules, path)) return rule;
  if (service != "/tikvpb.Tikv/" && service != "/tinykvpb.TinyKv/") return nullptr;
  for (const MethodInfo& method : kMethodTable) {
    if (method.number < static_cast<uint16_t>(StoreMethod::kRawGet) || method.name != name) continue;
    const MethodRule* rule = RuleOfRpc(RpcMethod(method.number));
    if (rule->needs != Needs::kGrants) return rule;
    return rule->only_acknowledges ? &kByKeysWithinAcknowledged : &kByKeysWithin;
  }
  return nullptr;
}

const MethodRule* RuleOfPage(std::string_view path) {
  const bool is_region = path.starts_with("/pd/api/v1/region/id/") || path.starts_with("/pd/api/v1//region/id/");
  return FindPathRule(kPageRules, is_region ? "/pd/api/v1/regions" : path);
}

}  // namespace orrery
