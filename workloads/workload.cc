#include "workloads/workload.h"

#include <algorithm>

#include "client/transaction.h"
#include "runtime/base/check_range.h"
#include "workloads/access/access_workload.h"
#include "workloads/admin/cluster_observer.h"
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
#include "workloads/sql/types_workload.h"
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
#include "workloads/txn/sql_workload.h"
#include "workloads/txn/stepwise_workload.h"

namespace orrery {

bool WorkloadClient::LacksSpace(const Status& status) const {
  const bool says_so = status.ToString().find(StatusCodeName(StatusCode::kNoSpace)) != std::string::npos;
  return says_so && (observer == nullptr || observer->IsSpaceLow());
}

Status WorkloadClient::JudgeVersionRefusal(const Status& status) const {
  if (status.code() != StatusCode::kVersionMismatch) return status;
  if (observer == nullptr || !observer->configuration().finalized) return Status::Ok();
  return {StatusCode::kCorruption, "a finalized cluster asks for an upgrade: " + status.ToString()};
}

Instant WorkloadClient::WaitedUntil() const {
  return transactions == nullptr ? idle_until : std::max(idle_until, transactions->blocked_at());
}

Status WorkloadOptions::Validate() const {
  ORRERY_RETURN_IF_ERROR(CheckRange<uint32_t>("clients", clients, 1, 1000));
  ORRERY_RETURN_IF_ERROR(CheckRange<uint32_t>("keys", keys, 1, 10000));
  ORRERY_RETURN_IF_ERROR(CheckRange<uint32_t>("value_bytes", value_bytes, 16, 1u << 20));
  ORRERY_RETURN_IF_ERROR(CheckRange<size_t>("bytes of key_prefix", key_prefix.size(), 0, 64));
  return CheckRange<int64_t>("operation_timeout (ns)", operation_timeout.count(), 1000000, 3600ll * 1000000000);
}

void Workload::Step(WorkloadClient& client) {
  const uint64_t ordinal = ++client.steps;
  Operation operation = Draw(client.index, client.random.Split(ordinal));
  operation.ordinal = ordinal;
  Run(client, operation);
}

std::vector<WorkloadInfo> AllWorkloads() {
  std::vector<WorkloadInfo> all = {
      {RegisterWorkload::kName, RegisterWorkload::kLaw},   {SetWorkload::kName, SetWorkload::kLaw},
      {CounterWorkload::kName, CounterWorkload::kLaw},     {BatchWorkload::kName, BatchWorkload::kLaw},
      {TimestampWorkload::kName, TimestampWorkload::kLaw}, {BankWorkload::kName, BankWorkload::kLaw}};
  for (const IsolationWorkload::Variant& variant : IsolationWorkload::kVariants) {
    all.push_back({variant.name, variant.law});
  }
  all.push_back({OnCallWorkload::kName, OnCallWorkload::kLaw});
  all.push_back({ClaimWorkload::kName, ClaimWorkload::kLaw});
  all.push_back({RereadWorkload::kName, RereadWorkload::kLaw});
  all.push_back({IndexWorkload::kName, IndexWorkload::kLaw});
  all.push_back({AbandonWorkload::kName, AbandonWorkload::kLaw});
  all.push_back({HotLockWorkload::kName, HotLockWorkload::kLaw});
  all.push_back({BulkWorkload::kName, BulkWorkload::kLaw});
  all.push_back({OvertakenWorkload::kName, OvertakenWorkload::kLaw});
  all.push_back({ForeignWorkload::kName, ForeignWorkload::kLaw});
  all.push_back({RequestsWorkload::kName, RequestsWorkload::kLaw});
  all.push_back({StepwiseWorkload::kName, StepwiseWorkload::kLaw});
  all.push_back({KeyspacesWorkload::kName, KeyspacesWorkload::kLaw});
  all.push_back({BackupWorkload::kName, BackupWorkload::kLaw});
  all.push_back({FeedWorkload::kName, FeedWorkload::kInvariant});
  all.push_back({SqlWorkload::kName, SqlWorkload::kLaw});
  all.push_back({SqlTypesWorkload::kName, SqlTypesWorkload::kLaw});
  all.push_back({RedisWorkload::kName, RedisWorkload::kLaw});
  all.push_back({SafePointWorkload::kName, SafePointWorkload::kLaw});
  all.push_back({RoutingWorkload::kName, RoutingWorkload::kLaw});
  all.push_back({MetadataWorkload::kName, MetadataWorkload::kLaw});
  all.push_back({KeyLimitWorkload::kName, KeyLimitWorkload::kLaw});
  all.push_back({SettingsWorkload::kName, SettingsWorkload::kLaw});
  all.push_back({ShardsWorkload::kName, ShardsWorkload::kInvariant});
  all.push_back({EtcdWorkload::kName, EtcdWorkload::kInvariant});
  all.push_back({UpgradeWorkload::kName, UpgradeWorkload::kLaw});
  all.push_back({AccessWorkload::kName, AccessWorkload::kLaw});
  return all;
}

Result<std::unique_ptr<Workload>> MakeWorkload(std::string_view name, const WorkloadOptions& options) {
  ORRERY_RETURN_IF_ERROR(options.Validate());
  std::unique_ptr<Workload> made;
  if (name == RegisterWorkload::kName) made = std::make_unique<RegisterWorkload>(options);
  if (name == SetWorkload::kName) made = std::make_unique<SetWorkload>(options);
  if (name == CounterWorkload::kName) made = std::make_unique<CounterWorkload>(options);
  if (name == BatchWorkload::kName) made = std::make_unique<BatchWorkload>(options);
  if (name == TimestampWorkload::kName) made = std::make_unique<TimestampWorkload>(options);
  if (name == BankWorkload::kName) made = std::make_unique<BankWorkload>(options);
  if (name == OnCallWorkload::kName) made = std::make_unique<OnCallWorkload>(options);
  if (name == ClaimWorkload::kName) made = std::make_unique<ClaimWorkload>(options);
  if (name == RereadWorkload::kName) made = std::make_unique<RereadWorkload>(options);
  if (name == IndexWorkload::kName) made = std::make_unique<IndexWorkload>(options);
  if (name == AbandonWorkload::kName) made = std::make_unique<AbandonWorkload>(options);
  if (name == HotLockWorkload::kName) made = std::make_unique<HotLockWorkload>(options);
  if (name == BulkWorkload::kName) made = std::make_unique<BulkWorkload>(options);
  if (name == OvertakenWorkload::kName) made = std::make_unique<OvertakenWorkload>(options);
  if (name == ForeignWorkload::kName) made = std::make_unique<ForeignWorkload>(options);
  if (name == RequestsWorkload::kName) made = std::make_unique<RequestsWorkload>(options);
  if (name == StepwiseWorkload::kName) made = std::make_unique<StepwiseWorkload>(options);
  if (name == BackupWorkload::kName) made = std::make_unique<BackupWorkload>(options);
  if (name == FeedWorkload::kName) made = std::make_unique<FeedWorkload>(options);
  if (name == KeyspacesWorkload::kName) made = std::make_unique<KeyspacesWorkload>(options);
  if (name == SafePointWorkload::kName) made = std::make_unique<SafePointWorkload>(options);
  if (name == RoutingWorkload::kName) made = std::make_unique<RoutingWorkload>(options);
  if (name == MetadataWorkload::kName) made = std::make_unique<MetadataWorkload>(options);
  if (name == KeyLimitWorkload::kName) made = std::make_unique<KeyLimitWorkload>(options);
  if (name == SettingsWorkload::kName) made = std::make_unique<SettingsWorkload>(options);
  if (name == ShardsWorkload::kName) made = std::make_unique<ShardsWorkload>(options);
  if (name == EtcdWorkload::kName) made = std::make_unique<EtcdWorkload>(options);
  if (name == UpgradeWorkload::kName) made = std::make_unique<UpgradeWorkload>(options);
  if (name == AccessWorkload::kName) made = std::make_unique<AccessWorkload>(options);
  if (name == SqlWorkload::kName) made = std::make_unique<SqlWorkload>(options);
  if (name == SqlTypesWorkload::kName) made = std::make_unique<SqlTypesWorkload>(options);
  if (name == RedisWorkload::kName) made = std::make_unique<RedisWorkload>(options);
  for (const IsolationWorkload::Variant& variant : IsolationWorkload::kVariants) {
    if (name == variant.name) made = std::make_unique<IsolationWorkload>(options, variant);
  }
  if (made != nullptr) return made;
  std::string known;
  for (const WorkloadInfo& info : AllWorkloads()) known += (known.empty() ? "" : ", ") + std::string(info.name);
  return Status(StatusCode::kInvalidArgument,
                "workload \"" + std::string(name) + "\" is not known; there are " + known);
}

}  // namespace orrery
