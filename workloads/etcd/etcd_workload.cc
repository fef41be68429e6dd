#include "workloads/etcd/etcd_workload.h"

#include <fmt/core.h>

#include <algorithm>
#include <iterator>
#include <memory>
#include <utility>

#include "client/backup/etcd_keys.h"
#include "client/kv_client.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/fiber/task_group.h"
#include "runtime/runtime.h"
#include "workloads/admin/pd_gateway.h"
#include "workloads/etcd/etcd_episode.h"
#include "workloads/refusals.h"

namespace orrery {
namespace {

constexpr OperationKind kEtcdMix[] = {OperationKind::kGet,     OperationKind::kRecall,  OperationKind::kPut,
                                      OperationKind::kPut,     OperationKind::kDelete,  OperationKind::kSwap,
                                      OperationKind::kHold,    OperationKind::kHold,    OperationKind::kHold,
                                      OperationKind::kReadAll, OperationKind::kReadAll, OperationKind::kInspect,
                                      OperationKind::kBackUp,  OperationKind::kTransact};
constexpr Duration kEtcdAttemptTimeout = seconds(1);
/// A shorter TTL is raised to this.
constexpr int64_t kLeaseSecondsMin = 2;
/// Longer leases would seldom expire within a run. Episodes request them.
constexpr int64_t kLeaseSecondsMax = 5;
/// Without faults, a leader ends a lease at most this long after its TTL.
constexpr Duration kLeaseExpiryDelayMax = seconds(2);

/// The TTL on a leader's clock that runs as fast as any may.
Duration ShortestLease(int64_t ttl_s) {
  return milliseconds(ttl_s * 950);
}

template <class Request>
void NameAllKeys(Request& request) {
  request.set_key(Bytes(1, '\0'));
  request.set_range_end(Bytes(1, '\0'));
}

template <class Response>
Result<Response> ReceiveEtcd(PdStream& stream, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const Bytes message, stream.Receive(deadline));
  Response response;
  ORRERY_RETURN_IF_ERROR(Require(response.ParseFromString(message), "malformed " + response.GetTypeName()));
  return response;
}

bool IsRefusal(const Status& status, std::string_view words) {
  return status.code() == StatusCode::kConflict && status.message().find(words) != std::string_view::npos;
}

uint64_t ShorteningsOfHistory(const ClusterObserver& cluster) {
  return cluster.Injections("pd.etcd.short_history");
}

std::map<Bytes, Bytes> WithoutLeases(const EtcdLedger::Keys& keys) {
  std::map<Bytes, Bytes> values;
  for (const auto& [key, pair] : keys) {
    if (pair.lease() == 0) values.emplace(key, pair.value());
  }
  return values;
}

}  // namespace

EtcdWorkload::Attempt EtcdWorkload::Attempt::Renewed() const {
  Attempt renewed = *this;
  renewed.deadline = step.deadline.Earlier(Deadline::After(step.client.runtime.clock.Now(), kEtcdAttemptTimeout));
  return renewed;
}

Operation EtcdWorkload::Draw(uint32_t /*client*/, Random random) const {
  return DrawFrom(kEtcdMix, random);
}

Status EtcdWorkload::Perform(Step& step) {
  if (step.client.pd_gateway == nullptr) return step.client.Skip("the cluster does not serve gRPC");
  Runtime& runtime = step.client.runtime;
  const size_t first = step.draw.Below(1000);
  for (size_t number = 0;; ++number) {
    Status status = Try({.step = step,
                         .member = first + number,
                         .deadline = step.deadline.Earlier(Deadline::After(runtime.clock.Now(), kEtcdAttemptTimeout)),
                         .value = fmt::format("{}.{}.{}", step.client.index, step.operation.ordinal, number)});
    if (Status refusal = EtcdRefusalIn(step.client, status); !refusal.ok()) status = std::move(refusal);
    const bool is_lost = step.client.OutcomeOf(status).kind() == OperationOutcome::Kind::kFailed;
    if (!is_lost || step.deadline.PassedAt(runtime.clock.Now())) return status;
    runtime.scheduler.SleepFor(milliseconds(50));
  }
}

