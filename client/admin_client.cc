#include "client/admin_client.h"

#include <algorithm>
#include <tuple>

#include "client/caller.h"
#include "client/inspect.h"
#include "runtime/address_book.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/fiber/change_scope.h"
#include "runtime/fiber/mutex.h"
#include "runtime/fiber/retry.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/fiber/task_group.h"
#include "runtime/runtime.h"

namespace orrery {
namespace {

constexpr Duration kRetryEvery = milliseconds(100);
/// Longer than an election takes, for simulations.
constexpr Duration kLateFounder = seconds(3);

bool SameLife(const Member& a, const Member& b) {
  return a.store == b.store && a.incarnation == b.incarnation;
}

bool IsAmong(const std::vector<Member>& members, const Member& one) {
  return std::any_of(members.begin(), members.end(), [&](const Member& member) { return SameLife(member, one); });
}

bool HasArrived(const std::vector<Member>& members, const Member& added) {
  return std::any_of(members.begin(), members.end(), [&](const Member& member) {
    return SameLife(member, added) && member.role == MemberRole::kVoter;
  });
}

/// By its id: the store may be a member again, as another peer.
bool HasGone(const std::vector<Member>& members, const Member& leaving) {
  return std::none_of(members.begin(), members.end(),
                      [&](const Member& member) { return member.peer == leaving.peer; });
}

/// Whether the region's state has refused a request, perhaps because of that request's own earlier attempt.
bool MayBeOvertaken(const Status& status) {
  return status.code() == StatusCode::kConflict || status.code() == StatusCode::kUnknownOutcome;
}

}  // namespace

AdminClient::AdminClient(Runtime& runtime, RpcClient& rpc, KvClient& kv, RegionId region)
    : runtime_(runtime), rpc_(rpc), kv_(kv), region_(region) {}

Result<Bytes> AdminClient::Ask(StoreId store, KvMethod method, const Bytes& request, Deadline deadline) {
  RpcReply reply = Caller(runtime_, rpc_).CallPastBusy(store, {method, request}, deadline);
  if (!reply.status.ok()) {
    const std::optional<std::string> address = runtime_.addresses.Find(NodeIdOf(store));
    return reply.status.Wrap(KvMethodName(static_cast<uint16_t>(method)) + " of store " + ToString(store) +
                             (address ? " at " + *address : ""));
  }
  return std::move(reply.payload);
}

Result<IdentifyResponse> AdminClient::Identify(StoreId store, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const Bytes payload, Ask(store, KvMethod::kIdentify, Bytes(), deadline));
  return Decode<IdentifyResponse>(payload);
}

Result<StatusResponse> AdminClient::GetStatus(StoreId store, Deadline deadline) {
  ORRERY_ASSIGN_OR_RETURN(const Bytes payload, Ask(store, KvMethod::kStatus, Bytes(), deadline));
  return Decode<StatusResponse>(payload);
}

Result<ChecksumResponse> AdminClient::Checksum(StoreId store, Deadline deadline) {
  return ChecksumOf(store, kFirstRegion, deadline);
}

Result<ChecksumResponse> AdminClient::ChecksumOf(StoreId store, RegionId region, Deadline deadline) {
  const Bytes request = Encode(ChecksumRequest{.region = region});
  ORRERY_ASSIGN_OR_RETURN(const Bytes payload, Ask(store, KvMethod::kChecksum, request, deadline));
  return Decode<ChecksumResponse>(payload);
}

Result<IdentifyResponse> AdminClient::IdentifyUntil(StoreId store, Deadline deadline) {
  IdentifyResponse identity;
  ORRERY_RETURN_IF_ERROR(Retry(runtime_, Backoff::Every(kRetryEvery), deadline, [&]() -> NextTry {
    Result<IdentifyResponse> answer =
        Identify(store, deadline.Earlier(Deadline::After(runtime_.clock.Now(), seconds(1))));
    if (!answer.ok()) return IsRetryable(answer.code()) ? NextTry::Later(answer.status()) : answer.status();
    identity = *std::move(answer);
    return Status::Ok();
  }));
  return identity;
}

Status AdminClient::Initialise(ClusterId cluster, const std::vector<Member>& stores, Deadline deadline) {
  InitialiseRequest request{.cluster = cluster, .members = stores};
  uint64_t next_peer = 1;
  // Those that know of a cluster come first: they refuse one with other founders.
  std::vector<StoreId> order;
  size_t knowing = 0;
  for (Member& member : request.members) {
    ORRERY_ASSIGN_OR_RETURN(const IdentifyResponse identity, IdentifyUntil(member.store, deadline));
    if (identity.cluster.valid() && identity.cluster != cluster) {
      return Status(StatusCode::kConflict, "store " + ToString(member.store) + " belongs to cluster " +
                                               ToString(identity.cluster) + ", not to " + ToString(cluster));
    }
    member.incarnation = identity.incarnation;
    member.peer = PeerId(next_peer++);
    member.role = MemberRole::kVoter;
    order.insert(identity.initialised ? order.begin() + static_cast<ptrdiff_t>(knowing++) : order.end(), member.store);
  }
  const Bytes encoded = Encode(request);
  for (const StoreId store : order) {
    // Legal: the founders that know are a quorum and begin without the others.
    if (runtime_.probes.Buggify("client.admin.initialise_late", 0.2)) runtime_.scheduler.SleepFor(kLateFounder);
    ORRERY_RETURN_IF_ERROR(Ask(store, KvMethod::kInitialise, encoded, deadline).status());
  }
  return Status::Ok();
}

