#include "workloads/requests/admin_requests.h"

#include <fmt/core.h>

#include <algorithm>

#include "api/cluster_api.h"
#include "api/kv_api.h"
#include "api/limits.h"
#include "api/pd/moment.h"
#include "api/pd/pd_admin_api.h"
#include "api/proto/accesspb.pb.h"
#include "api/proto/backuppb.pb.h"
#include "api/proto/feedpb.pb.h"
#include "api/traffic_api.h"
#include "client/pd_client.h"
#include "runtime/base/probe.h"
#include "runtime/clock.h"
#include "runtime/rpc/rpc_client.h"
#include "runtime/runtime.h"
#include "workloads/admin/cluster_observer.h"
#include "workloads/refusals.h"
#include "workloads/requests/episode.h"
#include "workloads/requests/message_fields.h"

namespace orrery {
namespace {

/// The store that is asked may be down.
constexpr Duration kAdminPatience = milliseconds(500);

/// What the arguments of one request are drawn from.
struct AdminDraw {
  Random random;
  Region region;  ///< One that exists, and one of its stores.
  StoreId store;
  RequestVocabulary vocabulary;  ///< Of row keys.
  bool by_grpc;

  Boundaries boundaries() { return Boundaries(random, vocabulary.probes); }
  uint64_t UnknownId() { return boundaries().Number<uint64_t>(uint64_t{1} << 62); }
  uint64_t AnyId(uint64_t known) { return random.Chance(0.6) ? known : boundaries().Number<uint64_t>(); }
  Bytes AnyRow() { return DrawOneOf(random, random.Chance(0.5) ? vocabulary.keys : vocabulary.boundary_keys); }
};

struct AdminMethod {
  enum class To : uint8_t { kStore, kDriver };