Status EtcdWorkload::Try(const Attempt& attempt) {
  Step& step = attempt.step;
  switch (step.operation.kind) {
    case OperationKind::kGet: return Read(attempt, 0).status();
    case OperationKind::kRecall:
      return Read(attempt, std::max<int64_t>(ledger_.highest() - step.draw.Between(0, 20), 0)).status();
    case OperationKind::kPut: return Put(attempt, KeyOf(step.operation.key), 0);
    case OperationKind::kDelete: return Delete(attempt);
    case OperationKind::kSwap: return Swap(attempt);
    case OperationKind::kHold: return UseLease(attempt);
    case OperationKind::kReadAll: return Watch(attempt);
    case OperationKind::kBackUp: return RestoreAndBackUp(attempt);
    case OperationKind::kTransact: return RunEpisode(attempt);
    default: return Compact(attempt);
  }
}

template <class Response>
Result<Response> EtcdWorkload::Call(const Attempt& attempt, const char* method,
                                    const google::protobuf::MessageLite& request) {
  Response response;
  ORRERY_RETURN_IF_ERROR(Call(attempt, method, request, response).status());
  return response;
}

Result<int64_t> EtcdWorkload::Call(const Attempt& attempt, const char* method,
                                   const google::protobuf::MessageLite& request, google::protobuf::Message& response) {
  const int64_t floor = ledger_.highest();
  const uint64_t shortenings = ShorteningsOfHistory(attempt.step.cluster);
  ORRERY_ASSIGN_OR_RETURN(
      const std::unique_ptr<PdStream> stream,
      attempt.step.client.pd_gateway->Open(std::string("/etcdserverpb.") + method, attempt.member, attempt.deadline));
  stream->Send(request.SerializeAsString());
  const Result<Bytes> message = stream->Receive(attempt.deadline);
  ORRERY_RETURN_IF_ERROR(EtcdRefusalIn(attempt.step.client, message.status()));
  ORRERY_RETURN_IF_ERROR(message.status());
  ORRERY_RETURN_IF_ERROR(Require(response.ParseFromString(*message), "malformed " + response.GetTypeName()));
  const auto& header =
      response.GetReflection()->GetMessage(response, response.GetDescriptor()->FindFieldByName("header"));
  const int64_t revision = dynamic_cast<const etcdserverpb::ResponseHeader&>(header).revision();
  ORRERY_RETURN_IF_ERROR(ledger_.NoteReply(floor, revision));
  if (shortenings > shortenings_) {
    shortenings_ = shortenings;
    shortened_by_ = ledger_.highest();
  }
  return revision;
}

bool EtcdWorkload::MayHaveForgottenUpTo(const ClusterObserver& cluster, int64_t revision) const {
  return ShorteningsOfHistory(cluster) > shortenings_ || revision <= shortened_by_;
}

bool EtcdWorkload::MayLack(const ClusterObserver& cluster, int64_t revision) const {
  return ledger_.MayLack(revision) || (revision < INT64_MAX && MayHaveForgottenUpTo(cluster, revision + 1));
}

/// Each request has the time of one attempt.
Status EtcdWorkload::RunEpisode(const Attempt& attempt) {
  Step& step = attempt.step;
  Clock& clock = step.client.runtime.clock;
  EtcdEpisode::Access access{.call = [&](const char* method, const auto& request,
                                         auto& response) { return Call(attempt.Renewed(), method, request, response); },
                             .read = [&](int64_t revision) { return Read(attempt.Renewed(), revision); },
                             .may_lack = [&](int64_t at) { return MayLack(step.cluster, at); },
                             .now = [&clock] { return clock.Now(); },
                             .probes = &step.client.runtime.probes};
  if (!options().key_prefix.empty()) rare_lease_ids_.clear();  // They are the first instance's.
  const Bytes prefix = options().key_prefix + Bytes(EtcdLedger::kGenerated) + attempt.value + "/";
  // On a slow cluster it keeps enough time to end.
  const Instant last_start = clock.Now() + (step.deadline.at() - clock.Now()) / 8;
  EtcdEpisode episode(std::move(access), ledger_, prefix, rare_lease_ids_, compacted_, step.draw.Split(attempt.value));
  ORRERY_RETURN_IF_ERROR(episode.Run(last_start));
  ORRERY_PROBE(step.client.runtime.probes, "workload.etcd.episode_completed");
  return Status::Ok();
}