Result<bool> AdminClient::IsNewCluster(const std::vector<Member>& founders, const std::vector<StoreId>& others,
                                       Deadline deadline) {
  // The others first: a store that gets its replicas from a concurrent initialisation does so after the founders.
  const Deadline soon = deadline.Earlier(Deadline::After(runtime_.clock.Now(), seconds(1)));
  StoreId holder;
  for (const auto& [store, identity] : IdentifyStores(runtime_, rpc_, others, soon)) {
    if (identity.ok() && identity->initialised) holder = identity->store;
  }
  for (const Member& founder : founders) {
    ORRERY_ASSIGN_OR_RETURN(const IdentifyResponse identity, IdentifyUntil(founder.store, deadline));
    if (identity.initialised) return false;
  }
  if (!holder.valid()) return true;
  return Status(StatusCode::kConflict,
                "store " + ToString(holder) +
                    " holds data of this cluster, but every member of the placement driver is empty: a new one "
                    "would reuse ids and timestamps. Restore a member's directory, or copy the data to a new cluster");
}

void AdminClient::FindLeader(Deadline deadline) {
  const std::vector<StoreId> stores = kv_.router().stores();
  size_t silent = stores.size();
  bool found = false;
  Condition answered("who leads");
  TaskGroup tasks(runtime_.domain, "find leader", stores.size());
  for (const StoreId store : stores) {
    tasks.Spawn({"ask", store.value()}, [&, store] {
      const Result<StatusResponse> status = GetStatus(store, deadline);
      if (status.ok()) kv_.router().Learn(status->members);
      if (!found && status.ok() && status->leader_store.valid()) {
        kv_.router().Confirm(status->leader_store);
        found = true;
      }
      --silent;
      answered.NotifyAll();
    });
  }
  // If nobody knows, the client finds out by asking for what it wants.
  std::ignore = answered.AwaitUntil(deadline, [&] { return found || silent == 0; });
}

Result<MembersResponse> AdminClient::Members(Deadline deadline) {
  const Bytes request = Encode(ChecksumRequest{.region = region_});
  ORRERY_ASSIGN_OR_RETURN(const Bytes payload, kv_.Read(KvMethod::kMembers, request, deadline));
  ORRERY_ASSIGN_OR_RETURN(MembersResponse response, Decode<MembersResponse>(payload));
  kv_.router().Learn(response.members);
  return response;
}

Status AdminClient::ChangeMembers(std::vector<Member> add, std::vector<StoreId> remove, Deadline deadline) {
  for (Member& member : add) {
    if (!member.address.empty()) {
      runtime_.addresses.Remove(NodeIdOf(member.store));  // It has to answer at this very address.
      runtime_.addresses.Set(NodeIdOf(member.store), member.address);
    }
    ORRERY_ASSIGN_OR_RETURN(const IdentifyResponse identity, IdentifyUntil(member.store, deadline));
    member.incarnation = identity.incarnation;
  }
  ORRERY_ASSIGN_OR_RETURN(MembersResponse now, Members(deadline));
  std::vector<Member> leaving;
  for (const Member& member : now.members) {
    if (std::find(remove.begin(), remove.end(), member.store) == remove.end()) continue;
    if (!IsAmong(add, member)) leaving.push_back(member);
  }
  ChangeScope changes;
  while (true) {
    ChangeMembersRequest request{.region = region_, .add = add, .remove = {}, .as_of = now.applied};
    for (const Member& member : leaving) request.remove.push_back(member.store);
    const Status status = kv_.Change(KvMethod::kChangeMembers, Encode(request), deadline);
    if (!MayBeOvertaken(status) || deadline.PassedAt(runtime_.clock.Now())) return changes.Conclude(status);
    // By somebody else, or by us: an earlier leader may have begun.
    Result<MembersResponse> look = Members(deadline);
    if (!look.ok()) return UnknownOutcome(look.status());
    now = *std::move(look);
    std::erase_if(leaving, [&](const Member& member) { return HasGone(now.members, member); });
    bool arrived = !now.joint;
    for (const Member& member : add) {
      if (!IsAmong(now.members, member)) return changes.Conclude(status);  // It may have come and gone.
      arrived &= HasArrived(now.members, member);
    }
    if (arrived && leaving.empty()) return Status::Ok();
  }
}

Status AdminClient::TransferLeader(StoreId to, Deadline deadline) {
  const Bytes request = Encode(TransferLeaderRequest{.region = region_, .to_store = to});
  return kv_.Change(KvMethod::kTransferLeader, request, deadline);
}

Status AdminClient::Split(const Bytes& row_key, RegionId id, Deadline deadline) {
  const std::vector<SplitPoint> points = {{.row_key = row_key, .id = id}};
  ChangeScope changes;
  return changes.Conclude(Retry(runtime_, Backoff::Every(kRetryEvery), deadline, [&]() -> NextTry {
    const Status status = kv_.ChangeAt(
        row_key, KvMethod::kSplit,
        [&](const Region& region) { return Encode(SplitRequest{.region = region.id, .points = points}); }, deadline);
    return MayBeOvertaken(status) ? NextTry::Later(status) : status;
  }));
}

}  // namespace orrery
