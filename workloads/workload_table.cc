// The list of all workloads.

#include <algorithm>
#include <deque>
#include <iterator>

#include "workloads/access/access_workload.h"
#include "workloads/added_workloads.h"
#include "workloads/admin/key_limit_workload.h"
#include "workloads/admin/metadata_workload.h"
#include "workloads/admin/routing_workload.h"
#include "workloads/admin/safe_point_workload.h"
#include "workloads/admin/settings_workload.h"
#include "workloads/admin/shards_workload.h"
#include "workloads/admin/upgrade_workload.h"
#include "workloads/backup/backup_workload.h"
#include "workloads/batch_workload.h"
#include "workloads/counter_workload.h"
#include "workloads/etcd/etcd_workload.h"
#include "workloads/feed/feed_workload.h"
#include "workloads/redis/redis_workload.h"
#include "workloads/register_workload.h"
#include "workloads/requests/requests_workload.h"
#include "workloads/set_workload.h"
#include "workloads/sql/sql_workload.h"
#include "workloads/timestamp_workload.h"
#include "workloads/txn/abandon_workload.h"
#include "workloads/txn/bank_workload.h"
#include "workloads/txn/bulk_workload.h"
#include "workloads/txn/claim_workload.h"
#include "workloads/txn/foreign_workload.h"
#include "workloads/txn/hot_lock_workload.h"
#include "workloads/txn/index_workload.h"
#include "workloads/txn/isolation_workload.h"
#include "workloads/txn/keyspaces_workload.h"
#include "workloads/txn/on_call_workload.h"
#include "workloads/txn/overtaken_workload.h"
#include "workloads/txn/reread_workload.h"
#include "workloads/txn/stepwise_workload.h"
#include "workloads/workload.h"