Result<int64_t> EtcdWorkload::Read(const Attempt& attempt, int64_t revision) {
  etcdserverpb::RangeRequest request;
  NameAllKeys(request);
  request.set_revision(revision);
  const bool must_be_refused = revision != 0 && revision < compacted_;
  const auto answer = Call<etcdserverpb::RangeResponse>(attempt, "KV/Range", request);
  if (IsRefusal(answer.status(), "has been compacted") && revision != 0 && MayLack(attempt.step.cluster, revision)) {
    return attempt.step.client.Explain(RefusalCause::kTooOld, answer.status());
  }
  ORRERY_RETURN_IF_ERROR(answer.status());
  ORRERY_RETURN_IF_ERROR(Require(!must_be_refused, "a revision is read after its compaction was acknowledged"));
  const etcdserverpb::RangeResponse& response = *answer;
  EtcdLedger::Keys keys;
  for (const etcdserverpb::KeyValue& pair : response.kvs()) keys[pair.key()] = pair;
  if (revision == 0) revision = response.header().revision();
  ORRERY_RETURN_IF_ERROR(ledger_.NoteKeys(revision, keys));
  return revision;
}

Status EtcdWorkload::Verify(const Attempt& attempt, int64_t revision, const Change& change) {
  if (!ledger_.known().contains(revision - 1)) {
    const Status read = Read(attempt, revision - 1).status();
    // The change itself was acknowledged.
    if (attempt.step.client.OutcomeOf(read).kind() == OperationOutcome::Kind::kRefused) return Status::Ok();
    ORRERY_RETURN_IF_ERROR(read);
  }
  EtcdLedger::Keys keys = ledger_.known().at(revision - 1);
  ORRERY_RETURN_IF_ERROR(change(keys));
  ORRERY_PROBE(attempt.step.client.runtime.probes, "workload.etcd.change_checked");
  return ledger_.NoteKeys(revision, keys);
}

Status EtcdWorkload::Put(const Attempt& attempt, const Bytes& key, int64_t lease) {
  etcdserverpb::PutRequest request;
  request.set_key(key);
  request.set_value(attempt.value);
  request.set_lease(lease);
  ledger_.NotePutSent(key, attempt.value);
  const int64_t floor = ledger_.highest();
  ORRERY_ASSIGN_OR_RETURN(const auto response, Call<etcdserverpb::PutResponse>(attempt, "KV/Put", request));
  const int64_t revision = response.header().revision();
  ORRERY_RETURN_IF_ERROR(ledger_.NoteReply(floor + 1, revision));
  ORRERY_RETURN_IF_ERROR(ledger_.NotePutDone(key, attempt.value, revision));
  return Verify(attempt, revision, [&](EtcdLedger::Keys& keys) {
    EtcdLedger::Put(keys, request, revision);
    return Status::Ok();
  });
}

Status EtcdWorkload::Delete(const Attempt& attempt) {
  etcdserverpb::DeleteRangeRequest request;
  request.set_key(KeyOf(attempt.step.operation.key));
  request.set_range_end(KeyOf(attempt.step.operation.key + 2));
  const size_t number = ledger_.NoteDeletionSent(request.key(), request.range_end());
  ORRERY_ASSIGN_OR_RETURN(const auto response,
                          Call<etcdserverpb::DeleteRangeResponse>(attempt, "KV/DeleteRange", request));
  const int64_t revision = response.header().revision();
  ledger_.NoteDeletionDone(number, response.deleted() == 0 ? 0 : revision);
  const auto is_named = [&](const auto& entry) {
    return entry.first >= request.key() && entry.first < request.range_end();
  };
  if (response.deleted() == 0) {
    ORRERY_RETURN_IF_ERROR(Read(attempt, revision).status());
    return Require(std::ranges::none_of(ledger_.known().at(revision), is_named), "a deletion has left its keys");
  }
  return Verify(attempt, revision, [&](EtcdLedger::Keys& keys) {
    return Require(std::erase_if(keys, is_named) == static_cast<size_t>(response.deleted()),
                   "a deletion counts other keys than existed");
  });
}

