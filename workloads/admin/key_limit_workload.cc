#include "workloads/admin/key_limit_workload.h"

#include <algorithm>

#include "api/keys/keys.h"
#include "client/kv_client.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/runtime.h"
#include "workloads/values.h"

namespace orrery {
namespace {

constexpr OperationKind kKeyLimitMix[] = {OperationKind::kLimit, OperationKind::kInspect, OperationKind::kInspect,
                                          OperationKind::kPut};
constexpr uint64_t kLimitsAtOnce = 2;
constexpr uint64_t kBurstWrites = 6;
constexpr size_t kRemovalsKept = 32;
/// Requests a second. Up to 10, a store admits only one request at a time.
constexpr int64_t kRateMin = 2;
constexpr int64_t kRateMax = 8;
/// Requests go to all stores, and one that is silent must not use up the operation's time.
constexpr Duration kStoreTimeout = seconds(1);
constexpr Duration kFinalRetryPause = milliseconds(50);

RpcCall CallStore(WorkloadClient& client, StoreId store, RpcMethod method, const Bytes& request) {
  const Deadline deadline = Deadline::After(client.runtime.clock.Now(), kStoreTimeout);
  return client.rpc->CallAsync(Endpoint{NodeIdOf(store)}, method, request, deadline);
}

RpcCall RemoveLimit(WorkloadClient& client, StoreId store, const Bytes& row_key) {
  return CallStore(client, store, TrafficMethod::kLimit, EncodeKeyLimit({.row_key = row_key, .per_second = 0}));
}

Status NoStoreAnswered() {
  return Status(StatusCode::kTimeout, "no store answered");
}

/// The number of the value that the write at `position` of the operation's burst stores.
uint64_t BurstValue(const auto& step, uint64_t position) {
  return ValueNumber(step.client.index, step.operation.ordinal) * kBurstWrites + position;
}

}  // namespace

bool KeyLimitWorkload::Limit::MustBeAt(StoreId store, const ClusterObserver& cluster) const {
  const auto found = acknowledged.find(store);
  return found != acknowledged.end() && found->second == cluster.DiskLosses(store);
}

Operation KeyLimitWorkload::Draw(uint32_t, Random random) const {
  return DrawFrom(kKeyLimitMix, random);
}

Status KeyLimitWorkload::Perform(Step& step) {
  std::vector<Limit>& limits = active_[step.client.index];
  if (step.operation.kind == OperationKind::kLimit) return SetLimits(step);
  if (step.operation.kind == OperationKind::kInspect || limits.empty()) return CheckReports(step, limits).status();
  return Exceed(step, limits[step.operation.key % limits.size()]);
}

Status KeyLimitWorkload::SetLimits(Step& step) {
  struct Pending {
    size_t limit;
    StoreId store;
    uint64_t disk_losses;
    RpcCall call;
  };
  const auto& stores = step.cluster.configuration().stores;
  std::vector<Limit>& limits = active_[step.client.index];
  std::vector<std::pair<std::optional<Removal>, RpcCall>> removals;
  for (; !limits.empty() && limits.size() + kLimitsAtOnce > options().keys; limits.erase(limits.begin())) {
    const Limit& oldest = limits.front();
    for (const auto& [id, store] : stores) {
      // A request that was not answered may still arrive.
      std::optional<Removal> removal;
      if (oldest.acknowledged.contains(id)) removal = Removal{id, oldest.row.row_key, oldest.duplicates};
      removals.emplace_back(std::move(removal), RemoveLimit(step.client, id, oldest.row.row_key));
    }
  }
  std::vector<Pending> pending;
  for (uint64_t i = 0; i < kLimitsAtOnce; ++i) {
    const uint64_t number = ValueNumber(step.client.index, step.operation.ordinal) * kLimitsAtOnce + i;
    const Bytes key = options().key_prefix + NumberedKey(kName, number);
    const KeyLimit row{.row_key = RowKey(KeyMode::kRaw, Keyspace(), key),
                       .per_second = step.boundaries().NumberOr<uint32_t>(
                           static_cast<uint32_t>(step.draw.Between(kRateMin, kRateMax)), 1)};
    rates_[row.row_key] = row.per_second;
    for (const auto& [id, store] : stores) {
      pending.push_back({.limit = limits.size(),
                         .store = id,
                         .disk_losses = step.cluster.DiskLosses(id),
                         .call = CallStore(step.client, id, TrafficMethod::kLimit, EncodeKeyLimit(row))});
    }
    limits.push_back({.key = key, .row = row, .duplicates = step.cluster.Duplicates()});
  }
  bool answered = false;
  for (Pending& each : pending) {
    if (!each.call.Get().status.ok()) continue;
    limits[each.limit].acknowledged[each.store] = each.disk_losses;
    answered = true;
  }
  std::vector<Removal>& removed = removed_[step.client.index];
  for (auto& [removal, call] : removals) {
    // Those that remain are removed in the end.
    if (call.Get().status.ok() && removal) removed.push_back(*std::move(removal));
    if (removed.size() > kRemovalsKept) removed.erase(removed.begin());
  }
  return answered ? Status::Ok() : NoStoreAnswered();
}

Status KeyLimitWorkload::CheckNoneExtra(const Step& step, StoreId store, const std::vector<KeyLimit>& reported) const {
  const Bytes own = options().key_prefix + Bytes(kName) + "/";
  for (const KeyLimit& limit : reported) {
    const Result<RowKeyParts> parts = ParseRowKey(limit.row_key);
    if (!parts.ok() || !parts->user_key.starts_with(own)) continue;  // Of another instance of this workload.
    const auto set = rates_.find(limit.row_key);
    const auto is_it = [&](const Removal& removal) {
      return removal.store == store && removal.row_key == limit.row_key &&
             removal.duplicates == step.cluster.Duplicates();
    };
    const bool was_set = set != rates_.end() && set->second == limit.per_second;
    if (was_set && std::ranges::none_of(removed_[step.client.index], is_it)) continue;
    return {StatusCode::kCorruption, "store " + ToString(store) + " has a limit of " + Printable(limit.row_key) +
                                         (was_set ? " whose removal it has acknowledged" : " that nobody has set")};
  }
  return Status::Ok();
}

Result<std::map<StoreId, TrafficReport>> KeyLimitWorkload::CheckReports(Step& step,
                                                                        const std::vector<Limit>& limits) const {
  std::map<StoreId, RpcCall> calls;
  for (const auto& [id, store] : step.cluster.configuration().stores) {
    calls[id] = CallStore(step.client, id, TrafficMethod::kReport, Bytes());
  }
  std::map<StoreId, TrafficReport> reports;
  for (auto& [id, call] : calls) {
    const RpcReply reply = call.Get();
    if (!reply.status.ok()) continue;
    ORRERY_ASSIGN_OR_RETURN(reports[id], DecodeTrafficReport(reply.payload));
    const std::vector<KeyLimit>& reported = reports[id].limits;
    ORRERY_RETURN_IF_ERROR(CheckNoneExtra(step, id, reported));
    for (const Limit& limit : limits) {
      if (!limit.MustBeAt(id, step.cluster)) continue;
      ORRERY_PROBE(step.client.runtime.probes, "workload.key_limits.limit_checked");
      ORRERY_RETURN_IF_ERROR(Require(std::ranges::find(reported, limit.row) != reported.end(),
                                     "store " + ToString(id) + " has lost the acknowledged limit of " + limit.key));
    }
  }
  if (reports.empty()) return NoStoreAnswered();
  return reports;
}

KeyLimitWorkload::Burst KeyLimitWorkload::SendBurst(Step& step, const Bytes& key, const Region& region,
                                                    StoreId leader) const {
  kvrpcpb::RawPutRequest request;
  request.set_key(PlainKey(KeyMode::kRaw, Keyspace(), key));
  kvrpcpb::Context& context = *request.mutable_context();
  context.set_api_version(kvrpcpb::V2);
  context.set_region_id(region.id.value());
  context.mutable_region_epoch()->set_version(region.epoch.version);
  context.mutable_region_epoch()->set_conf_ver(region.epoch.conf_version);
  std::map<uint64_t, RpcCall> calls;
  for (uint64_t i = 0; i < kBurstWrites; ++i) {
    const uint64_t number = BurstValue(step, i);
    request.set_value(MakeValue(number, options().value_bytes));
    calls[number] = CallStore(step.client, leader, StoreMethod::kRawPut, request.SerializeAsString());
  }
  Burst burst;
  for (auto& [number, call] : calls) {
    const RpcReply reply = call.Get();
    kvrpcpb::RawPutResponse response;
    const bool is_answered = reply.status.ok() && response.ParseFromString(reply.payload);
    if (is_answered && !response.has_region_error() && response.error().empty()) {
      burst.accepted.insert(number);
    } else if (is_answered && response.region_error().server_is_busy().backoff_ms() > 0) {
      burst.refused.insert(number);
    }
  }
  return burst;
}

Status KeyLimitWorkload::Exceed(Step& step, Limit& limit) const {
  WorkloadClient& client = step.client;
  const Bytes& row_key = limit.row.row_key;
  ORRERY_ASSIGN_OR_RETURN(const auto routes, client.kv.Regions(row_key, row_key + '\0', step.deadline));
  if (routes.empty() || !routes.front().leader.valid()) return Status(StatusCode::kTimeout, "no leader is known");
  const StoreId leader = routes.front().leader;
  const uint64_t duplicates = step.cluster.Duplicates();
  const Instant began = client.runtime.clock.Now();
  // The operation may be cancelled during the burst, so each write counts as unanswered until its answer is known.
  for (uint64_t i = 0; i < kBurstWrites; ++i) limit.unanswered.insert(BurstValue(step, i));
  const Burst burst = SendBurst(step, limit.key, routes.front().region, leader);
  if (!burst.accepted.empty()) limit.newest = burst.accepted;
  for (const uint64_t number : burst.accepted) limit.unanswered.erase(number);
  for (const uint64_t number : burst.refused) limit.unanswered.erase(number);
  // Twice the rate allows for clock drift, and the second request for a restart, which forgets the last admission.
  // A store admits the requests of a tenth of a second at once.
  const Duration took = client.runtime.clock.Now() - began;
  const auto allowed =
      static_cast<size_t>(2 + __int128{took.count()} * 2 * limit.row.per_second / Duration(seconds(1)).count());
  ORRERY_RETURN_IF_ERROR(
      Require(burst.accepted.size() <= allowed + limit.row.per_second / 10 || !limit.MustBeAt(leader, step.cluster),
              "store " + ToString(leader) + " accepted " + std::to_string(burst.accepted.size()) +
                  " simultaneous writes of the limited key " + limit.key));
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> value, client.kv.Get(limit.key, step.deadline));
  ORRERY_RETURN_IF_ERROR(Require(value || limit.newest.empty(), "an accepted write of " + limit.key + " is lost"));
  if (value && step.cluster.Duplicates() == limit.duplicates) {
    const uint64_t held = ParseValue(*value).value_or(0);
    ORRERY_RETURN_IF_ERROR(Require(limit.newest.contains(held) || limit.unanswered.erase(held) > 0,
                                   limit.key + " holds a value that was refused, overwritten or never written"));
    limit.newest = {held};
  }
  // A second copy of a refused request may be admitted.
  if (!value || burst.refused.empty() || step.cluster.Duplicates() != duplicates) return Status::Ok();
  ORRERY_PROBE(client.runtime.probes, "workload.key_limits.refusal_checked");
  const std::optional<uint64_t> number = ParseValue(*value);
  return Require(number && !burst.refused.contains(*number), limit.key + " holds the value of a refused write");
}

