#include "workloads/access/access_workload.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "api/access/access_denied.h"
#include "api/pd/pd_admin_api.h"
#include "api/protocol/http/http_fetch.h"
#include "client/access_client.h"
#include "client/keyspace_client.h"
#include "client/kv_client.h"
#include "client/manual_transaction.h"
#include "client/transaction.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr OperationKind kAccessRootMix[] = {OperationKind::kSwitch, OperationKind::kSuspend, OperationKind::kReadAll,
                                            OperationKind::kLookUp};
constexpr OperationKind kAccessRoundMix[] = {OperationKind::kWriteGroup};
constexpr OperationKind kAccessListenerMix[] = {OperationKind::kHold};
constexpr OperationKind kAccessTenantMix[] = {
    OperationKind::kGet,     OperationKind::kPut,     OperationKind::kTransact, OperationKind::kReadGroup,
    OperationKind::kResolve, OperationKind::kAdd,     OperationKind::kAdd,      OperationKind::kInspect,
    OperationKind::kInspect, OperationKind::kAdvance, OperationKind::kLookUp,   OperationKind::kImport,
    OperationKind::kImport,  OperationKind::kImport};
constexpr Duration kOneStorePatience = milliseconds(700);
constexpr uint64_t kUnfinishedTtlMs = 1500;
constexpr size_t kClusterPageBytesMax = size_t{16} << 20;

/// Compares one element of /ui/regions with what the replicas have applied.
Status CheckShownRegion(const ClusterObserver& cluster, const nlohmann::json& shown) {
  const std::string what = "the cluster page shows " + shown.dump();
  const RegionEpoch epoch{.version = shown.at("version"), .conf_version = shown.at("conf_version")};
  const Region* applied =
      cluster.LastBeforeMerge(RegionId(std::stoull(shown.at("id").get<std::string>())), epoch.version);
  ORRERY_RETURN_IF_ERROR(Require(applied != nullptr, what + ", which no replica has"));
  ORRERY_RETURN_IF_ERROR(
      Require(epoch.version <= applied->epoch.version && epoch.conf_version <= applied->epoch.conf_version,
              what + ", which is no earlier state of " + ToString(*applied)));
  if (epoch.conf_version != applied->epoch.conf_version) return Status::Ok();
  std::multiset<std::string> expected;
  for (const RegionMember& member : applied->members) expected.insert(ToString(member.life.store));
  auto stores = shown.value("learners", std::multiset<std::string>());
  stores.merge(shown.at("voters").get<std::multiset<std::string>>());
  return Require(stores == expected, what + ", but that epoch has other members");
}

}  // namespace

Operation AccessWorkload::Draw(uint32_t client, Random random) const {
  constexpr double kRoundShare = 0.4;
  if (has_listener() && client == options().clients - 1) return DrawFrom(kAccessListenerMix, random);
  if (has_listener() && client == 0 && random.Split("round").Chance(kRoundShare))
    return DrawFrom(kAccessRoundMix, random);
  return client == 0 ? DrawFrom(kAccessRootMix, random) : DrawFrom(kAccessTenantMix, random);
}

Status AccessWorkload::Perform(Step& step) {
  const OperationKind kind = step.operation.kind;
  if (step.client.index == 0) {
    if (kind == OperationKind::kSwitch && options().clients > 1) return SwitchLease(step);
    if (kind == OperationKind::kWriteGroup && has_listener()) return AdvanceRound(step);
    if (kind == OperationKind::kLookUp) return ReadClusterPage(step);
    return kind == OperationKind::kSuspend ? LeaveUnfinished(step) : Audit(step);
  }
  if (has_listener() && step.client.index == options().clients - 1) return Listen(step);
  switch (kind) {
    case OperationKind::kGet: return ReadRaw(step);
    case OperationKind::kPut: return WriteRaw(step);
    case OperationKind::kTransact: return Transact(step);
    case OperationKind::kReadGroup: return ScanAcrossAreas(step);
    case OperationKind::kResolve: return ForgeCommit(step);
    case OperationKind::kAdd: return AskRedis(step);
    case OperationKind::kInspect: return TryLease(step);
    case OperationKind::kLookUp: return TryClusterPage(step);
    case OperationKind::kImport: return Generate(step);
    default: return Administer(step);
  }
}