/// Writes two keys if the first is as the client has last seen it.
Status EtcdWorkload::Swap(const Attempt& attempt) {
  const Bytes key = KeyOf(attempt.step.operation.key);
  const auto changed_at = [&key](const EtcdLedger::Keys& keys) {
    return keys.contains(key) ? keys.at(key).mod_revision() : 0;
  };
  etcdserverpb::TxnRequest request;
  etcdserverpb::Compare& compare = *request.add_compare();
  compare.set_key(key);
  compare.set_target(etcdserverpb::Compare::MOD);
  compare.set_mod_revision(ledger_.known().empty() ? 0 : changed_at(ledger_.known().rbegin()->second));
  for (const uint64_t offset : {0, 1}) {
    etcdserverpb::PutRequest& put = *request.add_success()->mutable_request_put();
    put.set_key(KeyOf(attempt.step.operation.key + offset));
    put.set_value(attempt.value);
    ledger_.NotePutSent(put.key(), put.value());
  }
  ORRERY_ASSIGN_OR_RETURN(const auto response, Call<etcdserverpb::TxnResponse>(attempt, "KV/Txn", request));
  const int64_t revision = response.header().revision();
  if (!response.succeeded()) {
    for (const auto& op : request.success()) ledger_.NotePutVoid(op.request_put().key(), attempt.value);
    ORRERY_RETURN_IF_ERROR(Read(attempt, revision).status());
    return Require(changed_at(ledger_.known().at(revision)) != compare.mod_revision(),
                   "a comparison that held has failed");
  }
  for (const auto& op : request.success()) {
    ORRERY_RETURN_IF_ERROR(ledger_.NotePutDone(op.request_put().key(), attempt.value, revision));
  }
  return Verify(attempt, revision, [&](EtcdLedger::Keys& keys) {
    const bool has_held = changed_at(keys) == compare.mod_revision();
    for (const etcdserverpb::RequestOp& op : request.success()) EtcdLedger::Put(keys, op.request_put(), revision);
    return Require(has_held, "a comparison that did not hold has succeeded");
  });
}

/// If it took effect, later reads would be refused without a cause.
Status EtcdWorkload::CompactFuture(const Attempt& attempt) {
  etcdserverpb::CompactionRequest request;
  request.set_revision(attempt.step.boundaries().Number<int64_t>(kFutureEtcdRevision));
  Status compacted = Call<etcdserverpb::CompactionResponse>(attempt, "KV/Compact", request).status();
  ORRERY_RETURN_IF_ERROR(
      Require(!compacted.ok(), fmt::format("the future revision {} is compacted", request.revision())));
  return IsRefusal(compacted, "future revision") ? Status::Ok() : compacted;
}

Status EtcdWorkload::Compact(const Attempt& attempt) {
  if (attempt.step.boundaries().IsDue()) return CompactFuture(attempt);
  etcdserverpb::CompactionRequest request;
  request.set_revision(ledger_.highest() - attempt.step.draw.Between(0, 30));
  ledger_.NoteCompactionSent(request.revision());
  Status compacted = Call<etcdserverpb::CompactionResponse>(attempt, "KV/Compact", request).status();
  if (IsRefusal(compacted, "has been compacted") && (ledger_.MayBeCompactedTwice(request.revision()) ||
                                                     MayHaveForgottenUpTo(attempt.step.cluster, request.revision()))) {
    return attempt.step.client.Explain(RefusalCause::kTooOld, compacted);
  }
  if (compacted.ok()) compacted_ = std::max(compacted_, request.revision());
  return compacted;
}