Status KeyLimitWorkload::CheckFinalState(Step& step) {
  std::vector<Limit> limits;
  for (const std::vector<Limit>& own : active_) limits.insert(limits.end(), own.begin(), own.end());
  // Any one request may be refused as busy, also without faults, and there may be only one store.
  const auto await_reports = [&](const std::vector<Limit>& expected) {
    for (Runtime& runtime = step.client.runtime;; runtime.scheduler.SleepFor(kFinalRetryPause)) {
      auto reports = CheckReports(step, expected);
      if (reports.code() != StatusCode::kTimeout || step.deadline.PassedAt(runtime.clock.Now())) return reports;
    }
  };
  ORRERY_ASSIGN_OR_RETURN(const auto before, await_reports(limits));
  std::set<std::pair<StoreId, Bytes>> removed;
  for (const auto& [id, report] : before) {
    for (const KeyLimit& limit : report.limits) {
      if (!rates_.contains(limit.row_key)) continue;  // Of another instance of this workload.
      if (RemoveLimit(step.client, id, limit.row_key).Get().status.ok()) removed.emplace(id, limit.row_key);
    }
  }
  ORRERY_ASSIGN_OR_RETURN(const auto after, await_reports({}));
  for (const auto& [id, report] : after) {
    for (const KeyLimit& limit : report.limits) {
      ORRERY_RETURN_IF_ERROR(
          Require(!removed.contains({id, limit.row_key}),
                  "store " + ToString(id) + " keeps the removed limit of " + Printable(limit.row_key)));
    }
  }
  return Status::Ok();
}

}  // namespace orrery
