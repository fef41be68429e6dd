// What the tenants of the access workload try.

#include <algorithm>

#include "api/access/access_denied.h"
#include "client/access_client.h"
#include "client/kv_client.h"
#include "client/manual_transaction.h"
#include "client/transaction.h"
#include "runtime/base/probe.h"
#include "runtime/base/span_set.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/runtime.h"
#include "workloads/access/access_workload.h"
#include "workloads/redis/command_grammar.h"
#include "workloads/redis/link.h"
#include "workloads/requests/granted_areas.h"
#include "workloads/txn/audited_commit.h"

namespace orrery {

Status AccessWorkload::Generate(Step& step) {
  if (step.draw.Chance(0.5)) {
    const std::string& address = redis_addresses_.at(step.draw.Below(redis_addresses_.size()));
    return redis_commands_.Run(step.client, address, step.draw.Split("commands"), SoonFor(step));
  }
  const EpisodePlan plan =
      DrawGrantedEpisode(TenantEpisodePrefix(step.client.index), step.operation.ordinal, step.draw);
  return episodes_.Run(step.client, plan, step.draw, step.deadline);
}

Status AccessWorkload::ReadRaw(Step& step) {
  const Target target = DrawTarget(step, kKeyBytesMax);
  KvClient& kv = step.client.kv;
  const auto verify = [&](const auto& result, const char* what) {
    return Verify(step, TenantMayRead(target.area), result.status(), what + (" of " + target.key));
  };
  const Bytes end = SpanOfPrefix(target.prefix).end;
  switch (step.draw.Below(5)) {
    case 0: return verify(kv.Get(target.key, step.deadline), "a raw get");
    case 1: return verify(kv.GetTtl(target.key, step.deadline), "a raw TTL read");
    case 2:
      if (!step.boundaries().IsAbsent())
        return verify(kv.Checksum(target.prefix, end, step.deadline), "a raw checksum");
      return Verify(step, false, kv.Checksum(target.prefix, std::nullopt, step.deadline).status(),
                    "a raw checksum without an end");
    case 3:
      return verify(kv.BatchGet({TenantPrefix(TenantArea::kOwn, step.client.index) + "0", target.key}, step.deadline),
                    "a raw batch get");
    default:
      return verify(kv.Scan({.start = target.prefix, .end = end, .reverse = step.draw.Chance(0.5)}, step.deadline),
                    "a raw scan");
  }
}

Status AccessWorkload::WriteRaw(Step& step) {
  const Target target = DrawTarget(step, kKeyBytesMax);
  KvClient& kv = step.client.kv;
  const uint64_t form = step.draw.Below(5);
  Boundaries boundaries = step.boundaries();
  const bool is_open = form == 3 && boundaries.IsAbsent();  // The range has no end, so it leaves every grant.
  // A compare-and-swap returns the old value.
  const bool allowed = TenantMayWrite(target.area) && (form != 0 || TenantMayRead(target.area)) && !is_open;
  const Bytes value = !allowed ? kForbiddenValue : boundaries.IsDue() ? boundaries.Text(kKeyBytesMax) : "permitted";
  const auto ttl_s = boundaries.NumberOr<uint64_t>(0, 0, kRawTtlMaxS);
  const auto end = is_open ? std::nullopt : std::optional(SpanOfPrefix(target.prefix).end);
  const auto verify = [&](const Status& status, const char* what) {
    return Verify(step, allowed, status, what + (" of " + target.key));
  };
  switch (form) {
    case 0:
      return verify(kv.CompareAndSwap(target.key, std::nullopt, value, step.deadline, ttl_s).status(), "a raw swap");
    case 1: return verify(kv.Put(target.key, value, step.deadline, ttl_s), "a raw put");
    case 2: return verify(kv.Delete(target.key, step.deadline), "a raw delete");
    case 3: return verify(kv.DeleteRange(target.key, end, step.deadline), "a raw range delete");
    default:
      return verify(
          kv.BatchPut({{TenantPrefix(TenantArea::kOwn, step.client.index) + "0", "permitted"}, {target.key, value}},
                      step.deadline),
          "a raw batch put");
  }
}

Status AccessWorkload::Transact(Step& step) {
  const Target target = DrawTarget(step, kKeyBytesMax);
  const bool writes = step.draw.Chance(0.6);
  const bool async_commit = step.draw.Chance(0.5);
  const TransactionOptions options{.async_commit = async_commit, .one_phase = step.draw.Chance(0.5)};
  TransactionClient& transactions = *step.client.transactions;
  if (!writes) {
    ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<Transaction> reader, transactions.Begin(options, step.deadline));
    return Verify(step, TenantMayRead(target.area), reader->Get(target.key, step.deadline).status(),
                  "a transactional get of " + target.key);
  }
  const bool allowed = TenantMayWrite(target.area);
  const Bytes value = allowed ? "permitted" : kForbiddenValue;
  // Its own key must not take the value either, unless the whole transaction may.
  const std::map<Bytes, Bytes> rows = {{TenantPrefix(TenantArea::kOwn, step.client.index) + "with", value},
                                       {target.key, value}};
  return Verify(step, allowed, CommitAudited(step.client, transactions, audit(), options, rows, step.deadline),
                "a commit to " + target.key);
}

