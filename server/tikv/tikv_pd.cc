#include "server/tikv/tikv_pd.h"

#include <algorithm>

#include "api/cluster_api.h"
#include "api/kv_api.h"
#include "api/proto/schedulerpb.pb.h"
#include "client/caller.h"
#include "client/pd_client.h"
#include "pd/state/pd_machine.h"
#include "raft/region/store/store.h"
#include "runtime/base/probe.h"
#include "runtime/base/tunable_duration.h"
#include "runtime/clock.h"
#include "runtime/runtime.h"
#include "server/tikv/tikv_pd_add.h"

namespace orrery {
namespace {

constexpr size_t kRequestsMax = 4096;
constexpr char kGetMembersPath[] = "/pdpb.PD/GetMembers";
constexpr char kIsBootstrappedPath[] = "/pdpb.PD/IsBootstrapped";
/// For timestamps, which clients ask for again and again.
constexpr TunableDuration kPatience("timeout.server.tikv.timestamps", seconds(3), milliseconds(5));

void TellTime(Timestamp timestamp, pdpb::Timestamp& out) {
  out.set_physical(static_cast<int64_t>(PhysicalMs(timestamp)));
  out.set_logical(static_cast<int64_t>(Logical(timestamp)));
}

}  // namespace

metapb::Store ToProto(StoreId id, const StoreRecord& record) {
  metapb::Store store;
  store.set_id(id.value());
  const auto door = record.doors.find(kTikvDoor);
  if (door != record.doors.end()) store.set_address(door->second);
  store.set_version(kLikeTikv);
  for (const auto& [key, value] : record.labels) {
    metapb::StoreLabel& label = *store.add_labels();
    label.set_key(key);
    label.set_value(value);
  }
  switch (record.state) {
    case StoreState::kUp: store.set_node_state(metapb::NodeState::Serving); break;
    case StoreState::kDraining:
      store.set_state(metapb::StoreState::Offline);
      store.set_node_state(metapb::NodeState::Removing);
      break;
    case StoreState::kTombstone:
      store.set_state(metapb::StoreState::Tombstone);
      store.set_node_state(metapb::NodeState::Removed);
      break;
  }
  return store;
}

const char* PdDoorOf(TikvApi api) {
  switch (api) {
    case TikvApi::kTransactional: return kPdDoor;
    case TikvApi::kRaw: return kPdRawDoor;
    case TikvApi::kV2: return kPdV2Door;
  }
  ORRERY_UNREACHABLE("unknown API version");
}

TikvPd::TikvPd(const Parts& parts, TikvApi api)
    : parts_(parts),
      api_(api),
      began_(parts.runtime.clock.WallNow()),
      keys_(api),
      requests_{.group = {parts.runtime.domain, PdDoorOf(api), kRequestsMax},
                .refusal = "too many concurrent requests"} {}

void TikvPd::AddMethods(GrpcMethods& methods) {
  Add(methods, kGetMembersPath, &TikvPd::GetMembers);
  Add(methods, "/pdpb.PD/GetClusterInfo", &TikvPd::GetClusterInfo);
  Add(methods, "/pdpb.PD/GetMinTS", &TikvPd::GetMinTs);
  Add(methods, kIsBootstrappedPath, &TikvPd::IsBootstrapped);
  Add(methods, "/pdpb.PD/AllocID", &TikvPd::AllocId);
  Add(methods, "/pdpb.PD/GetStore", &TikvPd::GetStore);
  Add(methods, "/pdpb.PD/GetAllStores", &TikvPd::GetAllStores);
  Add(methods, "/pdpb.PD/GetClusterConfig", &TikvPd::GetClusterConfig);
  Add(methods, "/keyspacepb.Keyspace/LoadKeyspace", &TikvPd::LoadKeyspace);
  Add(methods, "/etcdserverpb.Cluster/MemberList", &TikvPd::MemberList);
  Add(methods, "/pdpb.PD/Tso", &TikvPd::Tso);
  Add(methods, "/meta_storagepb.MetaStorage/Get", &TikvPd::GetMeta);
  AddRegionMethods(methods);
  AddGarbageMethods(methods);
  if (api_ != TikvApi::kTransactional) return;
  const google::protobuf::ServiceDescriptor* aliases =
      Scheduler::CallOnMainStack([] { return schedulerpb::FileAnchor::descriptor()->file()->service(0); });
  for (int i = 0; i < aliases->method_count(); ++i) {
    const std::string& name = aliases->method(i)->name();
    const GrpcMethods::MakeHandler make = *methods.Find(std::string("/pdpb.PD/") + name);
    methods.Add(std::string("/schedulerpb.Scheduler/") + name, make);  // As TinySQL calls it.
  }
}

const PdState* TikvPd::State() const {
  const Peer* peer = parts_.store.Find(kPdRegion);
  if (peer == nullptr || !peer->initialised()) return nullptr;
  return &peer->machine_as<PdMachine>().state();
}

std::vector<TikvPd::Member> TikvPd::Members() const {
  std::vector<Member> members;
  const Peer* peer = parts_.store.Find(kPdRegion);
  const PdState* state = State();
  if (peer == nullptr || state == nullptr) return members;
  const auto url_in = [this](const Doors& doors) {
    const auto door = doors.find(PdDoorOf(api_));
    if (door == doors.end()) return std::string();
    return (parts_.config.tls.wanted() ? "https://" : "http://") + door->second;
  };
  for (const RegionMember& member : peer->region().members) {
    if (member.learner) continue;
    const StoreId store = member.life.store;
    std::string url;
    const auto registered = state->stores().find(store);
    if (registered != state->stores().end()) url = url_in(registered->second.doors);
    // A process without data does not register: the configuration knows it.
    const auto listed = parts_.config.listed_doors.find(store);
    if (url.empty() && listed != parts_.config.listed_doors.end()) url = url_in(listed->second);
    members.push_back({.store = store, .url = std::move(url)});
  }
  return members;
}

/// The client has been admitted here, so the store asks in its own name. It asks only a process that has just proved
/// that it leads, so a request cannot go round in circles.
Status TikvPd::AskLeaderFor(const char* path, google::protobuf::MessageLite& response) {
  constexpr Duration kAskLeaderTimeout = milliseconds(2500);  // Clients wait three seconds.
  const Deadline deadline = Deadline::After(parts_.runtime.clock.Now(), kAskLeaderTimeout);
  const auto ask = [&]() -> Result<clusterpb::ForwardResponse> {
    const Bytes of_driver = Encode(ChecksumRequest{.region = kPdRegion});
    ORRERY_ASSIGN_OR_RETURN(const Bytes answer, parts_.client.Ask(KvMethod::kMembers, of_driver, deadline));
    ORRERY_ASSIGN_OR_RETURN(const MembersResponse group, Decode<MembersResponse>(answer));
    clusterpb::ForwardRequest request;
    request.set_listener(PdDoorOf(api_));
    request.set_path(path);
    request.set_caller_store(parts_.config.store.value());
    const StoreId leader = group.leader_store;
    ORRERY_ASSIGN_OR_RETURN(
        const Bytes reply,
        Caller(parts_.runtime, parts_.rpc)
            .CallOnce(leader, {ClusterMethod::kForward, request.SerializeAsString(), MethodEffect::kRead}, deadline)
            .ToResult());
    return ParseClusterMessage<clusterpb::ForwardResponse>(reply);
  };
  const Result<clusterpb::ForwardResponse> forwarded = ask();
  if (!forwarded.ok() || forwarded->messages_size() != 1 || !response.ParseFromString(forwarded->messages(0))) {
    return Status(StatusCode::kUnavailable,
                  "no leader: this process is not a member, and could not ask one: " +
                      (forwarded.ok() ? forwarded->status_message() : forwarded.status().ToString()));
  }
  ORRERY_PROBE(parts_.runtime.probes, "server.pd.members_forwarded");
  return Status::Ok();
}

Result<std::vector<TikvPd::Member>> TikvPd::ReachableMembers() {
  std::vector<Member> members = Members();
  if (members.empty()) {
    pdpb::GetMembersResponse of_leader;
    ORRERY_RETURN_IF_ERROR(AskLeaderFor(kGetMembersPath, of_leader));
    for (const pdpb::Member& member : of_leader.members()) {
      for (const std::string& url : member.client_urls()) members.push_back({StoreId(member.member_id()), url});
    }
  }
  std::erase_if(members, [](const Member& member) { return member.url.empty(); });
  return members;
}

Status TikvPd::GetMembers(const pdpb::GetMembersRequest&, pdpb::GetMembersResponse& response) {
  if (State() == nullptr) return AskLeaderFor(kGetMembersPath, response);
  AwaitLeader([this] {
    const Peer* peer = parts_.store.Find(kPdRegion);
    return peer != nullptr && peer->initialised() && peer->Leader().store.valid();
  });
  const std::vector<Member> members = Members();
  if (members.empty()) return Status(StatusCode::kUnavailable, "no leader: this process is not a member yet");
  const StoreId leader = parts_.store.Find(kPdRegion)->Leader().store;
  for (const Member& member : members) {
    if (member.url.empty()) continue;
    pdpb::Member& out = *response.add_members();
    out.set_name("store-" + ToString(member.store));
    out.set_member_id(member.store.value());
    out.add_client_urls(member.url);
    out.add_peer_urls(member.url);
    if (member.store != leader) continue;
    *response.mutable_leader() = out;
    *response.mutable_etcd_leader() = out;
  }
  return Status::Ok();
}

Status TikvPd::GetClusterInfo(const pdpb::GetClusterInfoRequest&, pdpb::GetClusterInfoResponse& response) {
  response.add_service_modes(pdpb::ServiceMode::PD_SVC_MODE);
  return Status::Ok();
}

Status TikvPd::GetMinTs(const pdpb::GetMinTSRequest&, pdpb::GetMinTSResponse& response) {
  const Deadline deadline = Deadline::After(parts_.runtime.clock.Now(), kPatience.Get());
  ORRERY_ASSIGN_OR_RETURN(const Timestamp last, parts_.leader.Timestamps(1, deadline));
  TellTime(last, *response.mutable_timestamp());
  return Status::Ok();
}

Status TikvPd::Tso(const pdpb::TsoRequest& request, pdpb::TsoResponse& response) {
  Result<Timestamp> last =
      parts_.leader.Timestamps(request.count(), Deadline::After(parts_.runtime.clock.Now(), kPatience.Get()));
  if (last.code() == StatusCode::kNotLeader) last = ForwardTso(request.count());
  ORRERY_RETURN_IF_ERROR(last.status());
  response.set_count(request.count());
  TellTime(*last, *response.mutable_timestamp());
  return Status::Ok();
}

/// Asks the leader anew for each request: a cached timestamp could be older than one that another client already has.
/// The target is always this cluster's leader, whatever host the client names in `pd-forwarded-host`.
Result<Timestamp> TikvPd::ForwardTso(uint32_t count) {
  constexpr TunableDuration kForwardTimeout("timeout.server.tikv.forwarded_timestamps", seconds(2),
                                            milliseconds(5));  // Clients give up after three.
  const Result<uint64_t> last =
      parts_.client.Call<uint64_t>(PdMethod::kTimestamps, EncodePd(TakeRequest{.count = count}),
                                   Deadline::After(parts_.runtime.clock.Now(), kForwardTimeout.Get()));
  if (last.code() == StatusCode::kInvalidArgument) return last.status();
  // "Not leader" is what makes clients try the other members.
  if (!last.ok()) return Status(StatusCode::kNotLeader, last.status().ToString());
  ORRERY_PROBE(parts_.runtime.probes, "server.pd.timestamps_forwarded");
  return Timestamp(*last);
}

Status TikvPd::IsBootstrapped(const pdpb::IsBootstrappedRequest&, pdpb::IsBootstrappedResponse& response) {
  const PdState* state = State();
  if (state == nullptr) return AskLeaderFor(kIsBootstrappedPath, response);
  response.set_bootstrapped(!state->cluster().founding.empty());
  return Status::Ok();
}

Status TikvPd::AllocId(const pdpb::AllocIDRequest& request, pdpb::AllocIDResponse& response) {
  const uint32_t count = std::max<uint32_t>(request.count(), 1);
  ORRERY_ASSIGN_OR_RETURN(const uint64_t first, parts_.leader.Ids(count));
  response.set_id(first + count - 1);
  response.set_count(count);
  return Status::Ok();
}

Status TikvPd::GetStore(const pdpb::GetStoreRequest& request, pdpb::GetStoreResponse& response) {
  if (!parts_.leader.leads()) return Status(StatusCode::kNotLeader, "GetStore");
  const auto& stores = State()->stores();
  const auto found = stores.find(StoreId(request.store_id()));
  if (found == stores.end()) {
    response.mutable_header()->mutable_error()->set_type(pdpb::ErrorType::UNKNOWN);
    response.mutable_header()->mutable_error()->set_message("invalid store ID " + std::to_string(request.store_id()) +
                                                            ", not found");
    return Status::Ok();
  }
  *response.mutable_store() = ToProto(found->first, found->second);
  return Status::Ok();
}

Status TikvPd::GetAllStores(const pdpb::GetAllStoresRequest& request, pdpb::GetAllStoresResponse& response) {
  if (!parts_.leader.leads()) return Status(StatusCode::kNotLeader, "GetAllStores");
  for (const auto& [id, record] : State()->stores()) {
    if (record.state == StoreState::kTombstone && request.exclude_tombstone_stores()) continue;
    *response.add_stores() = ToProto(id, record);
  }
  return Status::Ok();
}

Status TikvPd::GetClusterConfig(const pdpb::GetClusterConfigRequest&, pdpb::GetClusterConfigResponse& response) {
  if (!parts_.leader.leads()) return Status(StatusCode::kNotLeader, "GetClusterConfig");
  response.mutable_cluster()->set_id(parts_.config.cluster.value());
  response.mutable_cluster()->set_max_peer_count(State()->cluster().replicas);
  return Status::Ok();
}

/// Raw clients may use any keyspace whose number they know; the default one has a name.
Status TikvPd::LoadKeyspace(const keyspacepb::LoadKeyspaceRequest& request,
                            keyspacepb::LoadKeyspaceResponse& response) {
  ORRERY_ASSIGN_OR_RETURN(const KeyspaceList known, parts_.leader.ListKeyspaces());
  ORRERY_ASSIGN_OR_RETURN(const KeyspaceDeletions deletions, parts_.leader.ListKeyspaceDeletions());
  for (const KeyspaceOverview& keyspace : known.keyspaces) {
    if (keyspace.name != request.name()) continue;
    response.mutable_keyspace()->set_name(keyspace.name);
    response.mutable_keyspace()->set_id(keyspace.id);
    if (deletions.Find(keyspace.id) != nullptr) response.mutable_keyspace()->set_state(keyspacepb::DISABLED);
    return Status::Ok();
  }
  response.mutable_header()->mutable_error()->set_type(pdpb::ErrorType::ENTRY_NOT_FOUND);
  response.mutable_header()->mutable_error()->set_message("there is no keyspace " + Printable(request.name()));
  return Status::Ok();
}

Status TikvPd::MemberList(const etcdserverpb::MemberListRequest&, etcdserverpb::MemberListResponse& response) {
  response.mutable_header()->set_member_id(parts_.config.store.value());
  ORRERY_ASSIGN_OR_RETURN(const std::vector<Member> members, ReachableMembers());
  for (const Member& member : members) {
    etcdserverpb::Member& out = *response.add_members();
    out.set_id(member.store.value());
    out.set_name("store-" + ToString(member.store));
    out.add_clienturls(member.url);
    out.add_peerurls(member.url);
  }
  if (response.members_size() > 0) return Status::Ok();
  return Status(StatusCode::kUnavailable, "no leader: this process is not a member yet");
}

/// Clients look here for services that stand apart from the placement driver: there are none.
Status TikvPd::GetMeta(const meta_storagepb::GetRequest&, meta_storagepb::GetResponse&) {
  return Status::Ok();
}

}  // namespace orrery