namespace orrery {
namespace {

struct WorkloadRow {
  WorkloadInfo info;
  std::vector<OperationKind> kinds;
  WorkloadFactory make;
  bool needs_every_store = false;
};

struct AddedWorkload {
  std::string name;
  std::string description;
  WorkloadFactory make;
};

/// Its elements never move, so rows may refer to their texts.
std::deque<AddedWorkload>& AddedWorkloads() {
  static std::deque<AddedWorkload> added;  // lint: allow(global) the code of this process; fixed before any run
  return added;
}

template <class Class>
WorkloadRow RowOf(std::vector<OperationKind> kinds, std::string_view law = Class::kLaw) {
  const auto make = [](const WorkloadOptions& options) -> std::unique_ptr<Workload> {
    return std::make_unique<Class>(options);
  };
  return {.info = {Class::kName, law}, .kinds = std::move(kinds), .make = make};
}

WorkloadRow WithEveryStore(WorkloadRow row) {
  row.needs_every_store = true;
  return row;
}

template <size_t kVariant>
WorkloadRow IsolationRow() {
  const auto make = [](const WorkloadOptions& options) -> std::unique_ptr<Workload> {
    return std::make_unique<IsolationWorkload>(options, IsolationWorkload::kVariants[kVariant]);
  };
  const IsolationWorkload::Variant& variant = IsolationWorkload::kVariants[kVariant];
  return {.info = {variant.name, variant.law}, .kinds = {OperationKind::kTransact}, .make = make};
}

std::vector<WorkloadRow> BuiltInWorkloads() {
  using enum OperationKind;
  static_assert(std::size(IsolationWorkload::kVariants) == 3);
  return {
      RowOf<RegisterWorkload>({kGet, kPut, kDelete, kSwap}),
      RowOf<SetWorkload>({kAdd, kReadAll}),
      RowOf<CounterWorkload>({kIncrement}),
      RowOf<BatchWorkload>({kWriteGroup, kReadGroup}),
      RowOf<TimestampWorkload>({kTakeTimestamps, kTakeIds}),
      RowOf<BankWorkload>({kTransfer, kReadAccounts}),
      IsolationRow<0>(),
      IsolationRow<1>(),
      IsolationRow<2>(),
      RowOf<OnCallWorkload>({kSwitch}),
      RowOf<ClaimWorkload>({kClaim}),
      RowOf<RereadWorkload>({kPut, kRemember, kRecall}),
      RowOf<IndexWorkload>({kImport, kLookUp}),
      RowOf<AbandonWorkload>({kTransact}),
      RowOf<HotLockWorkload>({kTransact}),
      RowOf<BulkWorkload>({kGet, kWriteGroup, kReadGroup}),
      RowOf<OvertakenWorkload>({kPut, kRecall, kResend, kSuspend, kResume}),
      RowOf<ForeignWorkload>(
          {kPut, kReadReplica, kReadLatest, kReadCommitted, kAssert, kCleanUp, kResolve, kDelete, kClaim}),
      RowOf<RequestsWorkload>({kTransact, kPut, kInspect, kHold, kImport}),
      RowOf<StepwiseWorkload>({kTransact}),
      RowOf<KeyspacesWorkload>({kPut, kGet}),
      RowOf<BackupWorkload>({kBackUp, kPut, kAdd}),
      RowOf<FeedWorkload>({kReadAll, kBackUp, kPut, kAdd, kDelete}, FeedWorkload::kInvariant),
      RowOf<SqlWorkload>({kPut, kReadAll}),
      RowOf<SqlTypesWorkload>({kPut, kReadAll}),
      RowOf<RedisWorkload>({kIncrement, kClaim,    kAdd,        kDelete,  kPut,      kReadAll, kWriteGroup, kReadGroup,
                            kSwitch,    kTransact, kSwap,       kResume,  kResend,   kImport,  kAssert,     kResolve,
                            kTransfer,  kHold,     kReadLatest, kCleanUp, kRemember, kLocate}),
      RowOf<SafePointWorkload>({kInspect, kPut, kRecall, kHold, kAdvance}),
      RowOf<RoutingWorkload>({kLocate, kReadAll, kSplit, kScatter}),
      RowOf<MetadataWorkload>({kInspect, kLookUp, kDelete, kTakeIds, kAdd}),
      RowOf<KeyLimitWorkload>({kInspect, kLimit, kPut}),
      RowOf<SettingsWorkload>({kInspect, kPut}),
      RowOf<ShardsWorkload>({kScatter}, ShardsWorkload::kInvariant),
      RowOf<EtcdWorkload>({kGet, kRecall, kPut, kDelete, kSwap, kHold, kReadAll, kInspect, kBackUp, kTransact},
                          EtcdWorkload::kInvariant),
      WithEveryStore(RowOf<UpgradeWorkload>({kInspect, kAdvance})),
      WithEveryStore(RowOf<AccessWorkload>({kSwitch, kSuspend, kReadAll, kGet, kPut, kTransact, kReadGroup, kResolve,
                                            kAdd, kInspect, kAdvance, kLookUp, kImport, kWriteGroup, kHold})),
  };
}

std::vector<WorkloadRow> WorkloadTable() {
  std::vector<WorkloadRow> rows = BuiltInWorkloads();
  for (const AddedWorkload& added : AddedWorkloads()) {
    rows.push_back({.info = {added.name, added.description}, .kinds = {OperationKind::kStep}, .make = added.make});
  }
  return rows;
}

}  // namespace

Status AddWorkload(std::string name, std::string description, WorkloadFactory make) {
  if (!OperationKindsOf(name).empty()) {
    return Status(StatusCode::kAlreadyExists, "there already is a workload \"" + name + "\"");
  }
  AddedWorkloads().push_back({std::move(name), std::move(description), std::move(make)});
  return Status::Ok();
}

std::vector<WorkloadInfo> AllWorkloads() {
  std::vector<WorkloadInfo> all;
  for (const WorkloadRow& row : WorkloadTable()) all.push_back(row.info);
  return all;
}

std::vector<OperationKind> OperationKindsOf(std::string_view workload) {
  for (WorkloadRow& row : WorkloadTable()) {
    if (row.info.name == workload) return std::move(row.kinds);
  }
  return {};
}

bool NeedsEveryStore(std::string_view workload) {
  return std::ranges::any_of(
      BuiltInWorkloads(), [&](const WorkloadRow& row) { return row.info.name == workload && row.needs_every_store; });
}

Result<std::unique_ptr<Workload>> MakeWorkload(std::string_view name, const WorkloadOptions& options) {
  ORRERY_RETURN_IF_ERROR(options.Validate());
  std::string known;
  for (const WorkloadRow& row : WorkloadTable()) {
    if (row.info.name == name) return row.make(options);
    known += (known.empty() ? "" : ", ") + std::string(row.info.name);
  }
  return Status(StatusCode::kInvalidArgument,
                "workload \"" + std::string(name) + "\" is not known; there are " + known);
}

}  // namespace orrery