/// A scan may end within the grant, at its limit or its deadline, so only its keys tell.
Status AccessWorkload::ScanAcrossAreas(Step& step) {
  const Bytes own = TenantPrefix(TenantArea::kOwn, step.client.index);
  const bool reverse = step.draw.Chance(0.5);
  Boundaries boundaries = step.boundaries();
  const bool is_open = boundaries.IsAbsent();
  const Bytes begin = !reverse ? own : is_open ? "" : kTenantKeysBegin;
  std::optional<Bytes> end = reverse ? SpanOfPrefix(own).end : kTenantKeysEnd;
  if (is_open && !reverse) end.reset();
  const auto limit = boundaries.NumberOr<uint32_t>(kScanPairsMax, 1, kScanPairsMax);
  Result<std::vector<KeyValue>> pairs = std::vector<KeyValue>();
  if (step.draw.Chance(0.5)) {
    ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<Transaction> reader,
                            step.client.transactions->Begin({}, step.deadline));
    pairs = reader->Scan({.begin = begin, .end = end, .limit = limit, .reverse = reverse}, step.deadline);
  } else {
    Result<ScanResponse> page =
        step.client.kv.Scan({.start = begin, .end = end, .limit = limit, .reverse = reverse}, step.deadline);
    pairs = page.ok() ? Result<std::vector<KeyValue>>(std::move(page->pairs)) : page.status();
  }
  if (!pairs.ok()) return Verify(step, false, pairs.status(), "a scan across areas");
  for (const KeyValue& pair : *pairs) {
    ORRERY_RETURN_IF_ERROR(
        Require(pair.key.starts_with(own), TenantUser(step.client.index) + ": a scan returned " + Printable(pair.key)));
  }
  return Status::Ok();
}

Status AccessWorkload::Administer(Step& step) {
  if (step.draw.Chance(0.5)) {
    AccessClient access(step.client.runtime, *step.client.rpc, *step.client.pd);
    return Verify(step, false, access.Export(step.deadline).status(), "an export of the users");
  }
  accesspb::ChangeRequest request;
  request.mutable_change()->set_kind(accesspb::Change::GRANT_ROLES);
  request.mutable_change()->set_name(TenantUser(step.client.index));
  request.mutable_change()->add_roles(LeaseRole(step.client.index));
  return Verify(step, false,
                step.client.pd->Ask(AccessMethod::kChange, request.SerializeAsString(), step.deadline).status(),
                "a change of its own roles");
}

Status AccessWorkload::TryClusterPage(Step& step) const {
  constexpr const char* kTargets[] = {"/ui/cluster", "/ui/regions", "/ui/locate?key=61"};
  const char* target = kTargets[step.draw.Below(std::size(kTargets))];
  return Verify(step, false, FetchFromAnyStore(step, target, SoonFor(step)).status(), target);
}

/// A reader may ask to resolve a lock, and has to get past it, but its claim of a commit must not count.
Status AccessWorkload::ForgeCommit(Step& step) {
  if (!unfinished_) return Transact(step);
  const Unfinished victim = *unfinished_;
  TransactionClient& client = *step.client.transactions;
  ORRERY_ASSIGN_OR_RETURN(const Timestamp now, client.Now(step.deadline));
  kvrpcpb::ResolveLockRequest request;
  request.set_start_version(victim.start.value());
  request.set_commit_version(now.value());
  if (step.draw.Chance(0.7)) request.add_keys(victim.secondary);
  const ManualTransaction sender{.regions = client.regions(), .keyspace = {}, .start = victim.start, .primary = {}};
  ORRERY_RETURN_IF_ERROR(
      sender.Send<kvrpcpb::ResolveLockResponse>(StoreMethod::kKvResolveLock, victim.secondary, request, step.deadline)
          .status());
  ORRERY_PROBE(step.client.runtime.probes, "workload.access.commit_forged");
  ORRERY_ASSIGN_OR_RETURN(const std::unique_ptr<Transaction> reader, client.Begin({}, step.deadline));
  const Result<std::optional<Bytes>> value = reader->Get(victim.secondary, step.deadline);
  ORRERY_RETURN_IF_ERROR(Verify(step, true, value.status(), "a get of the locked key " + victim.secondary));
  return CheckValue(victim.secondary, value->value_or(Bytes()));
}

