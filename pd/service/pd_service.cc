#include "pd/service/pd_service.h"

#include "client/pd_client.h"
#include "raft/region/error_reply.h"
#include "runtime/fiber/future.h"

namespace orrery {
namespace {

/// Anything that a request may hold; nothing at all is a request, too.
template <class Request>
Result<Request> DecodeRequest(ByteView bytes) {
  if constexpr (std::is_same_v<Request, Unit>) {
    return Unit();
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
  return EncodePd(*answer);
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

}  // namespace

RpcReply PdService::Refused(Status status) const {
  if (status.code() != StatusCode::kNotLeader || store_.Find(kPdRegion) != nullptr) {
    return ErrorReply(store_, kPdRegion, std::move(status));
  }
  return RpcReply(std::move(status), Encode(ErrorDetail{.leader_store = pd_.believed_leader()}));
}

void PdService::RegisterAt(RpcServer& server) {
  const auto refused = [this](const Status& status) { return Refused(status); };
  Add<Registration>(server, PdMethod::kRegister, refused,
                    [this](const RpcContext&, const Registration& store) { return leader_.Register(store); });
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
  Add<Unit>(server, PdAdminMethod::kKeyspaces, refused,
            [this](const RpcContext&, Unit) { return leader_.ListKeyspaces(); });
  Add<KeyspaceOverview>(
      server, PdAdminMethod::kCreateKeyspace, refused,
      [this](const RpcContext&, const KeyspaceOverview& wanted) { return leader_.CreateKeyspace(wanted.name); });
}

}  // namespace orrery
