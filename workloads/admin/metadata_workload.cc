#include "workloads/admin/metadata_workload.h"

#include <fmt/core.h>

#include <algorithm>

#include "api/proto/keyspacepb.pb.h"
#include "api/proto/pdpb.pb.h"
#include "client/history_witness.h"
#include "client/keyspace_client.h"
#include "client/kv_client.h"
#include "client/pd_client.h"
#include "client/transaction.h"
#include "client/txn/region_caller.h"
#include "runtime/base/probe.h"
#include "runtime/runtime.h"
#include "workloads/access/open_streams.h"
#include "workloads/admin/keyspace_deletions.h"
#include "workloads/admin/pd_gateway.h"
#include "workloads/admin/topology_checks.h"

namespace orrery {
namespace {

constexpr OperationKind kMetadataMix[] = {OperationKind::kInspect, OperationKind::kInspect, OperationKind::kInspect,
                                          OperationKind::kTakeIds, OperationKind::kAdd,     OperationKind::kLookUp,
                                          OperationKind::kDelete};
constexpr std::string_view kScratchPrefix = "scratch-";
constexpr size_t kKeyspaceNameBytesMax = 64;
constexpr double kAbandonedShare = 0.3;

/// Every read and write of a keyspace that is marked as deleted must fail. Suspends.
Status CheckRefusesAll(WorkloadClient& client, const ClientOptions& options, const Bytes& key, Deadline deadline) {
  const auto require_failed = [](const Status& status, const std::string& what) {
    return status.ok() ? Status(StatusCode::kCorruption, "a deleted keyspace serves " + what) : Status::Ok();
  };
  KvClient kv(client.runtime, *client.rpc, options);
  const Status read = kv.Get(key, deadline).status();
  ORRERY_RETURN_IF_ERROR(require_failed(read, "a raw read"));
  if (read.code() == StatusCode::kInvalidArgument) ORRERY_PROBE(client.runtime.probes, "workload.metadata.late_read");
  const Status late = kv.Put(key, "late", deadline);
  ORRERY_RETURN_IF_ERROR(require_failed(late, "a raw write"));
  if (late.code() == StatusCode::kInvalidArgument) ORRERY_PROBE(client.runtime.probes, "workload.metadata.late_write");
  TransactionClient transactions(client.runtime, *client.rpc, *client.pd, options);
  ORRERY_ASSIGN_OR_RETURN(const Timestamp now, transactions.Now(deadline));
  ORRERY_RETURN_IF_ERROR(require_failed(transactions.At(now).Get(key, deadline).status(), "a transactional read"));
  ORRERY_ASSIGN_OR_RETURN(const auto transaction, transactions.Begin({}, deadline));
  ORRERY_RETURN_IF_ERROR(transaction->Put(key, "late", deadline));
  return require_failed(transaction->Commit(deadline).status(), "a transaction");
}

/// Reads below the clients' interface, which refuses a deleted keyspace. Suspends.
Result<bool> HasRows(WorkloadClient& client, const ClientOptions& options, KeyMode mode, Deadline deadline) {
  RegionCaller regions(client.runtime, *client.rpc, options);
  return HoldsRows(regions, RowsOfKeyspace(mode, options.keyspace), deadline);
}

/// Writes `key` raw and in a transaction, there with a value that needs a row of its own. Suspends.
Status FillKeyspace(WorkloadClient& client, const ClientOptions& options, const Bytes& key, Deadline deadline) {
  ORRERY_RETURN_IF_ERROR(KvClient(client.runtime, *client.rpc, options).Put(key, "value", deadline));
  TransactionClient transactions(client.runtime, *client.rpc, *client.pd, options);
  ORRERY_ASSIGN_OR_RETURN(const auto transaction, transactions.Begin({}, deadline));
  ORRERY_RETURN_IF_ERROR(transaction->Put(key, Bytes(300, 'v'), deadline));
  Status committed = transaction->Commit(deadline).status();
  if (committed.code() != StatusCode::kConflict) return committed;
  // Nobody else writes the key, so only the transaction's age can explain a conflict.
  ORRERY_ASSIGN_OR_RETURN(const Timestamp now, transactions.Now(deadline));
  const bool is_too_old = milliseconds(PhysicalMs(now) - PhysicalMs(transaction->start())) >= client.retention;
  return is_too_old ? client.Explain(RefusalCause::kTooOld, std::move(committed)) : committed;
}

}  // namespace

MetadataWorkload::MetadataWorkload(const WorkloadOptions& options)
    : AdminWorkload(options, "wrong-metadata"), ids_(options) {
  for (uint64_t number = 0; number < options.keys; ++number) unrequested_.insert(KeyspaceName(number));
}

Operation MetadataWorkload::Draw(uint32_t, Random random) const {
  return DrawFrom(kMetadataMix, random);
}

Status MetadataWorkload::Perform(Step& step) {
  switch (step.operation.kind) {
    case OperationKind::kTakeIds: return AllocateIds(step);
    case OperationKind::kAdd: return CreateKeyspace(step);
    case OperationKind::kDelete: return FillAndDeleteKeyspace(step);
    case OperationKind::kLookUp: return step.client.pd_gateway == nullptr ? ListKeyspaces(step) : LoadKeyspace(step);
    default: return CheckTopology(step.client, registered_, step.draw, step.deadline);
  }
}

Status MetadataWorkload::AllocateIds(Step& step) {
  const uint32_t count = TimestampWorkload::DrawIdCount(step.draw, TimestampWorkload::kIdsMax);
  uint64_t first = 0;
  if (step.client.pd_gateway == nullptr || step.draw.Chance(0.2)) {
    ORRERY_ASSIGN_OR_RETURN(first, step.client.pd->GetIds(count, step.deadline));
  } else {
    pdpb::AllocIDRequest request;
    if (count > 1 || !step.boundaries().IsAbsent()) request.set_count(count);  // The default is one id.
    ORRERY_ASSIGN_OR_RETURN(
        const auto response,
        CallPd<pdpb::AllocIDResponse>(*step.client.pd_gateway, "/pdpb.PD/AllocID", request, step.deadline));
    ORRERY_RETURN_IF_ERROR(Require(response.count() == count, "AllocID returned another count than requested"));
    first = response.id() - (count - 1);
    ORRERY_PROBE(step.client.runtime.probes, "workload.metadata.ids_allocated");
  }
  ids_.OnIds(first, count);
  const LawReport report = ids_.Judge();
  return Require(report.verdict == LawReport::Verdict::kHolds, report.words);
}

std::string MetadataWorkload::InstanceSuffix() const {
  return options().key_prefix.empty() ? "" : fmt::format("-{:016x}", Hash64(options().key_prefix));
}

std::string MetadataWorkload::KeyspaceName(uint64_t number) const {
  std::string name = "tenant-" + std::to_string(number) + InstanceSuffix();
  if (number == 0) name.resize(kKeyspaceNameBytesMax, '_');
  return name;
}

Status MetadataWorkload::OnKeyspace(const std::string& name, uint32_t id) {
  ORRERY_RETURN_IF_ERROR(Require(!unrequested_.contains(name), "nobody has created the keyspace " + name));
  for (const auto& [known_name, known_id] : keyspaces_) {
    if ((known_name == name) == (known_id == id)) continue;
    return Status(StatusCode::kCorruption,
                  fmt::format("keyspace {} has id {}, but {} had id {}", name, id, known_name, known_id));
  }
  // The workload `access` deletes its keyspace, too, and creates it again.
  if (!name.starts_with(kScratchPrefix) && name != kStreamedKeyspace) keyspaces_.emplace(name, id);
  return Status::Ok();
}

Status MetadataWorkload::OnKeyspaces(const KeyspaceList& list, const Keyspaces& required,
                                     const std::set<uint32_t>& deleted) {
  Keyspaces missing = required;
  for (const KeyspaceOverview& keyspace : list.keyspaces) {
    ORRERY_RETURN_IF_ERROR(OnKeyspace(keyspace.name, keyspace.id));
    ORRERY_RETURN_IF_ERROR(
        Require(!deleted.contains(keyspace.id), "the deleted keyspace " + keyspace.name + " is listed again"));
    missing.erase(keyspace.name);
  }
  if (missing.empty()) return Status::Ok();
  return Status(StatusCode::kCorruption, "the acknowledged keyspace " + missing.begin()->first + " is not listed");
}

/// Each boundary value is empty, too long, or has a character that a name must not have.
Status MetadataWorkload::SendInvalidName(Step& step) {
  const std::string name = step.boundaries().Text(kKeyspaceNameBytesMax + 2);
  const Result<KeyspaceList> list = step.client.pd->Call<KeyspaceList>(
      PdAdminMethod::kCreateKeyspace, EncodePd(KeyspaceOverview{.name = name}), step.deadline);
  ORRERY_RETURN_IF_ERROR(Require(!list.ok(), "a keyspace was created with the invalid name " + Printable(name)));
  return list.code() == StatusCode::kInvalidArgument ? Status::Ok() : list.status();
}

Status MetadataWorkload::CreateKeyspace(Step& step) {
  if (step.boundaries().IsDue()) ORRERY_RETURN_IF_ERROR(SendInvalidName(step));
  const std::string name = KeyspaceName(step.operation.key);
  Keyspaces required = keyspaces_;
  const std::set<uint32_t> deleted = deleted_;
  unrequested_.erase(name);
  const Result<KeyspaceList> list = step.client.pd->Call<KeyspaceList>(
      PdAdminMethod::kCreateKeyspace, EncodePd(KeyspaceOverview{.name = name}), step.deadline);
  if (list.code() == StatusCode::kUnknownOutcome) {
    if (!EnsureKeyspace(*step.client.pd, {.name = name}, step.deadline).ok()) return list.status();
  } else if (list.code() != StatusCode::kAlreadyExists) {
    ORRERY_RETURN_IF_ERROR(list.status());
  }
  const bool is_new = required.emplace(name, 0).second;
  if (!list.ok()) {
    ORRERY_ASSIGN_OR_RETURN(const auto all,
                            step.client.pd->Call<KeyspaceList>(PdAdminMethod::kKeyspaces, Bytes(), step.deadline));
    return OnKeyspaces(all, required, deleted);
  }
  ORRERY_PROBE(step.client.runtime.probes, "workload.metadata.keyspace_created");
  ORRERY_RETURN_IF_ERROR(Require(is_new, "keyspace " + name + " was created twice"));
  return OnKeyspaces(*list, required, deleted);
}

/// Each client has a name of its own for this.
Status MetadataWorkload::FillAndDeleteKeyspace(Step& step) {
  WorkloadClient& client = step.client;
  const std::string name = std::string(kScratchPrefix) + std::to_string(client.index) + InstanceSuffix();
  const std::set<uint32_t> deleted = deleted_;
  ORRERY_RETURN_IF_ERROR(EnsureKeyspace(*client.pd, {.name = name}, step.deadline));
  const Result<KeyspaceOverview> keyspace = FindKeyspace(*client.pd, name, step.deadline);
  if (keyspace.code() == StatusCode::kNotFound && deleting_.contains(client.index)) {
    return client.Explain(RefusalCause::kGone, keyspace.status());  // An earlier deletion has come late.
  }
  ORRERY_RETURN_IF_ERROR(keyspace.status());
  ORRERY_RETURN_IF_ERROR(OnKeyspace(name, keyspace->id));
  ORRERY_RETURN_IF_ERROR(Require(!deleted.contains(keyspace->id), "the number of a deleted keyspace is in use again"));
  if (keyspace->id >= kDrawnKeyspaceMin) ORRERY_PROBE(client.runtime.probes, "workload.metadata.number_drawn");
  const ClientOptions options{.stores = client.kv.router().stores(), .keyspace = {keyspace->id}};
  KvClient kv(client.runtime, *client.rpc, options);
  const Bytes key = std::to_string(step.draw.NextU64());
  const Status filled = FillKeyspace(client, options, key, step.deadline);
  // An interrupted deletion leaves the keyspace closed.
  const auto earlier = deleting_.find(client.index);
  const bool may_be_closed = earlier != deleting_.end() && earlier->second == keyspace->id;
  if (!may_be_closed || filled.code() != StatusCode::kInvalidArgument) ORRERY_RETURN_IF_ERROR(filled);
  ORRERY_ASSIGN_OR_RETURN(const Moment before, CheckMoment(*client.pd, {}, step.deadline));
  deleting_[client.index] = keyspace->id;
  if (step.draw.Split("abandon").Chance(kAbandonedShare)) {
    const Status abandoned = AbandonDeletion(step, *keyspace);
    if (abandoned.code() != StatusCode::kVersionMismatch) return abandoned;
  }
  const Result<KeyspaceList> left =
      DeleteKeyspace(client.runtime, *client.rpc, *client.pd, options, *keyspace, [&] { return step.deadline; });
  if (!left.ok()) return left.status();
  deleting_.erase(client.index);
  deleted_.insert(keyspace->id);
  ORRERY_PROBE(client.runtime.probes, "workload.metadata.keyspace_deleted");
  ORRERY_RETURN_IF_ERROR(Require(std::ranges::count(left->keyspaces, *keyspace) == 0, "a deleted keyspace is listed"));
  if (before.era == 0) {  // Without Feature::kHistories, clients must be stopped first.
    const Result<std::optional<Bytes>> value = kv.Get(key, step.deadline);
    if (value.code() == StatusCode::kInvalidArgument) return Status::Ok();  // The cluster was finalized meanwhile.
    ORRERY_RETURN_IF_ERROR(value.status());
    return Require(!*value, "a key of the deleted keyspace " + name + " is left");
  }
  ORRERY_ASSIGN_OR_RETURN(const bool has_rows, HasRows(client, options, KeyMode::kRaw, step.deadline));
  ORRERY_RETURN_IF_ERROR(Require(!has_rows, "a key of the deleted keyspace " + name + " is left"));
  ORRERY_RETURN_IF_ERROR(CheckRefusesAll(client, options, key, step.deadline));
  // Below cluster version 5, which draws the numbers, the refused transaction leaves a record of its rollback.
  if (keyspace->id < kDrawnKeyspaceMin) return Status::Ok();
  ORRERY_ASSIGN_OR_RETURN(const bool has_versions, HasRows(client, options, KeyMode::kTransactional, step.deadline));
  return Require(!has_versions, "a version or a lock of the deleted keyspace " + name + " is left");
}

/// Acts like a command that is killed once the deletion is recorded.
Status MetadataWorkload::AbandonDeletion(Step& step, const KeyspaceOverview& keyspace) {
  PdClient& pd = *step.client.pd;
  ORRERY_RETURN_IF_ERROR(pd.Ask(PdAdminMethod::kBeginKeyspaceDeletion, EncodePd(keyspace), step.deadline).status());
  abandoned_.insert(keyspace.id);
  ORRERY_PROBE(step.client.runtime.probes, "workload.metadata.deletion_abandoned");
  ORRERY_ASSIGN_OR_RETURN(const KeyspaceDeletions unfinished, ListKeyspaceDeletions(pd, step.deadline));
  if (unfinished.Find(keyspace.id) != nullptr) return Status::Ok();
  deleted_.insert(keyspace.id);
  return ListKeyspaces(step);
}

Status MetadataWorkload::ListKeyspaces(Step& step) {
  const Keyspaces required = keyspaces_;
  const std::set<uint32_t> deleted = deleted_;
  ORRERY_ASSIGN_OR_RETURN(const auto list,
                          step.client.pd->Call<KeyspaceList>(PdAdminMethod::kKeyspaces, Bytes(), step.deadline));
  return OnKeyspaces(list, required, deleted);
}

Status MetadataWorkload::LoadKeyspace(Step& step) {
  const std::string name = KeyspaceName(step.operation.key);
  const bool required = keyspaces_.contains(name);
  keyspacepb::LoadKeyspaceRequest request;
  request.set_name(name);
  ORRERY_ASSIGN_OR_RETURN(const auto response,
                          CallPd<keyspacepb::LoadKeyspaceResponse>(
                              *step.client.pd_gateway, "/keyspacepb.Keyspace/LoadKeyspace", request, step.deadline));
  if (!response.has_keyspace()) return Require(!required, "the acknowledged keyspace " + name + " is not found");
  ORRERY_PROBE(step.client.runtime.probes, "workload.metadata.keyspace_loaded");
  return OnKeyspace(name, response.keyspace().id());
}

Status MetadataWorkload::CheckFinalState(Step& step) {
  ORRERY_RETURN_IF_ERROR(AwaitKeyspaceDeletions(step.client.runtime, *step.client.pd, step.deadline));
  deleted_.insert(abandoned_.begin(), abandoned_.end());
  for (const uint32_t id : std::set(abandoned_)) {
    const ClientOptions options{.stores = step.client.kv.router().stores(), .keyspace = {id}};
    ORRERY_ASSIGN_OR_RETURN(const bool has_rows, HasRows(step.client, options, KeyMode::kRaw, step.deadline));
    ORRERY_RETURN_IF_ERROR(
        Require(!has_rows, fmt::format("the cluster has left a key of the deleted keyspace {}", id)));
  }
  ORRERY_RETURN_IF_ERROR(ListKeyspaces(step));
  for (const auto& [id, region] : step.cluster.regions()) ids_.OnIds(id.value(), 1);
  ORRERY_RETURN_IF_ERROR(AllocateIds(step));  // Also reports a region that got one of the workload's ids.
  return AwaitZoneSpread(step.client, step.deadline);
}

}  // namespace orrery