/// A backup taken after the restore has the restored keys, and all others without a lease of one revision.
Status EtcdWorkload::RestoreAndBackUp(const Attempt& attempt) {
  WorkloadClient& client = attempt.step.client;
  backup::Cluster cluster(client.runtime, *client.rpc, client.kv, client.pd, {.stores = client.kv.router().stores()},
                          kEtcdAttemptTimeout);
  etcdserverpb::DeleteRangeRequest restored_keys;
  restored_keys.set_key(options().key_prefix + "r" + attempt.value + "/");
  restored_keys.set_range_end(options().key_prefix + "r" + attempt.value + "0");
  const Bytes value = Bytes(EtcdLedger::kRepeatable) + attempt.value;
  const std::map<Bytes, Bytes> restored = {{restored_keys.key() + "a", value}, {restored_keys.key() + "b", value}};
  if (attempt.step.draw.Chance(0.2)) ORRERY_RETURN_IF_ERROR(backup::SkipEtcdRevisions(cluster));
  ORRERY_RETURN_IF_ERROR(backup::ImportEtcdKeys(cluster, restored));
  const int64_t floor = ledger_.highest();
  const auto saved = backup::ExportEtcdKeys(cluster);
  ORRERY_RETURN_IF_ERROR(saved.status());
  ORRERY_RETURN_IF_ERROR(Require(std::ranges::includes(*saved, restored), "a backup lacks keys that were restored"));
  ORRERY_ASSIGN_OR_RETURN(int64_t revision, Read(attempt.Renewed(), 0));
  while (WithoutLeases(ledger_.known().at(revision)) != *saved) {
    ORRERY_RETURN_IF_ERROR(Require(--revision >= floor, "a backup has the keys of no revision during its export"));
    if (!ledger_.known().contains(revision)) ORRERY_RETURN_IF_ERROR(Read(attempt.Renewed(), revision).status());
  }
  ORRERY_PROBE(client.runtime.probes, "workload.etcd.backup_checked");
  return Call<etcdserverpb::DeleteRangeResponse>(attempt.Renewed(), "KV/DeleteRange", restored_keys).status();
}

Status EtcdWorkload::Watch(const Attempt& attempt) {
  if (ledger_.known().empty()) ORRERY_RETURN_IF_ERROR(Read(attempt, 0).status());
  Random& draw = attempt.step.draw;
  const auto back = static_cast<int64_t>(draw.Below(std::min<size_t>(ledger_.known().size(), 16)));
  const int64_t position = std::next(ledger_.known().rbegin(), back)->first;
  etcdserverpb::WatchRequest request;
  NameAllKeys(*request.mutable_create_request());
  request.mutable_create_request()->set_start_revision(position + 1);
  request.mutable_create_request()->set_prev_kv(draw.Chance(0.5));
  request.mutable_create_request()->set_progress_notify(true);
  ORRERY_ASSIGN_OR_RETURN(
      const std::unique_ptr<PdStream> stream,
      attempt.step.client.pd_gateway->Open("/etcdserverpb.Watch/Watch", attempt.member, attempt.deadline));
  stream->Send(request.SerializeAsString());
  request.mutable_progress_request();
  stream->Send(request.SerializeAsString());
  ORRERY_ASSIGN_OR_RETURN(const auto created, ReceiveEtcd<etcdserverpb::WatchResponse>(*stream, attempt.deadline));
  ORRERY_RETURN_IF_ERROR(Require(created.created() && !created.canceled(), "a watcher was not created"));
  return Follow(attempt, *stream, position);
}

/// Until it has all that was known at the start, and for a while more.
Status EtcdWorkload::Follow(const Attempt& attempt, PdStream& stream, int64_t position) {
  Runtime& runtime = attempt.step.client.runtime;
  const int64_t target = ledger_.highest();
  const Deadline linger =
      attempt.deadline.Earlier(Deadline::After(runtime.clock.Now(), milliseconds(attempt.step.draw.Between(0, 600))));
  while (true) {
    const auto response =
        ReceiveEtcd<etcdserverpb::WatchResponse>(stream, position < target ? attempt.deadline : linger);
    if (!response.ok())
      return position >= target && response.code() == StatusCode::kTimeout ? Status::Ok() : response.status();
    if (response->canceled()) {
      ORRERY_PROBE(runtime.probes, "workload.etcd.watch_compacted");
      const bool may_be_lost = ledger_.MayCancelWatcher(response->compact_revision()) ||
                               MayHaveForgottenUpTo(attempt.step.cluster, response->compact_revision());
      ORRERY_RETURN_IF_ERROR(Require(response->compact_revision() > position + 1 && may_be_lost,
                                     "a watcher whose events are kept was cancelled"));
      return attempt.step.client.Explain(RefusalCause::kTooOld, {StatusCode::kCompacted, "the watcher was cancelled"});
    }
    ORRERY_RETURN_IF_ERROR(ledger_.NoteEvents(*response, position));
  }
}