  RpcMethod method;
  To to;
  Bytes (*request)(AdminDraw&);
  /// Whether the answer is well-formed. Null: the request must fail.
  bool (*accepts)(ByteView);
};

Bytes NoArguments(AdminDraw& /*draw*/) {
  return {};
}

Bytes UnknownIdArgument(AdminDraw& draw) {
  return EncodePd(draw.UnknownId());
}

Bytes AnyRegionArgument(AdminDraw& draw) {
  return Encode(ChecksumRequest{.region = RegionId(draw.AnyId(draw.region.id.value()))});
}

Bytes RangeArgument(AdminDraw& draw) {
  const Bytes begin = draw.AnyRow();
  return Encode(RegionsRequest{.begin = begin, .end = draw.AnyRow()});
}

Bytes CountArgument(AdminDraw& draw) {
  if (draw.by_grpc) return EncodePd(TakeRequest{.count = 100});  // Our gRPC client takes a refusal for a new leader.
  return EncodePd(TakeRequest{.count = draw.random.Chance(0.25) ? 100 : draw.boundaries().Number<uint32_t>()});
}

Bytes MomentArgument(AdminDraw& draw) {
  const auto number = [&draw] { return draw.boundaries().Number<uint64_t>(); };
  return EncodePd(Moment{.at = Timestamp(number()), .era = number(), .keyspace = {static_cast<uint32_t>(number())}});
}

template <class Request>
Bytes Generated(AdminDraw& draw) {
  Request request;
  RequestGenerator(draw.random.Split("generator"), draw.vocabulary).Fill(request);
  if (kvrpcpb::Context* context = MutableContextOf(request)) {
    context->set_region_id(draw.AnyId(draw.region.id.value()));
    context->mutable_region_epoch()->set_version(draw.AnyId(draw.region.epoch.version));
  }
  return request.SerializeAsString();
}

template <class Answer>
bool IsStoreAnswer(ByteView bytes) {
  return Decode<Answer>(bytes).ok();
}
template <class Answer>
bool IsDriverAnswer(ByteView bytes) {
  return DecodePd<Answer>(bytes).ok();
}
template <class Answer>
bool IsMessage(ByteView bytes) {
  return ParseClusterMessage<Answer>(bytes).ok();
}

constexpr auto kToStore = AdminMethod::To::kStore;
constexpr auto kToDriver = AdminMethod::To::kDriver;

constexpr AdminMethod kAdminMethods[] = {
    {KvMethod::kRegions, kToStore, RangeArgument, IsStoreAnswer<RegionsResponse>},
    {KvMethod::kIdentify, kToStore, NoArguments, IsStoreAnswer<IdentifyResponse>},
    {KvMethod::kMembers, kToStore, AnyRegionArgument, IsStoreAnswer<MembersResponse>},
    {KvMethod::kChecksum, kToStore, AnyRegionArgument, IsStoreAnswer<ChecksumResponse>},
    {KvMethod::kStatus, kToStore, NoArguments, IsStoreAnswer<StatusResponse>},
    {KvMethod::kCompactLog, kToStore,
     [](AdminDraw& draw) { return Encode(ChecksumRequest{.region = RegionId(draw.UnknownId())}); }, nullptr},
    {KvMethod::kTransferLeader, kToStore,
     [](AdminDraw& draw) {
       return Encode(TransferLeaderRequest{.region = RegionId(draw.UnknownId()), .to_store = draw.store});
     },
     nullptr},
    {KvMethod::kChangeMembers, kToStore,
     [](AdminDraw& draw) {
       return Encode(ChangeMembersRequest{.region = RegionId(draw.UnknownId()), .remove = {draw.store}});
     },
     nullptr},
    {KvMethod::kSplit, kToStore,
     [](AdminDraw& draw) {
       const SplitPoint point{.row_key = draw.AnyRow(), .id = draw.region.id};
       return Encode(SplitRequest{.region = RegionId(draw.UnknownId()), .points = {point}});
     },
     nullptr},
    {AccessMethod::kSync, kToStore, Generated<accesspb::SyncRequest>, IsMessage<accesspb::SyncResponse>},
    {TrafficMethod::kReport, kToStore, NoArguments, [](ByteView bytes) { return DecodeTrafficReport(bytes).ok(); }},
    {ClusterMethod::kInspect, kToStore, Generated<clusterpb::InspectRequest>, IsMessage<clusterpb::ProcessInfo>},
    {ClusterMethod::kCompact, kToStore, NoArguments, IsMessage<clusterpb::CompactResponse>},
    {ClusterMethod::kMaintenance, kToStore, Generated<clusterpb::MaintenanceRequest>,
     [](ByteView bytes) { return bytes.empty(); }},
    {ClusterMethod::kAnnounceStop, kToStore, NoArguments, IsMessage<clusterpb::StopVerdict>},
    {ClusterMethod::kHistory, kToStore, NoArguments, IsMessage<clusterpb::History>},
    {ClusterMethod::kStateHash, kToStore, Generated<clusterpb::StateHashRequest>,
     IsMessage<clusterpb::StateHashResponse>},
    // No generated name is that of a level.
    {ClusterMethod::kLogLevel, kToStore, Generated<clusterpb::LogLevelRequest>, nullptr},
    {StoreMethod::kReadIndex, kToStore, Generated<kvrpcpb::ReadIndexRequest>, IsMessage<kvrpcpb::ReadIndexResponse>},
    {StoreMethod::kGetStoreSafeTs, kToStore, Generated<kvrpcpb::StoreSafeTSRequest>,
     IsMessage<kvrpcpb::StoreSafeTSResponse>},
    {StoreMethod::kGetLockWaitInfo, kToStore, Generated<kvrpcpb::GetLockWaitInfoRequest>,
     IsMessage<kvrpcpb::GetLockWaitInfoResponse>},
    {StoreMethod::kExport, kToStore, Generated<backuppb::ExportRequest>, IsMessage<backuppb::ExportResponse>},
    {StoreMethod::kChanges, kToStore, Generated<feedpb::ChangesRequest>, IsMessage<feedpb::ChangesResponse>},
    {StoreMethod::kFindOccupied, kToStore, Generated<backuppb::FencedStepRequest>,
     IsMessage<backuppb::FencedStepResponse>},
    // Jobs have random ids, so these name none. Nor are the generated bytes a fence or rows.
    {StoreMethod::kEraseIngested, kToStore, Generated<backuppb::FencedStepRequest>,
     IsMessage<backuppb::FencedStepResponse>},
    {StoreMethod::kIngest, kToStore, Generated<backuppb::IngestRequest>, IsMessage<backuppb::IngestResponse>},
    {StoreMethod::kFence, kToStore, Generated<backuppb::FenceRequest>, IsMessage<backuppb::FenceResponse>},
    {StoreMethod::kHoldPins, kToStore, Generated<backuppb::HoldPinsRequest>, IsMessage<backuppb::HoldPinsResponse>},

    {PdMethod::kIds, kToDriver, CountArgument, IsDriverAnswer<uint64_t>},
    {PdMethod::kTimestamps, kToDriver, CountArgument, IsDriverAnswer<uint64_t>},
    {PdMethod::kChangeRegion, kToDriver,
     [](AdminDraw& draw) { return EncodePd(RegionWish{.region = RegionId(draw.UnknownId())}); }, nullptr},
    {AccessMethod::kRead, kToDriver, Generated<accesspb::FetchRequest>, IsMessage<accesspb::FetchResponse>},
    {PdMethod::kOverview, kToDriver, NoArguments, IsDriverAnswer<PdOverview>},
    {PdMethod::kDrainStore, kToDriver, UnknownIdArgument, nullptr},
    {PdMethod::kKeepStore, kToDriver, UnknownIdArgument, nullptr},
    {PdMethod::kRemoveStore, kToDriver, UnknownIdArgument, nullptr},
    {PdAdminMethod::kCancel, kToDriver, UnknownIdArgument, nullptr},
    {PdAdminMethod::kOperators, kToDriver, NoArguments, IsDriverAnswer<OperatorList>},
    {PdAdminMethod::kWhy, kToDriver, [](AdminDraw& draw) { return EncodePd(draw.AnyId(draw.region.id.value())); },
     IsDriverAnswer<Sentences>},
    {PdAdminMethod::kShowStore, kToDriver, [](AdminDraw& draw) { return EncodePd(draw.AnyId(draw.store.value())); },
     IsDriverAnswer<StoreDetail>},
    {PdAdminMethod::kGc, kToDriver, NoArguments, IsDriverAnswer<GcOverview>},
    {PdAdminMethod::kKeyspaces, kToDriver, NoArguments, IsDriverAnswer<KeyspaceList>},
    {PdAdminMethod::kJudgeMoment, kToDriver, MomentArgument, IsDriverAnswer<MomentVerdict>},
    {PdAdminMethod::kKeyspaceLives, kToDriver,
     [](AdminDraw& draw) { return EncodePd(draw.AnyId(draw.random.NextU64())); }, IsDriverAnswer<KeyspaceLives>},
    {PdAdminMethod::kKeyspaceHistory, kToDriver,
     [](AdminDraw& draw) { return EncodePd(draw.AnyId(draw.random.NextU64())); }, IsDriverAnswer<KeyspaceHistory>},
    {PdAdminMethod::kNewestFollower, kToDriver, NoArguments, IsDriverAnswer<GcOverview>},
    {PdAdminMethod::kKeyspaceDeletions, kToDriver, NoArguments, IsDriverAnswer<KeyspaceDeletions>},
    {TxnDriverMethod::kGcBlockers, kToDriver, NoArguments, IsDriverAnswer<Sentences>},
};

RequestVocabulary RowVocabulary(const Region& region, KeyMode mode, uint64_t now) {
  const Bytes begin = RowKey(mode, Keyspace(), kGeneratedKeyPrefix);
  const Bytes end = RowKey(mode, Keyspace(), Bytes(kGeneratedKeyPrefix) + "\xff");
  std::vector<Bytes> odd = Boundaries::Keys(begin, kKeyBytesMax);
  odd.insert(odd.end(), {"", "", "\xff", begin.substr(0, 5), region.begin, region.end});
  return {.keys = {begin, end},
          .boundary_keys = odd,
          .begin = begin,
          .end = end,
          .boundary_begins = odd,
          .boundary_ends = odd,
          .timestamps = {now, now}};
}

}  // namespace

std::vector<RpcMethod> GeneratedAdminMethods() {
  std::vector<RpcMethod> methods;
  for (const AdminMethod& each : kAdminMethods) methods.push_back(each.method);
  return methods;
}

Status SendAdminRequest(WorkloadClient& client, RpcMethod method, Random random, Deadline deadline) {
  const AdminMethod& how = *std::ranges::find(kAdminMethods, method, &AdminMethod::method);
  ORRERY_ASSIGN_OR_RETURN(const Timestamp now, client.pd->GetTimestamp(deadline));
  if (client.observer->regions().empty()) return {StatusCode::kTimeout, "there is no region yet"};
  AdminDraw draw{.random = random.Split("arguments"),
                 .region = DrawOneOf(random, client.observer->regions()).second,
                 .store = {},
                 .vocabulary = {},
                 .by_grpc = client.pd_gateway != nullptr};
  draw.store = DrawOneOf(random, draw.region.members).life.store;
  draw.vocabulary =
      RowVocabulary(draw.region, random.Chance(0.5) ? KeyMode::kRaw : KeyMode::kTransactional, now.value());
  draw.vocabulary.probes = &client.runtime.probes;
  const Bytes request = how.request(draw);

  const Deadline soon = deadline.Earlier(Deadline::After(client.runtime.clock.Now(), kAdminPatience));
  RpcReply reply = how.to == kToDriver
                       ? RpcReply(client.pd->Ask(method, request, deadline))
                       : client.rpc->CallForReply(Endpoint{NodeIdOf(draw.store)}, method, request, soon);
  // A store's own error may be the right answer to drawn arguments, such as NOT_LEADER for a region that it lacks.
  if (!reply.answered || how.request == NoArguments) ORRERY_RETURN_IF_ERROR(NativeRefusalIn(client, reply.status));
  const Result<Bytes> answer = std::move(reply).ToResult();
  // A request without arguments cannot be wrong, and an error is no answer to it.
  if (!answer.ok() && how.request == NoArguments && answer.code() != StatusCode::kInvalidArgument) {
    return DeadlinePassed(answer.status());
  }
  const bool is_clear_error = how.request != NoArguments && !answer.status().message().empty();
  const bool fits = answer.ok() ? how.accepts != nullptr && how.accepts(*answer) : is_clear_error;
  if (fits) {
    ORRERY_PROBE(client.runtime.probes, "workload.requests.admin_answered");
    return Status::Ok();
  }
  return {StatusCode::kCorruption,
          fmt::format("{} with the request {} has the answer {}", FindMethod(method.number())->name, Printable(request),
                      answer.ok() ? Printable(*answer) : answer.status().ToString())};
}

}  // namespace orrery
