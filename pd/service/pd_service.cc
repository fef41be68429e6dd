#include "pd/service/pd_service.h"

#include <fmt/format.h>

#include <utility>

#include "api/cluster_api.h"
#include "api/proto/accesspb.pb.h"
#include "client/pd_client.h"
#include "pd/service/etcd_leader.h"
#include "pd/service/keyspace_keeper.h"
#include "raft/region/error_reply.h"
#include "runtime/fiber/future.h"

namespace orrery {
namespace {

/// Anything that a request may hold; nothing at all is a request, too.
template <class Request>
Result<Request> DecodeRequest(ByteView bytes) {
  if constexpr (std::is_same_v<Request, Unit>) {
    return Unit();
  } else if constexpr (std::is_base_of_v<google::protobuf::MessageLite, Request>) {
    return ParseClusterMessage<Request>(bytes);
  } else {
    return DecodePd<Request>(bytes);
  }
}

Result<Bytes> Encoded(const Status& status) {
  if (!status.ok()) return status;
  return Bytes();
}
template <class Answer>
Result<Bytes> Encoded(const Result<Answer>& answer) {
  if (!answer.ok()) return answer.status();
  if constexpr (std::is_base_of_v<google::protobuf::MessageLite, Answer>) {
    return answer->SerializeAsString();
  } else {
    return EncodePd(*answer);
  }
}

/// Serves a method: `serve` gets the context and the decoded request, and what it gives is encoded. Errors go through
/// `refused`.
template <class Request, class Serve, class Refused>
void Add(RpcServer& server, MethodEnum auto method, Refused refused, Serve serve) {
  server.Register(method, MethodName(method), [serve, refused](const RpcContext& context, ByteView bytes) -> RpcReply {
    const Result<Request> request = DecodeRequest<Request>(bytes);
    if (!request.ok()) return Status(StatusCode::kInvalidArgument, std::string(request.status().message()));
    Result<Bytes> answer = Encoded(serve(context, *request));
    return answer.ok() ? RpcReply(*std::move(answer)) : refused(answer.status());
  });
}

Result<clusterpb::RegisterStoreResponse> ServeRegisterStore(PdLeader& leader,
                                                            const clusterpb::RegisterStoreRequest& request) {
  ORRERY_ASSIGN_OR_RETURN(const Registration store, DecodePd<Registration>(request.registration()));
  const PdLeader::StoreProgram program{.version_max = request.version_max(),
                                       .prepared_version = request.prepared_version(),
                                       .replicas = request.replicas(),
                                       .is_founder = request.founder(),
                                       .origin = {OriginKindOf(request.origin()), StoreId(request.shard_of())},
                                       .insists = request.insists()};
  ORRERY_ASSIGN_OR_RETURN(const uint32_t to_prepare, leader.Register(store, program));
  clusterpb::RegisterStoreResponse response;
  response.set_prepare_version(to_prepare);
  return response;
}

Result<clusterpb::ReportStoreResponse> ServeReportStore(PdLeader& leader,
                                                        const clusterpb::ReportStoreRequest& request) {
  ORRERY_ASSIGN_OR_RETURN(StoreReport report, DecodePd<StoreReport>(request.report()));
  report.disk_slow = request.disk_slow();
  report.leader_rank = request.leader_rank();
  report.refilling = request.refilling();
  report.address_in_doubt = request.address_in_doubt();
  report.loop_full = request.loop_full();
  report.space = SpaceLevelOf(request.space_level());
  for (const clusterpb::RegionLoad& load : request.loads()) {
    report.loads.push_back({.region = RegionId(load.region()),
                            .version = load.version(),
                            .per_second = std::min<uint64_t>(load.per_second(), UINT32_MAX),
                            .split_key = load.split_key(),
                            .origin = StoreId(load.origin())});
  }
  ORRERY_ASSIGN_OR_RETURN(const StoreOrders orders, leader.Hear(report));
  clusterpb::ReportStoreResponse response;
  response.set_orders(EncodePd(orders));
  return response;
}

/// Each report is judged alone. A malformed one refuses the request before any is heard.
Result<clusterpb::ReportRegionsResponse> ServeReportRegions(PdLeader& leader,
                                                            const clusterpb::ReportRegionsRequest& request) {
  if (std::cmp_greater(request.reports_size(), kRegionReportsMax)) {
    return Status(StatusCode::kInvalidArgument, fmt::format("a request holds at most {} reports of regions, not {}",
                                                            kRegionReportsMax, request.reports_size()));
  }
  std::vector<RegionReport> reports;
  for (const std::string& bytes : request.reports()) {
    Result<RegionReport> report = DecodePd<RegionReport>(bytes);
    if (!report.ok()) return Status(StatusCode::kInvalidArgument, std::string(report.status().message()));
    reports.push_back(*std::move(report));
  }
  clusterpb::ReportRegionsResponse response;
  for (RegionReport& report : reports) {
    const RegionId region = report.region.id;
    const Result<std::optional<Instruction>> instruction = leader.Hear(std::move(report));
    if (instruction.code() == StatusCode::kNotLeader) return instruction.status();
    if (!instruction.ok()) {
      response.add_refused(region.value());
    } else if (*instruction) {
      response.add_instructions(EncodePd(*instruction));
    }
  }
  response.set_term(leader.term().value());
  return response;
}

ProcessRecord ProcessRecordOf(const clusterpb::Process& process) {
  return {.life = {StoreId(process.store()), Incarnation(process.incarnation())},
          .settings = SettingMapOf(process.settings())};
}

Result<clusterpb::AdmitResponse> ServeAdmit(PdLeader& leader, const clusterpb::AdmitRequest& request) {
  Status verdict;
  ORRERY_ASSIGN_OR_RETURN(const SettingMap settings, leader.Admit(ProcessRecordOf(request.process()), verdict));
  clusterpb::AdmitResponse response;
  response.set_refusal(std::string(verdict.message()));
  response.set_waits(verdict.code() == StatusCode::kUnavailable);
  ToMessages(settings, *response.mutable_settings());
  return response;
}

Status ServeFinalizeVersion(PdLeader& leader, const clusterpb::FinalizeVersionRequest& request) {
  std::vector<StoreLife> prepared;
  std::vector<ProcessRecord> processes;
  for (const clusterpb::Process& process : request.prepared()) {
    prepared.push_back({StoreId(process.store()), Incarnation(process.incarnation())});
    if (!process.settings().empty()) processes.push_back(ProcessRecordOf(process));
  }
  return leader.FinalizeVersion(request.version(), prepared, processes);
}

Result<clusterpb::Settings> ServeSettings(PdLeader& leader, const clusterpb::Settings& request) {
  std::map<std::string, std::string> changes;
  for (const clusterpb::Setting& setting : request.settings()) changes[setting.name()] = setting.value();
  ORRERY_ASSIGN_OR_RETURN(const PdLeader::SettingsView view,
                          leader.ChangeSettings(changes, LogIndex(request.revision())));
  clusterpb::Settings response;
  response.set_revision(view.revision.value());
  response.set_outdated(view.outdated);
  ToMessages(view.settings, *response.mutable_settings());
  return response;
}

std::string CallerText(const RpcContext& context) {
  if (!context.caller) return "an unidentified caller";
  if (context.caller->is_user()) return "user " + context.caller->user;
  // A client with a certificate for any store has no store's id.
  return IsClientNode(NodeIdOf(context.caller->store)) ? "any store" : "store " + ToString(context.caller->store);
}

}  // namespace

void PdService::RegisterClusterMethods(RpcServer& server) {
  const auto add = [&]<class Answer, class Request>(ClusterMethod method, Answer (*serve)(PdLeader&, const Request&)) {
    Add<Request>(
        server, method, [this](const Status& status) { return Refused(status); },
        [this, serve](const RpcContext&, const Request& request) { return serve(leader_, request); });
  };
  add(ClusterMethod::kRegisterStore, ServeRegisterStore);
  add(ClusterMethod::kReportStore, ServeReportStore);
  add(ClusterMethod::kReportRegions, ServeReportRegions);
  add(ClusterMethod::kFinalizeVersion, ServeFinalizeVersion);
  add(ClusterMethod::kSettings, ServeSettings);
  add(ClusterMethod::kAdmit, ServeAdmit);
  const auto refused = [this](const Status& status) { return Refused(status); };
  Add<accesspb::FetchRequest>(
      server, AccessMethod::kRead, refused,
      [this](const RpcContext&, const accesspb::FetchRequest& known) { return leader_.FetchAccess(known); });
  Add<accesspb::ChangeRequest>(server, AccessMethod::kChange, refused,
                               [this](const RpcContext& context, const accesspb::ChangeRequest& request) {
                                 return leader_.ChangeAccess(request, CallerText(context));
                               });
  // Without a fiber each, so that they take none from requests for timestamps.
  server.RegisterDeferred(
      ClusterMethod::kEtcd, MethodName(ClusterMethod::kEtcd),
      [this](const RpcContext& context, Bytes call, Responder responder) {
        etcd_.Submit(std::move(call), context.deadline,
                     [this, responder = std::move(responder)](Result<Bytes> reply) mutable {
                       responder.Complete(reply.ok() ? RpcReply(*std::move(reply)) : Refused(reply.status()));
                     });
      });
}

RpcReply PdService::Refused(Status status) const {
  if (status.code() != StatusCode::kNotLeader || store_.Find(kPdRegion) != nullptr) {
    return ErrorReply(store_, kPdRegion, std::move(status));
  }
  const StoreId leader = pd_.believed_leader();
  return RpcReply(std::move(status),
                  Encode(ErrorDetail{.leader_store = leader, .leader_address = KnownAddressOf(store_, leader)}));
}

void PdService::RegisterAt(RpcServer& server) {
  const auto refused = [this](const Status& status) { return Refused(status); };
  Add<Registration>(server, PdMethod::kRegister, refused, [this](const RpcContext&, const Registration& store) {
    return leader_.Register(store, {}).status();
  });
  Add<StoreReport>(server, PdMethod::kStoreHeartbeat, refused,
                   [this](const RpcContext&, const StoreReport& report) { return leader_.Hear(report); });
  Add<RegionReport>(server, PdMethod::kRegionHeartbeat, refused,
                    [this](const RpcContext&, const RegionReport& report) { return leader_.Hear(report); });
  Add<TakeRequest>(server, PdMethod::kTimestamps, refused,
                   [this](const RpcContext& context, const TakeRequest& request) -> Result<uint64_t> {
                     ORRERY_ASSIGN_OR_RETURN(const Timestamp last, leader_.Timestamps(request.count, context.deadline));
                     return last.value();
                   });
  Add<TakeRequest>(server, PdMethod::kIds, refused,
                   [this](const RpcContext&, const TakeRequest& request) { return leader_.Ids(request.count); });
  Add<Unit>(server, PdMethod::kOverview, refused, [this](const RpcContext&, Unit) { return leader_.Overview(); });
  RegisterAdministration(server);
}

void PdService::RegisterAdministration(RpcServer& server) {
  const auto refused = [this](const Status& status) { return Refused(status); };
  Add<uint64_t>(server, PdMethod::kDrainStore, refused,
                [this](const RpcContext&, uint64_t store) { return leader_.DrainStore(StoreId(store)); });
  Add<uint64_t>(server, PdMethod::kKeepStore, refused,
                [this](const RpcContext&, uint64_t store) { return leader_.KeepStore(StoreId(store)); });
  Add<uint64_t>(server, PdMethod::kRemoveStore, refused,
                [this](const RpcContext&, uint64_t store) { return leader_.RemoveStore(StoreId(store)); });
  Add<RegionWish>(server, PdMethod::kChangeRegion, refused,
                  [this](const RpcContext&, const RegionWish& wish) { return leader_.ChangeRegion(wish); });
  Add<uint64_t>(server, PdAdminMethod::kCancel, refused,
                [this](const RpcContext&, uint64_t region) { return leader_.CancelOperator(RegionId(region)); });
  Add<Unit>(server, PdAdminMethod::kOperators, refused,
            [this](const RpcContext&, Unit) { return leader_.ListOperators(); });
  Add<uint64_t>(server, PdAdminMethod::kWhy, refused,
                [this](const RpcContext&, uint64_t region) { return leader_.WhyRegion(RegionId(region)); });
  Add<uint64_t>(server, PdAdminMethod::kShowStore, refused,
                [this](const RpcContext&, uint64_t store) { return leader_.ShowStore(StoreId(store)); });
  Add<Unit>(server, PdAdminMethod::kGc, refused, [this](const RpcContext&, Unit) { return leader_.ShowGc(); });
  Add<ServiceOrder>(server, PdAdminMethod::kServiceSafePoint, refused,
                    [this](const RpcContext&, const ServiceOrder& order) { return leader_.OrderService(order); });
  Add<uint64_t>(server, PdAdminMethod::kGcSafePoint, refused,
                [this](const RpcContext&, uint64_t wanted) { return leader_.RaiseGcSafePoint(Timestamp(wanted)); });
  Add<uint64_t>(server, PdAdminMethod::kAdvanceTime, refused,
                [this](const RpcContext& context, uint64_t ms) { return leader_.AdvanceTime(ms, context.deadline); });
  Add<Unit>(server, PdAdminMethod::kKeyspaces, refused,
            [this](const RpcContext&, Unit) { return leader_.ListKeyspaces(); });
  Add<KeyspaceOverview>(server, PdAdminMethod::kCreateKeyspace, refused,
                        [this](const RpcContext& context, const KeyspaceOverview& wanted) {
                          return keyspaces_.Create(wanted, context.deadline);
                        });
  Add<KeyspaceOverview>(server, PdAdminMethod::kDeleteKeyspace, refused,
                        [this](const RpcContext& context, const KeyspaceOverview& keyspace) {
                          return leader_.DeleteKeyspace(keyspace, context.deadline);
                        });
  Add<Moment>(server, PdAdminMethod::kJudgeMoment, refused, [this](const RpcContext& context, const Moment& moment) {
    return leader_.JudgeMoment(moment, context.deadline);
  });
  Add<uint64_t>(server, PdAdminMethod::kKeyspaceLives, refused,
                [this](const RpcContext&, uint64_t since) { return leader_.ListKeyspaceLives(Timestamp(since)); });
  Add<Unit>(server, PdAdminMethod::kSkipRevisions, refused,
            [this](const RpcContext& context, Unit) { return leader_.SkipRevisions(context.deadline); });
  Add<uint64_t>(server, PdAdminMethod::kKeyspaceHistory, refused,
                [this](const RpcContext&, uint64_t since) { return leader_.ListKeyspaceHistory(Timestamp(since)); });
  Add<KeyspaceOverview>(
      server, PdAdminMethod::kBeginKeyspaceDeletion, refused,
      [this](const RpcContext&, const KeyspaceOverview& keyspace) { return keyspaces_.BeginDeletion(keyspace); });
  Add<Unit>(server, PdAdminMethod::kKeyspaceDeletions, refused,
            [this](const RpcContext&, Unit) { return keyspaces_.ListDeletions(); });
  Add<Unit>(server, PdAdminMethod::kNewestFollower, refused,
            [this](const RpcContext&, Unit) { return leader_.ShowNewestFollower(); });
}

}  // namespace orrery