Status EtcdWorkload::UseLease(const Attempt& attempt) {
  Lease& lease = leases_[attempt.step.client.index];
  if (lease.id == 0) return Grant(attempt, lease);
  if (lease.renewals_left == 0) return CheckLease(attempt, lease);
  --lease.renewals_left;
  lease.term = 0;
  if (attempt.step.draw.Chance(0.1)) return Revoke(attempt, lease);
  etcdserverpb::LeaseKeepAliveRequest request;
  request.set_id(lease.id);
  const Instant sent = attempt.step.client.runtime.clock.Now();
  ORRERY_ASSIGN_OR_RETURN(const auto renewed,
                          Call<etcdserverpb::LeaseKeepAliveResponse>(attempt, "Lease/LeaseKeepAlive", request));
  if (renewed.ttl() == 0) return OnLeaseRefused(attempt, lease);
  lease.safe_until = sent + ShortestLease(lease.ttl_s);
  return Require(renewed.ttl() == lease.ttl_s, "a lease is renewed for another TTL than it was granted");
}

Status EtcdWorkload::Revoke(const Attempt& attempt, Lease& lease) {
  etcdserverpb::LeaseRevokeRequest request;
  const Lease ended = std::exchange(lease, {});
  request.set_id(ended.id);
  const auto revoked = Call<etcdserverpb::LeaseRevokeResponse>(attempt, "Lease/LeaseRevoke", request);
  if (IsRefusal(revoked.status(), "lease not found")) {
    ORRERY_RETURN_IF_ERROR(CheckMayHaveExpired(attempt, ended));
    return attempt.step.client.Explain(RefusalCause::kGone, revoked.status());
  }
  ORRERY_RETURN_IF_ERROR(revoked.status());
  ORRERY_ASSIGN_OR_RETURN(const int64_t revision, Read(attempt, 0));
  ORRERY_RETURN_IF_ERROR(
      Require(!ledger_.known().at(revision).contains(LeasedKeyOf(request.id())), "a key outlives its revoked lease"));
  etcdserverpb::LeaseTimeToLiveRequest question;
  question.set_id(ended.id);
  ORRERY_ASSIGN_OR_RETURN(const auto left,
                          Call<etcdserverpb::LeaseTimeToLiveResponse>(attempt, "Lease/LeaseTimeToLive", question));
  return Require(left.ttl() < 0, "a revoked lease still exists");
}

/// Whichever of the two comes first, no key may remain.
Status EtcdWorkload::RevokeDuringPut(const Attempt& attempt, Lease& lease) {
  Status put;
  TaskGroup putting(attempt.step.client.runtime.domain, {"leased put", attempt.step.client.index}, 1);
  putting.Spawn("put", [&, id = lease.id] { put = Put(attempt, LeasedKeyOf(id), id); });
  const Status revoked = Revoke(attempt, lease);
  putting.JoinAll();
  return put.code() == StatusCode::kCorruption ? put : revoked;
}

Status EtcdWorkload::Grant(const Attempt& attempt, Lease& lease) {
  etcdserverpb::LeaseGrantRequest request;
  const int64_t ordinary = attempt.step.draw.Between(kLeaseSecondsMin - 1, kLeaseSecondsMax);
  request.set_ttl(attempt.step.boundaries().NumberOr<int64_t>(ordinary, INT64_MIN, kLeaseSecondsMin));
  const int64_t ttl_s = std::max(request.ttl(), kLeaseSecondsMin);
  const Instant sent = attempt.step.client.runtime.clock.Now();
  ORRERY_ASSIGN_OR_RETURN(const auto granted,
                          Call<etcdserverpb::LeaseGrantResponse>(attempt, "Lease/LeaseGrant", request));
  ORRERY_RETURN_IF_ERROR(Require(granted.ttl() == ttl_s, "a lease is granted with another TTL"));
  lease = {};
  lease.id = granted.id();
  lease.ttl_s = ttl_s;
  lease.renewals_left = attempt.step.draw.Below(5);
  lease.safe_until = sent + ShortestLease(ttl_s);
  if (attempt.step.draw.Chance(0.2)) return RevokeDuringPut(attempt, lease);
  Status put = Put(attempt, LeasedKeyOf(lease.id), lease.id);
  if (IsRefusal(put, "lease not found")) return OnLeaseRefused(attempt, lease);
  lease.has_key = put.ok();
  return put;
}