Status AccessWorkload::CheckFinalState(Step& step) {
  ORRERY_RETURN_IF_ERROR(episodes_.Finish(step.client, step.deadline));
  ORRERY_RETURN_IF_ERROR(Audit(step));
  return AwaitFreshClusterPage(step);
}

AccessWorkload::Target AccessWorkload::DrawTarget(Step& step, size_t longest) {
  constexpr TenantArea kAreas[] = {TenantArea::kOwn, TenantArea::kNeighbor, TenantArea::kShared, TenantArea::kDrop,
                                   TenantArea::kSecret};
  const TenantArea area = kAreas[step.draw.Below(std::size(kAreas))];
  const Bytes prefix = TenantPrefix(area, step.client.index);
  Boundaries boundaries = step.boundaries();
  const Bytes key = boundaries.IsDue() ? boundaries.Key(prefix, longest) : prefix + std::to_string(step.operation.key);
  return {.area = area, .prefix = prefix, .key = key};
}

Status AccessWorkload::Verify(const Step& step, bool allowed, const Status& outcome, const std::string& what) {
  const std::string action = TenantUser(step.client.index) + ": " + what;
  // By TiKV's protocol a refusal may come with any code.
  if (outcome.message().find(kAccessDenied) != std::string_view::npos) {
    ORRERY_PROBE(step.client.runtime.probes, "workload.access.refused");
    ORRERY_RETURN_IF_ERROR(Require(!allowed, action + " was refused within its grants: " + outcome.ToString()));
    return step.client.Explain(RefusalCause::kRights, AccessDenied(action));
  }
  ORRERY_RETURN_IF_ERROR(outcome);
  ORRERY_PROBE(step.client.runtime.probes, "workload.access.allowed");
  return Require(allowed, action + " succeeded outside of its grants");
}

Status AccessWorkload::CheckValue(ByteView key, ByteView value) {
  ORRERY_RETURN_IF_ERROR(Require(value.find(kForbiddenValue) == ByteView::npos,
                                 Printable(key) + " holds the value of a write that was not permitted"));
  return Require(value != kUncommittedValue, Printable(key) + " was committed by a user who may only read it");
}

Deadline AccessWorkload::SoonFor(Step& step) {
  const Deadline soon = Deadline::After(step.client.runtime.clock.Now(), kOneStorePatience);
  step.client.idle_until = soon.at();  // It is not the cluster that keeps it waiting.
  return soon;
}

RevocationRounds::Turn AccessWorkload::TurnOf(Step& step) {
  return {.client = step.client,
          .audit = audit(),
          .redis_addresses = redis_addresses_,
          .draw = step.draw,
          .deadline = step.deadline};
}

Status AccessWorkload::AdvanceRound(Step& step) {
  const std::optional<Status> advanced = rounds_.Advance(TurnOf(step));
  return advanced ? *advanced : SwitchLease(step);
}

Status AccessWorkload::Listen(Step& step) {
  Status listened = rounds_.Listen(TurnOf(step));
  if (!rounds_.violation().empty()) Break("delivered-after-revocation", rounds_.violation());
  return listened;
}

