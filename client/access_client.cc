#include "client/access_client.h"

#include <set>

#include "api/access/access_policy.h"
#include "api/cluster_api.h"
#include "api/kv_api.h"
#include "client/caller.h"
#include "runtime/address_book.h"
#include "runtime/fiber/domain.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

/// exported := format(1) accesspb.Policy, length-prefixed; CRC-32C(4) of the policy
constexpr uint8_t kAccessExportFormat = 1;
constexpr Duration kSyncPauseMax = milliseconds(100);

Result<accesspb::Policy> DecodeAccessExport(ByteView exported) {
  constexpr std::string_view kWhat = "exported users and roles";
  Decoder in(exported);
  if (const uint8_t format = in.Fixed8(); format != kAccessExportFormat) {
    return Status(StatusCode::kVersionMismatch, std::string(kWhat) + ": unknown format " + std::to_string(format));
  }
  const ByteView policy = in.LengthPrefixed();
  const uint32_t checksum = in.Fixed32();
  ORRERY_RETURN_IF_ERROR(in.Finish(kWhat));
  if (checksum != Crc32c(policy)) return Status(StatusCode::kCorruption, std::string(kWhat) + ": checksum mismatch");
  return ParseClusterMessage<accesspb::Policy>(policy);
}

}  // namespace

Result<accesspb::Policy> AccessClient::Read(Deadline deadline) {
  const Result<Bytes> answer = pd_.Ask(AccessMethod::kRead, Bytes(), deadline);
  // PD's leader runs release 0.1.0, so the cluster has version 1 and no users.
  if (answer.code() == StatusCode::kVersionMismatch) return accesspb::Policy();
  ORRERY_RETURN_IF_ERROR(answer.status());
  ORRERY_ASSIGN_OR_RETURN(const auto response, ParseClusterMessage<accesspb::FetchResponse>(*answer));
  return response.snapshot().policy();
}

Result<uint64_t> AccessClient::Change(const accesspb::Change& change, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const accesspb::Policy policy, Read(deadline));
  accesspb::ChangeRequest request;
  *request.mutable_change() = change;
  request.set_revision(policy.revision());
  // Equal changes to one revision may share an id: either stands for both.
  request.set_id(Hash64(request.SerializeAsString()));
  while (true) {
    ORRERY_ASSIGN_OR_RETURN(const Bytes answer, pd_.Ask(AccessMethod::kChange, request.SerializeAsString(), deadline));
    ORRERY_ASSIGN_OR_RETURN(const auto response, ParseClusterMessage<accesspb::ChangeResponse>(answer));
    if (!response.outdated()) return response.revision();
    if (response.revision() > request.revision() + kRecentChangesMax) {
      return Status(StatusCode::kUnknownOutcome, "too many other changes came between two attempts");
    }
    request.set_revision(response.revision());
  }
}

Result<std::vector<StoreId>> AccessClient::Processes(Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const PdOverview overview, pd_.Overview(deadline));
  ORRERY_ASSIGN_OR_RETURN(const Bytes answer,
                          pd_.Ask(KvMethod::kMembers, Encode(ChecksumRequest{.region = kPdRegion}), deadline));
  ORRERY_ASSIGN_OR_RETURN(const MembersResponse group, Decode<MembersResponse>(answer));
  std::set<StoreId> processes;
  for (const StoreOverview& store : overview.stores) {
    if (store.condition() != StoreCondition::kTombstone) processes.insert(store.store);
  }
  for (const Member& member : group.members) {
    processes.insert(member.store);
    if (!member.address.empty()) runtime_.addresses.AddFallback(NodeIdOf(member.store), member.address);
  }
  return std::vector<StoreId>(processes.begin(), processes.end());
}

AccessClient::Spread AccessClient::Sync(uint64_t revision, const std::vector<StoreId>& stores, Deadline deadline) {
  accesspb::SyncRequest request;
  request.set_revision(revision);
  Caller caller(runtime_, rpc_, {.backoff_max = kSyncPauseMax});
  const auto ask = [&](StoreId store) -> Result<accesspb::SyncResponse> {
    ORRERY_ASSIGN_OR_RETURN(const Bytes answer,
                            caller.Call(store, {AccessMethod::kSync, request.SerializeAsString()}, deadline));
    return ParseClusterMessage<accesspb::SyncResponse>(answer);
  };
  std::vector<std::optional<bool>> enforces(stores.size());
  std::vector<Task> calls;
  calls.reserve(stores.size());
  for (size_t i = 0; i < stores.size(); ++i) {
    calls.push_back(runtime_.domain.Spawn({"sync access", stores[i].value()}, [&, i] {
      if (const Result<accesspb::SyncResponse> answer = ask(stores[i]); answer.ok()) enforces[i] = answer->enforces();
    }));
  }
  Spread spread;
  for (size_t i = 0; i < stores.size(); ++i) {
    calls[i].Join();
    if (!enforces[i].has_value()) spread.unreached.push_back(stores[i]);
    if (!enforces[i].value_or(true)) spread.not_enforcing.push_back(stores[i]);
  }
  return spread;
}

Result<Bytes> AccessClient::Export(Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(accesspb::Policy policy, Read(deadline));
  Bytes exported;
  if (policy.users().empty() && policy.roles().empty()) return exported;
  policy.clear_revision();
  policy.clear_recent_changes();
  const Bytes body = policy.SerializeAsString();
  Encoder(exported).Fixed8(kAccessExportFormat).LengthPrefixed(body).Fixed32(Crc32c(body));
  return exported;
}

Status AccessClient::Import(ByteView exported, Deadline deadline) {
  if (exported.empty()) return Status::Ok();
  accesspb::Change change;
  change.set_kind(accesspb::Change::IMPORT);
  ORRERY_ASSIGN_OR_RETURN(*change.mutable_imported(), DecodeAccessExport(exported));
  return Change(change, deadline).status();
}

}  // namespace orrery