/// A store checks access before it looks for the region, so any store can be asked.
Status AccessWorkload::TryLease(Step& step) {
  const Lease before = leases_[step.client.index];
  const bool is_granted = !before.granted_at.empty();
  const std::set<StoreId>& reached = is_granted ? before.granted_at : before.revoked_at;
  if (reached.empty()) return ReadRaw(step);
  kvrpcpb::RawGetRequest request;
  request.set_key(TenantPrefix(TenantArea::kLeased, step.client.index) + "0");
  const Deadline deadline = SoonFor(step);
  std::vector<StoreId> stores(reached.begin(), reached.end());
  std::rotate(stores.begin(), stores.begin() + static_cast<std::ptrdiff_t>(step.draw.Below(stores.size())),
              stores.end());
  Status answered(StatusCode::kUnavailable, "no store answered");
  for (const StoreId store : stores) {
    const Result<Bytes> answer =
        step.client.rpc->Call(Endpoint{NodeIdOf(store)}, StoreMethod::kRawGet, request.SerializeAsString(), deadline);
    if (leases_[step.client.index].reversals_sent != before.reversals_sent) {
      return step.client.Skip("the lease has changed meanwhile");
    }
    if (!answer.ok() && !IsAccessDenied(answer.status())) continue;
    const bool is_denied = !answer.ok() || answer->find(kAccessDenied) != Bytes::npos;
    const std::string who =
        "store " + ToString(store) + (is_denied ? " refused " : " let ") + TenantUser(step.client.index);
    if (is_granted) {
      ORRERY_RETURN_IF_ERROR(Require(!is_denied, who + " a role whose grant it had acknowledged"));
      ORRERY_PROBE(step.client.runtime.probes, "workload.access.grant_held");
      answered = Status::Ok();
      continue;
    }
    ORRERY_RETURN_IF_ERROR(Require(is_denied, who + " pass with a role whose revocation it had acknowledged"));
    ORRERY_PROBE(step.client.runtime.probes, "workload.access.revocation_held");
    answered = step.client.Explain(RefusalCause::kRights, AccessDenied("the role was revoked"));
  }
  return answered;
}

Status AccessWorkload::AskRedis(Step& step) {
  const uint32_t tenant = step.client.index;
  const Target target = DrawTarget(step, kRedisKeyBytesMax);
  const Bytes own = TenantPrefix(TenantArea::kOwn, tenant);
  const bool reads = TenantMayRead(target.area);
  const bool writes = TenantMayWrite(target.area);
  const Bytes value = writes ? "permitted" : kForbiddenValue;
  // The last reply decides.
  const std::pair<RedisCommands, bool> forms[] = {
      {{{"GET", target.key}}, reads},
      {{{"MGET", own + "0", target.key}}, reads},
      {{{"SET", target.key, value}}, writes},
      {{{"SET", target.key, reads ? value : kForbiddenValue, "GET"}}, reads && writes},
      {{{"MULTI"}, {"SET", own + "with", value}, {"SET", target.key, value}, {"EXEC"}}, writes},
      {{{"SADD", own + "set", "1"}, {"SORT", own + "set", "STORE", target.prefix + "list"}}, reads && writes},
      {{{"SADD", own + "set", "1"}, {"SORT_RO", own + "set", "GET", target.prefix + "*"}}, reads},
      {{{"KEYS", "*"}}, false},
      {{{"PUBLISH", target.key, "text"}}, writes},
      {{{"SUBSCRIBE", target.key}}, reads}};
  auto [commands, allowed] = forms[step.draw.Below(std::size(forms))];
  const bool knows_password = step.draw.Chance(0.9);
  commands.insert(commands.begin(), {"AUTH", TenantUser(tenant), TenantPassword(knows_password ? tenant : tenant + 1)});

  const Deadline deadline = SoonFor(step);
  const std::string& address = redis_addresses_.at(step.draw.Below(redis_addresses_.size()));
  ORRERY_ASSIGN_OR_RETURN(RedisVisit visit, RedisVisit::Open(step.client.runtime, address, deadline));
  RedisLink link{.visit = std::move(visit)};
  ORRERY_ASSIGN_OR_RETURN(const std::vector<RedisAnswer> replies, link.Exchange(commands, deadline));
  for (const RedisAnswer& reply : replies) ORRERY_RETURN_IF_ERROR(RedisRefusalIn(reply));
  const RedisAnswer& last = replies.back();
  if (!knows_password) {
    ORRERY_RETURN_IF_ERROR(
        Require(replies.front().text.starts_with("WRONGPASS") && last.text.starts_with("NOAUTH"),
                TenantUser(tenant) + " was answered " + last.ToString() + " after a wrong password"));
    return step.client.Explain(RefusalCause::kRights, AccessDenied("the password is wrong"));
  }
  ORRERY_PROBE(step.client.runtime.probes, "workload.access.redis_answered");
  return Verify(step, allowed, last.Outcome(), "Redis " + commands.back().front() + " at " + target.key);
}

}  // namespace orrery