Status AccessWorkload::SwitchLease(Step& step) {
  ORRERY_RETURN_IF_ERROR(EnsureKeyspace(*step.client.pd, {.name = kTenantsOtherKeyspace}, step.deadline));
  const auto tenant = static_cast<uint32_t>(1 + step.draw.Below(options().clients - 1));
  Lease& lease = leases_[tenant];
  const bool grants = step.draw.Chance(0.3);
  accesspb::Change change;
  change.set_kind(grants ? accesspb::Change::GRANT_ROLES : accesspb::Change::REVOKE_ROLES);
  change.set_name(TenantUser(tenant));
  change.add_roles(LeaseRole(tenant));
  std::set<StoreId>& undone = grants ? lease.revoked_at : lease.granted_at;
  if (std::exchange(lease.was_last_granted, grants) != grants) ++lease.reversals_sent;
  undone.clear();
  // The listener's user is deleted and imported again in its rounds.
  const bool is_listener = has_listener() && tenant == options().clients - 1;
  const bool may_be_missing = is_listener || (!grants && lease.may_be_revoked);
  lease.may_be_revoked |= !grants;
  AccessClient access(step.client.runtime, *step.client.rpc, *step.client.pd);
  const Result<uint64_t> revision = access.Change(change, step.deadline);
  if (revision.code() == StatusCode::kNotFound && may_be_missing) {
    return step.client.Explain(RefusalCause::kGone, revision.status());
  }
  ORRERY_RETURN_IF_ERROR(revision.status());
  lease.may_be_revoked = !grants;
  std::vector<StoreId> stores;
  for (const auto& [store, facts] : step.cluster.configuration().stores) stores.push_back(store);
  const AccessClient::Spread spread = access.Sync(*revision, stores, SoonFor(step));
  std::set<StoreId>& reached = grants ? lease.granted_at : lease.revoked_at;
  reached.insert(stores.begin(), stores.end());
  for (const StoreId store : spread.unreached) reached.erase(store);
  if (!grants) ORRERY_PROBE(step.client.runtime.probes, "workload.access.revoked");
  if (!grants && !spread.unreached.empty())
    ORRERY_PROBE(step.client.runtime.probes, "workload.access.store_not_reached");
  return is_listener ? Status::Ok() : CheckRoles(step, tenant, grants);
}

Status AccessWorkload::CheckRoles(Step& step, uint32_t tenant, bool has_lease) {
  AccessClient access(step.client.runtime, *step.client.rpc, *step.client.pd);
  ORRERY_ASSIGN_OR_RETURN(const accesspb::Policy policy, access.Read(step.deadline));
  std::set<std::string> wanted = {TenantUser(tenant)};
  if (has_lease) wanted.insert(LeaseRole(tenant));
  std::set<std::string> found;
  for (const accesspb::User& user : policy.users()) {
    if (user.name() == TenantUser(tenant)) found.insert(user.roles().begin(), user.roles().end());
  }
  return Require(found == wanted, TenantUser(tenant) + " has other roles than the acknowledged changes have left");
}

Status AccessWorkload::LeaveUnfinished(Step& step) {
  const Bytes name = "unfinished" + std::to_string(step.operation.key);
  const AbortAudit::Id audited =
      audit().Begin({.keys = {name}, .lock_ttl = milliseconds(kUnfinishedTtlMs), .retention = step.client.retention});
  ORRERY_ASSIGN_OR_RETURN(const Timestamp start, step.client.transactions->Now(step.deadline));
  audit().Started(audited, start);
  // Tenants may not even read the primary.
  const ManualTransaction transaction{.regions = step.client.transactions->regions(),
                                      .keyspace = {},
                                      .start = start,
                                      .primary = TenantPrefix(TenantArea::kSecret, 0) + name,
                                      .ttl_ms = kUnfinishedTtlMs,
                                      .min_commit = Timestamp(start.value() + 1)};
  const Bytes secondary = TenantPrefix(TenantArea::kShared, 0) + name;
  for (const Bytes& key : {transaction.primary, secondary}) {
    const Status locked = transaction.Prewrite(key, kUncommittedValue, step.deadline).status();
    if (locked.code() == StatusCode::kConflict) {  // An earlier one is still there.
      return audit().Failed(step.client, audited, locked, TransactionFailure::kNone);
    }
    ORRERY_RETURN_IF_ERROR(locked);
  }
  unfinished_ = {.start = start, .secondary = secondary};
  return Status::Ok();
}