Status EtcdWorkload::CheckMayHaveExpired(const Attempt& attempt, const Lease& lease) {
  return Require(attempt.step.client.runtime.clock.Now() >= lease.safe_until, "a lease has expired within its TTL");
}

Status EtcdWorkload::OnLeaseRefused(const Attempt& attempt, Lease& lease) {
  ORRERY_RETURN_IF_ERROR(CheckMayHaveExpired(attempt, lease));
  ORRERY_RETURN_IF_ERROR(CheckLease(attempt, lease));
  return attempt.step.client.Explain(RefusalCause::kGone, {StatusCode::kNotFound, "the lease has expired"});
}

/// Forgets the lease once it has expired.
Status EtcdWorkload::CheckLease(const Attempt& attempt, Lease& lease) {
  Clock& clock = attempt.step.client.runtime.clock;
  const Duration calm =
      lease.term == 0 ? Duration() : attempt.step.cluster.LongestCalm(clock.Now() - lease.timed_since);
  const Duration left_at_most = seconds(lease.ttl_s) + kLeaseExpiryDelayMax - calm;
  ORRERY_ASSIGN_OR_RETURN(const int64_t revision, Read(attempt, 0));
  const bool had_key = ledger_.known().at(revision).contains(LeasedKeyOf(lease.id));
  ORRERY_ASSIGN_OR_RETURN(const auto listed, Call<etcdserverpb::LeaseLeasesResponse>(
                                                 attempt, "Lease/LeaseLeases", etcdserverpb::LeaseLeasesRequest()));
  etcdserverpb::LeaseTimeToLiveRequest request;
  request.set_id(lease.id);
  request.set_keys(true);
  ORRERY_ASSIGN_OR_RETURN(const auto left,
                          Call<etcdserverpb::LeaseTimeToLiveResponse>(attempt, "Lease/LeaseTimeToLive", request));
  if (left.ttl() >= 0) {
    ORRERY_RETURN_IF_ERROR(Require(had_key || !lease.has_key, "a key is gone, and its lease is not"));
    lease.has_key = had_key;  // A put of unknown outcome stays once it was seen.
    const auto own_keys = std::ranges::count(left.keys(), LeasedKeyOf(lease.id));
    ORRERY_RETURN_IF_ERROR(Require(own_keys == left.keys_size() && own_keys <= 1 && (own_keys == 1 || !had_key),
                                   "a lease lists other keys than are attached to it"));
    ORRERY_RETURN_IF_ERROR(Require(left.grantedttl() == lease.ttl_s && left.ttl() <= lease.ttl_s &&
                                       clock.Now() + seconds(left.ttl() + 1) >= lease.safe_until,
                                   "a lease has another time to live than its last renewal has promised"));
    const auto is_it = [&](const etcdserverpb::LeaseStatus& each) { return each.id() == lease.id; };
    ORRERY_RETURN_IF_ERROR(Require(std::ranges::any_of(listed.leases(), is_it), "a lease that exists is not listed"));
    if (left.header().raft_term() == lease.term) {
      return Require(seconds(left.ttl()) <= left_at_most, "an abandoned lease does not run out within its TTL");
    }
    lease.term = left.header().raft_term();
    lease.timed_since = clock.Now();
    return Status::Ok();
  }
  ORRERY_PROBE(attempt.step.client.runtime.probes, "workload.etcd.expiry_checked");
  const Lease ended = std::exchange(lease, {});
  ORRERY_RETURN_IF_ERROR(CheckMayHaveExpired(attempt, ended));
  ORRERY_ASSIGN_OR_RETURN(const int64_t later, Read(attempt, 0));
  return Require(!ledger_.known().at(later).contains(LeasedKeyOf(ended.id)), "a key outlives its expired lease");
}

}  // namespace orrery