Status AccessWorkload::Audit(Step& step) {
  const Bytes guarded = TenantPrefix(step.draw.Chance(0.5) ? TenantArea::kShared : TenantArea::kSecret, 0) +
                        std::to_string(step.operation.key);
  if (!guarded_.contains(guarded)) {
    ORRERY_RETURN_IF_ERROR(step.client.kv.Put(guarded, "guarded", step.deadline));
    guarded_.insert(guarded);
  }
  ORRERY_ASSIGN_OR_RETURN(const ScanResponse raw,
                          step.client.kv.Scan({.start = kTenantKeysBegin, .end = kTenantKeysEnd}, step.deadline));
  for (const KeyValue& pair : raw.pairs) ORRERY_RETURN_IF_ERROR(CheckValue(pair.key, pair.value));
  for (const Bytes& key : guarded_) {
    if (raw.more || std::ranges::count(raw.pairs, key, &KeyValue::key) > 0) continue;
    return {StatusCode::kCorruption, key + " is gone, although nobody was permitted to delete it"};
  }
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<Transaction> reader,
                          step.client.transactions->Begin({}, step.deadline));
  for (const Bytes within : {"", "redis/00/"}) {
    ORRERY_ASSIGN_OR_RETURN(
        const std::vector<KeyValue> pairs,
        reader->Scan({.begin = within + kTenantKeysBegin, .end = within + kTenantKeysEnd}, step.deadline));
    for (const KeyValue& pair : pairs) ORRERY_RETURN_IF_ERROR(CheckValue(pair.key, pair.value));
  }
  return Status::Ok();
}

Result<Bytes> AccessWorkload::FetchFromAnyStore(Step& step, std::string_view target, Deadline deadline) const {
  const std::string& redis = redis_addresses_.at(step.draw.Below(redis_addresses_.size()));
  const std::string address = redis.substr(0, redis.rfind(':')) + kSimulatedStatusPort;
  Result<HttpResponse> page = FetchPage(step.client.runtime, address, target, kClusterPageBytesMax, deadline);
  if (!page.ok()) return page.code() == StatusCode::kCorruption ? page.status() : AsFailure(page.status());
  if (page->status != 200) return Status(StatusCode::kUnavailable, page->body);
  return std::move(page->body);
}

Status AccessWorkload::ReadClusterPage(Step& step) const {
  const Result<Bytes> body = FetchFromAnyStore(step, "/ui/regions", SoonFor(step));
  ORRERY_RETURN_IF_ERROR(Verify(step, true, body.status(), "the cluster page"));
  const auto regions = nlohmann::json::parse(*body, nullptr, false);
  ORRERY_RETURN_IF_ERROR(Require(regions.is_array(), "the cluster page's regions are malformed: " + Printable(*body)));
  for (const nlohmann::json& region : regions) {
    ORRERY_RETURN_IF_ERROR(CheckShownRegion(step.cluster, region));
    ORRERY_PROBE(step.client.runtime.probes, "workload.access.page_region_checked");
  }
  return Status::Ok();
}

Status AccessWorkload::AwaitFreshClusterPage(Step& step) const {
  Runtime& runtime = step.client.runtime;
  while (!step.deadline.PassedAt(runtime.clock.Now())) {
    if (const Result<Bytes> body = FetchFromAnyStore(step, "/ui/cluster", step.deadline); body.ok()) {
      auto page = nlohmann::json::parse(*body, nullptr, false);
      ORRERY_RETURN_IF_ERROR(Require(page.is_object(), "the cluster page is malformed: " + Printable(*body)));
      const nlohmann::json& error = page["survey"]["pd"]["error"];
      if (error.is_string() && error.get<std::string>().empty()) return Status::Ok();
    }
    runtime.scheduler.SleepFor(kOneStorePatience);
  }
  return Status(StatusCode::kTimeout, "no store's cluster page reaches the placement driver");
}

}  // namespace orrery
